import type { KubeObject } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../json.ts';
import type { ResultMessage } from '../../../kube/result-message.ts';
import type { InstanceCounts } from './instances.ts';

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
  /** The numbers of instances that the compute nodes have when the container has succeeded. */
  instanceCounts?: InstanceCounts;
}

/** Returns the behavior of a program that passes with a result. */
export const passWith = (params: object) => ({ terminationMessage: JSON.stringify({ outcome: 'passed', params }) });

/** Returns the behavior of a program that reports a problem. */
export function failWith(code: string, details: Partial<ResultMessage> = {}) {
  return { exitCode: 1, terminationMessage: JSON.stringify({ outcome: 'failed', code, ...details }) };
}

export function hasReadinessOrStartupProbe(pod: KubeObject): boolean {
  return recordsAt(pod, 'spec', 'containers').some(
    ({ readinessProbe, startupProbe }) => readinessProbe !== undefined || startupProbe !== undefined,
  );
}

export function runsToCompletion(pod: KubeObject): boolean {
  return recordAt(pod, 'spec')['restartPolicy'] !== 'Always';
}
