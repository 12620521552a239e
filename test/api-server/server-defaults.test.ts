import { afterAll, beforeAll, expect, it } from 'vitest';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { KubernetesLabel } from '../../src/machines/engine/annotations.ts';
import { defineKind, type KindDefinition } from '../../src/machines/engine/kind.ts';
import { cloudKinds, kinds } from '../../src/machines/index.ts';
import { valueAtPath, ScenarioContext } from '../scenarios/harness.ts';
import { createTestCa } from '../support/certificates.ts';
import {
  conditionOf,
  isReady,
  type ResourceManifest,
  namespace,
  createReadyCluster,
  withClientOverrides,
} from '../support/test-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { specsCoveringAllFields } from './field-values.ts';
import { getKindDefinition } from './validation-cases.ts';
import { createCephKeySecrets } from '../support/ceph.ts';
import { createIdentitySecret } from '../support/identity.ts';
import { Annotation, defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;

beforeAll(async () => (harness = await startApiServerHarness()));
afterAll(() => harness?.end());

it('an API with 4 replicas becomes Ready', async () => {
  const scene = new ScenarioContext(harness, await harness.createNamespace());
  await scene.createKeystoneStack({ keystone: { replicas: 4 } });
  const deployment = await scene.getOrThrow('Deployment', 'keystone-api');
  expect(valueAtPath(deployment, 'status.availableReplicas')).toBe(4);
  expect(deployment.metadata.annotations).not.toHaveProperty([Annotation.restored]);
});

// Checks that the operator does not mistake API server defaults for drift. Reconciling every spec on a real API server
// is too slow, so the test has two parts. The operator must find no drift in the sandbox (the simulated cluster). A
// real API server must then store each applied object exactly as the sandbox did. The backup kinds create only Jobs,
// which the operator does not check for drift.
it.each(cloudKinds.map(({ type }) => type.kind))('%s › no field value causes false drift', async (kind) => {
  const applied = new Map<string, AppliedObject>();
  for (const spec of specsCoveringAllFields(kind)) {
    const { objects, repairs } = await reconcileInSandbox(kind, spec);
    expect.soft(repairs, JSON.stringify(spec)).toEqual([]);
    for (const object of objects) applied.set(JSON.stringify([object.type.kind, object.desired['spec']]), object);
  }
  expect(applied.size).toBeGreaterThan(0);
  const enabledNamespace = await harness.createNamespace();
  for (const { type, desired, stored } of applied.values()) {
    const { uid: _, resourceVersion: __, ...metadata } = { ...desired.metadata, namespace: enabledNamespace };
    const real = await harness.client.apply(type, { ...desired, metadata }, { dryRun: true });
    expect.soft(comparableSpec(stored), `${type.kind}/${metadata.name}`).toEqual(comparableSpec(real));
  }
});

interface AppliedObject {
  readonly type: ResourceType;
  readonly desired: KubeObject;
  /** The object as the sandbox's API server stored it. */
  readonly stored: KubeObject;
}

const nodes = [1, 2, 3, 4, 5].map((index) => ({ name: `node-${index}` }));

/** Brings up a resource. Returns the objects that the operator applied, and the ones that it repaired or recreated. */
async function reconcileInSandbox(kind: string, spec: object) {
  const cloud = await createReadyCluster(dependenciesOf(kind), { nodes });
  const { admin, clock, world } = cloud;
  const labels = { [KubernetesLabel.podSecurity]: 'privileged' };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels } });
  const status = { allocatable: { cpu: '1E', memory: '1e30', 'ephemeral-storage': '1e30', pods: '1k' } };
  for (const { name } of nodes) await admin.mergePatch(Builtin.Node, { name }, { status }, { subresource: 'status' });
  await createCephKeySecrets(admin, namespace);
  await createIdentitySecret(admin, namespace);
  const { key, certificate } = await createTestCa();
  const secrets = {
    ca: { 'tls.key': key, 'tls.crt': certificate },
    external: {
      'ca.crt': certificate,
      password: 'password',
      transport_url: 'rabbit://user:password@broker.example.org:5671/',
      accessKeyID: 'id',
      secretAccessKey: 'key',
    },
  };
  for (const [name, stringData] of Object.entries(secrets))
    await admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, stringData });

  const objects: AppliedObject[] = [];
  const repairs = new Set<string>();
  const client = world.client();
  const record = <T extends KubeObject>(stored: T): T => {
    if (stored.metadata.annotations?.[Annotation.restored] !== undefined)
      repairs.add(`${stored.kind}/${stored.metadata.name}`);
    return stored;
  };
  const recorder: Partial<KubeClient> = {
    apply: async (type, desired, options) => {
      const stored = await client.apply(type, desired, options);
      // Collect the object for comparison with the real API server. Skip Jobs, because the operator never checks their
      // spec for drift. Skip optional types, because the real API server does not have their CRDs.
      if ('spec' in desired && type !== Builtin.Job && type.isOptional !== true)
        objects.push({ type, desired, stored });
      return record(stored);
    },
    mergePatch: async (...request) => record(await client.mergePatch(...request)),
    delete: (type, ref, options) => {
      if (type === Builtin.StatefulSet) repairs.add(`${type.kind}/${ref.name}`);
      return client.delete(type, ref, options);
    },
  };
  const settings = { ...defaultOperatorConfig, allowPrivileged: true };
  const operator = await cloud.start({
    client: withClientOverrides(client, recorder),
    settings,
    kinds: withStubbedChildren(kind),
  });

  // Omit replica counts of 0 or above 5 at creation. A count of 0 keeps the resource from becoming Ready, and large
  // counts are slow. The test applies the full spec after it stops simulating Pods.
  const initial: unknown = JSON.parse(JSON.stringify(spec), (name, value: unknown) =>
    /replicas$/i.test(name) && (value === 0 || Number(value) > 5) ? undefined : value,
  );
  await cloud.apply(kind, 'test', initial as object);
  const resource = () => cloud.cr(kind, 'test');
  // Treat the resource as up if its phase or its condition is Ready. Public endpoints never become ready in the
  // sandbox, so a control plane that has them reaches only the phase.
  const isUp = () => isReady(resource()) || valueAtPath(resource(), 'status.phase') === 'Ready';
  await clock.advanceUntil(() => isUp() || repairs.size > 0);
  const message = `${JSON.stringify(spec)}: ${conditionOf(resource(), 'Ready')?.message}`;
  expect(isUp() || repairs.size > 0, message).toBe(true);
  world.stop();
  await cloud.apply(kind, 'test', spec);
  await clock.advanceUntil(() => repairs.size > 0, 5000);
  operator.kill();
  return { objects, repairs: [...repairs] };
}

