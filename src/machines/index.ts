import * as registeredServices from './openstack/kinds/services.ts';
import type { KindDefinition } from './engine/kind.ts';
import { defineBackupKinds } from './openstack/backup/index.ts';
import { openStackInventory } from './openstack/inventory/index.ts';
import { infrastructureComponents } from './openstack/kinds/control-plane/components.ts';
import { defineControlPlane } from './openstack/kinds/control-plane/index.ts';
import { sortByUpgradeOrder } from './openstack/kinds/control-plane/service-order.ts';
import { horizon } from './openstack/kinds/horizon/index.ts';
import { mariadb } from './openstack/kinds/mariadb/index.ts';

/** The OpenStack services, in upgrade order. */
export const services = sortByUpgradeOrder([...Object.values(registeredServices), horizon]);

export const openStackControlPlane = defineControlPlane(services);

/** The control plane and its components. To add an OpenStack service, export it from `kinds/services.ts`. */
export const cloudKinds: readonly KindDefinition[] = [
  ...infrastructureComponents.map(({ kind }) => kind),
  ...services,
  openStackControlPlane,
];

/** All kinds that the operator reconciles. */
export const kinds: readonly KindDefinition[] = [
  ...cloudKinds,
  openStackInventory,
  ...defineBackupKinds({ mariadb, services }),
];
