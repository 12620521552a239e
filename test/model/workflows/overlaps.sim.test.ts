import { describe, expect, it } from 'vitest';
import { byTier, firstSeed } from '../../support/tier.ts';
import { listPairs, replayPair } from './overlaps.ts';
import { sampleByTier, shapeOf } from './replay.ts';
import { registeredWorkflows } from './scenarios/index.ts';

const pairs = sampleByTier(listPairs(registeredWorkflows), ({ first, second }) =>
  first.kind === second.kind ? first.workflow.name : shapeOf(second),
);

describe('overlapping workflows converge and keep the invariants', () => {
  it.each(pairs)('$title', async (pair) => {
    const oneState = (states: readonly string[]) => [states[firstSeed % states.length]!];
    expect(await replayPair(pair, byTier({ gate: oneState, nightly: undefined }))).toEqual([]);
  });
});
