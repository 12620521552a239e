import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { condition, rootSql } from '../support/cloud.ts';
import { useFixture } from '../support/fixture.ts';
import { apply, kubectl, until } from '../support/kubectl.ts';
import {
  areEqual,
  begin,
  during,
  findWriter,
  grow,
  killServers,
  members,
  namespace,
  waitForStatus,
  whileWriting,
} from '../support/galera.ts';
import { settled } from '../support/members.ts';

useFixture([namespace], async () => {
  await begin();
  await whileWriting();
  await grow();
});

it('says who is cut off, that there is no majority, and for whom it waits; and comes back by itself', async () => {
  const address = await kubectl(['get', 'pod', '-n', namespace, 'm-0', '-o', 'jsonpath={.status.podIP}']);
  const wall = (change: '-I' | '-D'): void => {
    for (const end of ['-s', '-d']) execFileSync('iptables', [change, 'FORWARD', end, address, '-j', 'DROP']);
  };
  wall('-I');
  try {
    await waitForStatus('m-0', 'NO_QUORUM');
    await killServers('m-1', 'm-2');
    await waitForStatus('m-0', 'MEMBER_MISSING');
  } finally {
    wall('-D');
  }
  await settled(namespace, 'mariadb/m', 3);
  await areEqual();
});

it('says who gets a copy', async () => {
  await kubectl(['delete', '-n', namespace, 'pvc/data-m-1', '--wait=false']);
  await kubectl(['delete', '-n', namespace, 'pod/m-1']);
  // That of a few rows is over before anybody asks.
  const signal = (name: string) => kubectl(['exec', '-n', namespace, 'm-1', '--', 'pkill', name, '-x', 'socat']);
  await until(
    'the copy to begin',
    60,
    () =>
      signal('-STOP').then(
        () => true,
        () => false,
      ),
    50,
  );
  await waitForStatus('m-1', 'RECEIVING_SST');
  await signal('-CONT');
  await settled(namespace, 'mariadb/m', 3);
});

it('has every row that was answered after all servers were killed at once, ten times', async () => {
  for (let time = 1; time <= 10; time++) await during(() => killServers(...members));
});

it('rebuilds a member that has lost its volume without a failed write', async () => {
  const { failed } = await during(async () => {
    await kubectl(['delete', '-n', namespace, 'pvc/data-m-2', '--wait=false']);
    await kubectl(['delete', '-n', namespace, 'pod/m-2']);
  });
  expect(failed).toBe(0);
});

it('completes the initial schema when the writer is killed during db-sync', async () => {
  const apiVersion = 'openstack.k8s.io/v1alpha1';
  await apply({ apiVersion, kind: 'Memcached', metadata: { name: 'memcached', namespace } });
  await apply({ apiVersion, kind: 'Keystone', metadata: { name: 'k', namespace }, spec: { mariadbRef: 'm' } });
  const tables = "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'k__keystone'";
  await until('half of the tables', 120, async () => Number(await rootSql(namespace, 'm-1', tables)) > 20, 50);
  await killServers(await findWriter());
  await condition(namespace, 'keystone/k', 'Ready', 180);
});
