import { nodesStatusSchema } from '../../engine/status/nodes.ts';

export const nodesStatusField = nodesStatusSchema
  .describe(
    'Readiness of the nodes that run the DaemonSet Pods of this custom resource, such as nova-compute or ovn-controller.',
  )
  .optional();
