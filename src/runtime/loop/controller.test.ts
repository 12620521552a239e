import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { kinds } from '../../machines/index.ts';
import type { Caches } from '../caches/caches.ts';
import type { StoreChange } from '../caches/store.ts';
import { WorkQueue } from '../queue/queue.ts';
import { systemClock } from '../system.ts';
import type { ReconcileContext } from './context.ts';
import { Controller } from './controller.ts';

const type = (name: string) => kinds.find(({ declaration }) => declaration.kind === name)!.type;
const namespace = 'cloud';

interface KeystoneState {
  readonly generation?: number;
  /** The generation that was looked at. */
  readonly observedGeneration?: number;
  readonly ready?: boolean;
  readonly stalled?: boolean;
  readonly message?: string;
  readonly state?: string;
}

/** The Keystone of a control plane. */
function keystone({
  generation = 1,
  observedGeneration = 1,
  ready = false,
  stalled = false,
  message = 'it waits',
  state,
}: KeystoneState): KubeObject {
  const condition = (name: string, isTrue: boolean, text: string) => ({
    type: name,
    status: isTrue ? 'True' : 'False',
    message: text,
    observedGeneration: 1,
  });
  return {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'Keystone',
    metadata: {
      namespace,
      name: 'cloud-keystone',
      uid: 'k',
      generation,
      labels: { 'app.kubernetes.io/name': 'openstackcontrolplane', 'app.kubernetes.io/instance': 'cloud' },
    },
    spec: { mariadbRef: 'cloud-mariadb', memcachedRef: 'cloud-memcached' },
    status: {
      state,
      observedGeneration,
      conditions: [condition('Ready', ready, message), condition('Stalled', stalled, 'nothing')],
    },
  };
}

const glance: KubeObject = {
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'Glance',
  metadata: { namespace, name: 'cloud-glance', uid: 'g' },
  spec: { keystoneRef: 'cloud-keystone' },
};

/** Keys that wait at once after the change, and those that do two seconds later. */
function enqueuedByKeystoneChange(before: KeystoneState, after: KeystoneState): Promise<[string[], string[]]> {
  return enqueuedBy(type('Keystone'), { old: keystone(before), new: keystone(after), origin: 'watch' });
}

/** `there`: what the caches have besides a Glance that uses this Keystone. */
async function enqueuedBy(
  changedType: ResourceType,
  change: StoreChange,
  ...cached: KubeObject[]
): Promise<[string[], string[]]> {
  const clock = new VirtualClock();
  const queue = new WorkQueue({ clock });
  const caches = {
    inNamespace: (requestedType: unknown) => (requestedType === type('Glance') ? [glance] : []),
    get: (_: unknown, { name }: ObjectRef) => cached.find(({ metadata }) => metadata.name === name),
    beside: () => cached,
  } as unknown as Caches;
  const context = {} as ReconcileContext;
  const waitUntilCacheTrusted = async (): Promise<boolean> => true;
  const onResult = (): void => {};
  const controller = new Controller({
    kinds,
    caches,
    queue,
    clock,
    context,
    waitUntilCacheTrusted,
    timeoutMs: 0,
    onResult,
  });
  controller.handleChange(changedType, change);
  const drainQueue = async (): Promise<string[]> => {
    const keys: string[] = [];
    while (queue.length > 0) keys.push((await queue.get()) ?? '');
    return keys.toSorted();
  };
  const now = await drainQueue();
  await clock.advance(2000);
  return [now, await drainQueue()];
}

const keystoneKey = `Keystone/${namespace}/cloud-keystone`;
const dependentKeys = [`Glance/${namespace}/cloud-glance`, `OpenStackControlPlane/${namespace}/cloud`];
const mariadb = (name: string, metadata: object = {}): KubeObject => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'MariaDB',
  metadata: { namespace, name, ...metadata },
});

