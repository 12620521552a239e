import { beforeEach, describe, expect, it } from 'vitest';
import { defaultOperatorConfig } from '../../../src/machines/openstack/operator.ts';
import { resolveImage } from '../../../src/machines/openstack/pods/image-tags.ts';
import { waitForCondition, installOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, kubectl, listObjects, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { runOpenStackScript } from '../support/openstack.ts';
import { additionalTestedReleases } from '../support/releases.ts';
import { expectedVerifyResults, runVerifyCommand } from '../support/minimal-control-plane.ts';

const name = 'cloud';
const controlPlane = `openstackcontrolplane/${name}`;

describe.each(additionalTestedReleases)('A new control plane with OpenStack %s', (release) => {
  const namespace = `openstack-${release.replace('.', '-')}`;

  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
  });

  async function runScript(script: string): Promise<string[]> {
    const image = resolveImage(defaultOperatorConfig, {}, 'keystone', release);
    const { ok, text } = await runOpenStackScript(namespace, script, { keystone: `${name}-keystone`, image });
    if (!ok) throw new Error(`the client script failed: ${text}`);
    return text.trim().split('\n');
  }

  it('becomes Ready using only the images of that release', async () => {
    await installOperator();
    await createRestrictedNamespace(namespace);
    const start = Date.now();
    await applyObject({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'OpenStackControlPlane',
      metadata: { name, namespace },
      spec: { release, ovnNetwork: {}, nova: { virtType: 'fake' } },
    });
    await waitForCondition(namespace, controlPlane, 'Ready', 420);
    console.log(`OpenStack ${release} is Ready after ${((Date.now() - start) / 1000).toFixed(1)} s`);
    const images = (await listObjects(namespace, 'pods')).flatMap((pod) =>
      (pod['spec'] as { containers: { image: string }[] }).containers.map(({ image }) => image),
    );
    expect(images.filter((image) => !image.includes(`:${release}-`))).toEqual([]);
  });

  it('creates and deletes a network, an instance, and an image that is uploaded without a declared size', async () => {
    const output = await runScript(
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
    for (const word of ['net', '10.1.0.0/24', 'active', '67108864', 'ACTIVE', 'gone']) expect(output).toContain(word);
  });

  it('passes kubectl openstack verify, which leaves no resources behind', async () => {
    expect(await runVerifyCommand(namespace)).toEqual(expectedVerifyResults);
    const listCommands =
      'openstack server list --all -f value; openstack image list -f value; openstack flavor list --all -f value';
    const output = await runScript(
      `${listCommands}; openstack network list -f value | sed /openstack-monitor/d; echo nothing`,
    );
    expect(output).toEqual(['nothing']);
  });

  it('is deleted with its namespace', async () => {
    await kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(180)]);
  });
});
