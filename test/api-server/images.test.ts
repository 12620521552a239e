import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { ScenarioContext, resourceTypeOf } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { allowImages } from './allowed-images.ts';
import { startApiServerHarness } from './harness.ts';
import { kubectl } from './kubectl.ts';
import { OperatorProcess } from './operator.ts';
import { createUserWithPermission } from './rbac.ts';
import { buildCustomResource } from './validation-cases.ts';

const defaultPrefix = 'quay.io/openstack.kolla';
const allowedPrefix = 'listed.example/kolla';
const disallowedPrefix = 'strange.example/kolla';
const policyFile = 'config/admission/images.yaml';

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;

beforeAll(async () => {
  const flags = ['--allow-privileged', '--allowed-images', allowedPrefix];
  harness = await startApiServerHarness(new OperatorProcess(undefined, { flags }));
  await allowImages(harness.client, await harness.createNamespace(), defaultPrefix, allowedPrefix);
});
afterAll(async () => {
  kubectl('apply', '-f', policyFile);
  await harness?.end();
});

const resource = (scene: ScenarioContext, kind: string, spec: object, name = kind.toLowerCase()): KubeObject =>
  buildCustomResource({ kind, spec }, { namespace: scene.namespace, name });

/** Returns the JSON spec of every Pod and workload that uses the image. */
async function workloadSpecsUsingImage(scene: ScenarioContext, image: string): Promise<string[]> {
  const kinds = ['Pod', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet'];
  const all = (await Promise.all(kinds.map((kind) => scene.list(kind)))).flat();
  return all.flatMap((object) =>
    JSON.stringify(object['spec']).includes(image) ? [JSON.stringify(object['spec'])] : [],
  );
}

describe('a user who can write only OpenStack custom resources', () => {
  it('cannot set a disallowed image in a standalone resource, in a control plane or in an update', async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const creator = await createUserWithPermission(scene, 'create', 'keystones.openstack.k8s.io');
    const controlPlaneCreator = await createUserWithPermission(
      scene,
      'create',
      'openstackcontrolplanes.openstack.k8s.io',
    );
    const editor = await createUserWithPermission(scene, 'patch', 'keystones.openstack.k8s.io');
    const image = `${disallowedPrefix}/keystone:2025.1`;
    const rejection = (field: string) => ({
      reason: 'Invalid',
      message: expect.toSatisfy((text: string) => text.includes(field) && text.includes(image)),
    });
    const keystone = (keystoneImage: string) => resource(scene, 'Keystone', { image: keystoneImage });
    await expect(creator.create(resourceTypeOf('Keystone'), keystone(image))).rejects.toMatchObject(
      rejection('spec.image'),
    );
    const controlPlane = resource(scene, 'OpenStackControlPlane', { ovnNetwork: {}, keystone: { image } }, 'cloud');
    const creation = controlPlaneCreator.create(resourceTypeOf('OpenStackControlPlane'), controlPlane);
    await expect(creation).rejects.toMatchObject(rejection('spec.keystone.image'));
    await creator.create(resourceTypeOf('Keystone'), keystone(`${allowedPrefix}/keystone:2025.1`));
    const ref = { namespace: scene.namespace, name: 'keystone' };
    const change = editor.mergePatch(resourceTypeOf('Keystone'), ref, { spec: { image } });
    await expect(change).rejects.toMatchObject(rejection('spec.image'));
    await Promise.all([creator, controlPlaneCreator, editor].map((user) => user.close()));
  });

  it('cannot obtain the admin or root password through an allowed custom image', async () => {
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const creator = await createUserWithPermission(scene, 'create', 'placements.openstack.k8s.io');
    await scene.createKeystoneStack();
    const image = `${allowedPrefix}/placement-api:2025.1`;
    await creator.create(resourceTypeOf('Placement'), resource(scene, 'Placement', { image }));
    await scene.waitForReady('Placement', 'placement');
    const userImageSpecs = await workloadSpecsUsingImage(scene, image);
    expect(userImageSpecs.length).toBeGreaterThan(1);
    for (const secret of ['keystone-admin-password', 'mariadb-root-password', 'mariadb-config'])
      expect(userImageSpecs.filter((pod) => pod.includes(`"${secret}"`))).toEqual([]);
    await creator.close();
  });

  it('cannot run a disallowed image without the admission policy, in privileged or unprivileged Pods', async () => {
    kubectl('delete', '-f', policyFile);
    const scene = new ScenarioContext(harness, await harness.createNamespace());
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await harness.client.mergePatch(Builtin.Namespace, { name: scene.namespace }, { metadata: { labels } });
    const kinds = { Memcached: 'memcached', OVNNetwork: 'ovn-nb-db-server' };
    for (const [kind, name] of Object.entries(kinds)) {
      const creator = await createUserWithPermission(
        scene,
        'create',
        `${resourceTypeOf(kind).plural}.openstack.k8s.io`,
      );
      const object = resource(scene, kind, { image: `${disallowedPrefix}/${name}:2025.1` });
      await scene.waitFor('the policy is no longer enforced', async () => {
        try {
          await creator.create(resourceTypeOf(kind), object);
          return true;
        } catch (error) {
          if (isApiError(error, 'Invalid')) return false;
          throw error;
        }
      });
      await creator.close();
    }
    for (const kind of Object.keys(kinds))
      await scene.waitFor(`${kind} is Stalled`, async () => {
        const { status, reason } = conditionOf(await scene.getOrThrow(kind, kind.toLowerCase()), 'Stalled') ?? {};
        return status === 'True' && reason === 'ImageNotAllowed';
      });
    await scene.settle();
    expect(await workloadSpecsUsingImage(scene, disallowedPrefix)).toEqual([]);
  });
});
