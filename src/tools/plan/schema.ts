import * as z from 'zod';
import { Capability } from '../../machines/engine/status/capability.ts';

const object = z.string().describe('An object in the namespace of the plan, as Kind/name');
const resource = z.string().describe('The custom resource that manages the object, as Kind/name');
const Finding = z.object({ resource, object, message: z.string() });
export type Finding = z.infer<typeof Finding>;

/** The predicted effect of a change. It contains no Secret values. Lists are in the order of the events. */
export const Plan = z.object({
  namespace: z.string(),
  result: z.enum(['NoChange', 'Change', 'Disruptive', 'Held', 'Breaks']),
  estimatedSeconds: z.number().optional().describe('Omitted if the cluster has too few measured Pods'),
  changes: z.array(
    z.object({
      object,
      action: z.enum(['create', 'update', 'delete']),
      fields: z.array(z.object({ path: z.string(), before: z.unknown().optional(), after: z.unknown().optional() })),
    }),
  ),
  holds: z.array(Finding.extend({ reason: z.string() })).describe('Why the change does not complete'),
  approvals: z
    .array(z.object({ resource, annotation: z.string(), value: z.string(), losses: z.array(z.string()) }))
    .describe('Annotations that release this change. Without losses, the change only waits for a backup'),
  capabilities: z
    .array(
      Capability.pick({ name: true, type: true }).extend({
        resource,
        before: z.number(),
        during: z.number().describe('The lowest count during the change'),
        after: z.number(),
        lost: z.array(z.string()).describe('Members that are missing afterward, if the capability names its members'),
      }),
    )
    .describe('What the resources offer, if it differs during or after the change'),
  security: z.array(Finding).describe('Insecure settings that the change adds'),
  downtime: z.array(Finding).describe('APIs that become unavailable'),
  traffic: z.array(Finding).describe('Effects on the traffic of instances'),
  irreversible: z.array(Finding),
  deletedData: z.array(Finding),
  paths: z.array(z.object({ resource, workflow: z.string().optional(), states: z.array(z.string()) })),
  jobs: z.array(Finding.extend({ isCheck: z.boolean().describe('True if the Job can still hold the change') })),
  workloads: z.array(
    Finding.extend({ action: z.enum(['create', 'restart', 'scale', 'update', 'delete']), pods: z.number() }),
  ),
  otherObjects: z.array(z.object({ resource, object, action: z.enum(['create', 'update', 'delete']) })),
  files: z.array(z.object({ resource, object, file: z.string(), diff: z.array(z.string()) })),
  assumptions: z.array(z.string()),
  warnings: z.array(z.string()),
});
export type Plan = z.infer<typeof Plan>;

/** Returns the capabilities that are smaller after the change, or that lack a member. */
export function listLastingLosses({ capabilities }: Pick<Plan, 'capabilities'>): Plan['capabilities'] {
  return capabilities.filter(({ before, after, lost }) => after < before || lost.length > 0);
}

/** Returns true if a backup releases the change as well as this approval does. */
export const isBackupApproval = ({ losses }: Pick<Plan['approvals'][number], 'losses'>): boolean => losses.length === 0;

/** Thrown if no plan is possible. The message names each problem and is shown to the user. */
export class PlanError extends Error {}
