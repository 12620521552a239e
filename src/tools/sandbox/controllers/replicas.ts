import type { KubeObject } from '../../../kube/object.ts';
import { type JsonObject, recordAt } from '../json.ts';

/** Returns a Deployment's `maxSurge` and `maxUnavailable` as Pod counts. */
export function rollingUpdateLimits(spec: JsonObject): { maxSurge: number; maxUnavailable: number } {
  if (recordAt(spec, 'strategy')['type'] === 'Recreate') return { maxSurge: 0, maxUnavailable: 0 };
  const update = recordAt(spec, 'strategy', 'rollingUpdate');
  const desired = Number(spec['replicas']);
  const maxSurge = resolveIntOrPercent(desired, update['maxSurge'], Math.ceil);
  const maxUnavailable = resolveIntOrPercent(desired, update['maxUnavailable'], Math.floor);
  return { maxSurge, maxUnavailable: maxSurge === 0 && maxUnavailable === 0 ? 1 : Math.min(maxUnavailable, desired) };
}

/** Converts an integer, or a percentage of `total` such as `25%`, to a count. */
export function resolveIntOrPercent(total: number, value: unknown, round: (n: number) => number): number {
  return typeof value === 'string' && value.endsWith('%')
    ? round((total * Number.parseInt(value)) / 100)
    : Number(value);
}

export function desiredReplicasOf(workload: KubeObject): number {
  return Number(recordAt(workload, 'spec')['replicas'] ?? 0);
}

export function availableReplicasOf(workload: KubeObject): number {
  return Number(recordAt(workload, 'status')['availableReplicas'] ?? 0);
}

export function sumBy(objects: readonly KubeObject[], count: (workload: KubeObject) => number): number {
  return objects.reduce((total, workload) => total + count(workload), 0);
}