describe('A changed resource', () => {
  it.each<[string, KeystoneState, KeystoneState]>([
    ['is Ready', {}, { ready: true }],
    ['is Ready no more', { ready: true }, {}],
    ['needs a person', {}, { stalled: true }],
    ['was looked at after a change', { generation: 2 }, { generation: 2, observedGeneration: 2 }],
  ])('wakes those that build on it at once when it %s', async (_, before, after) => {
    expect(await enqueuedByKeystoneChange(before, after)).toEqual([[...dependentKeys, keystoneKey].toSorted(), []]);
  });

  it('wakes what it uses or used before where that is being deleted, and so may be waiting to be used no more', async () => {
    const updated = { ...keystone({ generation: 2 }), spec: { mariadbRef: 'other', memcachedRef: 'cloud-memcached' } };
    const change = { old: keystone({}), new: updated, origin: 'watch' } as const;
    const enqueuedDatabases = async (metadata: object): Promise<string[]> => {
      const cached = [mariadb('cloud-mariadb', metadata), mariadb('other', metadata)];
      const [now] = await enqueuedBy(type('Keystone'), change, ...cached);
      return now.filter((key) => key.startsWith('MariaDB/'));
    };
    expect(await enqueuedDatabases({ deletionTimestamp: 't' })).toEqual([
      'MariaDB/cloud/cloud-mariadb',
      'MariaDB/cloud/other',
    ]);
    expect(await enqueuedDatabases({})).toEqual([]);
  });

  it.each<[string, KeystoneState, KeystoneState]>([
    ['a sentence', { message: 'a Pod is missing' }, { message: 'two Pods are missing' }],
    ['a state', { state: 'DBCreated' }, { state: 'DBSynced' }],
  ])('has %s of its status repeated by others two seconds later', async (_, before, after) => {
    expect(await enqueuedByKeystoneChange(before, after)).toEqual([[keystoneKey], dependentKeys]);
  });

  it('wakes its control plane when somebody makes it an orphan', async () => {
    const orphan = keystone({});
    const ownerReferences = [{ apiVersion: 'v1', kind: 'OpenStackControlPlane', name: 'cloud', uid: 'c' }];
    const old = { ...orphan, metadata: { ...orphan.metadata, ownerReferences } };
    const [now] = await enqueuedBy(type('Keystone'), { old, new: orphan, origin: 'watch' });
    expect(now).toContain(`OpenStackControlPlane/${namespace}/cloud`);
  });

  it('is news to itself alone when it is held, or its finalizer is taken away', async () => {
    const withoutFinalizer = keystone({ ready: true });
    const finalizerMetadata = { finalizers: ['a'], annotations: { 'openstack.k8s.io/operator': 'b' } };
    const withFinalizer = { ...withoutFinalizer, metadata: { ...withoutFinalizer.metadata, ...finalizerMetadata } };
    expect(await enqueuedBy(type('Keystone'), { old: withoutFinalizer, new: withFinalizer, origin: 'watch' })).toEqual([
      [keystoneKey],
      [],
    ]);
    expect(await enqueuedBy(type('Keystone'), { old: withFinalizer, new: withoutFinalizer, origin: 'watch' })).toEqual([
      [keystoneKey],
      [],
    ]);
  });
});

