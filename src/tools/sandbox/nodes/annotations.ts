import type { KubeObject } from '../../../kube/object.ts';
import { podFaults } from '../faults/pod-faults.ts';
import type { PodBehavior } from './behavior.ts';

type Annotations = Readonly<Record<string, string>>;

const annotatedFaults = Object.values(podFaults).flatMap(({ annotation, behavior }) =>
  annotation === undefined ? [] : { key: `sim/${annotation}`, behavior },
);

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
  const behavior: PodBehavior = {
    ...(readyAfterMs === undefined ? {} : { readyAfterMs }),
    ...(runMs === undefined ? {} : { runMs }),
    ...(log === undefined ? {} : { log }),
  };
  for (const fault of annotatedFaults) if (isEnabled(fault.key)) Object.assign(behavior, fault.behavior);
  return code === undefined ? behavior : { ...behavior, exitCode: Number(code) };
}

/** Parses a Go duration such as `1m30s` or `200ms`. Returns undefined for invalid input. */
function parseDurationMs(text: string | undefined): number | undefined {
  if (text === undefined || !/^(\d+(\.\d+)?(ms|s|m|h))+$/.test(text)) return undefined;
  let total = 0;
  for (const [, amount, unit = ''] of text.matchAll(/(\d+(?:\.\d+)?)(ms|s|m|h)/g)) {
    total += Number(amount) * ({ ms: 1, s: 1000, m: 60_000, h: 3_600_000 }[unit] ?? 0);
  }
  return total;
}
