import * as z from 'zod';
import { imagePinsField } from '../../pods/image-tags.ts';
import type { CelValidationRule } from '../../../engine/kind.ts';
import { nodePriorityClassField, nodeRolloutField } from '../../nodes/node-rollout.ts';
import {
  deletionPolicyField,
  imageField,
  schedulingFields,
  serviceMetadataFields,
  releaseField,
  releaseMatchesImageRules,
  spreadField,
  protectStorage,
} from '../../config/spec-fields.ts';
import { storageField } from '../../../resources/data/volume.ts';
import { networkPolicyField } from '../../../resources/network/network-policy.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { ovnNodeGroupsField, requiredMtuField } from './node-network.ts';
import { ovnTuningFields } from './tuning.ts';
import { irreversibleFlag, type ProtectedField } from '../../../engine/protected-field.ts';

const databaseReplicasField = (databaseName: string) =>
  z
    .int()
    .min(0)
    .max(5)
    .default(1)
    .describe(
      `Number of members of the OVN ${databaseName} database. To run more than 1 member, set enableRaftClustering to true. Set to 0 to stop the database and keep its data. Defaults to 1.`,
    );

export const ovnNetworkSpecSchema = z.strictObject({
  image: imageField,
  imagePins: imagePinsField,
  release: releaseField,
  ...schedulingFields,
  ...serviceMetadataFields,
  northboundDBReplicas: databaseReplicasField('northbound'),
  southboundDBReplicas: databaseReplicasField('southbound'),
  northdReplicas: z
    .int()
    .min(0)
    .max(9)
    .default(1)
    .describe('Number of ovn-northd Pods. One Pod is active, and the others are on standby. Defaults to 1.'),
  dbStorage: storageField,
  enableRaftClustering: z
    .boolean()
    .default(false)
    .describe(
      'Whether to run the OVN databases as Raft clusters. A cluster of 3 replicas stays available if one replica fails. After a member has started, you cannot disable clustering. Defaults to false.',
    ),
  spread: spreadField,
  ...ovnTuningFields,
  nodeGroups: ovnNodeGroupsField,
  requiredMTU: requiredMtuField,
  nodeRollout: nodeRolloutField,
  nodePriorityClassName: nodePriorityClassField,
  openVSwitchUpdateStrategy: z
    .enum(['RollingUpdate', 'OnDelete'])
    .default('RollingUpdate')
    .describe(
      'Update strategy of the Open vSwitch Pods. Restarting one of these Pods delays new connections of the instances on its node. With the userspace datapath, it interrupts all their traffic. RollingUpdate restarts the Pods automatically. OnDelete updates a Pod only when you delete that Pod. Defaults to RollingUpdate.',
    ),
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

export const ovnNetworkValidationRules: readonly CelValidationRule[] = [
  ...releaseMatchesImageRules,
  {
    rule: 'self.enableRaftClustering || (self.northboundDBReplicas <= 1 && self.southboundDBReplicas <= 1)',
    message: 'northboundDBReplicas and southboundDBReplicas must be 0 or 1 unless enableRaftClustering is true',
  },
  {
    rule: ['self.northboundDBReplicas', 'self.southboundDBReplicas']
      .map((field) => `(!has(${field}) || ${field} in [0, 1, 3, 5])`)
      .join(' && '),
    message:
      'northboundDBReplicas and southboundDBReplicas must be 0, 1, 3 or 5, because an even number of members does not improve fault tolerance',
  },
  {
    rule: '!has(self.electionTimer) || self.enableRaftClustering',
    message: 'electionTimer must not be set unless enableRaftClustering is true',
  },
  ...imageTagRequiredRules('ovn-nb-db-server'),
];

export const ovnProtectedFields: readonly ProtectedField[] = [
  irreversibleFlag(
    'enableRaftClustering',
    'enableRaftClustering must remain true, because clustered databases cannot be converted to standalone databases. To run one member, set northboundDBReplicas and southboundDBReplicas to 1',
  ),
  ...protectStorage('dbStorage'),
];
