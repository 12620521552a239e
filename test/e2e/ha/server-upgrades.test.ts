// @module-tag data-safety
/** Upgrades RabbitMQ and OVN clusters between the versions that Kolla ships. */
import { readFileSync } from 'node:fs';
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { readStoredStatus } from '../../../src/machines/engine/status/stored-status.ts';
import { runPythonInClientPod, startClientPod, waitForReadyMembers } from '../support/cluster-members.ts';
import {
  allowPrivilegedPods,
  crashOperatorPod,
  createRestrictedNamespace,
  installOperator,
  waitForDaemonSetReady,
  waitForLeaderPod,
} from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { applyObject, getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import { runClusterScript } from '../support/node.ts';
import { watchStates } from '../support/workflow-states.ts';

const namespace = 'server-upgrades';

beforeAll(async () => {
  runClusterScript('images/build.sh', '--servers');
  runClusterScript('images/load.sh');
  await installOperator();
  await createRestrictedNamespace(namespace);
});
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([namespace])), 120_000);
});

it('upgrades three brokers from RabbitMQ 4.0 to 4.3 and loses no confirmed message', async () => {
  const deploy = (spec: object) => apply('RabbitMQ', 'q', { clusterEnabled: true, replicas: 3, ...spec });
  const ctl = async <T>(...args: string[]) =>
    JSON.parse(await exec('q-0', '/usr/lib/rabbitmq/bin/rabbitmqctl', '-q', '--formatter=json', ...args)) as T;
  const listVersions = async () => {
    const { versions } = await ctl<{ versions: Record<string, { rabbitmq_version: string }> }>('cluster_status');
    return Object.values(versions).map((each) => each.rabbitmq_version.slice(0, 3));
  };
  const listDisabledFlags = async () =>
    (await ctl<{ name: string; state: string }[]>('list_feature_flags')).flatMap(({ name, state }) =>
      state === 'enabled' ? [] : name,
    );
  const fromSecret = (key: string) => ({ valueFrom: { secretKeyRef: { name: 'q-credentials', key } } });

  await deploy({ release: '2025.1' });
  await waitForReady('rabbitmq', 'q');
  expect(await listVersions()).toEqual(['4.0', '4.0', '4.0']);
  expect(await listDisabledFlags()).toEqual(['khepri_db']);
  await startClientPod(namespace, 'q', [
    { name: 'USER', ...fromSecret('username') },
    { name: 'PASSWORD', ...fromSecret('password') },
    { name: 'BROKER', value: `q.${namespace}.svc:5671` },
  ]);
  const program = readFileSync(new URL('messages.py', import.meta.url), 'utf8');
  const publisher = runPythonInClientPod<Record<string, { confirmed: number; lost: number }>>(namespace, program);
  const upgrade = watchStates(namespace, ['rabbitmq'], async ({ statesOf }) => {
    const waitForRollout = (count: number) =>
      waitFor(`rollout ${count}`, 240, () =>
        Promise.resolve(
          statesOf('RabbitMQ/q', 'Upgrade').filter((state) => state === 'UpgradingMembers').length >= count,
        ),
      );
    await exec('client', 'sh', '-c', 'until [ -e /tmp/filled ]; do sleep 1; done');
    await deploy({ release: '2026.2' });
    await waitForRollout(1);
    await crashOperatorPod(await waitForLeaderPod());
    await waitForRollout(2);
    // Member 0 is replaced last, so it still runs 4.2.
    expect(await listDisabledFlags()).toEqual([]);
    await waitForReady('rabbitmq', 'q');
    await exec('client', 'touch', '/tmp/stop');
  });
  const [queues, { degraded }] = await Promise.all([publisher, upgrade]);

  console.log(JSON.stringify(queues));
  expect(queues).toMatchObject({ quorum: { lost: 0 }, classic: { lost: 0 } });
  for (const { confirmed } of Object.values(queues)) expect(confirmed).toBeGreaterThan(1100);
  expect(await listVersions()).toEqual(['4.3', '4.3', '4.3']);
  expect(await listDisabledFlags()).toEqual([]);
  expect(degraded()).toEqual([]);
  expect((await getStatus('rabbitmq', 'q'))?.run).toMatchObject({ type: 'Upgrade', outcome: 'Completed' });
  await kubectl(['delete', '-n', namespace, 'rabbitmq/q', 'pod/client']);
});

