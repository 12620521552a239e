import { afterEach, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../../test/support/cli.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { mentioning, mentions, numbersIn } from '../../../../test/support/messages.ts';
import {
  networkNodeLabel,
  startComputeCluster,
  nodeOf,
  type ComputeCluster,
} from '../../../../test/support/compute-cluster.ts';
import { runCli } from '../../../tools/cli/run.ts';
import { Builtin } from '../../../kube/object.ts';
import { renderResourceMetrics } from '../../../runtime/server/resource-metrics.ts';
import { recordAt } from '../../../tools/sandbox/json.ts';
import { kinds } from '../../index.ts';
import { Annotation } from '../operator.ts';

let cloud: ComputeCluster;
afterEach(() => cloud.stop());

const compute = 'c-nova-compute';
const condition = (type: string) => conditionOf(cloud.controlPlane(), type);
const computes = () => recordAt(cloud.controlPlane(), 'status')['computes'];
const metrics = () =>
  renderResourceMetrics(kinds, ({ type }) => cloud.world.api.store.list(type), [], cloud.clock.now());
const labelNode = (name: string, labels: Record<string, string | null>) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });

async function runPlugin(...args: string[]): Promise<{ code: number; output: string }> {
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock }, (text) => (output += text));
  const code = await runCli(args, cli);
  return { code, output };
}

describe('a lost node', () => {
  it('is reported in the control plane status, the why command and the metrics until it returns', async () => {
    cloud = await startComputeCluster();
    const restore = cloud.loseNode('n4');
    const types = ['ComputesAvailable', 'ChassisAvailable'];
    const hasReason = (reason: string) => types.every((type) => condition(type)?.reason === reason);
    await cloud.waitFor(() => hasReason('NodeUnreachable') && computes() === '3/4' && isReady(cloud.controlPlane()));
    for (const type of types) {
      expect(condition(type)).toMatchObject({ status: 'True', message: mentioning('Node/n4') });
      expect(numbersIn(condition(type)?.message)).toEqual([3, 4]);
    }
    expect((await runPlugin('why')).output).toMatch(mentions('Node/n4'));
    const labels = `kind="Nova",namespace="${namespace}",name="c-nova"`;
    expect(metrics().split('\n')).toEqual(
      expect.arrayContaining([
        `openstack_operator_nodes{${labels}} 4`,
        `openstack_operator_nodes_ready{${labels}} 3`,
        `openstack_operator_node_unreachable{${labels},node="n4"} 1`,
      ]),
    );

    restore();
    await cloud.waitFor(() => hasReason('Available') && computes() === '4/4');
    expect(metrics()).not.toContain('node="n4"');
  });

  it('stays in the total and in Nova after its Pod is force-deleted', async () => {
    cloud = await startComputeCluster();
    cloud.loseNode('n4');
    const podOnLostNode = () => cloud.podsOf(compute).find((pod) => nodeOf(pod) === 'n4');
    const { name = '', uid } = podOnLostNode()?.metadata ?? {};
    cloud.world.api.delete(Builtin.Pod, { namespace, name }, { graceSeconds: 0 });
    await cloud.waitFor(() => ![uid, undefined].includes(podOnLostNode()?.metadata.uid));
    await cloud.waitFor(() => condition('ComputesAvailable')?.reason === 'NodeUnreachable' && computes() === '3/4');
    await cloud.waitFor(() => isReady(cloud.controlPlane()));
    expect(cloud.get(Builtin.Job, 'c-nova-deregister-hosts')).toBeUndefined();
  });

  it('does not prevent the removal of another compute', async () => {
    cloud = await startComputeCluster();
    cloud.loseNode('n4');
    await labelNode('n1', { 'openstack.k8s.io/compute': null });
    const key = () => cloud.get(Builtin.Job, 'c-nova-deregister-hosts')?.metadata.annotations?.[Annotation.key];
    await cloud.waitFor(() => key() !== undefined && computes() === '2/3');
    expect(JSON.parse(key() ?? '')).toMatchObject({ hosts: 'n1' });
  });
});

it('reports a compute node without the network label, and does not count it as ready', async () => {
  cloud = await startComputeCluster();
  await labelNode('n2', { [networkNodeLabel]: null });
  await cloud.waitFor(() => computes() === '3/4');
  expect(condition('ComputesAvailable')).toMatchObject({
    status: 'True',
    reason: 'NetworkLabelMissing',
    message: mentioning('Node/n2', `${networkNodeLabel}=${namespace}.c-ovn`),
  });
  for (const node of ['n1', 'n3', 'n4']) await labelNode(node, { [networkNodeLabel]: null });
  await cloud.waitFor(() => computes() === '0/4');
  expect(condition('ComputesAvailable')).toMatchObject({ status: 'False', reason: 'NetworkLabelMissing' });
  // The advice ends with the label, and not only when the DaemonSets have reacted to it.
  cloud.world.setDelayFactor(10_000);
  await labelNode('n2', { [networkNodeLabel]: `${namespace}.c-ovn` });
  await cloud.waitFor(() => condition('ComputesAvailable')?.message?.includes('Node/n2') === false);
  expect(cloud.podsOf('c-neutron-metadata-agent')).toEqual([]);
  expect(condition('ComputesAvailable')?.message).toEqual(mentioning('Node/n1', 'Node/n3', 'Node/n4'));
  await cloud.waitFor(() => computes() === '1/4');
});

