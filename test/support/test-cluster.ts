import { pino } from 'pino';
import type { StoredResource } from '../../src/machines/engine/status/stored-status.ts';
import { loadX509 } from '../../src/effects/certificate.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import {
  Builtin,
  type KubeObject,
  type ResourceType,
  ofType,
  type Condition,
  apiVersionOf,
} from '../../src/kube/object.ts';
import type { Random } from '../../src/kube/clock.ts';
import { memoizeByIdentity } from '../../src/kube/memoize.ts';
import { VirtualClock } from '../../src/kube/virtual-clock.ts';
import { buildCrd } from '../../src/codegen/crd.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { kinds as allKinds } from '../../src/machines/index.ts';
import { createOperator, type Operator, type OperatorOptions } from '../../src/runtime/operator.ts';
import { storageKeyFor } from '../../src/sandbox/api/identity.ts';
import { cloneJson, deepFreeze } from '../../src/sandbox/json.ts';
import { seededRandom } from '../../src/sandbox/test-fixtures.ts';
import {
  startSimulatedCluster,
  type SimulatedCluster,
  type SimulatedClusterOptions,
} from '../../src/sandbox/cluster.ts';
import { type OperatorConfig, getOperatorOf } from '../../src/machines/engine/operator-definition.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

await loadX509();

export const silentLogger = pino({ level: 'silent' });

/** A simulated cluster on virtual time with the CRDs installed. Tests can start, kill and restart operators in it. */
export interface TestCluster {
  readonly world: SimulatedCluster;
  readonly clock: VirtualClock;
  readonly random: Random;
  /** A client with admin permissions and no watch lag. */
  readonly admin: KubeClient;
  readonly start: (options?: Partial<OperatorOptions>) => Promise<Operator>;
  readonly apply: (kind: string, name: string, spec?: object, metadata?: object) => Promise<KubeObject>;
  readonly get: <T extends KubeObject>(type: ResourceType<T>, name: string) => T | undefined;
  readonly cr: (kind: string, name: string) => StoredResource | undefined;
  readonly typeOf: (kind: string) => ResourceType;
}

/** The namespace in which tests create their resources. */
export const namespace = 'default';

/** Creates a simulated cluster with the CRDs installed. No operator is running in it: call `start`. */
export async function createTestCluster(
  options: Partial<SimulatedClusterOptions> & { seed?: number; kinds?: readonly KindDefinition[] } = {},
): Promise<TestCluster> {
  const clock = new VirtualClock();
  const random = seededRandom(options.seed ?? 1);
  const kinds = options.kinds ?? allKinds;
  const world = startSimulatedCluster({ clock, random, ...options });
  const cluster = wrapSandbox(world, clock, random, kinds);
  const { admin } = cluster;
  await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'operator' } });
  for (const kind of kinds) await admin.create(Builtin.CustomResourceDefinition, cachedCrdFor(kind));
  return cluster;
}

/** Returns the CRD of a kind. It is frozen, so that all clusters share it and its compiled schema. */
export const cachedCrdFor = memoizeByIdentity((kind: KindDefinition): KubeObject =>
  deepFreeze(cloneJson(buildCrd(kind))),
);

/** A custom resource to apply. */
export type ResourceManifest = readonly [kind: string, name: string, spec?: object | undefined];

/** Keystone and its dependencies, with default specs. */
export const keystoneStack: readonly ResourceManifest[] = [
  ['MariaDB', 'mariadb'],
  ['Memcached', 'memcached'],
  ['Keystone', 'keystone'],
];

/** A small control plane. Tests that pass it to `createReadyCluster` share one deployment. */
export const minimalControlPlane: ResourceManifest = [
  'OpenStackControlPlane',
  'cloud',
  { ovnNetwork: {}, nova: { virtType: 'fake' } },
];

/**
 * Options for `createReadyCluster`. They must be JSON-serializable, because they are part of the cache key for the
 * cluster snapshot.
 */
interface ReadyClusterOptions extends Pick<SimulatedClusterOptions, 'nodes' | 'delays' | 'historyLength'> {
  /** The configuration of the operator that brings the resources up. */
  readonly settings?: OperatorConfig;
  /** The namespace of the resources. `TestCluster.apply`, `get` and `cr` always use `default`. */
  readonly namespace?: string;
  /** The Secrets that the resources refer to. They are created first. */
  readonly secrets?: readonly KubeObject[];
  /** The labels of the namespace that contains the resources. */
  readonly namespaceLabels?: Readonly<Record<string, string>>;
}

const snapshots = new Map<string, ReturnType<typeof bringUp>>();

/**
 * Returns a new cluster in which the resources have just become Ready. No operator is running in it: call `start`.
 * Rejects if the resources are not Ready after one hour of virtual time.
 *
 * Each test process deploys the resources once per set of arguments and takes a snapshot. Every call restores that
 * snapshot, so test order does not matter. The snapshot has no watch history.
 */
