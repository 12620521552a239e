import { describe, expect, it } from 'vitest';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { controlPlaneNamespace } from '../support/minimal-control-plane.ts';
import { runTempest } from '../support/tempest.ts';

// Tempest creates thousands of users and tokens. With the default of 12 rounds, each password hash takes 0.25 s of CPU.
const fastHashes = { file: 'keystone.conf', section: 'identity', key: 'password_hash_rounds', value: '4' };

useDeploymentFixture([controlPlaneNamespace], () =>
  deployControlPlane({
    ovnNetwork: {},
    keystone: { extraConfig: [fastHashes] },
    // The migration tests need two compute nodes.
    nova: { virtType: 'fake', computeReplicas: 2 },
  }),
);

describe('A control plane with two fake compute nodes', () => {
  it(
    'passes the Tempest tests of the identity, image, network and compute APIs',
    { timeout: 4 * 3_600_000 },
    async () => {
      const { failed } = await runTempest(controlPlaneNamespace, 'api', '--concurrency', '4');
      expect(failed).toEqual([]);
    },
  );
});
