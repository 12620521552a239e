import { describe } from 'vitest';
import { createRestrictedNamespace, ensureOperator } from '../support/cluster.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture, beforeFirstTest } from '../support/fixture.ts';
import { controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { registerClusterTests, registerControlPlaneTests } from './cloud.ts';

// The cluster scripts read this variable when the node starts.
process.env['IP_FAMILIES'] = 'IPv6,IPv4';

useDeploymentFixture([namespace], async () => {
  await ensureOperator();
  await createRestrictedNamespace(namespace);
});

describe('A dual-stack node', registerClusterTests);

describe('A control plane on a dual-stack node', () => {
  beforeFirstTest(() => deployControlPlane());
  registerControlPlaneTests(['IPv6', 'IPv4']);
});
