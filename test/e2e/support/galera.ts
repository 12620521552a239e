import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { installOperator, createRestrictedNamespace, runSqlAsRoot } from './cluster.ts';
import { applyObject, getObject, readClusterInfo, kubectl, waitFor } from './kubectl.ts';
import { startClientPod, runPythonInClientPod, waitForReadyMembers } from './cluster-members.ts';

/** Helpers for a MariaDB resource named `m`, which runs as a single server or as a Galera cluster on one node. */

export const galeraNamespace = 'galera';
export const galeraMemberPods = [0, 1, 2].map((ordinal) => `m-${ordinal}`);

/**
 * The JSON statistics from `writes.py`, the script that continuously inserts rows. `acknowledged` counts committed
 * rows. `longestPauseSeconds` is the longest pause between commits.
 */
interface WriteLoadStats {
  readonly acknowledged: number;
  readonly lost: number;
  readonly failed: number;
  readonly longestPauseSeconds: number;
}

/** Deploys the operator, a single MariaDB server, and a client Pod for the write load. */
export async function deploySingleMariaDB(spec: object = {}): Promise<void> {
  await installOperator();
  await createRestrictedNamespace(galeraNamespace);
  await applyMariaDB(spec);
  await startClientPod(galeraNamespace, 'm', [
    { name: 'DATABASE', value: `m.${galeraNamespace}.svc` },
    { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'm-root-password', key: 'password' } } },
  ]);
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 1);
}

/** Deploys a Galera cluster unless it exists, and writes some rows to it. */
export async function ensureGaleraCluster(): Promise<void> {
  if ((await getObject(galeraNamespace, 'pod', 'm-2')) === undefined) await deploySingleMariaDB();
  await scaleToGaleraCluster();
  await runWithWriteLoad();
}

/** Enables Galera with three members and waits until all of them are ready. */
export async function scaleToGaleraCluster(spec: object = {}): Promise<void> {
  await applyMariaDB({ galeraEnabled: true, replicas: 3, spread: 'Preferred', ...spec });
  await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
}

/** Injects a fault into the cluster under write load. Asserts that no acknowledged row is lost and that all members agree. */
export async function injectFaultUnderWriteLoad(injectFault: () => Promise<unknown>): Promise<WriteLoadStats> {
  const stats = await runWithWriteLoad(async () => {
    await injectFault();
    // Query the Galera members directly before checking Pod readiness. A Pod stays ready for a short time after its
    // server is killed.
    await waitFor('all members to be synced', 240, areMembersSynced, 1000);
    await waitForReadyMembers(galeraNamespace, 'mariadb/m', 3);
  });
  console.log(`  ${expect.getState().currentTestName}: ${JSON.stringify(stats)}`);
  expect(stats.lost).toBe(0);
  await expectEqualChecksums();
  return stats;
}

/**
 * Runs `action` while a client continuously inserts rows. Throws unless inserts succeed both before and after `action`.
 */
export async function runWithWriteLoad(
  action: () => Promise<unknown> = () => Promise.resolve(),
): Promise<WriteLoadStats> {
  await inClient('rm -f /tmp/stop; : >/tmp/acknowledged');
  const writer = runPythonInClientPod<WriteLoadStats>(
    galeraNamespace,
    readFileSync(new URL('writes.py', import.meta.url), 'utf8'),
  );
  const actions = async (): Promise<void> => {
    try {
      await waitForMoreRows();
      await action();
      await waitForMoreRows();
    } finally {
      await inClient(': >/tmp/stop');
    }
  };
  const [stats] = await Promise.all([writer, actions()]);
  return stats;
}

async function waitForMoreRows(): Promise<void> {
  const count = async (): Promise<number> => Number(await inClient('stat -c %s /tmp/acknowledged'));
  const goal = (await count()) + 500;
  await waitFor('500 more acknowledged rows', 60, async () => (await count()) >= goal, 500);
}

function inClient(script: string): Promise<string> {
  return kubectl(['exec', '-n', galeraNamespace, 'client', '--', 'sh', '-c', script]);
}

async function areMembersSynced(): Promise<boolean> {
  const query = "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_size', 'wsrep_local_state_comment')";
  const states = await Promise.all(
    galeraMemberPods.map((pod) => runSqlAsRoot(galeraNamespace, pod, query).catch(() => '')),
  );
  return states.every((state) => state.includes('\tSynced\n') && state.includes('\t3\n'));
}

/** Returns the name of the Galera Pod that currently receives all client connections. */
export function findGaleraWriter(): Promise<string> {
  return runPythonInClientPod(
    galeraNamespace,
    `import json, os, pymysql
tls = {'ca': os.environ['CA_FILE']}
cursor = pymysql.connect(host=os.environ['DATABASE'], user='root', password=os.environ['PASSWORD'], ssl=tls).cursor()
cursor.execute('SELECT @@hostname')
print(json.dumps(cursor.fetchone()[0]))`,
  );
}

/** Kills `mariadbd` in each Pod to simulate a crash. The Pods are not deleted. */
export function killMariaDBProcesses(...pods: readonly string[]): Promise<unknown> {
  return Promise.all(
    pods.map((pod) => kubectl(['exec', '-n', galeraNamespace, pod, '--', 'pkill', '-9', '-x', 'mariadbd'])),
  );
}

/** Returns the row count and the checksum of the test table on one Galera member. */
export function getMemberChecksum(pod: string): Promise<string> {
  // A member may still be applying the last rows. wsrep_sync_wait makes the query wait for them.
  const query = 'SET wsrep_sync_wait = 1; SELECT COUNT(*), SUM(CRC32(CONCAT(id, worker, number))) FROM written.rows';
  return runSqlAsRoot(galeraNamespace, pod, query);
}

export async function expectEqualChecksums(): Promise<void> {
  const sums = await Promise.all(galeraMemberPods.map(getMemberChecksum));
  expect(new Set(sums).size, sums.join('')).toBe(1);
}

export function applyMariaDB(spec: object): Promise<string> {
  return applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'MariaDB',
    metadata: { name: 'm', namespace: galeraNamespace },
    spec,
  });
}

/** Returns the value of a message constant in galera_agent.py. */
export function getGaleraAgentMessage(status: string): string {
  const agent = readFileSync('src/machines/openstack/kinds/mariadb/scripts/galera_agent.py', 'utf8');
  const message = new RegExp(`^${status} = ['"](.+)['"]$`, 'm').exec(agent)?.[1];
  if (message === undefined) throw new Error(`the Galera agent does not define ${status}`);
  return message;
}

/**
 * Waits until `kubectl openstack why` names the Galera member and shows the expected message from the member's agent.
 * `status` names the message constant in galera_agent.py.
 */
export async function waitForGaleraAgentStatus(member: string, status: string): Promise<void> {
  const message = getGaleraAgentMessage(status);
  const hasStatus = (output: string): boolean => output.includes(member) && output.includes(message);
  const runWhy = async () =>
    (await spawnKubectlPlugin(readClusterInfo().kubeconfig, 'why', '-n', galeraNamespace, 'mariadb/m').exited).stdout;
  console.log(
    await waitFor(`why to report ${status}`, 40, () => runWhy().then((output) => hasStatus(output) && output), 3000),
  );
}
