import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { defaultSettings } from '../../src/machines/engine/settings.ts';
import { kinds } from '../../src/machines/index.ts';
import { admitAnySpec, conditionOf, isReady, namespace, testCloud, type TestCloud } from '../support/cloud.ts';

/** One version of a resource, and what was happening to it. */
export interface Moment {
  readonly during: Chapter;
  readonly object: KubeObject;
}

export type Chapter = keyof ReturnType<typeof chaptersIn>;

/** The life of one resource of each kind, as the samples have them: every version that anybody could have read. */
export async function livesOfAll(): Promise<readonly Moment[]> {
  const cloud = await testCloud({ delays: 'real-looking', nodes: [{ name: 'one', labels: ofNetwork }] });
  const { store } = cloud.world.api;
  const moments: Moment[] = [];
  for (const [name, happen] of Object.entries(chaptersIn(cloud))) {
    const during = name as Chapter;
    const ends = kinds.map(({ type }) =>
      store.subscribe(type, ({ type: change, object }) => {
        if (change !== 'DELETED' && isOurs(object)) moments.push({ during, object });
      }),
    );
    await happen();
    for (const end of ends) end();
  }
  cloud.world.stop();
  return moments;
}

/** What befalls them, one after another; each goes on until all of them show it. */
function chaptersIn(cloud: TestCloud) {
  const { admin, clock, world } = cloud;
  let stop = (): void => {};
  let heal = (): void => {};
  const ours = (): KubeObject[] => kinds.flatMap(({ type }) => world.api.store.list(type)).filter(isOurs);
  const until = async (holds: (cr: KubeObject) => boolean): Promise<void> => {
    if (await clock.until(() => ours().every(holds))) return;
    throw new Error(`it never came about for ${JSON.stringify(ours().find((cr) => !holds(cr)))}`);
  };
  const patch = async (change: (kind: string) => object): Promise<void> => {
    for (const { kind, metadata } of ours()) await admin.mergePatch(cloud.typeOf(kind), metadata, change(kind));
  };
  const ask = (cpu: string): Promise<void> => {
    const spec = { resources: { requests: { cpu } } };
    return patch((kind) => ({ spec: kind === 'OpenStackControlPlane' ? { memcached: spec } : spec }));
  };
  const pause = (paused: 'true' | null): Promise<void> =>
    patch(() => ({ metadata: { annotations: { [Annotation.paused]: paused } } }));
  const run = async (): Promise<void> => {
    const operator = await cloud.start({ settings: { ...defaultSettings, allowPrivileged: true } });
    stop = () => operator.kill();
  };
  return {
    'it is made, and no operator runs': async () => {
      await admin.mergePatch(Builtin.Namespace, { name: namespace }, slowInTheEnd);
      for (const { type } of kinds) await admin.create(type, sampleOf(type.kind));
    },
    'an operator runs': async () => {
      await run();
      world.faults.begin('quota-exceeded:secrets');
      await until((cr) => conditionOf(cr, 'Ready') !== undefined);
      world.faults.end();
      await until(isReady);
    },
    'its spec is changed, and no operator runs': async () => {
      stop();
      await ask('101m');
    },
    'an operator runs again': async () => {
      await run();
      await until(isReady);
    },
    'its Pods do not answer': async () => {
      heal = world.behave(() => true, { neverReady: true });
      await until((cr) => !isReady(cr));
    },
    'it is paused': async () => {
      await pause('true');
      await until(is('Paused'));
    },
    'its Pods answer again': async () => {
      heal();
      await until(isReady);
    },
    'its spec is changed while it is paused': async () => {
      await ask('102m');
      await until((cr) => !isReady(cr));
    },
    'it is paused no more': async () => {
      await pause(null);
      await until((cr) => isReady(cr) && !is('Paused')(cr));
    },
    'its Pods are gone, and no quota has room for others': async () => {
      world.faults.begin('quota-exceeded:pods');
      for (const { metadata } of world.api.store.list(Builtin.Pod)) await admin.delete(Builtin.Pod, metadata);
      await until(is('Stalled'));
    },
    'there is room': async () => {
      world.faults.end();
      await until(isReady);
    },
    'its spec has what only a later operator knows': async () => {
      for (const { type } of kinds) await admitAnySpec(admin, type);
      await patch(() => ({ spec: { fromLater: true } }));
      await until(is('Stalled'));
    },
    'its spec is corrected': async () => {
      await patch(() => ({ spec: { fromLater: null } }));
      await until(isReady);
    },
    'it is deleted': async () => {
      await Promise.all(ours().map(({ kind, metadata }) => admin.delete(cloud.typeOf(kind), metadata)));
      // For none of them: that is, when there are none left.
      await until(() => false);
      stop();
    },
  };
}

const ofNetwork = { 'openstack.k8s.io/network': `${namespace}.ovn` };

/** What is begun early takes long, so that no state is passed by. */
const slowInTheEnd = {
  metadata: {
    labels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    annotations: { 'endpoint-create.sim/run-time': '1m', 'metadata-agent.sim/ready-delay': '2m' },
  },
};

/** Not one of those that a control plane makes. */
function isOurs({ metadata }: KubeObject): boolean {
  return metadata.ownerReferences === undefined;
}

function is(type: string): (cr: KubeObject) => boolean {
  return (cr) => conditionOf(cr, type)?.status === 'True';
}

function sampleOf(kind: string): KubeObject {
  const file = kind === 'OpenStackControlPlane' ? 'controlplane-minimal' : kind.toLowerCase();
  const sample = parse(readFileSync(`samples/${file}.yaml`, 'utf8')) as KubeObject;
  const spec = { ...(sample['spec'] as object | undefined), deletionPolicy: 'Delete' };
  return { ...sample, metadata: { ...sample.metadata, namespace }, spec };
}
