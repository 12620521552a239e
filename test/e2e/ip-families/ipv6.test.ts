import { expect, it } from 'vitest';
import { guestImageScript, loadGuestImages, openstack } from '../guest/cloud.ts';
import {
  allowPrivilegedPods,
  createRestrictedNamespace,
  ensureOperator,
  waitForCondition,
} from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { applyObject, getObject, kubectl, waitFor } from '../support/kubectl.ts';
import {
  applyControlPlane,
  controlPlaneName as name,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runAdminScript,
} from '../support/minimal-control-plane.ts';
import { registerClusterTests, registerControlPlaneTests } from './cloud.ts';

// The cluster scripts read this variable when the node starts.
process.env['IP_FAMILIES'] = 'IPv6';

useDeploymentFixture([namespace], async () => {
  // With KEEP_NODE, the cloud of an earlier run is reused.
  if (await getObject(namespace, 'namespace', namespace)) return waitForCondition(namespace, controlPlaneRef, 'Ready');
  loadGuestImages();
  await kubectl(['apply', '-f', 'test/e2e/support/small-requests.yaml']);
  await ensureOperator();
  await createRestrictedNamespace(namespace);
  await allowPrivilegedPods(namespace);
  const roles = [`network=${namespace}.${name}-ovn`, `compute=${namespace}.${name}-nova`];
  await kubectl(['label', 'node', '--all', '--overwrite', ...roles.map((role) => `openstack.k8s.io/${role}`)]);
  await applyControlPlane({ ovnNetwork: {}, nova: { virtType: 'qemu' } });
  return waitForCondition(namespace, controlPlaneRef, 'Ready', 420);
});

registerControlPlaneTests(['IPv6']);

/** The test guest fetches this script over IPv4. */
const userData = `until ip -6 address show eth0 scope global | grep inet6; do sleep 1; done
until host=$(wget -q -T 10 -O - "http://[fe80::a9fe:a9fe%eth0]/latest/meta-data/hostname"); do sleep 1; done
echo "IPv6 metadata: $host."`;

it('boots an instance that gets an IPv6 address and reaches the metadata service over IPv6', async () => {
  await openstack(guestImageScript, namespace);
  const output = await runAdminScript(
    `echo ${btoa(userData)} | base64 -d >/tmp/user-data
     openstack flavor create --ram 128 --disk 0 --vcpus 1 tiny
     openstack network create net
     openstack subnet create --network net --subnet-range 10.1.0.0/24 v4
     openstack subnet create --network net --ip-version 6 --subnet-range 2001:db8:1::/64 \\
       --ipv6-ra-mode slaac --ipv6-address-mode slaac v6
     openstack router create router
     openstack router add subnet router v6
     openstack server create --image guest --flavor tiny --network net --user-data /tmp/user-data --wait one
     openstack network show net -f value -c mtu
     openstack server show one -f value -c addresses`,
  );
  const [mtu, addresses = ''] = output.slice(-2);
  expect(mtu).toBe('1422');
  const consoleLog = await waitFor('the instance to read its metadata', 180, async () => {
    const text = (await runAdminScript('openstack console log show one')).join('\n');
    return text.includes('IPv6 metadata:') && text;
  });
  expect(consoleLog).toContain(`inet6 ${/2001:db8:1:[\da-f:]+/.exec(addresses)?.[0]}/64`);
  expect(consoleLog).toContain('IPv6 metadata: one.novalocal.');
});

it('creates the IPv6 subnet of an inventory with its address mode', async () => {
  const subnets = [{ name: 'public', cidr: '2001:db8:2::/64', ipv6AddressMode: 'slaac' }];
  await applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackInventory',
    metadata: { name: 'site', namespace },
    spec: { controlPlaneRef: name, networks: [{ name: 'public', providerNetwork: 'physnet1', subnets }] },
  });
  await waitForCondition(namespace, 'openstackinventory/site', 'Ready');
  expect(await runAdminScript('openstack subnet show public -f value -c ipv6_address_mode')).toEqual(['slaac']);
});

registerClusterTests();