describe('A changed child', () => {
  const labels = {
    'app.kubernetes.io/name': 'keystone',
    'app.kubernetes.io/instance': 'cloud-keystone',
    'app.kubernetes.io/component': 'c',
  };
  const managedObject = (kind: string, status: object, metadata: object = {}, rest: object = {}): KubeObject => ({
    apiVersion: 'v1',
    kind,
    metadata: { namespace, name: 'child', uid: 'c', labels, ...metadata },
    status,
    ...rest,
  });
  const pod = (state: object, more: object = {}) =>
    managedObject(
      'Pod',
      { phase: 'Running', containerStatuses: [{ name: 'c', state, ...more }] },
      {},
      { nodeName: 'one' },
    );
  const job = (status: object, metadata: object = {}) => managedObject('Job', status, metadata);

  it.each<[string, ResourceType, KubeObject, KubeObject]>([
    ['a Pod that has trouble', Builtin.Pod, pod({}), pod({ waiting: { reason: 'ImagePullBackOff' } })],
    ['a Pod that has other trouble', Builtin.Pod, pod({ waiting: { reason: 'A' } }), pod({ waiting: { reason: 'B' } })],
    ['a Pod that has ended', Builtin.Pod, pod({ running: {} }), managedObject('Pod', { phase: 'Succeeded' })],
    [
      'a Pod that has said something',
      Builtin.Pod,
      pod({ terminated: { exitCode: 0 } }),
      pod({ terminated: { exitCode: 0, message: 'a' } }),
    ],
    [
      'a Pod that is going',
      Builtin.Pod,
      managedObject('Pod', {}),
      managedObject('Pod', {}, { deletionTimestamp: 't' }),
    ],
    ['a Pod of another name', Builtin.Pod, managedObject('Pod', {}), managedObject('Pod', {}, { uid: 'd' })],
    ['a Job that is complete', Builtin.Job, job({}), job({ conditions: [{ type: 'Complete', status: 'True' }] })],
    ['a Job whose annotation was taken away', Builtin.Job, job({}, { annotations: { a: 'b' } }), job({})],
    [
      'a Deployment that is complete',
      Builtin.Deployment,
      managedObject('Deployment', { replicas: 1, updatedReplicas: 1 }),
      managedObject('Deployment', { replicas: 1, updatedReplicas: 1, availableReplicas: 1 }),
    ],
    [
      'a Deployment that somebody scaled',
      Builtin.Deployment,
      managedObject('Deployment', {}),
      managedObject('Deployment', {}, {}, { spec: { replicas: 2 } }),
    ],
  ])('wakes its owner: %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[keystoneKey], []]);
  });

  it.each<[string, ResourceType, KubeObject, KubeObject]>([
    ['a Pod that runs now', Builtin.Pod, pod({ waiting: { reason: 'ContainerCreating' } }), pod({ running: {} })],
    ['a Pod that is ready now', Builtin.Pod, pod({ running: {} }), pod({ running: {} }, { ready: true })],
    [
      'a Deployment on its way',
      Builtin.Deployment,
      managedObject('Deployment', {}),
      managedObject('Deployment', { replicas: 1 }),
    ],
  ])('wakes its owner two seconds later, for the sentence: %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[], [keystoneKey]]);
  });

  it.each<[string, ResourceType, KubeObject, KubeObject]>([
    [
      'a Pod that has found its node',
      Builtin.Pod,
      managedObject('Pod', {}),
      managedObject('Pod', {}, {}, { nodeName: 'one' }),
    ],
    ['a Pod whose container is being made', Builtin.Pod, pod({}), pod({ waiting: { reason: 'ContainerCreating' } })],
    [
      'a Pod that was written again',
      Builtin.Pod,
      managedObject('Pod', {}),
      managedObject('Pod', {}, { resourceVersion: '2' }),
    ],
    ['a Job that counts its Pods', Builtin.Job, job({ active: 1 }), job({ active: 1, ready: 1 })],
    ['a Job that will be complete', Builtin.Job, job({}), job({ conditions: [{ type: 'SuccessCriteriaMet' }] })],
  ])('wakes nobody: %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[], []]);
  });

  it('wakes its owner later when it is a Job that says what its Pod has said, and at once when it says more', async () => {
    const succeededPod = managedObject(
      'Pod',
      { phase: 'Succeeded' },
      { labels: { ...labels, 'batch.kubernetes.io/controller-uid': 'c' } },
    );
    const enqueuedByCondition = (type: string, metadata: object = {}) => {
      const updated = job({ conditions: [{ type, status: 'True' }] }, metadata);
      return enqueuedBy(Builtin.Job, { old: job({}), new: updated, origin: 'watch' }, succeededPod);
    };
    expect(await enqueuedByCondition('Complete')).toEqual([[], [keystoneKey]]);
    expect(await enqueuedByCondition('Complete', { annotations: { a: 'b' } })).toEqual([[keystoneKey], []]);
    expect(await enqueuedByCondition('Failed')).toEqual([[keystoneKey], []]);
  });

  it('wakes its owner when it goes, and later when it comes up as it should', async () => {
    const newPod = managedObject('Pod', {});
    expect(await enqueuedBy(Builtin.Pod, { new: newPod, origin: 'watch' })).toEqual([[], [keystoneKey]]);
    expect(await enqueuedBy(Builtin.Pod, { new: managedObject('Pod', { phase: 'Failed' }), origin: 'watch' })).toEqual([
      [keystoneKey],
      [],
    ]);
    expect(await enqueuedBy(Builtin.Pod, { old: newPod, origin: 'watch' })).toEqual([[keystoneKey], []]);
  });
});

describe('a worker', () => {
  it('lets others have a turn between two keys, though no look waits for anything: the Lease, and who asks for /healthz', async () => {
    const queue = new WorkQueue({ clock: systemClock });
    const order: string[] = [];
    for (let i = 0; i < 20; i++) queue.add(`Keystone/${namespace}/k${i}`);
    const controller = new Controller({
      kinds,
      caches: {} as Caches,
      queue,
      clock: systemClock,
      context: { caches: { get: () => undefined } } as unknown as ReconcileContext,
      waitUntilCacheTrusted: () => Promise.resolve(true),
      timeoutMs: 60_000,
      onResult: (_, key) => {
        order.push(key);
        if (order.length > 20) void queue.shutdown();
      },
    });
    systemClock.after(0, () => order.push('another'));
    await controller.run(1, new AbortController().signal);
    expect(order.indexOf('another')).toBeLessThan(3);
  });
});
