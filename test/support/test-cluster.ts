import { loadX509 } from '../../src/effects/certificate.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { VirtualClock } from '../../src/kube/virtual-clock.ts';
import { kinds as allKinds } from '../../src/machines/index.ts';
import type { Operator } from '../../src/runtime/operator.ts';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { startSimulatedCluster, type SimulatedClusterOptions } from '../../src/tools/sandbox/cluster.ts';
import type { OperatorConfig } from '../../src/machines/engine/operator-definition.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import {
  cachedCrdFor,
  conditionOf,
  createTestCluster as createCluster,
  isReady,
  namespace,
  silentLogger,
  wrapSandbox,
  type TestCluster as BaseCluster,
  type TestClusterOptions,
} from '../../src/testing/test-cluster.ts';
import { compareWithUncached } from './cache-comparison.ts';
import { requireDeclaredProblems } from './declared-problems.ts';
import { shareDeployment } from './reconcile-count.ts';
import { backUpBeforeUpgrades } from './upgrade-backup.ts';

export { cachedCrdFor, conditionOf, isReady, namespace, silentLogger };

await loadX509();

/** A simulated cluster whose operators compare cached observations with uncached ones. */
export interface TestCluster extends BaseCluster {
  /** Sends a merge patch for a custom resource. */
  readonly patch: (kind: string, name: string, body: object) => Promise<KubeObject>;
  /**
   * Advances virtual time until the condition is true. After `limitMs`, which defaults to one hour, it rejects with the
   * messages of the custom resources that are not Ready.
   */
  readonly waitFor: (condition: () => boolean, limitMs?: number) => Promise<void>;
  /** Ends the backups that precede each upgrade by default. See `backUpBeforeUpgrades`. */
  readonly stopBackups: () => void;
  /** Kills all operators that `start` has started, and stops the cluster. */
  readonly stop: () => void;
}

/** Creates a simulated cluster that has the OpenStack kinds by default. No operator is running in it: call `start`. */
export async function createTestCluster(options: Partial<TestClusterOptions> = {}): Promise<TestCluster> {
  return withTestHelpers(await createCluster({ kinds: allKinds, ...options }), options.kinds);
}

function withTestHelpers(cluster: BaseCluster, kinds: TestClusterOptions['kinds'] = allKinds): TestCluster {
  const { admin, clock, typeOf, world } = cluster;
  const operators: Operator[] = [];
  return {
    ...cluster,
    start: async (options) => {
      const operator = await cluster.start({ observe: requireDeclaredProblems(compareWithUncached()), ...options });
      operators.push(operator);
      return operator;
    },
    patch: (kind, name, body) => admin.mergePatch(typeOf(kind), { namespace, name }, body),
    waitFor: async (condition, limitMs) => {
      if (await clock.advanceUntil(condition, limitMs)) return;
      const causes = kinds
        .flatMap(({ type }) => world.api.store.list(type))
        .filter((cr) => !isReady(cr))
        .map((cr) => `${cr.kind}/${cr.metadata.name}: ${conditionOf(cr, 'Ready')?.message}`);
      throw new Error([`timed out waiting for ${String(condition)}`, ...causes].join('\n'));
    },
    stopBackups: backUpBeforeUpgrades(world),
    stop: () => {
      for (const operator of operators) operator.kill();
      world.stop();
    },
  };
}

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
interface ReadyClusterOptions extends Pick<
  SimulatedClusterOptions,
  'nodes' | 'delays' | 'historyLength' | 'monitorChecksPods'
> {
  /** The configuration of the operator that brings the resources up. */
  readonly settings?: OperatorConfig;
  /** The namespace of the resources. `TestCluster.apply`, `get` and `cr` always use `default`. */
  readonly namespace?: string;
  /** The Secrets that the resources refer to. They are created first. */
  readonly secrets?: readonly KubeObject[];
  /** The labels of the namespace that contains the resources. */
  readonly namespaceLabels?: Readonly<Record<string, string>>;
}

const snapshots = new Map<string, () => ReturnType<typeof bringUp>>();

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
  const deploy = snapshots.getOrInsertComputed(key, () => shareDeployment(() => bringUp(resources, options)));
  const { snapshot, now } = await deploy();
  const clock = new VirtualClock(now);
  // Uses a seed that differs from the snapshot's seed. With the same seed, a wrongly regenerated password could equal
  // the original and hide the bug.
  const random = seededRandom(2);
  const world = startSimulatedCluster({ clock, random, ...options });
  world.restore(snapshot);
  return withTestHelpers(wrapSandbox(world, clock, random, allKinds));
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
  await cluster.start({ settings });
  for (const [kind, name, spec] of resources) await cluster.apply(kind, name, spec, { namespace: target });
  // A control plane is Ready before its monitor has started.
  const isDeployed = (cr: KubeObject | undefined) =>
    isReady(cr) && conditionOf(cr, 'ChecksPassing')?.status !== 'Unknown';
  const areReady = await clock.advanceUntil(() =>
    resources.every(([kind, name]) => isDeployed(world.api.find(cluster.typeOf(kind), { namespace: target, name }))),
  );
  cluster.stop();
  if (!areReady) throw new Error(`the resources did not become Ready: ${JSON.stringify(resources)}`);
  return { snapshot: world.snapshot(), now: clock.now() };
}

/** Patches a CRD to accept any spec. This simulates a CRD that is newer than the operator. */
export async function disableSpecValidation(admin: KubeClient, { plural, group }: ResourceType): Promise<void> {
  const name = `${plural}.${group}`;
  const definition = await admin.get(Builtin.CustomResourceDefinition, { name });
  const { versions } = structuredClone(definition.spec);
  const anyObjectSchema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  for (const { schema } of versions) {
    schema!.openAPIV3Schema!.properties!['spec'] = anyObjectSchema;
    // The rules of the whole object can also read the spec.
    Reflect.deleteProperty(schema!.openAPIV3Schema!, 'x-kubernetes-validations');
  }
  await admin.mergePatch(Builtin.CustomResourceDefinition, { name }, { spec: { versions } });
}

/** Returns a client that uses the methods in `overrides` and delegates all others to `client`. */
export function withClientOverrides(client: KubeClient, overrides: Partial<KubeClient>): KubeClient {
  return new Proxy(client, {
    get: (target, name) => Reflect.get(overrides, name) ?? Reflect.get(target, name).bind(target),
  });
}