export async function createReadyCluster(
  resources: readonly ResourceManifest[],
  options: ReadyClusterOptions = {},
): Promise<TestCluster> {
  const key = JSON.stringify([
    resources.map(([kind, name, spec = {}]) => [kind, name, spec]),
    { settings: defaultOperatorConfig, ...options },
  ]);
  const pending = snapshots.get(key) ?? bringUp(resources, options);
  snapshots.set(key, pending);
  const { snapshot, now } = await pending;
  const clock = new VirtualClock(now);
  // Uses a seed that differs from the snapshot's seed. With the same seed, a wrongly regenerated password could equal
  // the original and hide the bug.
  const random = seededRandom(2);
  const world = startSimulatedCluster({ clock, random, ...options });
  world.restore(snapshot);
  return wrapSandbox(world, clock, random, allKinds);
}

async function bringUp(resources: readonly ResourceManifest[], options: ReadyClusterOptions) {
  const { settings = defaultOperatorConfig, namespace: target = namespace } = options;
  const cluster = await createTestCluster(options);
  const { admin, clock, world } = cluster;
  if (target !== namespace)
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: target } });
  if (options.namespaceLabels !== undefined)
    await admin.mergePatch(Builtin.Namespace, { name: target }, { metadata: { labels: options.namespaceLabels } });
  for (const secret of options.secrets ?? [])
    await admin.create(Builtin.Secret, { ...secret, metadata: { ...secret.metadata, namespace: target } });
  const operator = await cluster.start({ settings });
  for (const [kind, name, spec] of resources) await cluster.apply(kind, name, spec, { namespace: target });
  const areReady = await clock.advanceUntil(() =>
    resources.every(([kind, name]) => isReady(world.api.find(cluster.typeOf(kind), { namespace: target, name }))),
  );
  operator.kill();
  world.stop();
  if (!areReady) throw new Error(`the resources did not become Ready: ${JSON.stringify(resources)}`);
  return { snapshot: world.snapshot(), now: clock.now() };
}

function wrapSandbox(
  world: SimulatedCluster,
  clock: VirtualClock,
  random: Random,
  kinds: readonly KindDefinition[],
): TestCluster {
  const admin = world.client({ manager: 'kubectl' });
  const { name: manager, settings } = getOperatorOf(kinds);
  const typeOf = (name: string): ResourceType => {
    const kind = kinds.find((candidate) => candidate.declaration.kind === name);
    if (kind === undefined) throw new Error(`unknown kind ${name}`);
    return kind.type;
  };
  return {
    world,
    clock,
    random,
    admin,
    start: async (overrides = {}) => {
      const operator = await createOperator({
        client: world.client({ manager }),
        clock,
        random,
        kinds,
        settings,
        identity: 'test',
        ownNamespace: 'operator',
        log: silentLogger,
        ...overrides,
      });
      void operator.runAsLeader();
      return operator;
    },
    apply: (kind, name, spec = {}, metadata = {}) =>
      admin.apply(typeOf(kind), {
        apiVersion: apiVersionOf(typeOf(kind)),
        kind,
        metadata: { namespace, name, ...metadata },
        spec,
      }),
    get: (type, name) => readFromStore(world, type, name),
    cr: (kind, name) => readFromStore(world, typeOf(kind), name),
    typeOf,
  };
}

function readFromStore<T extends KubeObject>(
  world: SimulatedCluster,
  type: ResourceType<T>,
  name: string,
): T | undefined {
  return ofType(type, world.api.store.get(type, storageKeyFor(type, type.namespaced ? { namespace, name } : { name })));
}

export function isReady(cr: KubeObject | undefined): boolean {
  return conditionOf(cr, 'Ready')?.status === 'True';
}

/** Returns the status condition of the given type, or undefined if the object has none. */
export function conditionOf(object: KubeObject | undefined, type: string): Condition | undefined {
  const resource: StoredResource | undefined = object;
  return resource?.status?.conditions?.find((condition) => condition.type === type);
}

/** Patches a CRD to accept any spec. This simulates a CRD that is newer than the operator. */
export async function disableSpecValidation(admin: KubeClient, { plural, group }: ResourceType): Promise<void> {
  const name = `${plural}.${group}`;
  const definition = await admin.get(Builtin.CustomResourceDefinition, { name });
  const { versions } = structuredClone(definition.spec);
  const anyObjectSchema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  for (const { schema } of versions) schema!.openAPIV3Schema!.properties!['spec'] = anyObjectSchema;
  await admin.mergePatch(Builtin.CustomResourceDefinition, { name }, { spec: { versions } });
}

/** Returns a client that uses the methods in `overrides` and delegates all others to `client`. */
export function withClientOverrides(client: KubeClient, overrides: Partial<KubeClient>): KubeClient {
  return new Proxy(client, {
    get: (target, name) => Reflect.get(overrides, name) ?? Reflect.get(target, name).bind(target),
  });
}
