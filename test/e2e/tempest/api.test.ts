import { describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { controlPlaneNamespace } from '../support/minimal-control-plane.ts';
import { keystoneWithFastHashes, runTempest } from '../support/tempest.ts';

useDeploymentFixture([controlPlaneNamespace], () =>
  deployControlPlane({
    ovnNetwork: {},
    keystone: keystoneWithFastHashes,
    // The migration tests need two compute nodes.
    nova: { virtType: 'fake', computeReplicas: 2 },
  }),
);

describe('A control plane with two fake compute nodes', () => {
  it(
    'passes the Tempest tests of the identity, image, network and compute APIs',
    { timeout: 4 * 3_600_000 },
    async () => {
      // The sample consists of the test modules whose names start with one of these letters.
      const letters = everyNthInNightly(4, 'abcdefghijklmnopqrstuvwxyz'.split(''));
      const filter = String.raw`\.test_[${letters.join('')}]\w*\.[A-Z]`;
      const { failed } = await runTempest(controlPlaneNamespace, 'api', '--filter', filter, '--concurrency', '4');
      expect(failed).toEqual([]);
    },
  );
});
