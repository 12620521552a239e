import { expect, it } from 'vitest';
import type { OpenStackServiceKind, ServiceDescriptor } from '../../service/service-descriptor.ts';
import { barbican, glance, keystone, neutron, nova, placement } from '../services.ts';
import { sortByUpgradeOrder, sortCallersFirst } from './service-order.ts';

const names = (services: readonly OpenStackServiceKind[]): string =>
  services.map(({ service }) => service.name).join(' ');
const withService = (kind: OpenStackServiceKind, changes: Partial<ServiceDescriptor>): OpenStackServiceKind => ({
  ...kind,
  service: { ...kind.service, ...changes },
});

it('derives the upgrade order and the TLS order, whatever the order of the registry', () => {
  const order = sortByUpgradeOrder([nova, barbican, neutron, placement, glance, keystone]);
  expect(names(order)).toBe('keystone glance placement neutron nova barbican');
  expect(names(sortCallersFirst(order))).toBe('neutron nova placement glance barbican keystone');
});

it('upgrades a dependency before its dependent, even if it does not support a rollback', () => {
  const order = sortByUpgradeOrder([nova, withService(glance, { rollback: 'unsupported' }), keystone]);
  expect(names(order)).toBe('keystone glance nova');
});

it('rejects a cycle', () => {
  const services = [nova, withService(glance, { controlPlane: { upgradeAfter: ['Nova'] } })];
  expect(() => sortByUpgradeOrder(services)).toThrow('Glance, Nova');
});
