/**
 * Tests that OVN clients recover after their database's Raft cluster is replaced. The new cluster has a lower log
 * index.
 */
import { expect, it } from 'vitest';
import {
  allowPrivilegedPods,
  waitForCondition,
  getRunningContainerId,
  installOperator,
  createRestrictedNamespace,
} from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { applyObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { runOpenStackScript } from '../support/openstack.ts';

type Database = 'nb' | 'sb';

const namespace = 'ovn-recovery';
const replicas = { nb: 1, sb: 3 };

useDeploymentFixture([namespace], async () => {
  await installOperator();
  await createRestrictedNamespace(namespace);
  await allowPrivilegedPods(namespace);
  await kubectl(['label', 'node', '--all', `openstack.k8s.io/network=${namespace}.ovn`]);
  await create('OVNNetwork', 'ovn', {
    enableRaftClustering: true,
    northboundDBReplicas: replicas.nb,
    southboundDBReplicas: replicas.sb,
    spread: 'Preferred',
  });
  await waitForCondition(namespace, 'ovnnetwork/ovn', 'Ready');
});

it('reconnects northd and ovn-controller to a rebuilt southbound database without a restart', async () => {
  const containers = await runningContainers('northd', 'controller', 'ovs');
  await ctl('nb', 'ls-add', 'before');
  await raiseLogIndex('sb');
  await deleteVolumes('sb');

  await waitUntilListed('sb', ['list', 'Datapath_Binding'], 'name=before');
  await waitUntilListed('sb', ['list', 'Chassis'], 'node1');
  await waitForCondition(namespace, 'ovnnetwork/ovn', 'Ready');
  expect(await runningContainers('northd', 'controller', 'ovs')).toEqual(containers);
});

it('reconnects northd to a northbound database file that was restored on the same volume', async () => {
  const file = '/var/lib/openvswitch/ovnnb.db';
  await ctl('nb', 'ls-add', 'saved');
  await shell('nb', `cp ${file} ${file}.saved`);
  await raiseLogIndex('nb');
  await shell('nb', `mv ${file}.saved ${file}`);
  await kubectl(['delete', 'pod', '-n', namespace, 'ovn-nb-db-0']);

  await waitUntilListed('nb', ['ls-list'], 'saved');
  await ctl('nb', 'ls-add', 'restored');
  await waitUntilListed('sb', ['list', 'Datapath_Binding'], 'name=restored');
  await waitForCondition(namespace, 'ovnnetwork/ovn', 'Ready');
});

it('reconnects the Neutron server, maintenance worker and metadata agent after both databases are rebuilt', async () => {
  for (const kind of ['MariaDB', 'Memcached', 'RabbitMQ', 'Keystone', 'Neutron'])
    await create(kind, kind.toLowerCase());
  await waitForCondition(namespace, 'neutron/neutron', 'Ready', 420);
  expect(await openstack('network create first')).toMatchObject({ ok: true });
  await raiseLogIndex('nb');
  await raiseLogIndex('sb');
  const clients = ['neutron-server', 'neutron-ovn-maintenance-worker', 'neutron-metadata-agent'];
  expect(await restartedClients(clients)).toEqual([]);
  await Promise.all([deleteVolumes('nb'), deleteVolumes('sb')]);

  await waitUntilListed('nb', ['list', 'Logical_Switch'], 'network_name"=first');
  await waitUntilListed('sb', ['list', 'Chassis_Private'], 'neutron:ovn-metadata-id');
  await waitFor('each client to restart', 120, async () => (await restartedClients(clients)).length === 3, 2000);
  await kubectl(['rollout', 'status', '-n', namespace, 'deployment/neutron-server', kubectlTimeoutFlag(120)]);
  await waitForCondition(namespace, 'neutron/neutron', 'Ready');
  await waitFor('the Neutron API', 60, async () => (await openstack('network show first')).ok, 2000);
  expect(await openstack('network create second')).toMatchObject({ ok: true });
  await waitUntilListed('sb', ['list', 'Datapath_Binding'], 'name2=second');
}, 1_800_000);

function create(kind: string, name: string, spec: object = {}): Promise<string> {
  return applyObject({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name, namespace }, spec });
}

function openstack(command: string) {
  return runOpenStackScript(namespace, `openstack ${command}`, { keystone: 'keystone' });
}

function shell(database: Database, script: string): Promise<string> {
  return kubectl(['exec', '-n', namespace, `ovn-${database}-db-0`, '--', 'bash', '-ec', script]);
}

function ctlCommand(database: Database, args: readonly string[]): string {
  const options = `--db=unix:/run/ovn/ovn${database}_db.sock --no-leader-only --timeout=20`;
  return `ovn-${database}ctl ${options} ${args.join(' ')}`;
}

function ctl(database: Database, ...args: readonly string[]): Promise<string> {
  return shell(database, ctlCommand(database, args));
}

/**
 * Raises a database's Raft log index by committing 300 transactions. The index of a replacement cluster then stays
 * lower for the rest of the test.
 */
function raiseLogIndex(database: Database): Promise<string> {
  const table = `${database.toUpperCase()}_Global`;
  const command = ctlCommand(database, ['set', table, '.', 'external_ids:counter=$i']);
  return shell(database, `for i in {1..300}; do ${command}; done`);
}

async function deleteVolumes(database: Database): Promise<void> {
  const pods = Array.from({ length: replicas[database] }, (_, ordinal) => `ovn-${database}-db-${ordinal}`);
  const claims = pods.map((pod) => `data-${pod}`);
  await kubectl(['delete', 'pvc', '-n', namespace, '--wait=false', ...claims]);
  await kubectl(['delete', 'pod', '-n', namespace, ...pods]);
}

async function waitUntilListed(database: Database, command: readonly string[], text: string): Promise<void> {
  const isListed = async (): Promise<boolean> => (await ctl(database, ...command).catch(() => '')).includes(text);
  await waitFor(`${text} in the ${database} database`, 90, isListed, 2000);
}

async function runningContainers(...components: readonly string[]): Promise<(string | undefined)[]> {
  const pods = await listObjects(namespace, 'pods', '-l', `app.kubernetes.io/component in (${components.join(',')})`);
  expect(pods).toHaveLength(components.length);
  return Promise.all(pods.map(({ metadata }) => getRunningContainerId(namespace, metadata.name)));
}

/** Returns the workloads that have a Pod with a restarted container. */
async function restartedClients(workloads: readonly string[]): Promise<string[]> {
  const restarted = (await listObjects(namespace, 'pods')).filter((pod) => {
    const { containerStatuses = [] } = pod['status'] as { containerStatuses?: { restartCount: number }[] };
    return containerStatuses.some(({ restartCount }) => restartCount > 0);
  });
  return workloads.filter((workload) => restarted.some(({ metadata }) => metadata.name.startsWith(workload)));
}
