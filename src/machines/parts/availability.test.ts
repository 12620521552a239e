import { expect, it } from 'vitest';
import { conditionOf } from '../../../test/support/cloud.ts';
import { startMembers } from '../../../test/support/members.ts';
import { Builtin } from '../../kube/object.ts';
import { highlyAvailable } from './availability.ts';

const kind = 'OpenStackControlPlane';

it('makes the parts of a running cloud highly available one after the other, and none after one that fails', async () => {
  const { cloud, log, cr, settled } = await startMembers(kind, 'c', /^c-/);
  await cloud.apply(kind, 'c', { ovnNetwork: {} });
  await settled();
  log.length = 0;
  const touched = () => [...new Set(log.filter((line) => line.startsWith('ADDED')).map((line) => line.split('-')[1]))];
  const undo = cloud.world.behave(({ metadata }) => metadata.name === 'c-mariadb-2', { neverReady: true });
  await cloud.apply(kind, 'c', { ovnNetwork: {}, availability: 'HA', rabbitmq: { replicas: 3 } });
  await cloud.clock.advance(600_000);
  expect(touched()).toEqual(['mariadb']);
  expect(conditionOf(cr(), 'Ready')?.message).toContain('MariaDB/c-mariadb');
  undo();
  await settled();
  // Neutron is told the other addresses of OVN as soon as there are some.
  const order = 'mariadb rabbitmq ovn keystone glance placement nova memcached';
  expect(
    touched()
      .filter((part) => part !== 'neutron')
      .join(' '),
  ).toBe(order);
  expect(JSON.stringify(cloud.get(Builtin.Deployment, 'c-keystone-api'))).toContain('"cpu":"300m"');
});

const madeOf = (specs: Record<string, object>) => (name: string) =>
  specs[name] && { apiVersion: '', kind: name, metadata: { name }, spec: specs[name] };

it('makes no cluster of the database before the services are told to wait', () => {
  expect(highlyAvailable('MariaDB', {}, madeOf({ MariaDB: {}, Nova: {} }))).toEqual({});
  const told = madeOf({ MariaDB: {}, Nova: { availability: 'Single' } });
  expect(highlyAvailable('MariaDB', {}, told)).toMatchObject({ replicas: 3 });
});

it('takes nothing from a service that has followed its database before, though that is not Ready', () => {
  const made = madeOf({ MariaDB: { galeraEnabled: true }, Nova: { replicas: 2 } });
  expect(highlyAvailable('Nova', {}, made)).toEqual({ availability: 'HA', replicas: 2 });
});

it('leaves Memcached the tolerations of its block', () => {
  const tolerations = [{ key: 'control' }, { key: 'node.kubernetes.io/not-ready' }];
  expect(highlyAvailable('Memcached', { tolerations }, madeOf({}))).toMatchObject({
    tolerations: [...tolerations, { key: 'node.kubernetes.io/unreachable' }],
  });
});

it.each([
  [{}, 3],
  [{ northboundDBReplicas: 1 }, 1],
  [{ northboundDBReplicas: 5 }, 5],
])('gives OVN with the block %o %i members', (block, northboundDBReplicas) => {
  expect(highlyAvailable('OVNNetwork', block, () => undefined)).toMatchObject({ northboundDBReplicas });
});

it('a highly available control plane keeps the northdReplicas of its spec', () => {
  expect(highlyAvailable('OVNNetwork', { northdReplicas: 3 }, () => undefined)).toMatchObject({ northdReplicas: 3 });
  expect(highlyAvailable('OVNNetwork', {}, () => undefined)).toMatchObject({ northdReplicas: 2 });
});
