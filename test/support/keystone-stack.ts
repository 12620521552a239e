import { expect } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import {
  type ResourceManifest,
  isReady,
  namespace,
  createReadyCluster,
  createTestCluster,
  type TestCluster,
} from './test-cluster.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

const resources = ['MariaDB', 'Memcached', 'Keystone'] as const;

export const testObjectRef = (name: string) => ({ namespace, name });

/**
 * Starts an operator on a simulated cluster and deploys a MariaDB, a Memcached and a Keystone. Waits until they are
 * Ready. `prepare` runs first, on the empty cluster. Without `prepare`, the `dependents` are also deployed.
 */
export async function startKeystoneStack(
  specs: Partial<Record<(typeof resources)[number], object>> = {},
  prepare?: (cluster: TestCluster) => Promise<void>,
  settings = defaultOperatorConfig,
  dependents: readonly ResourceManifest[] = [],
) {
  const manifests = resources.map((kind) => [kind, kind.toLowerCase(), specs[kind]] as const);
  const cluster =
    prepare === undefined
      ? await createReadyCluster([...manifests, ...dependents], { settings })
      : await createTestCluster();
  await prepare?.(cluster);
  const operators = [await cluster.start({ settings })];
  const isStackReady = (): boolean => resources.every((kind) => isReady(cluster.cr(kind, kind.toLowerCase())));
  const apply = async (): Promise<void> => {
    for (const manifest of manifests) await cluster.apply(...manifest);
  };
  await apply();
  expect(await cluster.clock.advanceUntil(isStackReady)).toBe(true);
  const createdJobs: string[] = [];
  cluster.world.api.store.subscribe(undefined, ({ type, object }) => {
    if (type === 'ADDED' && object.kind === 'Job') createdJobs.push(object.metadata.name);
  });
  return {
    cluster,
    /** The names of the Jobs that were created after the stack became Ready. */
    createdJobs,
    apply,
    isStackReady,
    waitForDeletion: (kind: string) =>
      cluster.clock.advanceUntil(() => cluster.cr(kind, kind.toLowerCase()) === undefined, 600_000),
    remove: (kind: string, propagationPolicy: 'Background' | 'Foreground' | 'Orphan' = 'Background') =>
      cluster.admin.delete(cluster.typeOf(kind), testObjectRef(kind.toLowerCase()), { propagationPolicy }),
    /** Kills all running operators. */
    kill: () => operators.splice(0).forEach((operator) => operator.kill()),
    start: async (options: Parameters<typeof cluster.start>[0] = {}) =>
      void operators.push(await cluster.start(options)),
    /** Returns the sorted UIDs of all Pods that do not belong to a Job. */
    pods: () =>
      cluster.world.api
        .list(Builtin.Pod, { namespace })
        .items.filter(({ metadata }) => metadata.labels?.['batch.kubernetes.io/job-name'] === undefined)
        .map(({ metadata }) => metadata.uid)
        .sort(),
    end: cluster.stop,
  };
}
