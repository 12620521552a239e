import { afterAll, beforeAll, expect, it } from 'vitest';
import { condition, rootSql } from '../support/cloud.ts';
import { apply, kubectl, until, within } from '../support/kubectl.ts';
import { areEqual, begin, during, grow, killServers, members, namespace, writing } from '../support/galera.ts';

/** A Galera cluster on one node, and what becomes of rows that were answered. */

beforeAll(() => begin());
afterAll(() => kubectl(['delete', 'namespace', namespace, within(120)]));

it('grows out of a single server, with all that is in it', async () => {
  expect(await writing(3)).toMatchObject({ lost: 0, failed: 0 });
  await grow();
  expect(await writing(3)).toMatchObject({ lost: 0, failed: 0 });
  await areEqual();
});

it('loses nothing that was answered when the server that is written to is killed', async () => {
  await during(() => killServers('m-0'));
});

it('comes back by itself with all rows after every server was killed at once', async () => {
  await during(() => killServers(...members));
});

it('gives a member that has lost its volume a copy, and nobody notices', async () => {
  const { failed } = await during(async () => {
    await kubectl(['delete', '-n', namespace, 'pvc/data-m-2', '--wait=false']);
    await kubectl(['delete', '-n', namespace, 'pod/m-2']);
  });
  expect(failed).toBe(0);
});

it('has a whole schema though the server that is written to is killed while the first one is made', async () => {
  const apiVersion = 'openstack.k8s.io/v1alpha1';
  await apply({ apiVersion, kind: 'Memcached', metadata: { name: 'memcached', namespace } });
  await apply({ apiVersion, kind: 'Keystone', metadata: { name: 'k', namespace }, spec: { mariadbRef: 'm' } });
  const tables = "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'k__keystone'";
  await until('half of the tables', 120, async () => Number(await rootSql(namespace, 'm-1', tables)) > 20, 50);
  await killServers('m-0');
  await condition(namespace, 'keystone/k', 'Ready', 180);
});
