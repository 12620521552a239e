import { barbican } from './kinds/barbican.ts';
import type { KindDefinition } from './engine/kind.ts';
import { glance } from './kinds/glance/index.ts';
import { keystone } from './kinds/keystone/index.ts';
import { mariadb } from './kinds/mariadb/index.ts';
import { memcached } from './kinds/memcached.ts';
import { neutron } from './kinds/neutron/index.ts';
import { nova } from './kinds/nova/index.ts';
import { openStackControlPlane } from './kinds/control-plane/index.ts';
import { ovnNetwork } from './kinds/ovn/index.ts';
import { placement } from './kinds/placement.ts';
import { rabbitmq } from './kinds/rabbitmq/index.ts';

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
