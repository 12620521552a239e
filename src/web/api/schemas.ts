/** Response schemas of the HTTP API. */
import * as z from 'zod';
import { ResourceSummary } from '../../diagnosis/summary.ts';

export const StateMachineResponse = z.object({
  kind: z.string(),
  version: z.int(),
  hash: z.string().describe('Hash of the states and transitions'),
  states: z.array(z.string()),
  coverage: z
    .object({
      transitions: z.int().describe('Total number of transitions'),
      byClusterChange: z.int().describe('Transitions that the tests triggered by changing cluster objects'),
      byStatusRestore: z.int().describe('Transitions that the tests triggered only by restoring an earlier status'),
    })
    .optional()
    .describe('Transition coverage of the model-based tests'),
  counts: z.record(z.string(), z.int()).describe('Number of resources in each state'),
});
export const TransitionHistoryResponse = z.object({
  items: z.array(
    z.object({
      at: z.string(),
      from: z.string(),
      to: z.string(),
      workflow: z.string().optional().describe('Workflow that the states belong to. Omitted for provisioning states.'),
      reason: z.string().describe('Observation that satisfied the guard'),
      trigger: z
        .object({
          type: z.enum(['Watch', 'Timer', 'Resync']),
          object: z.string().optional().describe('Object that changed, as Kind/name'),
          change: z.enum(['Added', 'Modified', 'Deleted']).optional(),
        })
        .optional()
        .describe('Event that started the reconciliation in which the transition occurred'),
    }),
  ),
});
export const hiddenKindsSchema = z
  .array(z.string())
  .describe('Kinds that are omitted because you do not have permission to list them in this namespace');
export const ResourceResponse = ResourceSummary.extend({
  conditions: z.array(
    z.object({
      type: z.string(),
      status: z.string(),
      reason: z.string(),
      message: z.string(),
      lastTransitionTime: z.string(),
      observedGeneration: z.int().optional(),
    }),
  ),
  snapshot: z
    .looseObject({ value: z.record(z.string(), z.unknown()), status: z.string() })
    .describe('Persisted XState snapshot. Restore it with createActor(machine, { snapshot }).'),
});
export const ResourceListResponse = z.object({
  items: z.array(ResourceSummary),
  metadata: z.object({
    resourceVersion: z.string(),
    total: z.int(),
    remainingItemCount: z.int(),
    continue: z.string().optional(),
  }),
});
