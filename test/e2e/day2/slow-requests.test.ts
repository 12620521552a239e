import { expect, it } from 'vitest';
import { containerOf } from '../support/cloud.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { useFixture } from '../support/fixture.ts';
import { kubectl, until } from '../support/kubectl.ts';
import { makeImage, podsOf } from '../support/life.ts';
import { freeze, thaw } from '../support/losses.ts';
import { all } from '../support/tried.ts';
import { cloud, lines, name } from '../support/whole-cloud.ts';

// The oldest release under test is the most likely to run Nova under eventlet.
useFixture([cloud], () =>
  deployControlPlane({ release: all.toSorted()[0], ovnNetwork: {}, nova: { virtType: 'fake' } }),
);

it('the Nova API serves other requests while one request waits for a frozen Glance', async () => {
  await makeImage();
  const [image = '', flavor = '', token = ''] = await lines(
    `openstack image show picture -f value -c id
     openstack flavor create --ram 64 --disk 0 --vcpus 1 slow -f value -c id
     openstack token issue -f value -c id`,
  );
  const address = await kubectl(['get', '-n', cloud, `service/${name}-nova-api`, '-o', 'jsonpath={.spec.clusterIP}']);
  const servers = `http://${address.trim()}:8774/v2.1/servers`;
  const headers = { 'X-Auth-Token': token, 'Content-Type': 'application/json' };
  const [nova = ''] = await podsOf('nova api');
  const [glance = ''] = await podsOf('glance api');
  const container = (await containerOf(cloud, glance)) ?? '';

  freeze(container);
  let isPending = true;
  const body = JSON.stringify({ server: { name: 'slow', imageRef: image, flavorRef: flavor } });
  const creation = fetch(servers, { method: 'POST', headers, body }).finally(() => (isPending = false));
  try {
    // In /proc/net/tcp, 244C is Glance's port and 01 is an established connection.
    await until('Nova to connect to Glance', 60, async () =>
      (await kubectl(['exec', '-n', cloud, nova, '--', 'cat', '/proc/net/tcp'])).includes(':244C 01 '),
    );
    expect((await fetch(servers, { headers })).status).toBe(200);
    expect(isPending).toBe(true);
  } finally {
    thaw(container);
    await creation;
  }
});
