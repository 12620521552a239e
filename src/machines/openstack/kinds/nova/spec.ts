import * as z from 'zod';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { messagingSpecFields } from '../../clients/messaging.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { nodePriorityClassField, nodeRolloutField } from '../../nodes/node-rollout.ts';
import { dependencyRefField } from '../../config/spec-fields.ts';
import { optionalTextField, labelNameField } from '../../../resources/field-validation.ts';
import { consoleEndpointField } from './consoles.ts';
import { novaNodeGroupsField } from './node-groups.ts';
import { storageFields, storageRules } from './storage.ts';
import { vendorDataField } from './vendor-data.ts';
import { nodesStatusField } from '../../nodes/nodes-status-field.ts';
import { immutableField } from '../../../engine/protected-field.ts';

export type NovaSpec = ServiceSpec<typeof novaFields>;

/** The spec fields of Nova, apart from those that all services have. */
export const novaFields = {
  ...messagingSpecFields,
  placementRef: dependencyRefField('Placement', 'placement'),
  glanceRef: dependencyRefField('Glance', 'glance'),
  neutronRef: dependencyRefField('Neutron', 'neutron'),
  virtType: z
    .enum(['kvm', 'qemu', 'fake'])
    .default('kvm')
    .describe(
      "Virtualization type for instances. The value kvm uses hardware virtualization, and qemu uses software emulation. The value fake uses Nova's fake driver, which runs no virtual machines and is intended for testing. Defaults to kvm.",
    ),
  cellName: labelNameField(32, 'cellName', 'cell1')
    .default('cell1')
    .describe('Name of the Nova cell. Immutable once the cell is registered. Defaults to cell1.'),
  computeReplicas: z
    .int()
    .min(0)
    .max(32)
    .optional()
    .describe(
      'Number of simulated compute nodes. You can set this field only if virtType is fake. If virtType is kvm or qemu, nova-compute runs on every node that you label with openstack.k8s.io/compute=NAMESPACE.NOVA_NAME. Defaults to 1.',
    ),
  ...storageFields,
  nodeGroups: novaNodeGroupsField,
  nodeRollout: nodeRolloutField,
  nodePriorityClassName: nodePriorityClassField,
  consoleEndpoint: consoleEndpointField,
  vendorData: vendorDataField,
};

export const novaStatusFields = {
  cellUUID: optionalTextField(36, 'UUID of the cell in the Nova API database.'),
  computes: optionalTextField(16, 'Number of ready compute nodes and total number of compute nodes, such as 2/3.'),
  nodes: nodesStatusField,
};

export const cellNameField = immutableField(
  'cellName',
  'cellName must not be changed, because the cell is registered under this name in the Nova database. Restore the previous value',
);

export const novaValidationRules: readonly CelValidationRule[] = [
  {
    rule: "self.cellName != 'cell0'",
    message:
      'cellName must not be cell0, which Nova reserves for instances that could not be scheduled. Use a different name, such as cell1',
  },
  {
    rule: "self.virtType == 'fake' || !has(self.computeReplicas)",
    message:
      'computeReplicas must not be set unless virtType is fake. Remove computeReplicas. With a real hypervisor, nova-compute runs on each node that has the label openstack.k8s.io/compute=NAMESPACE.NOVA_NAME',
  },
  {
    rule: "self.virtType != 'fake' || !has(self.nodeRollout)",
    message:
      'nodeRollout must not be set when virtType is fake, because nodeRollout applies to DaemonSets, and simulated compute hosts do not run as a DaemonSet',
  },
  ...['nodeGroups', 'nodePriorityClassName'].map((field) => ({
    rule: `self.virtType != 'fake' || !has(self.${field})`,
    message: `${field} must not be set when virtType is fake, because simulated compute hosts are not nodes`,
  })),
  ...storageRules,
  ...imageTagRequiredRules('nova-api'),
];
