/** Response schemas of the HTTP API. */
import * as z from 'zod';
import { ResourceSummary } from '../../diagnosis/summary.ts';
import { Run } from '../../../machines/engine/status/run.ts';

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
export const HistoryResponse = z.object({ items: z.array(Run) });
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
