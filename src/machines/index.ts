import * as registeredServices from './kinds/services.ts';
import type { KindDefinition } from './engine/kind.ts';
import { defineBackupKinds } from './kinds/backup/index.ts';
import { infrastructureComponents } from './kinds/control-plane/components.ts';
import { defineControlPlane } from './kinds/control-plane/index.ts';
import { sortByUpgradeOrder } from './kinds/control-plane/service-order.ts';
import { mariadb } from './kinds/mariadb/index.ts';

const services = sortByUpgradeOrder(Object.values(registeredServices));

export const openStackControlPlane = defineControlPlane(services);

/** The control plane and its components. To add an OpenStack service, export it from `kinds/services.ts`. */
export const cloudKinds: readonly KindDefinition[] = [
  ...infrastructureComponents.map(({ kind }) => kind),
  ...services,
  openStackControlPlane,
];

/** All kinds that the operator reconciles. */
export const kinds: readonly KindDefinition[] = [...cloudKinds, ...defineBackupKinds({ mariadb, services })];
