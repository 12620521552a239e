import { barbican } from './barbican.ts';
import type { KindDefinition } from './engine/kind.ts';
import { glance } from './glance.ts';
import { keystone } from './keystone.ts';
import { mariadb } from './mariadb.ts';
import { memcached } from './memcached.ts';
import { neutron } from './neutron.ts';
import { nova } from './nova.ts';
import { openStackControlPlane } from './openstackcontrolplane.ts';
import { ovnNetwork } from './ovnnetwork.ts';
import { placement } from './placement.ts';
import { rabbitmq } from './rabbitmq.ts';

/**
 * The registry of all kinds that the operator reconciles. To add a kind, define it in `src/machines/kinds` and list it
 * here.
 */
export const kinds: readonly KindDefinition[] = [
  mariadb,
  rabbitmq,
  memcached,
  ovnNetwork,
  keystone,
  glance,
  placement,
  neutron,
  nova,
  barbican,
  openStackControlPlane,
];
