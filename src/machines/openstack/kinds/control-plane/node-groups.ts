/** The node groups of a control plane, and their translation to the node groups of Nova and OVNNetwork. */

import * as z from 'zod';
import { omitUndefined } from '../../../../kube/object.ts';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { availabilityZoneField, nodeGroupsField } from '../../nodes/node-groups.ts';
import { schedulingFields } from '../../config/spec-fields.ts';
import { migrationCIDRField } from '../nova/migration-network.ts';
import { computeExtraConfigField } from '../nova/node-groups.ts';
import { findHostLocalGateway } from '../ovn/host-local.ts';
import { gatewayMappingRules, nodeNetworkFields } from '../ovn/node-network.ts';

const setsResourcesOf = (container: string): string => `has(group.resources) && has(group.resources.${container})`;

export const controlPlaneNodeGroupsField = nodeGroupsField(
  {
    roles: z
      .array(z.enum(['compute', 'gateway']))
      .max(2)
      .meta({ 'x-kubernetes-list-type': 'set' })
      .default(['compute'])
      .describe(
        'Roles of the nodes. Nodes with the role compute run instances, and also need the label openstack.k8s.io/compute. Nodes with the role gateway carry the external traffic of routers and floating IPs. Defaults to [compute].',
      ),
    ...nodeNetworkFields,
    migrationCIDR: migrationCIDRField,
    availabilityZone: availabilityZoneField.describe(
      'Availability zone of the nodes in Nova and Neutron. Nova refuses to change the zone of a host that has instances.',
    ),
    resources: z
      .strictObject({
        novaCompute: schedulingFields.resources.describe('Resources of nova-compute. They do not apply to instances.'),
        ovnController: schedulingFields.resources.describe('Resources of ovn-controller.'),
      })
      .optional()
      .describe('CPU and memory requests and limits of the node agents.'),
    extraConfig: computeExtraConfigField,
  },
  ...gatewayMappingRules("'gateway' in self.roles"),
  {
    rule: "'compute' in self.roles || !has(self.extraConfig) && !has(self.migrationCIDR) && !(has(self.resources) && has(self.resources.novaCompute))",
    message:
      'extraConfig, migrationCIDR and resources.novaCompute must not be set unless the node group has the role compute',
  },
).describe(
  'Roles and settings for groups of nodes. A group applies only to nodes that have the label openstack.k8s.io/network or openstack.k8s.io/compute. By default, all nodes have the role compute and no provider network.',
);

/** The rules that relate the node groups to other sections of the control plane spec. */
export const nodeGroupValidationRules: readonly CelValidationRule[] = [
  {
    rule: '!has(self.nodeGroups) || self.nodeGroups.all(group, !has(group.networkMappings) || group.networkMappings.all(mapping, self.neutron.providerNetworks.exists(network, network.name == mapping.providerNetwork)))',
    message: 'each providerNetwork in nodeGroups must be listed in neutron.providerNetworks',
  },
  {
    rule: "!has(self.nodeGroups) || self.nova.virtType != 'fake' || self.nodeGroups.all(group, !('compute' in group.roles))",
    message:
      'nodeGroups must not have the role compute when nova.virtType is fake, because simulated compute hosts are not nodes. Set roles to [gateway]',
  },
  {
    rule: `!has(self.nodeGroups) || has(self.ovnNetwork) || self.nodeGroups.all(group, !has(group.networkMappings) && !has(group.tunnelInterface) && !(${setsResourcesOf('ovnController')}))`,
    message:
      'nodeGroups must not have network settings when neutron.ovnRef is set. Specify them in spec.nodeGroups of that OVNNetwork',
  },
];

type NodeGroups = z.output<typeof controlPlaneNodeGroupsField>;

/**
 * Translates the control plane's node groups to the `nodeGroups` field of one component. `section` names the component.
 * Neutron gets the DNS server of a host-local network as its default. The result is empty for all other components
 * except `ovnNetwork` and `nova`, and for a Nova with simulated hosts.
 */
export function nodeGroupSpecFields(groups: NodeGroups, section: string, sectionSpec: object): object {
  if (groups === undefined) return {};
  if (section === 'ovnNetwork') {
    const nodeGroups = groups.map(({ roles, resources, extraConfig: _, migrationCIDR: __, ...shared }) =>
      omitUndefined({ ...shared, gateway: roles.includes('gateway'), resources: resources?.ovnController }),
    );
    return { nodeGroups };
  }
  if (section === 'neutron') {
    const gateway = findHostLocalGateway(groups);
    return gateway === undefined || 'dnsServers' in sectionSpec ? {} : { dnsServers: [gateway] };
  }
  if (section !== 'nova' || ('virtType' in sectionSpec && sectionSpec.virtType === 'fake')) return {};
  const nodeGroups = groups.map(({ name, selector, roles, availabilityZone, resources, migrationCIDR, extraConfig }) =>
    omitUndefined({
      name,
      selector,
      ...(roles.includes('compute') ? { availabilityZone } : { enabled: false }),
      resources: resources?.novaCompute,
      migrationCIDR,
      extraConfig,
    }),
  );
  return { nodeGroups };
}
