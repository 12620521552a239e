import * as z from 'zod';
import { celValidations, objectNameField } from '../config/spec-fields.ts';
import { defaultNodePriorityClass } from '../pods/kolla-pod.ts';

const maxUnavailablePattern = /^([1-9][0-9]{0,3}|([1-9][0-9]?|100)%)$/;
const message = 'maxUnavailable must be an integer from 1 to 9999, or a percentage from 1% to 100%';

/** The spec field that configures the rolling update of a resource's DaemonSets. */
export const nodeRolloutField = z
  .strictObject({
    maxUnavailable: z
      .union([
        z.int().min(1),
        z
          .string()
          .max(4)
          .refine((value) => maxUnavailablePattern.test(value), message),
      ])
      .meta(celValidations({ rule: `string(self).matches(r'${maxUnavailablePattern.source}')`, message }))
      .optional()
      .describe(
        'Maximum number or percentage of nodes whose Pods are updated at the same time, such as 2 or "20%". A rollout starts with one node. Nodes that were unreachable before their update do not count toward this limit. Defaults to 1.',
      ),
  })
  .optional()
  .describe('Rolling update settings for the DaemonSets that run on compute and network nodes.');

export const nodePriorityClassField = objectNameField('a PriorityClass')
  .optional()
  .describe(
    `Name of the PriorityClass for the DaemonSet Pods on compute and network nodes. Defaults to ${defaultNodePriorityClass}.`,
  );
