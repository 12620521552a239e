import { describe, it } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { isNightly } from '../support/tier.ts';
import { assertModelPasses } from './suite.ts';

/**
 * Every path of these kinds starts by bringing up other services, which is slow. The gate replays one in this many of
 * their paths, and the nightly tier replays all of them. Both tiers test the remaining kinds completely.
 */
const gateStride: Readonly<Record<string, number>> = {
  ...Object.fromEntries(kinds.filter(({ plan }) => plan.dependencies?.['identity']).map(({ type }) => [type.kind, 10])),
  Neutron: 15,
  Nova: 20,
  OpenStackControlPlane: 10,
};

describe('the operator follows the paths of the state machine', () => {
  for (const kind of kinds) {
    const stride = gateStride[kind.declaration.kind];
    const run = stride === undefined ? {} : { transitionsOnly: true, every: isNightly ? 1 : stride };
    it(kind.declaration.kind, () => assertModelPasses(kind, run));
  }
});
