import { expect, it } from 'vitest';
import { rootSql } from '../support/cloud.ts';
import { useFixture } from '../support/fixture.ts';
import { areEqual, begin, checksum, grow, namespace, waitForStatus, whileWriting, write } from '../support/galera.ts';
import { get, kubectl, list, until, within } from '../support/kubectl.ts';
import { settled } from '../support/members.ts';

useFixture([namespace], async () => {
  await begin();
  await grow();
  await whileWriting();
});

const scale = (replicas: number) => write({ galeraEnabled: true, replicas, spread: 'Preferred' });
const deleteClaim = (member: string) => kubectl(['delete', '-n', namespace, `pvc/data-${member}`]);
const signalFirstMember = (signal: string, ...selector: string[]) =>
  kubectl(['exec', '-n', namespace, 'm-0', '--', 'pkill', signal, ...selector]);
const clusterUuid = async (member: string): Promise<string> =>
  (await rootSql(namespace, member, "SHOW STATUS LIKE 'wsrep_cluster_state_uuid'")).trim().split('\t')[1] ?? '';

async function status(): Promise<{ dataID?: string; cause?: { reason: string } }> {
  return (await get(namespace, 'mariadb', 'm'))?.['status'] as object;
}

async function stop(): Promise<void> {
  await scale(0);
  const pods = () => list(namespace, 'pods', '-l', 'app.kubernetes.io/component=server');
  await until('all members to stop', 120, async () => (await pods()).length === 0);
}

/** Starts one member, then three, and asserts that each has exactly the rows of `expected`. */
async function restartWithOneMember(expected: string): Promise<void> {
  await scale(1);
  await settled(namespace, 'mariadb/m', 1);
  expect(await checksum('m-0')).toBe(expected);
  await grow();
  await areEqual();
  expect(await checksum('m-2')).toBe(expected);
}

it('keeps the newest rows when it is scaled 3, 0, 1 and member 0 is out of date', async () => {
  const outdated = await checksum('m-0');
  // A stopped agent cannot restart MariaDB. Its container restarts only after the liveness probe has failed for 100 s.
  await signalFirstMember('-STOP', '-x', 'python3');
  await signalFirstMember('-KILL', '-x', 'mariadbd');
  await until('a write without member 0', 60, () =>
    rootSql(namespace, 'm-1', 'INSERT INTO written.rows (worker, number) VALUES (9, 9)').then(
      () => true,
      () => false,
    ),
  );
  const expected = await checksum('m-1');
  expect(expected).not.toBe(outdated);
  await scale(0);
  await kubectl(['wait', '-n', namespace, 'statefulset/m', '--for=jsonpath={.spec.replicas}=0', within(60)]);
  await kubectl(['delete', '-n', namespace, 'pod/m-0', '--grace-period=1', '--ignore-not-found']);
  await stop();
  await restartWithOneMember(expected);
});

it('keeps all rows when it is scaled 3, 0, 1 and member 0 has lost its volume', async () => {
  const [expected, { dataID }] = [await checksum('m-1'), await status()];
  await stop();
  await deleteClaim('m-0');
  await restartWithOneMember(expected);
  expect(await status()).toMatchObject({ dataID });
});

it('reports the loss of its only volume, and overwrites the volumes of removed members only on request', async () => {
  const oldCluster = await clusterUuid('m-0');
  await scale(1);
  await settled(namespace, 'mariadb/m', 1);
  await stop();
  await deleteClaim('m-0');
  await scale(1);
  await until('DataReplaced', 120, async () => (await status()).cause?.reason === 'DataReplaced');
  const annotate = (text: string) => kubectl(['annotate', '-n', namespace, 'mariadb/m', `openstack.k8s.io/${text}`]);
  await annotate(`accept-data=${(await status()).dataID}=empty`);
  await settled(namespace, 'mariadb/m', 1);
  await whileWriting();

  await scale(3);
  for (const member of ['m-1', 'm-2']) {
    await until(`${member} to report the old cluster`, 120, async () =>
      (await kubectl(['logs', '-n', namespace, member]).catch(() => '')).includes(`discard-cluster-data=${oldCluster}`),
    );
    const state = await kubectl(['exec', '-n', namespace, member, '--', 'cat', '/var/lib/mysql/data/grastate.dat']);
    expect(state).toContain(oldCluster);
  }
  await waitForStatus('m-', 'OTHER_CLUSTER');
  await annotate(`discard-cluster-data=${oldCluster}`);
  await settled(namespace, 'mariadb/m', 3);
  expect(await clusterUuid('m-2')).not.toBe(oldCluster);
  await areEqual();
});
