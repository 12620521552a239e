import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { kinds } from '../../machines/index.ts';
import type { Caches } from '../cache/caches.ts';
import type { StoreChange } from '../cache/store.ts';
import { WorkQueue } from '../queue/work-queue.ts';
import { systemClock } from '../system.ts';
import type { ReconcileContext } from './context.ts';
import { Controller } from './controller.ts';

const type = (name: string) => kinds.find(({ declaration }) => declaration.kind === name)!.type;
const namespace = 'cloud';

interface KeystoneState {
  readonly generation?: number;
  readonly observedGeneration?: number;
  readonly ready?: boolean;
  readonly stalled?: boolean;
  readonly message?: string;
  readonly state?: string;
}

/** Returns a Keystone that belongs to a control plane. */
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

/** Returns the keys that are enqueued immediately after the change, and those that are enqueued two seconds later. */
function enqueuedByKeystoneChange(before: KeystoneState, after: KeystoneState): Promise<[string[], string[]]> {
  return enqueuedBy(type('Keystone'), { old: keystone(before), new: keystone(after), origin: 'watch' });
}

/**
 * Returns the keys that the controller enqueues for a change. The cache holds the objects in `cached` and a Glance that
 * depends on the Keystone.
 */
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
    listByComponent: () => cached,
    countByOwner: () => cached.length,
    listByOwner: () => cached.filter(({ kind }) => kind === 'DaemonSet'),
  } as unknown as Caches;
  const context = {} as ReconcileContext;
  const waitUntilCacheTrusted = async (): Promise<boolean> => true;
  const onResult = (): void => {};
  const controller = new Controller({
    onFirstPass: () => {},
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

describe('A change to a custom resource', () => {
  it.each<[string, KeystoneState, KeystoneState]>([
    ['becomes Ready', {}, { ready: true }],
    ['is no longer Ready', { ready: true }, {}],
    ['becomes Stalled', {}, { stalled: true }],
    ['has observed a new generation', { generation: 2 }, { generation: 2, observedGeneration: 2 }],
  ])('enqueues its owner and dependents immediately when it %s', async (_, before, after) => {
    expect(await enqueuedByKeystoneChange(before, after)).toEqual([[...dependentKeys, keystoneKey].toSorted(), []]);
  });

  it('enqueues its current and previous dependencies only if they are terminating', async () => {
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
    ['message', { message: 'a Pod is missing' }, { message: 'two Pods are missing' }],
    ['state', { state: 'DBCreated' }, { state: 'DBSynced' }],
  ])('enqueues its owner and dependents after two seconds when only the %s changes', async (_, before, after) => {
    expect(await enqueuedByKeystoneChange(before, after)).toEqual([[keystoneKey], dependentKeys]);
  });

  it('enqueues its control plane when its owner reference is removed', async () => {
    const orphan = keystone({});
    const ownerReferences = [{ apiVersion: 'v1', kind: 'OpenStackControlPlane', name: 'cloud', uid: 'c' }];
    const old = { ...orphan, metadata: { ...orphan.metadata, ownerReferences } };
    const [now] = await enqueuedBy(type('Keystone'), { old, new: orphan, origin: 'watch' });
    expect(now).toContain(`OpenStackControlPlane/${namespace}/cloud`);
  });

  it('enqueues only the resource itself when its finalizer is added or removed', async () => {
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

describe('A change to a managed resource', () => {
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
    ['a Pod starts failing', Builtin.Pod, pod({}), pod({ waiting: { reason: 'ImagePullBackOff' } })],
    [
      'a Pod fails for a different reason',
      Builtin.Pod,
      pod({ waiting: { reason: 'A' } }),
      pod({ waiting: { reason: 'B' } }),
    ],
    ['a Pod succeeds', Builtin.Pod, pod({ running: {} }), managedObject('Pod', { phase: 'Succeeded' })],
    [
      'a Pod reports a result',
      Builtin.Pod,
      pod({ terminated: { exitCode: 0 } }),
      pod({ terminated: { exitCode: 0, result: { outcome: 'passed' } } }),
    ],
    [
      'a Pod starts terminating',
      Builtin.Pod,
      managedObject('Pod', {}),
      managedObject('Pod', {}, { deletionTimestamp: 't' }),
    ],
    ['a Pod is replaced', Builtin.Pod, managedObject('Pod', {}), managedObject('Pod', {}, { uid: 'd' })],
    ['a Job completes', Builtin.Job, job({}), job({ conditions: [{ type: 'Complete', status: 'True' }] })],
    ['a Job loses an annotation', Builtin.Job, job({}, { annotations: { a: 'b' } }), job({})],
    [
      'a Deployment completes its rollout',
      Builtin.Deployment,
      managedObject('Deployment', { replicas: 1, updatedReplicas: 1 }),
      managedObject('Deployment', { replicas: 1, updatedReplicas: 1, availableReplicas: 1 }),
    ],
    [
      'a Deployment is scaled',
      Builtin.Deployment,
      managedObject('Deployment', {}),
      managedObject('Deployment', {}, {}, { spec: { replicas: 2 } }),
    ],
  ])('enqueues the owner immediately when %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[keystoneKey], []]);
  });

  it.each<[string, ResourceType, KubeObject, KubeObject]>([
    ['a Pod starts running', Builtin.Pod, pod({ waiting: { reason: 'ContainerCreating' } }), pod({ running: {} })],
    ['a Pod becomes ready', Builtin.Pod, pod({ running: {} }), pod({ running: {} }, { ready: true })],
    [
      'a rollout progresses',
      Builtin.Deployment,
      managedObject('Deployment', {}),
      managedObject('Deployment', { replicas: 1 }),
    ],
  ])('enqueues the owner after two seconds to update its message when %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[], [keystoneKey]]);
  });

  it.each<[string, ResourceType, KubeObject, KubeObject]>([
    ['a Pod is scheduled', Builtin.Pod, managedObject('Pod', {}), managedObject('Pod', {}, {}, { nodeName: 'one' })],
    ['a container is being created', Builtin.Pod, pod({}), pod({ waiting: { reason: 'ContainerCreating' } })],
    [
      'only the resourceVersion of a Pod changes',
      Builtin.Pod,
      managedObject('Pod', {}),
      managedObject('Pod', {}, { resourceVersion: '2' }),
    ],
    ['a Job updates its Pod counts', Builtin.Job, job({ active: 1 }), job({ active: 1, ready: 1 })],
    ['a Job reports SuccessCriteriaMet', Builtin.Job, job({}), job({ conditions: [{ type: 'SuccessCriteriaMet' }] })],
  ])('enqueues nothing when %s', async (_, changedType, before, after) => {
    expect(await enqueuedBy(changedType, { old: before, new: after, origin: 'watch' })).toEqual([[], []]);
  });

  it('delays the owner when a Job only confirms the success of its Pod, but not when anything else changes', async () => {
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

  it('enqueues the owner immediately for a deleted or failed Pod and after a delay for a new healthy Pod', async () => {
    const newPod = managedObject('Pod', {});
    expect(await enqueuedBy(Builtin.Pod, { new: newPod, origin: 'watch' })).toEqual([[], [keystoneKey]]);
    expect(await enqueuedBy(Builtin.Pod, { new: managedObject('Pod', { phase: 'Failed' }), origin: 'watch' })).toEqual([
      [keystoneKey],
      [],
    ]);
    expect(await enqueuedBy(Builtin.Pod, { old: newPod, origin: 'watch' })).toEqual([[keystoneKey], []]);
  });

  it.each([
    { nodes: 9, expected: [[keystoneKey], []] },
    { nodes: 10, expected: [[], [keystoneKey]] },
  ])(
    'collects the events for a resource with a DaemonSet from 10 nodes on: $nodes nodes',
    async ({ nodes, expected }) => {
      const daemonSet = managedObject('DaemonSet', { desiredNumberScheduled: nodes });
      const change = { new: managedObject('Pod', { phase: 'Failed' }), origin: 'watch' } as const;
      expect(await enqueuedBy(Builtin.Pod, change, daemonSet)).toEqual(expected);
    },
  );
});

it('collects the events for a resource with 100 Pods, unless the resource itself changes', async () => {
  const pods = Array.from({ length: 100 }, () => ({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'pod' } }));
  const change = { old: keystone({}), new: keystone({ ready: true }), origin: 'watch' } as const;
  expect(await enqueuedBy(type('Keystone'), change, ...pods)).toEqual([[keystoneKey], dependentKeys]);
});

describe('a worker', () => {
  it('yields to the event loop between keys, so that Lease renewal and /healthz are not starved', async () => {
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
      onFirstPass: () => {},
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
