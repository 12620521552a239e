import { afterAll, beforeAll, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { at, conditionOf, Scene } from '../scenarios/bench.ts';
import { apiBench } from './api-bench.ts';
import { applyAll, kubectl } from './kubectl.ts';

const name = `mirror-${process.pid}`;
const policies = 'mutatingadmissionpolicies,mutatingadmissionpolicybindings';
let bench: Awaited<ReturnType<typeof apiBench>>;
let scene: Scene;

beforeAll(async () => {
  bench = await apiBench();
  scene = new Scene(bench, await bench.namespace());
});

afterAll(async () => {
  kubectl('delete', policies, name, '--ignore-not-found');
  await bench.end();
});

/** Takes the images of all Deployments of the namespace from a mirror. */
function mirror(namespace: string): void {
  const image = 'object.spec.template.spec.containers[0].image';
  const value = `${image}.replace("quay.io/openstack.kolla", "mirror.example/kolla")`;
  const expression = `[JSONPatch{op: "replace", path: "/spec/template/spec/containers/0/image", value: ${value}}]`;
  const of = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name } };
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } };
  const rule = {
    apiGroups: ['apps'],
    apiVersions: ['v1'],
    operations: ['CREATE', 'UPDATE'],
    resources: ['deployments'],
  };
  applyAll(
    {
      ...of,
      kind: 'MutatingAdmissionPolicy',
      spec: {
        matchConstraints: { namespaceSelector, resourceRules: [rule] },
        failurePolicy: 'Fail',
        reinvocationPolicy: 'Never',
        mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
      },
    },
    { ...of, kind: 'MutatingAdmissionPolicyBinding', spec: { policyName: name } },
  );
}

/** A Deployment as the server would store it. */
async function tried(): Promise<KubeObject> {
  const labels = { app: 'tried' };
  const containers = [{ name: 'a', image: 'quay.io/openstack.kolla/a' }];
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
  const metadata = { name: 'tried', namespace: scene.namespace };
  return bench.client.create(
    Builtin.Deployment,
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec },
    { dryRun: true },
  );
}

it('a policy that takes images from a mirror is told and not fought, and nothing of it stays when it goes', async () => {
  mirror(scene.namespace);
  await scene.until('the policy is at work', async () => JSON.stringify(await tried()).includes('mirror.example'));
  await scene.create('Memcached', 'memcached', { spec: {} });
  const stalled = async () => conditionOf(await scene.need('Memcached', 'memcached'), 'Stalled');
  await scene.until('it is told', async () => (await stalled())?.reason === 'Overridden');
  expect((await stalled())?.message).toMatch(/--image-prefix mirror\.example\/kolla(?![\w/])/);
  const writes = async (): Promise<number> =>
    (await bench.writes(scene.namespace)).filter((write) => write.endsWith(' Deployment/memcached')).length;
  const before = await writes();
  expect(before).toBeLessThan(6);
  await scene.settle();
  expect(await writes()).toBe(before);
  kubectl('delete', policies, name);
  await scene.ready('Memcached', 'memcached');
  const image = at(await scene.need('Deployment', 'memcached'), 'spec.template.spec.containers.0.image');
  expect(image).toContain('quay.io/openstack.kolla/memcached');
});
