import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { defaultOperatorConfig } from '../../src/machines/engine/settings.ts';
import { kinds } from '../../src/machines/index.ts';
import {
  disableSpecValidation,
  conditionOf,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../support/cloud.ts';

/** One version of a resource, and what was happening to it. */
export interface LifecycleSnapshot {
  readonly stage: LifecycleStage;
  readonly object: KubeObject;
}

export type LifecycleStage = keyof ReturnType<typeof lifecycleStages>;

/** The life of one resource of each kind, as the samples have them: every version that anybody could have read. */
export async function recordResourceLifecycles(): Promise<readonly LifecycleSnapshot[]> {
  const cloud = await createTestCluster({
    delays: 'real-looking',
    nodes: [{ name: 'one', labels: networkNodeLabels }],
  });
  const { store } = cloud.world.api;
  const snapshots: LifecycleSnapshot[] = [];
  for (const [name, runStage] of Object.entries(lifecycleStages(cloud))) {
    const stage = name as LifecycleStage;
    const subscriptions = kinds.map(({ type }) =>
      store.subscribe(type, ({ type: change, object }) => {
        if (change !== 'DELETED' && isTopLevel(object)) snapshots.push({ stage, object });
      }),
    );
    await runStage();
    for (const unsubscribe of subscriptions) unsubscribe();
  }
  cloud.world.stop();
  return snapshots;
}

/** What befalls them, one after another; each goes on until all of them show it. */
function lifecycleStages(cloud: TestCluster) {
  const { admin, clock, world } = cloud;
  let stopOperator = (): void => {};
  let clearFault = (): void => {};
  const topLevelResources = (): KubeObject[] =>
    kinds.flatMap(({ type }) => world.api.store.list(type)).filter(isTopLevel);
  const waitForAll = async (predicate: (cr: KubeObject) => boolean): Promise<void> => {
    if (await clock.advanceUntil(() => topLevelResources().every(predicate))) return;
    throw new Error(`it never came about for ${JSON.stringify(topLevelResources().find((cr) => !predicate(cr)))}`);
  };
  const patch = async (change: (kind: string) => object): Promise<void> => {
    for (const { kind, metadata } of topLevelResources())
      await admin.mergePatch(cloud.typeOf(kind), metadata, change(kind));
  };
  const setCpuRequest = (cpu: string): Promise<void> => {
    const spec = { resources: { requests: { cpu } } };
    return patch((kind) => ({ spec: kind === 'OpenStackControlPlane' ? { memcached: spec } : spec }));
  };
  const setPaused = (paused: 'true' | null): Promise<void> =>
    patch(() => ({ metadata: { annotations: { [Annotation.paused]: paused } } }));
  const startOperator = async (): Promise<void> => {
    const operator = await cloud.start({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
    stopOperator = () => operator.kill();
  };
  return {
    'it is made, and no operator runs': async () => {
      await admin.mergePatch(Builtin.Namespace, { name: namespace }, slowStepsPatch);
      for (const { type } of kinds) await admin.create(type, loadSample(type.kind));
    },
    'an operator runs': async () => {
      await startOperator();
      world.faults.inject('quota-exceeded:secrets');
      await waitForAll((cr) => conditionOf(cr, 'Ready') !== undefined);
      world.faults.clear();
      await waitForAll(isReady);
    },
    'its spec is changed, and no operator runs': async () => {
      stopOperator();
      await setCpuRequest('101m');
    },
    'an operator runs again': async () => {
      await startOperator();
      await waitForAll(isReady);
    },
    'its Pods do not answer': async () => {
      clearFault = world.overridePodBehavior(() => true, { neverReady: true });
      await waitForAll((cr) => !isReady(cr));
    },
    'it is paused': async () => {
      await setPaused('true');
      await waitForAll(hasCondition('Paused'));
    },
    'its Pods answer again': async () => {
      clearFault();
      await waitForAll(isReady);
    },
    'its spec is changed while it is paused': async () => {
      await setCpuRequest('102m');
      await waitForAll((cr) => !isReady(cr));
    },
    'it is paused no more': async () => {
      await setPaused(null);
      await waitForAll((cr) => isReady(cr) && !hasCondition('Paused')(cr));
    },
    'its Pods are gone, and no quota has room for others': async () => {
      world.faults.inject('quota-exceeded:pods');
      for (const { metadata } of world.api.store.list(Builtin.Pod)) await admin.delete(Builtin.Pod, metadata);
      await waitForAll(hasCondition('Stalled'));
    },
    'there is room': async () => {
      world.faults.clear();
      await waitForAll(isReady);
    },
    'its spec has what only a later operator knows': async () => {
      for (const { type } of kinds) await disableSpecValidation(admin, type);
      await patch(() => ({ spec: { fromLater: true } }));
      await waitForAll(hasCondition('Stalled'));
    },
    'its spec is corrected': async () => {
      await patch(() => ({ spec: { fromLater: null } }));
      await waitForAll(isReady);
    },
    'it is deleted': async () => {
      await Promise.all(topLevelResources().map(({ kind, metadata }) => admin.delete(cloud.typeOf(kind), metadata)));
      // For none of them: that is, when there are none left.
      await waitForAll(() => false);
      stopOperator();
    },
  };
}

const networkNodeLabels = { 'openstack.k8s.io/network': `${namespace}.ovn` };

/** What is begun early takes long, so that no state is passed by. */
const slowStepsPatch = {
  metadata: {
    labels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    annotations: { 'endpoint-create.sim/run-time': '1m', 'metadata-agent.sim/ready-delay': '2m' },
  },
};

/** Not one of those that a control plane makes. */
function isTopLevel({ metadata }: KubeObject): boolean {
  return metadata.ownerReferences === undefined;
}

function hasCondition(type: string): (cr: KubeObject) => boolean {
  return (cr) => conditionOf(cr, type)?.status === 'True';
}

function loadSample(kind: string): KubeObject {
  const file = kind === 'OpenStackControlPlane' ? 'controlplane-minimal' : kind.toLowerCase();
  const sample = parse(readFileSync(`samples/${file}.yaml`, 'utf8')) as KubeObject;
  const spec = { ...(sample['spec'] as object | undefined), deletionPolicy: 'Delete' };
  return { ...sample, metadata: { ...sample.metadata, namespace }, spec };
}