it.each([
  { agent: 'c-ovn-ovs', kind: 'OVNNetwork', name: 'c-ovn', type: 'ChassisAvailable' },
  { agent: 'c-nova-libvirt', kind: 'Nova', name: 'c-nova', type: 'ComputesAvailable' },
])('does not count a node in $type while its Pod of $agent is not ready', async ({ agent, kind, name, type }) => {
  cloud = await startComputeCluster();
  const waitForReadyNodes = (count: number) =>
    cloud.waitFor(
      () =>
        numbersIn(condition(type)?.message)[0] === count &&
        recordAt(cloud.cr(kind, name), 'status', 'nodes')['ready'] === count,
    );
  const repair = cloud.breakAgent(agent, 'n2');
  await waitForReadyNodes(3);
  const reason = 'NodeAgentNotReady';
  expect(condition(type)).toMatchObject({ status: 'True', reason, message: mentioning('Node/n2') });
  const repairOthers = cloud.breakAgent(agent, 'n1', 'n3', 'n4');
  await waitForReadyNodes(0);
  expect(condition(type)).toMatchObject({ status: 'False', reason });
  repair();
  repairOthers();
  await waitForReadyNodes(4);
  expect(condition(type)).toMatchObject({ status: 'True', reason: 'Available' });
});

describe.each([
  { kind: 'Nova', name: 'c-nova', target: 'service-password', secret: 'c-nova-service-password' },
  { kind: 'Nova', name: 'c-nova', target: 'db-password', secret: 'c-nova-db-password' },
  { kind: 'Neutron', name: 'c-neutron', target: 'metadata-secret', secret: 'c-neutron-metadata-secret' },
  { kind: 'RabbitMQ', name: 'c-rabbitmq', target: 'password', secret: 'c-rabbitmq-credentials' },
])('the rotation of $secret', ({ kind, name, target, secret }) => {
  const data = () => JSON.stringify(cloud.get(Builtin.Secret, secret)?.['data']);
  const pending = () => conditionOf(cloud.cr(kind, name), 'RotationPending');
  const pauseNova = (paused: string | null) =>
    cloud.patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.paused]: paused } } });

  /** The ways to block a rollout of Nova. Each function applies its block and returns a function that removes it. */
  const blockers = {
    Paused: async () => {
      await pauseNova('true');
      return () => pauseNova(null);
    },
    RolloutBlocked: async () => {
      const repair = cloud.breakCompute('n1');
      await cloud.waitFor(() => !isReady(cloud.cr('Nova', 'c-nova')));
      return () => Promise.resolve(repair());
    },
  };

  it.each(Object.entries(blockers))(
    'keeps the old value while the computes cannot be updated: %s',
    async (reason, block) => {
      cloud = await startComputeCluster();
      const before = data();
      const unblock = await block();
      await cloud.rotate(kind, name, target);
      await cloud.waitFor(() => pending() !== undefined || data() !== before);
      expect(data()).toBe(before);
      expect(pending()).toMatchObject({ status: 'True', reason, message: mentioning(target, 'c-nova') });

      await unblock();
      await cloud.waitFor(() => data() !== before && pending() === undefined && isReady(cloud.controlPlane()));
    },
  );
});

it('starts a pending rotation when it is forced, and does not let another request discard it', async () => {
  cloud = await startComputeCluster();
  const nova = () => cloud.cr('Nova', 'c-nova');
  cloud.breakCompute('n1');
  await cloud.waitFor(() => !isReady(nova()));
  await runPlugin('rotate', 'nova/c-nova', 'service-password');
  await cloud.waitFor(() => conditionOf(nova(), 'RotationPending') !== undefined);
  expect((await runPlugin('why')).output).toMatch(mentions('service-password'));
  expect((await runPlugin('rotate', 'nova/c-nova', 'db-password')).code).toBe(3);
  expect(nova()?.metadata.annotations?.[Annotation.rotate]).toMatch(/^service-password=/);

  const password = () => recordAt(cloud.get(Builtin.Secret, 'c-nova-service-password'), 'data')['password'];
  const before = password();
  await runPlugin('rotate', 'nova/c-nova', 'service-password', '--force');
  await cloud.waitFor(() => password() !== before && conditionOf(nova(), 'RotationPending') === undefined);
});

it('revokes the credential of the nodes although one is broken, and by force if the rollout has stopped', async () => {
  cloud = await startComputeCluster();
  const revokeJob = () => cloud.get(Builtin.Job, 'c-nova-node-user-revoke');
  const isRevokedAfter = async (...flags: string[]) => {
    const before = revokeJob()?.metadata.uid;
    await runPlugin('rotate', 'nova/c-nova', 'node-user', ...flags);
    const isRevoked = () => revokeJob()?.metadata.uid !== before && revokeJob()?.status?.succeeded === 1;
    return cloud.clock.advanceUntil(isRevoked, 900_000);
  };
  cloud.breakCompute('n1');
  await cloud.clock.advance(180_000);
  expect(await isRevokedAfter()).toBe(true);
  expect(cloud.updatedNodes('c-nova-compute')).toEqual(expect.arrayContaining(['n2', 'n3', 'n4']));

  for (const node of ['n2', 'n3']) cloud.breakCompute(node);
  expect(await isRevokedAfter()).toBe(false);
  expect(await isRevokedAfter('--force')).toBe(true);
});
