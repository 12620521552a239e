// @module-tag data-safety
import { afterEach, describe, expect, it } from 'vitest';
import { testCeph } from '../../../../../../test/support/ceph.ts';
import {
  computeNodeNames,
  nodeOf,
  pinToNode,
  setOutOfService,
  startComputeCluster,
  type ComputeCluster,
} from '../../../../../../test/support/compute-cluster.ts';
import { mentions } from '../../../../../../test/support/messages.ts';
import { capturedStdout, connectTo, runCliCommand } from '../../../../../../test/support/terminal.ts';
import { conditionOf, isReady, namespace } from '../../../../../../test/support/test-cluster.ts';
import { ignoreApiError } from '../../../../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../../../../kube/object.ts';
import { recordAt, recordsAt } from '../../../../../tools/sandbox/json.ts';
import { passWith } from '../../../../../tools/sandbox/nodes/behavior.ts';
import { countInstances } from '../../../../../tools/sandbox/nodes/instances.ts';
import { Label } from '../../../../engine/annotations.ts';
import { getStoredRevision } from '../../../../engine/revision.ts';
import { getTransitionHistory } from '../../../../engine/status/run.ts';
import { Annotation, defaultOperatorConfig } from '../../../operator.ts';
import type { Task } from './job.ts';
import { formatRequest, getOutage, type EvacuationScope } from '../../../nodes/recovery-records.ts';

const minutes = 60_000;
const onCeph = { ceph: testCeph, cinder: {}, nova: { ...pinToNode('control'), rbd: {} } };

let cloud: ComputeCluster;
/** The environment of each Pod of the Job. */
let runs: Map<string, Record<string, string>>;

const nova = () => cloud.cr('Nova', 'c-nova');
const state = () => recordAt(nova(), 'status', 'machine', 'value')['InstanceRecovery'];
const waitForState = (name: string) => cloud.waitFor(() => state() === name);
const problem = () => conditionOf(cloud.controlPlane(), 'InstancesRecovered');
const getNode = (name: string) => cloud.world.api.store.list(Builtin.Node).find((each) => each.metadata.name === name);
const counts = () => computeNodeNames.map((name) => countInstances(getNode(name)));
const tasks = () => [...runs.values()].flatMap((env): Task[] => JSON.parse(env['TASKS'] ?? ''));
const computePod = (node: string) => cloud.podsOf('c-nova-compute').find((pod) => nodeOf(pod) === node);
const isRecoveryPod = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'instance-recovery';
const listRecoveryPods = () => cloud.world.api.store.list(Builtin.Pod).filter(isRecoveryPod);
const waitForRunningJob = () =>
  cloud.waitFor(() => listRecoveryPods().some((pod) => recordAt(pod, 'status')['phase'] === 'Running'));
const taint = (name: string, isSet = true) => setOutOfService(cloud.admin, name, isSet);
const annotate = (name: string, annotations: object) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { annotations } });

async function confirm(host: string, scope: EvacuationScope): Promise<void> {
  const outage = getOutage(await ignoreApiError(cloud.admin.get(Builtin.Node, { name: host }), 'NotFound')) ?? '';
  const request = formatRequest({ host, outage, scope, id: `r${runs.size}` });
  await cloud.patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.evacuate]: request } } });
}

async function start(spec: object = onCeph, controlNodes?: string[]): Promise<void> {
  cloud = await startComputeCluster(spec, computeNodeNames, controlNodes);
  runs = new Map();
  cloud.world.overridePodBehavior((pod) => {
    const env = isRecoveryPod(pod) ? recordsAt(recordsAt(pod, 'spec', 'containers')[0], 'env') : undefined;
    if (env) runs.set(pod.metadata.name, Object.fromEntries(env.map(({ name, value }) => [name, String(value)])));
    return false;
  }, {});
  await annotate('n1', { 'sim/instances': '3' });
}

