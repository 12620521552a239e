import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject, type ObjectRef } from '../../src/kube/object.ts';
import type { Operator } from '../../src/runtime/operator.ts';
import { createReadyCluster, createTestCluster } from '../support/test-cluster.ts';
import type { ScenarioHarness, PodFaultSpec } from './harness.ts';

/** Three nodes, one for each replica of a database or broker cluster. */
const nodes = ['a', 'b', 'c'].map((name) => ({ name }));
const clusterOptions = { historyLength: 1_000_000, nodes };

/** Creates a scenario harness on an in-process simulated cluster that runs on virtual time. */
export async function createSandboxHarness(): Promise<ScenarioHarness & { end(): void }> {
  let cluster = await createTestCluster(clusterOptions);
  const writes = new Map<string, string[]>();
  const faults = new Map<string, () => void>();
  let operator: Operator;
  let namespaceCount = 0;
  const start = async (): Promise<void> => {
    operator = await cluster.start({ client: recordWrites(cluster.world.client({ watchLagMs: 1 }), writes) });
  };
  const end = (): void => {
    operator.kill();
    cluster.world.stop();
  };
  await start();
  return {
    get client() {
      return cluster.admin;
    },
    get clock() {
      return cluster.clock;
    },
    restoreReady: async (resources) => {
      const namespace = 'restored';
      end();
      writes.clear();
      faults.clear();
      cluster = await createReadyCluster(resources, { ...clusterOptions, namespace });
      await start();
      await cluster.clock.advance(0);
      return namespace;
    },
    createNamespace: async (name = `scene-${(namespaceCount += 1)}`) => {
      await cluster.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
      return name;
    },
    waitFor: async (description, namespace, predicate, seconds = 120) => {
      const deadline = cluster.clock.monotonic() + seconds * 1000;
      for (;;) {
        await cluster.clock.advance(0);
        if (await predicate()) return;
        if (cluster.clock.monotonic() >= deadline)
          throw new Error(
            `${description}: not within ${seconds} s\n${dump(cluster.world.api.store.listNamespace(namespace).map(({ object }) => object))}`,
          );
        await cluster.clock.advance(20);
      }
    },
    sleep: (seconds) => cluster.clock.advance(seconds * 1000),
    settle: () => cluster.clock.advance(5000),
    fault: async (namespace, component, fault) => {
      const key = `${namespace}/${component}`;
      faults.get(key)?.();
      faults.delete(key);
      if (fault === undefined) return;
      const match = (pod: KubeObject): boolean =>
        pod.metadata.namespace === namespace && pod.metadata.labels?.['app.kubernetes.io/component'] === component;
      faults.set(key, cluster.world.overridePodBehavior(match, toPodBehavior(fault)));
    },
    writes: async (namespace) => writes.get(namespace) ?? [],
    crashOperator: async () => {
      operator.kill();
      await start();
    },
    removeOperator: () => operator.stop(),
    installOperator: start,
    end,
  };
}

function toPodBehavior(fault: PodFaultSpec): { exitCode?: number; log?: string; hang?: boolean; neverReady?: boolean } {
  return {
    ...(fault.fail === undefined ? {} : { exitCode: fault.fail.exitCode, log: fault.fail.log }),
    ...(fault.hang === undefined ? {} : { hang: fault.hang }),
    ...(fault.neverReady === undefined ? {} : { neverReady: fault.neverReady }),
  };
}

function recordWrites(client: KubeClient, writes: Map<string, string[]>): KubeClient {
  const record = (verb: string, kind: string, { namespace = '', name }: ObjectRef): void => {
    writes.set(namespace, [...(writes.get(namespace) ?? []), `${verb} ${kind}/${name}`]);
  };
  return {
    ...client,
    create: (type, object, options) => (
      record('create', type.kind, object.metadata),
      client.create(type, object, options)
    ),
    apply: (type, object, options) => (
      record('patch', type.kind, object.metadata),
      client.apply(type, object, options)
    ),
    replace: (type, object, options) => (
      record('update', type.kind, object.metadata),
      client.replace(type, object, options)
    ),
    mergePatch: (type, ref, patch, options) => (
      record('patch', type.kind, ref),
      client.mergePatch(type, ref, patch, options)
    ),
    delete: (type, ref, options) => (record('delete', type.kind, ref), client.delete(type, ref, options)),
  };
}

function dump(objects: readonly KubeObject[]): string {
  return objects
    .filter((object) => object.kind !== 'Secret')
    .map(
      (object) =>
        `${object.kind}/${object.metadata.name} ${JSON.stringify(object['status'] ?? object['note'] ?? {}).slice(0, 1500)}`,
    )
    .join('\n');
}
