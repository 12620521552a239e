import { afterAll, beforeAll, describe, it } from 'vitest';
import { startRealCluster, stopRealCluster } from '../support/real-cluster.ts';
import { byTier } from '../support/tier.ts';
import { realClusterOpener } from './kwok.ts';
import type { ModelOptions } from '../../src/testing/model/report.ts';
import { assertModelPasses, getKindByName } from './suite.ts';

const clusterName = 'test-model';
let real: ModelOptions['open'];

beforeAll(async () => {
  real = await realClusterOpener(startRealCluster(clusterName, { nodes: 3 }));
});

afterAll(() => stopRealCluster(clusterName));

describe('the operator follows the paths of the state machine on a real API server', () => {
  it.each(byTier({ gate: ['Keystone'], onDemand: ['MariaDB', 'Keystone'] }))('%s', (name) =>
    assertModelPasses(getKindByName(name), { real, transitionsOnly: true, every: byTier({ gate: 12, onDemand: 1 }) }),
  );
});
