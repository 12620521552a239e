import type { KubeObject } from '../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';

type Annotations = Readonly<Record<string, string>>;

/**
 * The simulated behavior of a Pod's containers. Times are in milliseconds. Omitted times default to the cluster's
 * delays.
 */
export interface PodBehavior {
  pullMs?: number;
  readyAfterMs?: number;
  /**
   * The time until the container exits. By default, a Job's container exits after the cluster's `run` delay, and other
   * containers run forever.
   */
  runMs?: number;
  exitCode?: number;
  /** The container's log. With `FallbackToLogsOnError`, the end of the log becomes the termination message. */
  log?: string;
  terminationMessage?: string;
  /** The container exits with an error shortly after each start. */
  crash?: boolean;
  /** If true, a non-zero exit of the container is reported with the reason `OOMKilled`. */
  outOfMemory?: boolean;
  /** The node evicts the Pod shortly after it starts. */
  evicted?: boolean;
  neverReady?: boolean;
  /** The program does not load a renewed certificate, so its container restarts. */
  reloadFails?: boolean;
  /** The container never exits. */
  hang?: boolean;
  /** Image pulls fail because the image does not exist. */
  imageMissing?: boolean;
}

/**
 * Reads a Pod's simulated behavior from the `sim/…` annotations on the Pod and its namespace. On a namespace,
 * `sim/hang` applies to every Pod. A prefix narrows the scope: `db-sync.sim/hang` applies to all db-sync Pods, and
 * `keystone-db-sync.sim/hang` only to Keystone's. The most specific annotation takes precedence.
 */
export function behaviorFromAnnotations(pod: KubeObject, namespaceAnnotations: Annotations = {}): PodBehavior {
  const { labels = {}, annotations: podAnnotations = {} } = pod.metadata;
  const component = labels['app.kubernetes.io/component'] ?? '';
  const instance = labels['app.kubernetes.io/instance'] ?? '';
  const annotations: Record<string, string> = {};
  for (const prefix of ['sim/', `${component}.sim/`, `${instance}-${component}.sim/`]) {
    for (const [name, value] of Object.entries(namespaceAnnotations)) {
      if (name.startsWith(prefix)) annotations[`sim/${name.slice(prefix.length)}`] = value;
    }
  }
  Object.assign(annotations, podAnnotations);
  const isEnabled = (name: string): boolean => annotations[name] !== undefined && annotations[name] !== 'false';
  const getDurationMs = (name: string): number | undefined => parseDurationMs(annotations[name]);
  const readyAfterMs = getDurationMs('sim/ready-delay');
  const runMs = getDurationMs('sim/run-time');
  const code = annotations['sim/exit-code'];
  const log = annotations['sim/log'];
  return {
    ...(readyAfterMs === undefined ? {} : { readyAfterMs }),
    ...(runMs === undefined ? {} : { runMs }),
    ...(code !== undefined ? { exitCode: Number(code) } : isEnabled('sim/fail') ? { exitCode: 1 } : {}),
    ...(log === undefined ? {} : { log }),
    ...(isEnabled('sim/crash') ? { crash: true } : {}),
    ...(isEnabled('sim/oom') ? OOM_KILL_BEHAVIOR : {}),
    ...(isEnabled('sim/never-ready') ? { neverReady: true } : {}),
    ...(isEnabled('sim/hang') ? { hang: true } : {}),
    ...(isEnabled('sim/image-missing') ? { imageMissing: true } : {}),
  };
}

/** The behavior of a container that exceeds its memory limit and is OOM-killed. */
export const OOM_KILL_BEHAVIOR: PodBehavior = { crash: true, exitCode: 137, outOfMemory: true };

/** The behavior of a Pod that is evicted from a node under memory pressure. */
export const EVICTION_BEHAVIOR: PodBehavior = { evicted: true, exitCode: 137 };

/** Parses a Go duration such as `1m30s` or `200ms`. Returns undefined for invalid input. */
function parseDurationMs(text: string | undefined): number | undefined {
  if (text === undefined || !/^(\d+(\.\d+)?(ms|s|m|h))+$/.test(text)) return undefined;
  let total = 0;
  for (const [, amount, unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/g)) {
    total += Number(amount) * ({ ms: 1, s: 1000, m: 60_000, h: 3_600_000 }[unit] ?? 0);
  }
  return total;
}

export function hasReadinessOrStartupProbe(pod: KubeObject): boolean {
  return recordsAt(pod, 'spec', 'containers').some(
    ({ readinessProbe, startupProbe }) => readinessProbe !== undefined || startupProbe !== undefined,
  );
}

export function runsToCompletion(pod: KubeObject): boolean {
  return recordAt(pod, 'spec')['restartPolicy'] !== 'Always';
}
