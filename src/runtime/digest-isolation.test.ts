import { expect, it } from 'vitest';
import { isReady, createTestCluster } from '../../test/support/test-cluster.ts';
import { Builtin } from '../kube/object.ts';

const namespaces = ['one', 'other'] as const;
const secretNames = { database: 'db', admin: 'admin' };

it('two namespaces with the same passwords share no digest that would reveal the match', async () => {
  const cloud = await createTestCluster();
  const resources = { MariaDB: {}, Memcached: {}, Keystone: {} };
  const spec = { adminPasswordSecretName: secretNames.admin, database: { secretName: secretNames.database } };
  for (const namespace of namespaces) {
    await cloud.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
    for (const name of Object.values(secretNames)) {
      const data = { password: Buffer.from('the same in both').toString('base64') };
      const metadata = { namespace, name };
      await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    }
    for (const [kind, kindSpec] of Object.entries({ ...resources, Keystone: spec }))
      await cloud.apply(kind, kind.toLowerCase(), kindSpec, { namespace });
  }
  await cloud.start();
  const crsIn = (namespace: string) =>
    Object.keys(resources).flatMap((kind) => cloud.world.api.list(cloud.typeOf(kind), { namespace }).items);
  const areAllReady = (): boolean => namespaces.every((namespace) => crsIn(namespace).every(isReady));
  expect(await cloud.clock.advanceUntil(areAllReady, 600_000)).toBe(true);
  const types = [Builtin.Secret, Builtin.Job, Builtin.Pod, Builtin.Deployment, Builtin.StatefulSet];
  const [first, second] = namespaces.map((namespace) => {
    const objects = types.flatMap((type) => cloud.world.api.list(type, { namespace }).items);
    return new Set(JSON.stringify([...objects, ...crsIn(namespace)]).match(/\b[0-9a-f]{32}\b/g));
  });
  expect(first?.size).toBeGreaterThan(10);
  expect([...(first ?? [])].filter((digest) => second?.has(digest))).toEqual([]);
  cloud.stop();
});
