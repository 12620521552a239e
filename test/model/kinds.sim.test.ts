import { describe, it } from 'vitest';
import { cloudKinds } from '../../src/machines/index.ts';
import { byTier } from '../support/tier.ts';
import { assertModelPasses } from './suite.ts';

/**
 * The nightly tier replays only every Nth test path of a slow kind. This table gives N. These kinds are slow because each
 * path first deploys other services. The gate replays a third of the nightly paths, and the on-demand tier replays all.
 */
const sampleStride: Readonly<Record<string, number>> = {
  ...Object.fromEntries(
    cloudKinds.filter(({ plan }) => plan.dependencies?.['identity']).map(({ type }) => [type.kind, 10]),
  ),
  Keystone: 3,
  Neutron: 40,
  Nova: 60,
  OpenStackControlPlane: 10,
};

describe('the operator follows the paths of the state machine', () => {
  for (const kind of cloudKinds) {
    const stride = sampleStride[kind.declaration.kind] ?? 1;
    // Keystone represents all services in the paths with alternative faults.
    const transitionsOnly = stride > 1 && kind.declaration.kind !== 'Keystone';
    const run = { transitionsOnly, every: byTier({ gate: 3 * stride, nightly: stride, onDemand: 1 }) };
    it(kind.declaration.kind, () => assertModelPasses(kind, run));
  }
});
