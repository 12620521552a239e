import { describe, expect, it } from 'vitest';
import { numbersIn } from '../../../../test/support/messages.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { type Counts, deploymentState, type Rollout, statefulSetState } from './rollout.ts';

function live(wanted: number, all: number, updated: number, answering: number, more: Counts = {}): KubeObject {
  const counts = { replicas: all, updatedReplicas: updated, readyReplicas: answering, availableReplicas: answering };
  const status = { observedGeneration: 1, currentRevision: 'a', updateRevision: 'a', ...counts, ...more };
  return {
    apiVersion: 'apps/v1',
    kind: '',
    metadata: { name: 'w', generation: 1 },
    spec: { replicas: wanted },
    status,
  };
}

const withCounts = (rollout: Rollout) => ({ ...rollout, counts: numbersIn(rollout.message) });
const changed = { updateRevision: 'b' };
const upTo = (most: number): number[] => Array.from({ length: most + 1 }, (_, count) => count);

describe('A rollout', () => {
  it.each([
    ['of a Deployment', deploymentState, {}],
    ['of a StatefulSet', statefulSetState, {}],
    ['of a StatefulSet with another template', statefulSetState, changed],
  ])('%s never says that all is there while it waits, whatever the counts', (_, stateOf, more) => {
    for (const wanted of upTo(3))
      for (const all of upTo(5))
        for (const updated of upTo(all))
          for (const answering of upTo(all)) {
            const { complete, message } = stateOf(live(wanted, all, updated, answering, more));
            const counts = `${wanted} wanted, ${all} there, ${updated} updated, ${answering} answer: ${message}`;
            expect(complete, counts).toBe([all, updated, answering].every((count) => count === wanted));
            const numbers = numbersIn(message);
            expect(numbers.length === 2 && numbers[0] === numbers[1], counts).toBe(complete);
            expect(numbers[0], counts).toBeLessThanOrEqual(Math.min(wanted, answering));
          }
  });

  it('to fewer Pods is a change that was asked for, not an outage', () => {
    expect(withCounts(statefulSetState(live(3, 4, 3, 4)))).toMatchObject({ rolling: true, counts: [3, 3, 1] });
    expect(withCounts(deploymentState(live(1, 3, 3, 3)))).toMatchObject({ rolling: true, counts: [1, 1, 2] });
  });

  it('that is taken back is not complete while a Pod of it runs', () => {
    expect(withCounts(statefulSetState(live(3, 3, 2, 3)))).toMatchObject({ complete: false, counts: [3, 3, 1] });
  });

  it('counts the new Pods, and says so, while old ones answer', () => {
    expect(numbersIn(statefulSetState(live(3, 3, 0, 3, changed)).message)).toEqual([0, 3]);
    expect(numbersIn(deploymentState(live(2, 3, 1, 3)).message)).toEqual([1, 2]);
  });
});
