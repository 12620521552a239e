import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { conditionOf, Scene, typeOf } from '../scenarios/bench.ts';
import { allowImages } from './allowed-images.ts';
import { apiBench } from './api-bench.ts';
import { kubectl } from './kubectl.ts';
import { OperatorProcess } from './operator.ts';
import { personWho } from './person.ts';
import { resourceOf } from './refusals.ts';

const kolla = 'quay.io/openstack.kolla';
const listed = 'listed.example/kolla';
const strange = 'strange.example/kolla';
const policy = 'config/admission/images.yaml';

let bench: Awaited<ReturnType<typeof apiBench>>;

beforeAll(async () => {
  const flags = ['--allow-privileged', '--allowed-images', listed];
  bench = await apiBench(new OperatorProcess(undefined, { flags }));
  await allowImages(bench.client, 'default', kolla, listed);
});
afterAll(async () => {
  kubectl('apply', '-f', policy);
  await bench?.end();
});

const resource = (scene: Scene, kind: string, spec: object, name = kind.toLowerCase()): KubeObject =>
  resourceOf({ kind, spec }, { namespace: scene.namespace, name });

/** What runs, ran or is to run, with its image. */
async function podsBy(scene: Scene, image: string): Promise<string[]> {
  const kinds = ['Pod', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet'];
  const all = (await Promise.all(kinds.map((kind) => scene.list(kind)))).flat();
  return all.flatMap((made) => (JSON.stringify(made['spec']).includes(image) ? [JSON.stringify(made['spec'])] : []));
}

describe('somebody who may write resources of ours, and nothing else', () => {
  it('is refused an image that is not allowed by the API server: alone, in a control plane, and in a change', async () => {
    const scene = new Scene(bench, await bench.namespace());
    const maker = await personWho(scene, 'create', 'keystones.openstack.k8s.io');
    const planner = await personWho(scene, 'create', 'openstackcontrolplanes.openstack.k8s.io');
    const changer = await personWho(scene, 'patch', 'keystones.openstack.k8s.io');
    const image = `${strange}/keystone:2025.1`;
    const refused = (field: string) => ({
      reason: 'Invalid',
      message: expect.toSatisfy((text: string) => text.includes(field) && text.includes(image)),
    });
    const keystone = (of: string) => resource(scene, 'Keystone', { image: of });
    await expect(maker.create(typeOf('Keystone'), keystone(image))).rejects.toMatchObject(refused('spec.image'));
    const cloud = resource(scene, 'OpenStackControlPlane', { ovnNetwork: {}, keystone: { image } }, 'cloud');
    const made = planner.create(typeOf('OpenStackControlPlane'), cloud);
    await expect(made).rejects.toMatchObject(refused('spec.keystone.image'));
    await maker.create(typeOf('Keystone'), keystone(`${listed}/keystone:2025.1`));
    const ref = { namespace: scene.namespace, name: 'keystone' };
    const change = changer.mergePatch(typeOf('Keystone'), ref, { spec: { image } });
    await expect(change).rejects.toMatchObject(refused('spec.image'));
    await Promise.all([maker, planner, changer].map((person) => person.close()));
  });

  it('learns neither the password of admin nor that of root by an image of his own that is allowed', async () => {
    const scene = new Scene(bench, await bench.namespace());
    const maker = await personWho(scene, 'create', 'placements.openstack.k8s.io');
    await scene.cloud();
    const image = `${listed}/placement-api:2025.1`;
    await maker.create(typeOf('Placement'), resource(scene, 'Placement', { image }));
    await scene.ready('Placement', 'placement');
    const his = await podsBy(scene, image);
    expect(his.length).toBeGreaterThan(1);
    for (const secret of ['keystone-admin-password', 'mariadb-root-password', 'mariadb-config'])
      expect(his.filter((pod) => pod.includes(`"${secret}"`))).toEqual([]);
    await maker.close();
  });

  it('has nothing run by any other where the policy is missing, with root on a node or without', async () => {
    kubectl('delete', '-f', policy);
    const scene = new Scene(bench, await bench.namespace());
    const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' };
    await bench.client.mergePatch(Builtin.Namespace, { name: scene.namespace }, { metadata: { labels } });
    const kinds = { Memcached: 'memcached', OVNNetwork: 'ovn-nb-db-server' };
    for (const [kind, name] of Object.entries(kinds)) {
      const maker = await personWho(scene, 'create', `${typeOf(kind).plural}.openstack.k8s.io`);
      const object = resource(scene, kind, { image: `${strange}/${name}:2025.1` });
      await scene.until('the policy is gone', async () => {
        try {
          await maker.create(typeOf(kind), object);
          return true;
        } catch (error) {
          if (isApiError(error, 'Invalid')) return false;
          throw error;
        }
      });
      await maker.close();
    }
    for (const kind of Object.keys(kinds))
      await scene.until(`${kind} is stopped`, async () => {
        const { status, reason } = conditionOf(await scene.need(kind, kind.toLowerCase()), 'Stalled') ?? {};
        return status === 'True' && reason === 'ImageNotAllowed';
      });
    await scene.settle();
    expect(await podsBy(scene, strange)).toEqual([]);
  });
});
