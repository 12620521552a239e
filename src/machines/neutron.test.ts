import { describe, expect, it } from 'vitest';
import { isReady, testCloud } from '../../test/support/cloud.ts';
import { digest, live, mariadbSaying, marksOf, scopeWith } from '../../test/support/scope.ts';
import { Builtin } from '../kube/object.ts';
import { fill } from './engine/text.ts';
import { neutron } from './neutron.ts';

const given = ['MariaDB/mariadb', 'Memcached/memcached', 'RabbitMQ/rabbitmq', 'OVNNetwork/ovn', 'Keystone/keystone'];

/** A cloud with Neutron, and the Jobs that were begun in it. */
async function withNeutron() {
  const cloud = await testCloud();
  const begun: string[] = [];
  cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
    if (type === 'ADDED' && object.kind === 'Job') begun.push(object.metadata.name);
  });
  await cloud.start();
  for (const resource of [...given, 'Neutron/neutron']) {
    const [kind = '', name = ''] = resource.split('/');
    await cloud.apply(kind, name);
  }
  const ready = (): Promise<boolean> => cloud.clock.until(() => isReady(cloud.cr('Neutron', 'neutron')), 600_000);
  expect(await ready()).toBe(true);
  return { cloud, ready, begun };
}

describe('Neutron', () => {
  it('puts its networks back into OVN where that lost its volume, and runs nothing for it before', async () => {
    const { cloud, ready, begun } = await withNeutron();
    await cloud.clock.advance(60_000);
    expect(begun).not.toContain('neutron-ovn-sync');
    begun.length = 0;
    const at = (name: string) => ({ namespace: 'default', name });
    await cloud.admin.delete(Builtin.PersistentVolumeClaim, at('data-ovn-nb-db-0'));
    await cloud.admin.delete(Builtin.Pod, at('ovn-nb-db-0'));
    expect(await cloud.clock.until(() => begun.length > 0, 600_000)).toBe(true);
    expect(isReady(cloud.cr('OVNNetwork', 'ovn'))).toBe(true);
    expect(await ready()).toBe(true);
    await cloud.clock.advance(60_000);
    expect(begun).toEqual(['neutron-ovn-sync']);
  });

  it('puts its networks back into an OVN that was made anew while it was away', async () => {
    const { cloud, ready, begun } = await withNeutron();
    await cloud.apply('OVNNetwork', 'ovn', { deletionPolicy: 'Delete' });
    for (const [kind, name] of [
      ['Neutron', 'neutron'],
      ['OVNNetwork', 'ovn'],
    ] as const) {
      await cloud.admin.delete(cloud.typeOf(kind), { namespace: 'default', name });
      expect(await cloud.clock.until(() => cloud.cr(kind, name) === undefined, 600_000)).toBe(true);
    }
    await cloud.clock.advance(60_000);
    begun.length = 0;
    await cloud.apply('OVNNetwork', 'ovn');
    await cloud.apply('Neutron', 'neutron');
    const before = () => cloud.get(Builtin.Deployment, 'neutron-server') === undefined;
    expect(await cloud.clock.until(() => begun.length > 0, 600_000)).toBe(true);
    expect([begun, before()]).toEqual([['neutron-ovn-sync'], true]);
    expect(await ready()).toBe(true);
    expect(begun).toEqual(['neutron-ovn-sync']);
  });

  it('does not restart its Pods when OVNNetwork loses its status, and with it the addresses of its databases', async () => {
    const { cloud, ready } = await withNeutron();
    const before = cloud.get(Builtin.Deployment, 'neutron-server')?.metadata.generation;
    const network = cloud.cr('OVNNetwork', 'ovn')!;
    await cloud.admin.replace(cloud.typeOf('OVNNetwork'), { ...network, status: {} }, { subresource: 'status' });
    await cloud.clock.advance(60_000);
    expect(await ready()).toBe(true);
    expect(cloud.get(Builtin.Deployment, 'neutron-server')?.metadata.generation).toBe(before);
  });

  // detects-mutation: neutron-without-ovn-connections
  it('finds the databases of OVN by ml2_conf.ini, where its driver looks', () => {
    const secret = (name: string, ...keys: string[]) =>
      live(Builtin.Secret, name, { digests: Object.fromEntries(keys.map((key) => [key, digest(key)])) });
    const scope = scopeWith<unknown>({
      kind: 'Neutron',
      spec: neutron.declaration.spec.parse({}),
      objects: [
        secret('a-db-password', 'password'),
        secret('a-service-password', 'password', 'cache-key'),
        secret('a-metadata-secret', 'secret'),
        live(Builtin.Secret, 'mariadb-transport', {
          metadata: { annotations: marksOf(Builtin.Secret, 'mariadb-transport', 'OVNNetwork/mariadb') },
          digests: { 'tls.key': digest('key'), 'tls.crt': digest('certificate'), 'ca.crt': digest('ca') },
        }),
        live(Builtin.Secret, 'mariadb-credentials', {
          metadata: { annotations: marksOf(Builtin.Secret, 'mariadb-credentials', 'RabbitMQ/mariadb') },
          digests: { username: digest('username'), password: digest('password') },
        }),
      ],
      peers: {
        identity: mariadbSaying({}),
        network: mariadbSaying({
          northboundDBAddresses: 'ssl:10.0.0.6:6641',
          southboundDBAddresses: 'ssl:10.0.0.7:6642',
        }),
      },
    });
    const due = neutron.children.find(({ id }) => id === 'config')?.look(scope).due;
    if (due?.verb !== 'create') throw new Error('the configuration is not written');
    const [, ovn = ''] = /^\[ovn\]\n([^[]*)/m.exec(fill(due.files?.['ml2_conf.ini'] ?? [], () => '')) ?? [];
    expect(ovn.trim().split('\n')).toEqual(
      expect.arrayContaining(['ovn_nb_connection = ssl:10.0.0.6:6641', 'ovn_sb_connection = ssl:10.0.0.7:6642']),
    );
  });
});
