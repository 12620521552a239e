import { describe, it } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { isNightly } from '../support/tier.ts';
import { assertModelPasses } from './suite.ts';

/**
 * For each slow kind, the N for which the `gate` test tier replays only every Nth test path. These kinds are slow
 * because each path first deploys other services. The nightly tier replays all paths, and both tiers do so for unlisted
 * kinds.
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
