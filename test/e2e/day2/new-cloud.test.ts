import { beforeEach, describe, expect, it } from 'vitest';
import { condition, installOperator, makeNamespace } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { apply, kubectl, list, within } from '../support/kubectl.ts';
import { ask } from '../support/openstack.ts';
import { others } from '../support/tried.ts';
import { verified, verify } from '../support/whole-cloud.ts';

const name = 'cloud';
const controlPlane = `openstackcontrolplane/${name}`;

describe.each(others)('A cloud of OpenStack %s', (release) => {
  const cloud = `openstack-${release.replace('.', '-')}`;

  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dump([cloud])), 120_000);
  });

  async function lines(script: string): Promise<string[]> {
    const image = `quay.io/openstack.kolla/keystone:${release}-ubuntu-noble`;
    const { ok, text } = await ask(cloud, script, { keystone: `${name}-keystone`, image });
    if (!ok) throw new Error(`a script of the client failed: ${text}`);
    return text.trim().split('\n');
  }

  it('comes to Ready by the images of that release alone', async () => {
    await installOperator();
    await makeNamespace(cloud);
    const start = Date.now();
    await apply({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'OpenStackControlPlane',
      metadata: { name, namespace: cloud },
      spec: { release, ovnNetwork: {}, nova: { virtType: 'fake' } },
    });
    await condition(cloud, controlPlane, 'Ready', 420);
    console.log(`OpenStack ${release} is Ready after ${((Date.now() - start) / 1000).toFixed(1)} s`);
    const images = (await list(cloud, 'pods')).flatMap((pod) =>
      (pod['spec'] as { containers: { image: string }[] }).containers.map(({ image }) => image),
    );
    expect(images.filter((image) => !image.includes(`:${release}-`))).toEqual([]);
  });

  it('has networks in OVN, an image of a size that nobody said, and a server, and takes them away', async () => {
    const said = await lines(
      `cd /tmp
       openstack network create net -f value -c name
       openstack subnet create --network net --subnet-range 10.1.0.0/24 sub -f value -c cidr
       head -c 67108864 /dev/urandom >one
       cat one | openstack image create --disk-format raw --container-format bare picture -f value -c status
       openstack image save --file two picture; cmp one two; stat -c %s two
       openstack flavor create --ram 64 --disk 0 --vcpus 1 tiny -f value -c name
       openstack server create --image picture --flavor tiny --nic none --wait server -f value -c name
       openstack server show server -f value -c status
       openstack server delete --wait server
       openstack image delete picture; openstack network delete net; openstack flavor delete tiny; echo gone`,
    );
    for (const word of ['net', '10.1.0.0/24', 'active', '67108864', 'ACTIVE', 'gone']) expect(said).toContain(word);
  });

  it('is verified as a user would, and nothing of that is left', async () => {
    expect(await verify(cloud)).toEqual(verified);
    const left =
      'openstack server list --all -f value; openstack image list -f value; openstack flavor list --all -f value';
    expect(await lines(`${left}; openstack network list -f value; echo nothing`)).toEqual(['nothing']);
  });

  it('goes away', async () => {
    await kubectl(['delete', 'namespace', cloud, within(180)]);
  });
});