it('upgrades OVN from 25.03 to 26.03 in the required order, and keeps its networks and port bindings', async () => {
  const deploy = (version: string) =>
    apply('OVNNetwork', 'o', {
      enableRaftClustering: true,
      northboundDBReplicas: 3,
      southboundDBReplicas: 3,
      image: `quay.io/openstack.kolla/ovn-nb-db-server:${version}`,
    });
  const socket = (database: string) => `unix:/run/ovn/ovn${database}_db.sock`;
  const ctl = (database: string, command: string) =>
    exec(
      `o-${database}-db-0`,
      `ovn-${database}ctl`,
      `--db=${socket(database)}`,
      '--no-leader-only',
      '--timeout=60',
      ...command.split(' '),
    );
  const expectVersion = async (version: string) => {
    expect(await exec('daemonset/o-controller', 'ovn-controller', '--version')).toContain(`ovn-controller ${version}`);
    await ctl('nb', '--wait=hv sync');
    expect(await ctl('sb', 'get SB_Global . options:northd_internal_version')).toContain(version);
    for (const database of ['nb', 'sb']) {
      const schema = `/usr/share/ovn/ovn-${database}.ovsschema`;
      expect(await exec(`o-${database}-db-0`, 'ovsdb-client', 'needs-conversion', socket(database), schema)).toBe(
        'no\n',
      );
    }
  };
  /** A port is up only after the change has passed through both databases, northd, ovn-controller and Open vSwitch. */
  const bindPort = async (name: string) => {
    await ctl('nb', `lsp-add network ${name}`);
    const addPort = `--may-exist add-port br-int ${name} -- set Interface ${name} type=internal external_ids:iface-id=${name}`;
    await exec('daemonset/o-ovs', 'ovs-vsctl', ...addPort.split(' '));
    await ctl('nb', `wait-until Logical_Switch_Port ${name} up=true`);
  };
  const getBinding = () => ctl('sb', '--columns=_uuid,tunnel_key,datapath,up list Port_Binding before');

  await allowPrivilegedPods(namespace);
  await kubectl(['label', 'node', '--all', '--overwrite', `openstack.k8s.io/network=${namespace}.o`]);
  await deploy('25.03');
  await waitForReady('ovnnetwork', 'o');
  await waitForDaemonSetReady(namespace, 'o-controller');
  await expectVersion('25.03');
  await ctl('nb', 'ls-add network');
  await bindPort('before');
  const binding = await getBinding();

  await watchStates(namespace, ['ovnnetwork'], async () => {
    await deploy('26.03');
    await waitForReady('ovnnetwork', 'o');
  });
  await waitForReadyMembers(namespace, 'ovnnetwork/o', 1, 'northd');
  const pods = await listObjects(namespace, 'pods', '--sort-by=.metadata.creationTimestamp');
  const order = pods.flatMap(({ metadata }) => /-(ovs|controller|db|northd)-/.exec(metadata.name)?.[1] ?? []);
  expect(order.join(' ')).toBe('ovs controller db db db db db db northd');
  await expectVersion('26.03');
  await bindPort('after');
  expect(await getBinding()).toBe(binding);
  await exec('daemonset/o-ovs', 'ovs-vsctl', 'del-port', 'before', '--', 'del-port', 'after');
});

function exec(target: string, ...command: string[]): Promise<string> {
  return kubectl(['exec', '-n', namespace, target, '--', ...command]);
}

function apply(kind: string, name: string, spec: object): Promise<string> {
  const metadata = { name, namespace };
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind,
    metadata,
    spec: { spread: 'Preferred', ...spec },
  });
}

/** Returns the status, or undefined if it describes an earlier spec. */
async function getStatus(type: string, name: string) {
  const cr = (await getObject(namespace, type, name))!;
  const status = readStoredStatus(cr);
  return status?.observedGeneration === cr.metadata.generation ? status : undefined;
}

async function waitForReady(type: string, name: string): Promise<void> {
  await waitFor(`${type}/${name} to be Ready`, 240, async () => (await getStatus(type, name))?.state === 'Ready', 2000);
}
