import { pino } from 'pino';
import { loadX509 } from '../../src/effects/certificate.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import type { Random } from '../../src/kube/ports.ts';
import { VirtualClock } from '../../src/kube/virtual-clock.ts';
import { crdFor } from '../../src/machines/engine/documents/crd.ts';
import type { Kind } from '../../src/machines/engine/kind.ts';
import { GROUP, VERSION } from '../../src/machines/engine/resource.ts';
import type { Settings } from '../../src/machines/engine/scope.ts';
import { defaultSettings } from '../../src/machines/engine/settings.ts';
import { kinds as allKinds } from '../../src/machines/index.ts';
import { createOperator, type Operator, type OperatorOptions } from '../../src/runtime/operator.ts';
import { keyFor } from '../../src/sandbox/api/identity.ts';
import { seeded } from '../../src/sandbox/test-world.ts';
import { startWorld, type World, type WorldOptions } from '../../src/sandbox/world.ts';

await loadX509();

export const silent = pino({ level: 'silent' });

/** A world on virtual time with the CRDs in it, and operators that can be started, killed and started again. */
export interface TestCloud {
  readonly world: World;
  readonly clock: VirtualClock;
  readonly random: Random;
  /** The cluster as a person with all rights sees it, without lag. */
  readonly admin: KubeClient;
  start(options?: Partial<OperatorOptions>): Promise<Operator>;
  apply(kind: string, name: string, spec?: object, metadata?: object): Promise<KubeObject>;
  get(type: ResourceType, name: string): KubeObject | undefined;
  cr(kind: string, name: string): KubeObject | undefined;
  typeOf(kind: string): ResourceType;
}

export const namespace = 'default';

export async function testCloud(
  options: Partial<WorldOptions> & { seed?: number; kinds?: readonly Kind[] } = {},
): Promise<TestCloud> {
  const clock = new VirtualClock();
  const random = seeded(options.seed ?? 1);
  const kinds = options.kinds ?? allKinds;
  const world = startWorld({ clock, random, ...options });
  const cloud = cloudIn(world, clock, random, kinds);
  const { admin } = cloud;
  await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'operator' } });
  for (const kind of kinds) await admin.create(Builtin.CustomResourceDefinition, cachedCrdFor(kind));
  return cloud;
}

const crds = new WeakMap<Kind, KubeObject>();

function cachedCrdFor(kind: Kind): KubeObject {
  const crd = crds.get(kind) ?? crdFor(kind);
  crds.set(kind, crd);
  return crd;
}

/** A custom resource to apply. */
export type Manifest = readonly [kind: string, name: string, spec?: object | undefined];

/** Keystone and its dependencies, with default specs. */
export const keystoneStack: readonly Manifest[] = [
  ['MariaDB', 'mariadb'],
  ['Memcached', 'memcached'],
  ['Keystone', 'keystone'],
];

/** Must be JSON, because the options are part of the cache key. */
interface ReadyCloudOptions extends Pick<WorldOptions, 'nodes' | 'delays' | 'historyLength'> {
  /** Settings of the operator that brings the resources up. */
  readonly settings?: Settings;
  /** Namespace of the resources. `TestCloud.apply`, `get` and `cr` always use `default`. */
  readonly namespace?: string;
  /** Labels of that namespace. */
  readonly namespaceLabels?: Readonly<Record<string, string>>;
}

const snapshots = new Map<string, ReturnType<typeof bringUp>>();

/**
 * Returns a new cloud in which the resources have just become Ready. No operator is running in it: call `start`.
 *
 * The resources are brought up once per process and arguments. Every call, including the first, restores a snapshot of
 * that cloud, so the result does not depend on the order of the tests. The snapshot has no watch history.
 * Rejects if the resources are not Ready after one hour of virtual time.
 */
