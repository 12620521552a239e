import * as registeredServices from './kinds/services.ts';
import type { KindDefinition } from './engine/kind.ts';
import { infrastructureComponents } from './kinds/control-plane/components.ts';
import { defineControlPlane } from './kinds/control-plane/index.ts';
import { sortByUpgradeOrder } from './kinds/control-plane/service-order.ts';

const services = sortByUpgradeOrder(Object.values(registeredServices));

export const openStackControlPlane = defineControlPlane(services);

/** All kinds that the operator reconciles. To add an OpenStack service, export it from `kinds/services.ts`. */
export const kinds: readonly KindDefinition[] = [
  ...infrastructureComponents.map(({ kind }) => kind),
  ...services,
  openStackControlPlane,
];
