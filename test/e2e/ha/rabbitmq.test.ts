import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { applyObject, kubectl, kubectlTimeoutFlag, waitFor } from '../support/kubectl.ts';
import {
  deleteMemberVolumes,
  startClientPod,
  runPythonInClientPod,
  waitForReadyMembers,
  withBlockedMembers,
} from '../support/cluster-members.ts';

/** Tests how RPC calls are affected by faults and scaling of a RabbitMQ cluster on one node. */

const namespace = 'brokers';
const brokers = ['q-0', 'q-1', 'q-2'];
const clusterSpec = { clusterEnabled: true, replicas: 3, spread: 'Preferred' };

beforeAll(async () => {
  await installOperator();
  await createRestrictedNamespace(namespace);
  await applyRabbitMQ({});
  const fromSecret = (key: string) => ({ valueFrom: { secretKeyRef: { name: 'q-credentials', key } } });
  await startClientPod(namespace, 'q', [
    { name: 'USER', ...fromSecret('username') },
    { name: 'PASSWORD', ...fromSecret('password') },
    { name: 'TRANSPORT_URL', value: `rabbit://$(USER):$(PASSWORD)@q.${namespace}.svc:5671//` },
  ]);
  await waitForReadyMembers(namespace, 'rabbitmq/q', 1);
});
afterAll(() => kubectl(['delete', 'namespace', namespace, kubectlTimeoutFlag(120)]));

it('scales from a single broker to a cluster', async () => {
  await runRpcCalls(2);
  await applyRabbitMQ(clusterSpec);
  await waitForReadyMembers(namespace, 'rabbitmq/q', 3);
  expect(await runRpcCalls(3)).toMatchObject({ failed: 0 });
});

it('fails no RPC call when one broker is killed', async () => {
  for (const broker of ['q-0', 'q-1']) {
    await injectFaultDuringCalls(() =>
      kubectl(['exec', '-n', namespace, broker, '--', 'pkill', '-9', 'beam.smp']).catch(() => undefined),
    );
  }
});

it('rejoins a broker that has lost its volume', async () => {
  await injectFaultDuringCalls(() => deleteMemberVolumes(namespace, 'q-2'));
});

it('does not start a broker without data while the other brokers are absent', async () => {
  await runRabbitmqctl('q-1', 'add_vhost', 'kept');
  await withBlockedMembers(namespace, ['q-1', 'q-2'], async () => {
    await kubectl(['delete', '-n', namespace, 'pod/q-1', 'pod/q-2']);
    await deleteMemberVolumes(namespace, 'q-0');
    const readLog = () => kubectl(['logs', '-n', namespace, 'q-0']).catch(() => '');
    const hasDecided = async () => /waits for q-1|Server startup complete/.exec(await readLog())?.[0];
    expect(await waitFor('broker 0 to wait or to start', 180, hasDecided, 1000)).toBe('waits for q-1');
  });
  await expectOneCluster();
  expect(await runRabbitmqctl('q-0', 'list_vhosts')).toContain('kept');
});

it('forms one cluster after all brokers have lost their volumes', async () => {
  await deleteMemberVolumes(namespace, ...brokers);
  await expectOneCluster();
  expect(await runRabbitmqctl('q-0', 'list_vhosts')).not.toContain('kept');
  expect(await runRpcCalls(3)).toMatchObject({ failed: 0 });
});

it('scales down to one broker that still serves RPC calls', async () => {
  await applyRabbitMQ({ ...clusterSpec, replicas: 1 });
  await waitForReadyMembers(namespace, 'rabbitmq/q', 1);
  expect(await runRpcCalls(3)).toMatchObject({ failed: 0 });
});

interface RpcStats {
  readonly succeeded: number;
  readonly failed: number;
  readonly longestCallSeconds: number;
}

async function injectFaultDuringCalls(injectFault: () => Promise<unknown>): Promise<void> {
  const [stats] = await Promise.all([runRpcCalls(20), pause(4000).then(injectFault)]);
  console.log(`  ${expect.getState().currentTestName}: ${JSON.stringify(stats)}`);
  expect(stats.failed).toBe(0);
  await waitForReadyMembers(namespace, 'rabbitmq/q', 3);
}

async function expectOneCluster(): Promise<void> {
  await waitForReadyMembers(namespace, 'rabbitmq/q', 3);
  const output = await runRabbitmqctl('q-0', 'cluster_status', '--formatter', 'json');
  const status = JSON.parse(output) as { running_nodes: string[] };
  expect(status.running_nodes.toSorted()).toEqual(brokers.map((broker) => `rabbit@${broker}`));
}

function runRabbitmqctl(broker: string, ...args: string[]): Promise<string> {
  return kubectl(['exec', '-n', namespace, broker, '--', '/usr/lib/rabbitmq/bin/rabbitmqctl', '-q', ...args]);
}

function runRpcCalls(seconds: number): Promise<RpcStats> {
  return runPythonInClientPod(namespace, readFileSync(new URL('calls.py', import.meta.url), 'utf8'), String(seconds));
}

function applyRabbitMQ(spec: object): Promise<string> {
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'RabbitMQ',
    metadata: { name: 'q', namespace },
    spec,
  });
}
