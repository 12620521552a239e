// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { firstSeed, isOnDemand } from '../../support/tier.ts';
import { listPairs, replayPair } from './overlaps.ts';
import { sampleByTier, shapeOf } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

// An overlap of two control plane workflows takes minutes.
const candidates = listPairs(registeredWorkflows).filter(
  ({ first, second }) => isOnDemand || [first, second].some(({ kind }) => kind.type.kind !== 'OpenStackControlPlane'),
);
const pairs = sampleByTier(candidates, ({ first, second }) =>
  first.kind === second.kind ? first.workflow.name : shapeOf(second),
);

describe('overlapping workflows converge and keep the invariants', () => {
  it.each(pairs)('$title', async (pair) => {
    const oneState = (states: readonly string[]) => [states[firstSeed % states.length]!];
    expect(await replayPair(pair, isOnDemand ? undefined : oneState)).toEqual([]);
  });
});
