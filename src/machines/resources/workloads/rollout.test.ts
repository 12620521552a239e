import { describe, expect, it } from 'vitest';
import type { V1StatefulSetStatus } from '@kubernetes/client-node';
import { numbersIn } from '../../../../test/support/messages.ts';
import type { KubeObject, Deployment, StatefulSet } from '../../../kube/object.ts';
import { deploymentRolloutStatus, type RolloutStatus, statefulSetRolloutStatus } from './rollout.ts';

/** Builds a workload with the fields that Deployments and StatefulSets share. */
function live(
  desired: number,
  total: number,
  updated: number,
  ready: number,
  overrides: Partial<V1StatefulSetStatus> = {},
): Deployment & StatefulSet {
  const counts = { replicas: total, updatedReplicas: updated, readyReplicas: ready, availableReplicas: ready };
  const status = { observedGeneration: 1, currentRevision: 'a', updateRevision: 'a', ...counts, ...overrides };
  const workload: KubeObject = {
    apiVersion: 'apps/v1',
    kind: '',
    metadata: { name: 'w', generation: 1 },
    spec: { replicas: desired },
    status,
  };
  return workload as Deployment & StatefulSet;
}

const withCounts = (rollout: RolloutStatus) => ({ ...rollout, counts: numbersIn(rollout.message) });
const changed = { updateRevision: 'b' };
const upTo = (max: number): number[] => Array.from({ length: max + 1 }, (_, count) => count);

describe('a rollout', () => {
  it.each([
    ['of a Deployment', deploymentRolloutStatus, {}],
    ['of a StatefulSet', statefulSetRolloutStatus, {}],
    ['of a StatefulSet with another template', statefulSetRolloutStatus, changed],
  ])('%s reports matching replica counts only when it is complete', (_, getStatus, overrides) => {
    for (const desired of upTo(3))
      for (const total of upTo(5))
        for (const updated of upTo(total))
          for (const ready of upTo(total)) {
            const { complete, message } = getStatus(live(desired, total, updated, ready, overrides));
            const counts = `${desired} desired, ${total} total, ${updated} updated, ${ready} ready: ${message}`;
            expect(complete, counts).toBe([total, updated, ready].every((count) => count === desired));
            const numbers = numbersIn(message);
            expect(numbers.length === 2 && numbers[0] === numbers[1], counts).toBe(complete);
            expect(numbers[0], counts).toBeLessThanOrEqual(Math.min(desired, ready));
          }
  });

  it('treats a scale-down as a requested change, not as an outage', () => {
    expect(withCounts(statefulSetRolloutStatus(live(3, 4, 3, 4)))).toMatchObject({ rolling: true, counts: [3, 3, 1] });
    expect(withCounts(deploymentRolloutStatus(live(1, 3, 3, 3)))).toMatchObject({ rolling: true, counts: [1, 1, 2] });
  });

  it('is incomplete while a Pod of a reverted change still runs', () => {
    expect(withCounts(statefulSetRolloutStatus(live(3, 3, 2, 3)))).toMatchObject({
      complete: false,
      counts: [3, 3, 1],
    });
  });

  it('counts only the new Pods while old ones are still ready', () => {
    expect(numbersIn(statefulSetRolloutStatus(live(3, 3, 0, 3, changed)).message)).toEqual([0, 3]);
    expect(numbersIn(deploymentRolloutStatus(live(2, 3, 1, 3)).message)).toEqual([1, 2]);
  });
});