/**
 * Returns all kinds, but replaces the child kinds of `tested` with stubs. A stub becomes Ready without creating
 * anything. The child kinds have their own tests.
 */
function withStubbedChildren(tested: string): readonly KindDefinition[] {
  const childTypes = getKindDefinition({ kind: tested }).managedResources.map(({ type }) => type);
  const plan = { version: 1, steps: { Deployed: { description: 'Does nothing.', resources: [] } } };
  return kinds.map((kind) => (childTypes.includes(kind.type) ? defineKind(kind.declaration, plan) : kind));
}

/** Returns the resources that a kind refers to by default, directly or indirectly. */
function dependenciesOf(kind: string): ResourceManifest[] {
  const { declaration, plan } = getKindDefinition({ kind });
  const spec = declaration.spec.parse(declaration.minimalSpec ?? {});
  const manifests = Object.values(plan.dependencies ?? {}).flatMap((use): ResourceManifest[] => {
    const name = use.ref(spec);
    return name === undefined ? [] : [...dependenciesOf(use.kind), [use.kind, name]];
  });
  return [...new Map(manifests.map((manifest) => [manifest[0], manifest])).values()];
}

/** Returns the spec without the IP addresses and node ports that the API server allocates. */
function comparableSpec({ spec }: KubeObject): unknown {
  const allocated = ['clusterIP', 'clusterIPs', 'nodePort'];
  return JSON.parse(JSON.stringify(spec), (name, value: unknown) => (allocated.includes(name) ? 'allocated' : value));
}
