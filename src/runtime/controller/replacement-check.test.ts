// @module-tag slow
import { expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  withClientOverrides,
} from '../../../test/support/test-cluster.ts';
import { rejectedLabel, rejectLabeledPods } from '../../../test/support/pod-admission.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { Annotation, MANAGED_BY } from '../../machines/openstack/operator.ts';

const memory = (amount: string) => ({ resources: { requests: { memory: amount } } });
const podLabels = { team: 'a' };

/** Starts a Ready MariaDB with 1 GiB on a node with 4 GiB. `getError` makes the operator's dry runs fail. */
async function startDatabase(getError?: () => ApiError | undefined) {
  const cluster = await createReadyCluster([['MariaDB', 'db', memory('1Gi')]], { nodes: [{ name: 'a' }] });
  const { admin, clock, cr, get, world } = cluster;
  onTestFinished(() => world.stop());
  await admin.mergePatch(
    Builtin.Node,
    { name: 'a' },
    { status: { allocatable: { memory: '4Gi' } } },
    { subresource: 'status' },
  );
  const client = world.client({ manager: MANAGED_BY });
  const create: typeof client.create = (type, object, options) => {
    const error = options?.dryRun === true ? getError?.() : undefined;
    return error ? Promise.reject(error) : client.create(type, object, options);
  };
  const start = () => cluster.start({ client: withClientOverrides(client, { create }) });
  const operator = await start();
  const podUid = () => get(Builtin.Pod, 'db-0')?.metadata.uid;
  const first = podUid();
  const edit = (spec: object, metadata = {}) => cluster.patch('MariaDB', 'db', { metadata, spec });
  const expectRunning = async () => {
    await clock.advance(300_000);
    expect([podUid(), conditionOf(cr('MariaDB', 'db'), 'Available')?.status]).toEqual([first, 'True']);
  };
  const expectReplaced = async () =>
    expect(await clock.advanceUntil(() => podUid() !== first && isReady(cr('MariaDB', 'db')), 600_000)).toBe(true);
  return {
    ...cluster,
    edit,
    passDays: async (days: number) => {
      operator.kill();
      await clock.advance(days * 24 * 3_600_000);
      await start();
    },
    expectRunning,
    expectReplaced,
    stalled: () => conditionOf(cr('MariaDB', 'db'), 'Stalled'),
    expectHeld: (spec: object) => edit(spec).then(expectRunning),
    expectApplied: (spec: object, metadata = {}) => edit(spec, metadata).then(expectReplaced),
  };
}

it.each([
  ['webhook-dead', 'dead.sandbox.example'],
  ['quota-exceeded', 'exceeded quota'],
])('keeps the database running during %s, and applies the edit afterwards', async (fault, cause) => {
  const { world, expectReplaced, stalled, expectHeld } = await startDatabase();
  world.faults.inject(fault);
  await expectHeld({ podLabels });
  expect(stalled()).toMatchObject({ reason: 'ChangeHeld', message: expect.stringContaining(cause) });
  world.faults.clear(fault);
  await expectReplaced();
});

it('renews the certificate without a hold while Pods are rejected', async () => {
  const { world, get, cr, passDays, expectRunning } = await startDatabase();
  const read = () => world.kubelet.loadedCertificates(get(Builtin.Pod, 'db-0')!);
  const before = read();
  world.faults.inject('webhook-dead');
  await passDays(70);
  await expectRunning();
  expect(read()).not.toEqual(before);
  expect(isReady(cr('MariaDB', 'db'))).toBe(true);
});

it('holds the restart for a renewed CA while Pods are rejected', async () => {
  const { world, passDays, expectRunning, expectReplaced, stalled } = await startDatabase();
  world.faults.inject('webhook-dead');
  await passDays(2500);
  await expectRunning();
  expect(stalled()?.reason).toBe('ChangeHeld');
  world.faults.clear('webhook-dead');
  await expectReplaced();
});

it('holds an edit that only removes a label', async () => {
  const { world, edit, clock, cr, get, expectApplied } = await startDatabase();
  await expectApplied({ podLabels });
  world.faults.inject('webhook-dead');
  await edit({ podLabels: null });
  await clock.advance(300_000);
  expect([get(Builtin.Pod, 'db-0')?.metadata.labels, cr('MariaDB', 'db')?.status?.cause]).toMatchObject([
    podLabels,
    { reason: 'ChangeHeld' },
  ]);
});

const quotaError = (requested: string) =>
  new ApiError(
    'Forbidden',
    `exceeded quota: q, requested: pods=1,requests.memory=${requested}, used: pods=1,requests.memory=1Gi, limited: pods=1,requests.memory=2Gi`,
  );

it('credits the quota that the old Pod releases', async () => {
  let error = quotaError('2049Mi');
  const { expectHeld, expectApplied } = await startDatabase(() => error);
  await expectHeld(memory('2049Mi'));
  error = quotaError('2Gi');
  await expectApplied(memory('2Gi'));
});

it('holds an edit while the dry run fails, but not if the operator lacks the permission', async () => {
  let error = new ApiError('Network', 'reset');
  const { expectReplaced, stalled, expectHeld } = await startDatabase(() => error);
  await expectHeld({ podLabels });
  expect(stalled()).toMatchObject({ reason: 'ChangeHeld', message: expect.stringContaining('reset') });
  error = new ApiError('Forbidden', 'pods is forbidden: User "operator" cannot create resource "pods"');
  await expectReplaced();
});

it('skips the admission check if the resource is annotated', async () => {
  const { expectApplied } = await startDatabase(() => new ApiError('Forbidden', 'only controllers may create Pods'));
  await expectApplied({ podLabels }, { annotations: { [Annotation.skipChecks]: 'admission' } });
});

it('does not hold the repair of a database without a working Pod', async () => {
  const { world, clock, expectApplied } = await startDatabase(() => new ApiError('Forbidden', 'denied'));
  world.overridePodBehavior(({ metadata }) => metadata.labels?.['team'] === undefined, { crash: true });
  await clock.advance(60_000);
  await expectApplied({ podLabels });
});

it('holds a Pod that does not fit beside the Pods of other namespaces, and credits the room of the old Pod', async () => {
  const { admin, clock, stalled, expectHeld, expectApplied } = await startDatabase();
  await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'other' } });
  await clock.advance(5000);
  const spec = { containers: [{ name: 'a', image: 'a', ...memory('2Gi') }] };
  await admin.create(Builtin.Pod, { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'other', name: 'a' }, spec });
  await clock.advance(5000);
  await expectHeld(memory('3Gi'));
  expect(stalled()).toMatchObject({ reason: 'ChangeHeld', message: expect.stringContaining('free memory') });
  await expectApplied(memory('2Gi'));
});

it('keeps holding a rejected edit while the database restarts', async () => {
  const { admin, world, clock, get, expectHeld } = await startDatabase();
  rejectLabeledPods(world);
  await expectHeld({ podLabels: rejectedLabel });
  await admin.delete(Builtin.Pod, { namespace, name: 'db-0' });
  await clock.advance(300_000);
  expect([isReady(get(Builtin.Pod, 'db-0')), get(Builtin.StatefulSet, 'db')?.metadata.generation]).toEqual([true, 1]);
});
