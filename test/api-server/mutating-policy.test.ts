import { afterAll, beforeAll, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { valueAtPath, ScenarioContext } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { applyAll, kubectl } from './kubectl.ts';

const name = `mirror-${process.pid}`;
const policyTypes = 'mutatingadmissionpolicies,mutatingadmissionpolicybindings';
let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
let scene: ScenarioContext;

beforeAll(async () => {
  harness = await startApiServerHarness();
  scene = new ScenarioContext(harness, await harness.createNamespace());
});

afterAll(async () => {
  kubectl('delete', policyTypes, name, '--ignore-not-found');
  await harness.end();
});

/** Installs a policy that rewrites the images of all Deployments in the namespace to use a mirror. */
function installMirrorPolicy(namespace: string): void {
  const image = 'object.spec.template.spec.containers[0].image';
  const value = `${image}.replace("quay.io/openstack.kolla", "mirror.example/kolla")`;
  const expression = `[JSONPatch{op: "replace", path: "/spec/template/spec/containers/0/image", value: ${value}}]`;
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name } };
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } };
  const rule = {
    apiGroups: ['apps'],
    apiVersions: ['v1'],
    operations: ['CREATE', 'UPDATE'],
    resources: ['deployments'],
  };
  applyAll(
    {
      ...common,
      kind: 'MutatingAdmissionPolicy',
      spec: {
        matchConstraints: { namespaceSelector, resourceRules: [rule] },
        failurePolicy: 'Fail',
        reinvocationPolicy: 'Never',
        mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
      },
    },
    { ...common, kind: 'MutatingAdmissionPolicyBinding', spec: { policyName: name } },
  );
}

/** Returns a Deployment as the API server would store it. */
async function dryRunDeployment(): Promise<KubeObject> {
  const labels = { app: 'tried' };
  const containers = [{ name: 'a', image: 'quay.io/openstack.kolla/a' }];
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
  const metadata = { name: 'tried', namespace: scene.namespace };
  return harness.client.create(
    Builtin.Deployment,
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec },
    { dryRun: true },
  );
}

it('reports an image-rewriting policy without an update loop, and restores the image when the policy is removed', async () => {
  installMirrorPolicy(scene.namespace);
  await scene.waitFor('the policy is enforced', async () =>
    JSON.stringify(await dryRunDeployment()).includes('mirror.example'),
  );
  await scene.create('Memcached', 'memcached', { spec: {} });
  const stalledCondition = async () => conditionOf(await scene.getOrThrow('Memcached', 'memcached'), 'Stalled');
  await scene.waitFor('the override is reported', async () => (await stalledCondition())?.reason === 'Overridden');
  expect((await stalledCondition())?.message).toMatch(/--image-prefix mirror\.example\/kolla(?![\w/])/);
  const countWrites = async (): Promise<number> =>
    (await harness.writes(scene.namespace)).filter((write) => write.endsWith(' Deployment/memcached')).length;
  const before = await countWrites();
  expect(before).toBeLessThan(6);
  await scene.settle();
  expect(await countWrites()).toBe(before);
  kubectl('delete', policyTypes, name);
  await scene.waitForReady('Memcached', 'memcached');
  const image = valueAtPath(await scene.getOrThrow('Deployment', 'memcached'), 'spec.template.spec.containers.0.image');
  expect(image).toContain('quay.io/openstack.kolla/memcached');
});