/** Returns a function that brings the node back. */
async function powerOff(name: string): Promise<() => void> {
  const restore = cloud.loseNode(name);
  await taint(name);
  return restore;
}

afterEach(() => cloud.stop());

describe('instance recovery', () => {
  it('needs both an unreachable node and the taint', async () => {
    await start();
    cloud.loseNode('n1');
    await taint('n2');
    await taint('n3');
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: '2030-01-01T00:00:00Z' }];
    cloud.world.api.setStatus(Builtin.Node, { name: 'n3' }, { ...recordAt(getNode('n3'), 'status'), conditions });
    await cloud.clock.advance(20 * minutes);
    expect([state(), runs.size, counts()]).toEqual(['Idle', 0, [3, 0, 0, 0]]);
  });

  it('moves the instances, and releases the node only after its nova-compute has restarted', async () => {
    await start();
    const { hostIP } = recordAt(computePod('n1'), 'status');
    const other = recordAt(computePod('n2'), 'status')['hostIP'];
    await annotate('n1', { [Annotation.storageAddresses]: `10.9.0.1, FD00:0::1,nonsense,${String(other)}` });
    const restore = await powerOff('n1');
    await waitForState('Recovered');
    const task = { host: 'n1', addresses: [hostIP, '10.9.0.1', 'fd00::1'], scope: 'shared', isConfirmed: false };
    expect([counts(), tasks()]).toMatchObject([[0, 1, 1, 1], [{ ...task, action: 'evacuate' }]]);
    const { ceph, rbd } = JSON.parse([...runs.values()][0]?.['STORAGE'] ?? '');
    expect(ceph[rbd.secret]).toMatchObject({ user: 'nova', monitors: testCeph.monitors });
    expect(Object.values(ceph)).toContainEqual(expect.objectContaining({ user: 'cinder' }));

    const stale = computePod('n1')?.metadata.uid;
    const repair = cloud.breakCompute('n1');
    restore();
    await taint('n1', false);
    await cloud.clock.advance(10 * minutes);
    expect([state(), runs.size]).toEqual(['Cleaning', 1]);
    expect(computePod('n1')?.metadata.uid).not.toBe(stale);
    await taint('n1');
    repair();
    await waitForState('Returned');
    await taint('n1', false);
    await waitForState('Idle');
    expect(tasks().slice(1)).toMatchObject([{ ...task, action: 'release' }]);
    const history = getTransitionHistory(nova()!).filter(({ workflow }) => workflow === 'InstanceRecovery');
    expect(history.map(({ to }) => to)).toEqual(
      expect.arrayContaining(
        ['Evacuating', 'Recovered', 'Cleaning', 'Releasing'].map((to) => expect.stringContaining(to)),
      ),
    );
    await cloud.waitFor(() => isReady(cloud.controlPlane()));
  });

  it.each(['taint', 'Node'])('shows a problem until the instances have moved, even without the %s', async (removed) => {
    await start();
    connectTo(cloud);
    const expectShown = async (reason: string): Promise<void> => {
      await cloud.clock.advance(3 * minutes);
      expect(problem()).toMatchObject({ status: 'False', reason, message: expect.stringMatching(mentions('n1')) });
      for (const command of ['status', 'why']) {
        await runCliCommand(command);
        expect(capturedStdout).toContain(problem()?.message);
      }
    };
    const finish = cloud.world.overridePodBehavior(isRecoveryPod, { hang: true });
    await powerOff('n1');
    await expectShown('RecoveryInProgress');
    if (removed === 'taint') await taint('n1', false);
    else {
      // The sandbox stores the instances in the Node, so it would not refuse to deregister this host.
      const isDeregistration = ({ metadata }: KubeObject) => metadata.labels?.[Label.component] === 'deregister-hosts';
      cloud.world.overridePodBehavior(isDeregistration, { hang: true });
      await cloud.admin.delete(Builtin.Node, { name: 'n1' });
    }
    await expectShown('RecoveryUnconfirmed');
    finish();
    await confirm('n1', 'shared');
    await cloud.waitFor(() => problem() === undefined);
  });

  it('names an instance with a local disk, and gives the disk up for one confirmed run only', async () => {
    await start({});
    await Promise.all(['n2', 'n3', 'n4'].map((name) => annotate(name, { 'sim/capacity': name === 'n2' ? '1' : '0' })));
    await powerOff('n1');
    await cloud.waitFor(() => problem()?.reason === 'RecoveryUnconfirmed');
    expect(problem()?.message).toMatch(mentions(getNode('n1')?.metadata.uid ?? '', 'local disk', 'evacuate'));
    await cloud.clock.advance(20 * minutes);
    expect([state(), runs.size, counts()]).toEqual(['Unconfirmed', 1, [3, 0, 0, 0]]);
    await confirm('n1', 'all');
    await waitForState('Blocked');
    await annotate('n3', { 'sim/capacity': '9' });
    await waitForState('Unconfirmed');
    expect(counts()).toEqual([2, 1, 0, 0]);
  });

  it('does not apply a confirmation to a later outage', async () => {
    await start({});
    const restore = cloud.loseNode('n1');
    await cloud.withOperatorStopped(async () => {
      await confirm('n1', 'all');
      restore();
      await cloud.clock.advance(minutes);
      await powerOff('n1');
    });
    await waitForState('Unconfirmed');
    expect([counts(), tasks()]).toMatchObject([[3, 0, 0, 0], [{ scope: 'shared', isConfirmed: false }]]);
  });

  it('withdraws a confirmation if nova-compute is still running', async () => {
    await start();
    const report = { left: 0, causes: ['up'], instances: [] };
    cloud.world.overridePodBehavior(isRecoveryPod, passWith({ hosts: { n1: report } }));
    cloud.loseNode('n1');
    await confirm('n1', 'all');
    await cloud.clock.advance(20 * minutes);
    expect(listRecoveryPods()).toHaveLength(1);
    expect(cloud.get(Builtin.Job, 'c-nova-instance-recovery')?.metadata.annotations?.[Annotation.key]).toContain('r0');
  });

  it('retries until other nodes have capacity', async () => {
    await start();
    await Promise.all(['n2', 'n3', 'n4'].map((name) => annotate(name, { 'sim/capacity': name === 'n2' ? '1' : '0' })));
    await powerOff('n1');
    await cloud.waitFor(() => problem()?.reason === 'RecoveryBlocked');
    const since = problem()?.lastTransitionTime;
    await cloud.clock.advance(15 * minutes);
    expect([counts(), problem()?.lastTransitionTime]).toEqual([[2, 1, 0, 0], since]);
    await annotate('n4', { 'sim/capacity': '2' });
    await cloud.waitFor(() => state() === 'Recovered' && problem() === undefined);
    expect(counts()).toEqual([0, 1, 0, 2]);
  });

  it('asks first if many nodes fail at once, and recovers only the confirmed one', async () => {
    await start();
    await annotate('n2', { 'sim/instances': '1' });
    cloud.loseNode('n2');
    await powerOff('n1');
    await taint('n2');
    await cloud.clock.advance(20 * minutes);
    expect([state(), runs.size, problem()?.reason]).toEqual(['Held', 0, 'RecoveryUnconfirmed']);
    await confirm('n1', 'shared');
    await cloud.clock.advance(5 * minutes);
    expect([state(), counts()]).toEqual(['Held', [0, 1, 2, 1]]);
  });

  it('recovers a second node that fails much later', async () => {
    await start();
    await powerOff('n1');
    await cloud.clock.advance(15 * minutes);
    await powerOff('n2');
    await cloud.waitFor(() => counts()[1] === 0);
    expect(counts()).toEqual([0, 0, 2, 1]);
  });

  it.each(['returns', 'loses the taint'])('stops the Job if the node %s, and still ends the lockout', async (event) => {
    await start();
    const finish = cloud.world.overridePodBehavior(isRecoveryPod, { hang: true });
    const restore = await powerOff('n1');
    await waitForRunningJob();
    if (event === 'returns') restore();
    else await taint('n1', false);
    await cloud.waitFor(() => listRecoveryPods().length === 0);
    finish();
    restore();
    await taint('n1', false);
    await waitForState('Idle');
    expect([counts(), tasks().at(-1)?.action]).toEqual([[3, 0, 0, 0], 'release']);
  });

  it('continues after restarts of the operator', async () => {
    await start();
    const restore = await powerOff('n1');
    await waitForRunningJob();
    await cloud.withOperatorStopped(() => cloud.clock.advance(minutes));
    await waitForState('Recovered');
    await cloud.withOperatorStopped(async () => {
      restore();
      await taint('n1', false);
    });
    await waitForState('Idle');
    expect([counts(), tasks().map(({ action }) => action)]).toEqual([
      [0, 1, 1, 1],
      ['evacuate', 'release'],
    ]);
  });

  it('runs while a control node is lost, and moves its Job off such a node', async () => {
    await start({ ...onCeph, availability: 'HA', ovnNetwork: {}, neutron: {}, nova: { rbd: {} } }, ['a', 'b', 'c']);
    const finish = cloud.world.overridePodBehavior(isRecoveryPod, { hang: true });
    await powerOff('n1');
    await waitForRunningJob();
    await powerOff(nodeOf(listRecoveryPods()[0]!));
    finish();
    await waitForState('Recovered');
    expect([counts(), isReady(cloud.cr('MariaDB', 'c-mariadb'))]).toEqual([[0, 1, 1, 1], false]);
  });

  it('runs while an edit is held', async () => {
    await start();
    await cloud.change({ nova: { rbd: { pool: 'other' } } });
    await cloud.waitFor(() => [nova(), cloud.controlPlane()].some((cr) => getStoredRevision(cr!)?.isOutdated));
    await powerOff('n1');
    await waitForState('Recovered');
    expect([counts(), JSON.parse([...runs.values()][0]?.['STORAGE'] ?? '').rbd.pool]).toEqual([[0, 1, 1, 1], 'vms']);
  });

  it('runs while new images and a new Ceph key are held', async () => {
    const userKey = 'AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==';
    await start();
    const isNew = (pod: KubeObject) => JSON.stringify(recordAt(pod, 'spec')).includes('registry.example');
    cloud.world.overridePodBehavior(isNew, { imageMissing: true });
    const settings = { ...defaultOperatorConfig, allowPrivileged: true, imagePrefix: 'registry.example/kolla' };
    await cloud.withOperatorStopped(
      () => cloud.admin.mergePatch(Builtin.Secret, { namespace, name: 'ceph-nova' }, { stringData: { userKey } }),
      settings,
    );
    await cloud.clock.advance(10 * minutes);
    expect(isReady(nova())).toBe(false);
    await powerOff('n1');
    await waitForState('Recovered');
    expect(counts()).toEqual([0, 1, 1, 1]);
  });

  it('keeps the lockout of a deleted Node until a node with its name has joined', async () => {
    await start();
    const restore = await powerOff('n1');
    await waitForState('Recovered');
    await cloud.admin.delete(Builtin.Node, { name: 'n1' });
    await cloud.admin.delete(Builtin.Pod, { namespace, name: computePod('n1')?.metadata.name ?? '' }).catch(() => {});
    await cloud.clock.advance(20 * minutes);
    expect([state(), runs.size]).toEqual(['Idle', 1]);
    restore();
    await cloud.waitFor(() => runs.size === 2 && state() === 'Idle');
    expect(tasks()[1]).toMatchObject({ action: 'release', addresses: tasks()[0]?.addresses });
  });
});