export async function readyCloud(resources: readonly Manifest[], options: ReadyCloudOptions = {}): Promise<TestCloud> {
  const key = JSON.stringify([resources.map(([kind, name, spec = {}]) => [kind, name, spec]), options]);
  const pending = snapshots.get(key) ?? bringUp(resources, options);
  snapshots.set(key, pending);
  const { snapshot, now } = await pending;
  const clock = new VirtualClock(now);
  // With the seed of the bring-up, a password that is wrongly generated again could equal the original.
  const random = seeded(2);
  const world = startWorld({ clock, random, ...options });
  world.restore(snapshot);
  return cloudIn(world, clock, random, allKinds);
}

async function bringUp(resources: readonly Manifest[], options: ReadyCloudOptions) {
  const { settings = defaultSettings, namespace: target = namespace } = options;
  const cloud = await testCloud(options);
  const { admin, clock, world } = cloud;
  if (target !== namespace)
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: target } });
  if (options.namespaceLabels !== undefined)
    await admin.mergePatch(Builtin.Namespace, { name: target }, { metadata: { labels: options.namespaceLabels } });
  const operator = await cloud.start({ settings });
  for (const [kind, name, spec] of resources) await cloud.apply(kind, name, spec, { namespace: target });
  const isUp = await clock.until(() =>
    resources.every(([kind, name]) => isReady(world.api.find(cloud.typeOf(kind), { namespace: target, name }))),
  );
  operator.kill();
  world.stop();
  if (!isUp) throw new Error(`the resources did not become Ready: ${JSON.stringify(resources)}`);
  return { snapshot: world.snapshot(), now: clock.now() };
}

function cloudIn(world: World, clock: VirtualClock, random: Random, kinds: readonly Kind[]): TestCloud {
  const admin = world.client({ manager: 'kubectl' });
  const typeOf = (name: string): ResourceType => {
    const kind = kinds.find((candidate) => candidate.declaration.kind === name);
    if (kind === undefined) throw new Error(`no kind ${name}`);
    return kind.type;
  };
  return {
    world,
    clock,
    random,
    admin,
    start: async (more = {}) => {
      const operator = await createOperator({
        client: world.client(),
        clock,
        random,
        kinds,
        settings: defaultSettings,
        identity: 'test',
        ownNamespace: 'operator',
        log: silent,
        ...more,
      });
      void operator.lead();
      return operator;
    },
    apply: (kind, name, spec = {}, metadata = {}) =>
      admin.apply(typeOf(kind), {
        apiVersion: `${GROUP}/${VERSION}`,
        kind,
        metadata: { namespace, name, ...metadata },
        spec,
      }),
    get: (type, name) => peek(world, type, name),
    cr: (kind, name) => peek(world, typeOf(kind), name),
    typeOf,
  };
}

function peek(world: World, type: ResourceType, name: string): KubeObject | undefined {
  return world.api.store.get(type, keyFor(type, type.namespaced ? { namespace, name } : { name }));
}

export function isReady(cr: KubeObject | undefined): boolean {
  return conditionOf(cr, 'Ready')?.status === 'True';
}

export function conditionOf(object: KubeObject | undefined, type: string) {
  const conditions = ((object?.['status'] as Record<string, unknown> | undefined)?.['conditions'] ?? []) as {
    type: string;
    status: string;
    reason: string;
    message: string;
  }[];
  return conditions.find((condition) => condition.type === type);
}

/** As where the definition is of a later version than the operator. */
export async function admitAnySpec(admin: KubeClient, { plural, group }: ResourceType): Promise<void> {
  const name = `${plural}.${group}`;
  const definition = await admin.get(Builtin.CustomResourceDefinition, { name });
  const { versions } = structuredClone(definition['spec']) as Definition;
  const anything = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  for (const { schema } of versions) schema.openAPIV3Schema.properties['spec'] = anything;
  await admin.mergePatch(Builtin.CustomResourceDefinition, { name }, { spec: { versions } });
}

interface Definition {
  readonly versions: readonly {
    readonly schema: { readonly openAPIV3Schema: { properties: Record<string, object> } };
  }[];
}

/** The same client, but for these verbs. */
export function withOther(client: KubeClient, verbs: Partial<KubeClient>): KubeClient {
  return new Proxy(client, { get: (to, name) => Reflect.get(verbs, name) ?? Reflect.get(to, name).bind(to) });
}
