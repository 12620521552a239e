import { expect, it } from 'vitest';
import { getRunningContainerId } from '../support/cluster.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, waitFor } from '../support/kubectl.ts';
import { ensureTestImage, listComponentPods } from '../support/disruption.ts';
import { freezeContainer, thawContainer } from '../support/containers.ts';
import { allTestedReleases } from '../support/releases.ts';
import { controlPlaneNamespace, runAdminScript, controlPlaneName } from '../support/minimal-control-plane.ts';

// Deploy the oldest release under test, because it is the most likely to run Nova under eventlet.
useDeploymentFixture([controlPlaneNamespace], () =>
  deployControlPlane({ release: allTestedReleases.toSorted()[0], ovnNetwork: {}, nova: { virtType: 'fake' } }),
);

it('the Nova API serves other requests while one request waits for a frozen Glance', async () => {
  await ensureTestImage();
  const [image = '', flavor = '', token = ''] = await runAdminScript(
    `openstack image show picture -f value -c id
     openstack flavor create --ram 64 --disk 0 --vcpus 1 slow -f value -c id
     openstack token issue -f value -c id`,
  );
  const address = await kubectl([
    'get',
    '-n',
    controlPlaneNamespace,
    `service/${controlPlaneName}-nova-api`,
    '-o',
    'jsonpath={.spec.clusterIP}',
  ]);
  const servers = `http://${address.trim()}:8774/v2.1/servers`;
  const headers = { 'X-Auth-Token': token, 'Content-Type': 'application/json' };
  const [nova = ''] = await listComponentPods('nova api');
  const [glance = ''] = await listComponentPods('glance api');
  const container = (await getRunningContainerId(controlPlaneNamespace, glance)) ?? '';

  freezeContainer(container);
  let isPending = true;
  const body = JSON.stringify({ server: { name: 'slow', imageRef: image, flavorRef: flavor } });
  const creation = fetch(servers, { method: 'POST', headers, body }).finally(() => (isPending = false));
  try {
    // In /proc/net/tcp, 244C is Glance's port and 01 is an established connection.
    await waitFor('Nova to connect to Glance', 60, async () =>
      (await kubectl(['exec', '-n', controlPlaneNamespace, nova, '--', 'cat', '/proc/net/tcp'])).includes(':244C 01 '),
    );
    expect((await fetch(servers, { headers })).status).toBe(200);
    expect(isPending).toBe(true);
  } finally {
    thawContainer(container);
    await creation;
  }
});
