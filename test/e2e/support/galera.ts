import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { memberProgram } from '../../../src/machines/parts/data/galera-member.ts';
import { startPlugin } from '../../support/plugin.ts';
import { installOperator, makeNamespace, rootSql } from './cloud.ts';
import { apply, cluster, kubectl, until } from './kubectl.ts';
import { clientPod, run, settled } from './members.ts';

/** A Galera cluster, `m`, on one node. */

export const namespace = 'galera';
export const members = [0, 1, 2].map((ordinal) => `m-${ordinal}`);

interface Written {
  readonly answered: number;
  readonly lost: number;
  readonly failed: number;
  readonly silence: number;
}

/** The operator, a server that is alone, and who writes to it. */
export async function begin(spec: object = {}): Promise<void> {
  await installOperator();
  await makeNamespace(namespace);
  await write(spec);
  await clientPod(namespace, [
    { name: 'DATABASE', value: `m.${namespace}.svc` },
    { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'm-root-password', key: 'password' } } },
  ]);
  await settled(namespace, 'mariadb/m', 1);
}

export async function grow(spec: object = {}): Promise<void> {
  await write({ galeraEnabled: true, replicas: 3, spread: 'Preferred', ...spec });
  await settled(namespace, 'mariadb/m', 3);
}

/** Injects a fault into the cluster under write load. Asserts that no acknowledged row is lost and that all members agree. */
export async function during(injectFault: () => Promise<unknown>): Promise<Written> {
  const written = await whileWriting(async () => {
    await injectFault();
    // The Pod status lags behind a killed server, so query the members first.
    await until('all members to be synced', 240, areSynced, 1000);
    await settled(namespace, 'mariadb/m', 3);
  });
  console.log(`  ${expect.getState().currentTestName}: ${JSON.stringify(written)}`);
  expect(written.lost).toBe(0);
  await areEqual();
  return written;
}

/** Runs `action` under write load. Rows must be acknowledged both before and after it; otherwise this function throws. */
export async function whileWriting(action: () => Promise<unknown> = () => Promise.resolve()): Promise<Written> {
  await inClient('rm -f /tmp/stop; : >/tmp/acknowledged');
  const writer = run<Written>(namespace, readFileSync(new URL('writes.py', import.meta.url), 'utf8'));
  const actions = async (): Promise<void> => {
    try {
      await waitForMoreRows();
      await action();
      await waitForMoreRows();
    } finally {
      await inClient(': >/tmp/stop');
    }
  };
  const [written] = await Promise.all([writer, actions()]);
  return written;
}

async function waitForMoreRows(): Promise<void> {
  const count = async (): Promise<number> => Number(await inClient('stat -c %s /tmp/acknowledged'));
  const goal = (await count()) + 500;
  await until('500 more acknowledged rows', 60, async () => (await count()) >= goal, 500);
}

function inClient(script: string): Promise<string> {
  return kubectl(['exec', '-n', namespace, 'client', '--', 'sh', '-c', script]);
}

async function areSynced(): Promise<boolean> {
  const query = "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_size', 'wsrep_local_state_comment')";
  const states = await Promise.all(members.map((pod) => rootSql(namespace, pod, query).catch(() => '')));
  return states.every((state) => state.includes('\tSynced\n') && state.includes('\t3\n'));
}

/** Returns the name of the Pod that receives the connections of clients. */
export function findWriter(): Promise<string> {
  return run(
    namespace,
    `import json, os, pymysql
cursor = pymysql.connect(host=os.environ['DATABASE'], user='root', password=os.environ['PASSWORD']).cursor()
cursor.execute('SELECT @@hostname')
print(json.dumps(cursor.fetchone()[0]))`,
  );
}

/** As when they crash: their Pods stay. */
export function killServers(...pods: readonly string[]): Promise<unknown> {
  return Promise.all(pods.map((pod) => kubectl(['exec', '-n', namespace, pod, '--', 'pkill', '-9', '-x', 'mariadbd'])));
}

/** Returns the number and the checksum of the rows on a member. */
export function checksum(pod: string): Promise<string> {
  // A member may still be applying the last rows. wsrep_sync_wait makes the query wait for them.
  const sum = 'SET wsrep_sync_wait = 1; SELECT COUNT(*), SUM(CRC32(CONCAT(id, worker, number))) FROM written.rows';
  return rootSql(namespace, pod, sum);
}

export async function areEqual(): Promise<void> {
  const sums = await Promise.all(members.map(checksum));
  expect(new Set(sums).size, sums.join('')).toBe(1);
}

export function write(spec: object): Promise<string> {
  return apply({ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'MariaDB', metadata: { name: 'm', namespace }, spec });
}

/** Waits until `why` names the member and reports a status of the Galera agent, given as the name of its constant. */
export async function waitForStatus(member: string, status: string): Promise<void> {
  const message = new RegExp(`^${status} = '(.+)'$`, 'm').exec(memberProgram)?.[1];
  if (message === undefined) throw new Error(`the Galera agent does not define ${status}`);
  const hasStatus = (output: string): boolean => output.includes(member) && output.includes(message);
  const why = async () => (await startPlugin(cluster().kubeconfig, 'why', '-n', namespace, 'mariadb/m').ended).said;
  console.log(await until(`why to report ${status}`, 40, () => why().then((said) => hasStatus(said) && said), 3000));
}
