import { nodeUserRule } from '../../credentials/node-user.ts';
import { definePolicyDefaults } from '../../service/policy.ts';

const adminOrNode = `rule:admin_only or ${nodeUserRule}`;

/**
 * Lets nova-compute read what the role `service` cannot. That role already manages ports and their bindings in every
 * project. Each rule extends the default. Sources: `nova/network/neutron.py` and `neutron/conf/policies`.
 */
export const nodePolicy = definePolicyDefaults('neutron', () => true, {
  get_floatingip: `${adminOrNode} or (role:reader and project_id:%(project_id)s)`,
  'get_network:provider:network_type': adminOrNode,
  'get_network:provider:physical_network': adminOrNode,
  'get_network:segments': adminOrNode,
  'get_port:resource_request': adminOrNode,
});
