import { describe, expect, it } from 'vitest';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { controlPlaneNamespace } from '../support/minimal-control-plane.ts';
import { runTempest } from '../support/tempest.ts';

// The migration tests need two compute nodes.
useDeploymentFixture([controlPlaneNamespace], () =>
  deployControlPlane({ ovnNetwork: {}, nova: { virtType: 'fake', computeReplicas: 2 } }),
);

describe('A control plane with two fake compute nodes', () => {
  it.each(['identity', 'image', 'network', 'compute'])(
    'passes the Tempest tests of the %s API',
    { timeout: 2 * 3_600_000 },
    async (api) => {
      expect((await runTempest(controlPlaneNamespace, 'api', '--filter', `\\.api\\.${api}\\.`)).failed).toEqual([]);
    },
  );
});
