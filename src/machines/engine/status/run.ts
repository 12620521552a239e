/** The format of the history of a custom resource (ADR 63). The CRDs and the HTTP API use these schemas. */

import * as z from 'zod';
import { decompressJson } from '../../../kube/compressed-json.ts';
import type { KubeObject } from '../../../kube/object.ts';

/** If several types describe a run, it gets the one that is listed last. */
export const runTypes = [
  'Resync',
  'Wait',
  'Outage',
  'Change',
  'Pause',
  'Rotation',
  'Upgrade',
  'Restore',
  'Deployment',
  'Operation',
  'Deletion',
] as const;

const text = (description: string) => z.string().max(1024).describe(description);
const time = (description: string) => z.string().max(64).describe(description);
const list = <T extends z.ZodType>(item: T, description: string) => z.array(item).max(256).describe(description);
const count = (description: string) => z.int32().min(0).describe(description);

const Cause = z.object({
  kind: text('Kind of the object.'),
  name: text('Name of the object.'),
  reason: text('Machine-readable reason, in CamelCase.'),
  message: text('Human-readable explanation.'),
});

export const RunTransition = z.object({
  at: time('Time of the transition.'),
  from: text('State before the transition.'),
  to: text('State after the transition.'),
  workflow: text('Workflow that the states belong to. Omitted for provisioning states.').exactOptional(),
  reason: text('Observation that caused the transition.'),
  trigger: z
    .object({
      type: z.enum(['Watch', 'Timer', 'Resync']).describe('Type of the trigger.'),
      object: text('Object that changed, in the format KIND/NAME.').exactOptional(),
      change: z.enum(['Added', 'Modified', 'Deleted']).describe('Type of the change.').exactOptional(),
    })
    .describe('Event that started the reconciliation.')
    .exactOptional(),
  health: z
    .enum(['active', 'paused', 'waiting', 'failed', 'actionRequired'])
    .describe('Worst health until the next transition. Omitted if the custom resource was healthy.')
    .exactOptional(),
  unhealthySteps: list(
    z.string().max(1024),
    'Steps that were not healthy until the next transition. The first one had the problem.',
  ).exactOptional(),
  cause: text('Object that blocked the custom resource, in the format KIND/NAME.').exactOptional(),
  failedAttempts: count('Number of Jobs that failed until the next transition.').exactOptional(),
});
export type RunTransition = z.infer<typeof RunTransition>;

const Disruption = z.object({
  startTime: time('Start of the period. Omitted if the operator did not observe it.').exactOptional(),
  endTime: time('End of the period. Omitted while it lasts.').exactOptional(),
  available: z.boolean().describe('True if the service kept serving requests.'),
  planned: z.boolean().describe('True if a requested change caused the period, and nothing had failed.'),
  cause: Cause.describe('Object that caused the period.'),
  count: count('Number of periods in this entry, if the run had too many to list.').exactOptional(),
});
export type Disruption = z.infer<typeof Disruption>;

const Change = z.object({
  time: time('Time of the change.'),
  fields: list(z.string().max(1024), 'Changed spec fields and annotations. Their values are not recorded.'),
  manager: text('Field manager that made the change. Omitted if the API server did not record it.').exactOptional(),
});
export type Change = z.infer<typeof Change>;

/** A period in which a custom resource was deployed, changed or unhealthy. The runs of a resource do not overlap. */
export const Run = z.object({
  id: count('Sequence number of the run.'),
  type: z.enum(runTypes).describe('Type of the run.'),
  startTime: time('Start of the run.'),
  endTime: time('End of the run. Omitted while it lasts.').exactOptional(),
  outcome: z
    .enum(['InProgress', 'Blocked', 'Completed', 'Recovered', 'RolledBack', 'Refused', 'Failed', 'Superseded'])
    .describe('Result of the run. It is final once endTime is set.'),
  message: text('Human-readable explanation of the outcome.'),
  changes: list(Change, 'Edits of the custom resource that belong to the run.'),
  disruptions: list(Disruption, 'Periods in which the custom resource was unavailable or Degraded.'),
  failedAttempts: count('Number of Jobs that failed during the run.'),
  transitions: list(RunTransition, 'State transitions of the run, oldest first.'),
  truncated: z.boolean().describe('True if the oldest transitions were dropped to save space.').exactOptional(),
});
export type Run = z.infer<typeof Run>;

/** The field `status.machine.recorder`, which holds what the operator needs to continue the history. */
export const RecorderState = z.object({
  fields: z.string().max(16_384).describe('Internal. Hashes of the current spec fields and request annotations.'),
  lastWriteTime: time('Internal. Time of the latest write that the history accounts for.').exactOptional(),
  specBeforeRun: text('Internal. Hash of the spec before the current run changed it.').exactOptional(),
  version: text('Internal. Software version before the current run.').exactOptional(),
  requestedVersion: text('Internal. Other version that the current run has requested.').exactOptional(),
  earlierRuns: z
    .string()
    .max(65_536)
    .describe('Internal. Runs before status.run, as Base64 of gzipped JSON.')
    .exactOptional(),
});
export type RecorderState = z.infer<typeof RecorderState>;

interface ResourceWithHistory extends KubeObject {
  status?: { readonly run?: Run; readonly machine?: { readonly recorder?: RecorderState } };
}

const Runs = z.array(Run);

/** Decodes `status.machine.recorder.earlierRuns`. A damaged value counts as empty. */
export function decodeRuns(encoded: string | undefined): Run[] {
  return (encoded === undefined ? undefined : Runs.safeParse(decompressJson(encoded)).data) ?? [];
}

/** The values are weak references, so that a page view does not keep the history of every resource in memory. */
const decodedRuns = new WeakMap<KubeObject, WeakRef<readonly Run[]>>();

/** Returns the recorded runs of a custom resource, oldest first. Nothing is known about the time before the first. */
export function listRuns(cr: ResourceWithHistory): readonly Run[] {
  const cached = decodedRuns.get(cr)?.deref();
  if (cached !== undefined) return cached;
  const { run, machine } = cr.status ?? {};
  const runs = run === undefined ? [] : [...decodeRuns(machine?.recorder?.earlierRuns), run];
  decodedRuns.set(cr, new WeakRef(runs));
  return runs;
}

/** Returns the recorded transitions of a resource, oldest first. The list has no gaps. */
export function getTransitionHistory(cr: KubeObject): RunTransition[] {
  const runs = listRuns(cr);
  const first = runs.findLastIndex(({ truncated }) => truncated === true);
  return runs.slice(Math.max(0, first)).flatMap(({ transitions }) => transitions);
}

/** Describes an edit, such as `kubectl-edit changed spec.release`. */
export function describeChange({ manager = 'An unknown client', fields }: Change): string {
  return `${manager} changed ${fields.join(', ')}`;
}
