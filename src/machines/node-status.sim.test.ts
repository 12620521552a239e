import { afterEach, describe, expect, it } from 'vitest';
import { cliFor } from '../../test/support/cli.ts';
import { conditionOf, isReady, namespace } from '../../test/support/cloud.ts';
import { mentioning, mentions, numbersIn } from '../../test/support/messages.ts';
import { networkLabel, nodeCloud, nodeOf, type NodeCloud } from '../../test/support/node-cloud.ts';
import { run } from '../cli/run.ts';
import { Builtin } from '../kube/object.ts';
import { standingMetrics } from '../runtime/serving/standing-metrics.ts';
import { recordAt } from '../sandbox/json.ts';
import { Annotation } from './engine/annotations.ts';
import { kinds } from './index.ts';

let cloud: NodeCloud;
afterEach(() => cloud.stop());

const compute = 'c-nova-compute';
const condition = (type: string) => conditionOf(cloud.controlPlane(), type);
const computes = () => recordAt(cloud.controlPlane(), 'status')['computes'];
const metrics = () => standingMetrics(kinds, ({ type }) => cloud.world.api.store.list(type), cloud.clock.now());
const label = (name: string, labels: Record<string, string | null>) =>
  cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels } });

async function plugin(...args: string[]): Promise<{ code: number; output: string }> {
  let output = '';
  const cli = cliFor({ client: cloud.admin, clock: cloud.clock }, (text) => (output += text));
  const code = await run(args, cli);
  return { code, output };
}

describe('a lost node', () => {
  it('is counted and named on the control plane, by why and in the metrics, until it returns', async () => {
    cloud = await nodeCloud();
    const restore = cloud.loseNode('n4');
    const types = ['ComputesAvailable', 'ChassisAvailable'];
    const hasReason = (reason: string) => types.every((type) => condition(type)?.reason === reason);
    await cloud.until(() => hasReason('NodeUnreachable') && computes() === '3/4' && isReady(cloud.controlPlane()));
    for (const type of types) {
      expect(condition(type)).toMatchObject({ status: 'True', message: mentioning('Node/n4') });
      expect(numbersIn(condition(type)?.message)).toEqual([3, 4]);
    }
    expect((await plugin('why')).output).toMatch(mentions('Node/n4'));
    const labels = `kind="Nova",namespace="${namespace}",name="c-nova"`;
    expect(metrics().split('\n')).toEqual(
      expect.arrayContaining([
        `openstack_operator_nodes{${labels}} 4`,
        `openstack_operator_nodes_ready{${labels}} 3`,
        `openstack_operator_node_unreachable{${labels},node="n4"} 1`,
      ]),
    );

    restore();
    await cloud.until(() => hasReason('Available') && computes() === '4/4');
    expect(metrics()).not.toContain('node="n4"');
  });

  it('stays in the total and in Nova after its Pod is force-deleted', async () => {
    cloud = await nodeCloud();
    cloud.loseNode('n4');
    const podOnLostNode = () => cloud.podsOf(compute).find((pod) => nodeOf(pod) === 'n4');
    const { name = '', uid } = podOnLostNode()?.metadata ?? {};
    cloud.world.api.delete(Builtin.Pod, { namespace, name }, { graceSeconds: 0 });
    await cloud.until(() => ![uid, undefined].includes(podOnLostNode()?.metadata.uid));
    await cloud.until(() => condition('ComputesAvailable')?.reason === 'NodeUnreachable' && computes() === '3/4');
    await cloud.until(() => isReady(cloud.controlPlane()));
    expect(cloud.get(Builtin.Job, 'c-nova-forget-hosts')).toBeUndefined();
  });

  it('does not prevent the removal of another compute', async () => {
    cloud = await nodeCloud();
    cloud.loseNode('n4');
    await label('n1', { 'openstack.k8s.io/compute': null });
    const key = () => cloud.get(Builtin.Job, 'c-nova-forget-hosts')?.metadata.annotations?.[Annotation.key];
    await cloud.until(() => key() !== undefined && computes() === '2/3');
    expect(JSON.parse(key() ?? '')).toMatchObject({ hosts: 'n1' });
  });
});

it('reports a compute node without the network label, and does not count it as ready', async () => {
  cloud = await nodeCloud();
  await label('n2', { [networkLabel]: null });
  await cloud.until(() => computes() === '3/4');
  expect(condition('ComputesAvailable')).toMatchObject({
    status: 'True',
    reason: 'NetworkLabelMissing',
    message: mentioning('Node/n2', `${networkLabel}=${namespace}.c-ovn`),
  });
  for (const node of ['n1', 'n3', 'n4']) await label(node, { [networkLabel]: null });
  await cloud.until(() => computes() === '0/4');
  expect(condition('ComputesAvailable')).toMatchObject({ status: 'False', reason: 'NetworkLabelMissing' });
  await label('n2', { [networkLabel]: `${namespace}.c-ovn` });
  await cloud.until(() => computes() === '1/4');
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

  /** Each function blocks the rollout of Nova, and returns a function that unblocks it. */
  const blockers = {
    Paused: async () => {
      await pauseNova('true');
      return () => pauseNova(null);
    },
    RolloutBlocked: async () => {
      const repair = cloud.breakCompute('n1');
      await cloud.until(() => !isReady(cloud.cr('Nova', 'c-nova')));
      return () => Promise.resolve(repair());
    },
  };

  it.each(Object.entries(blockers))(
    'keeps the old value while the computes cannot be updated: %s',
    async (reason, block) => {
      cloud = await nodeCloud();
      const before = data();
      const unblock = await block();
      await cloud.rotate(kind, name, target);
      await cloud.until(() => pending() !== undefined || data() !== before);
      expect(data()).toBe(before);
      expect(pending()).toMatchObject({ status: 'True', reason, message: mentioning(target, 'c-nova') });

      await unblock();
      await cloud.until(() => data() !== before && pending() === undefined && isReady(cloud.controlPlane()));
    },
  );
});

it('starts a pending rotation when it is forced, and does not let another request discard it', async () => {
  cloud = await nodeCloud();
  const nova = () => cloud.cr('Nova', 'c-nova');
  cloud.breakCompute('n1');
  await cloud.until(() => !isReady(nova()));
  await plugin('rotate', 'nova/c-nova', 'service-password');
  await cloud.until(() => conditionOf(nova(), 'RotationPending') !== undefined);
  expect((await plugin('why')).output).toMatch(mentions('service-password'));
  expect((await plugin('rotate', 'nova/c-nova', 'db-password')).code).toBe(3);
  expect(nova()?.metadata.annotations?.[Annotation.rotate]).toMatch(/^service-password=/);

  const password = () => recordAt(cloud.get(Builtin.Secret, 'c-nova-service-password'), 'data')['password'];
  const before = password();
  await plugin('rotate', 'nova/c-nova', 'service-password', '--force');
  await cloud.until(() => password() !== before && conditionOf(nova(), 'RotationPending') === undefined);
});
