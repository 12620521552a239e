/** The format of the history of a custom resource (ADR 6). The CRDs and the HTTP API use these schemas. */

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
const compressed = (content: string, maxLength = 65_536) =>
  z.string().max(maxLength).describe(`Internal. ${content}, as Base64 of gzipped JSON.`).exactOptional();

const Cause = z.object({
  kind: text('Kind of the object.'),
  name: text('Name of the object.'),
  reason: text('Machine-readable reason, in CamelCase.'),
  message: text('Human-readable explanation.'),
});

export const RunTransition = z.object({
  at: time('Time of the transition.'),
  sequence: count('Position among the transitions of all changes and incidents.').exactOptional(),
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
  available: z.boolean().describe('True if no capability was missing.'),
  cause: Cause.describe('Object that caused the period.'),
  origin: text(
    'ID of the change, or of the incident of another custom resource, that caused the period.',
  ).exactOptional(),
  source: text('Internal. Identifies the root cause within the incident. Empty if it is unknown.').exactOptional(),
  isPlanned: z.boolean().describe('True if a change stopped the service, and nothing had failed.').exactOptional(),
  node: text('Unreachable node that caused the period.').exactOptional(),
  isError: z.boolean().describe('True if the cause is an error of this custom resource.').exactOptional(),
  count: count('Number of periods in this entry, if the run had too many to list.').exactOptional(),
});
export type Disruption = z.infer<typeof Disruption>;

const FieldChange = z.object({
  path: text('Path of a spec field, key of an annotation, or Secret/NAME.'),
  action: z.enum(['added', 'removed', 'changed']).describe('Type of the difference.'),
  from: text('Old value. Omitted if it could be confidential.').exactOptional(),
  to: text('New value. Omitted if it could be confidential.').exactOptional(),
});
export type FieldChange = z.infer<typeof FieldChange>;

const Change = z.object({
  time: time('Time of the edit.'),
  id: text('ID of the new revision of the spec or the Secret, in the format KIND/NAME@NUMBER.').exactOptional(),
  origin: text('ID of the change for which the parent custom resource made this edit.').exactOptional(),
  fields: list(FieldChange, 'Changed spec fields, annotations and Secrets.'),
  manager: text('Field manager that made the edit. Omitted if the API server did not record it.').exactOptional(),
});
export type Change = z.infer<typeof Change>;

/**
 * An entry of the history. It is an incident if its type is `Outage`, and a change otherwise. The changes of a resource
 * do not overlap each other, and neither do its incidents. A change and an incident can overlap.
 */
export const Run = z.object({
  id: count('Sequence number of the run. Changes and incidents share one sequence.'),
  type: z.enum(runTypes).describe('Type of the run.'),
  startTime: time('Start of the run.'),
  endTime: time('End of the run. Omitted while it lasts.').exactOptional(),
  outcome: z
    .enum([
      'InProgress',
      'Blocked',
      'Completed',
      'Recovered',
      'RolledBack',
      'Refused',
      'Failed',
      'Superseded',
      'Unknown',
    ])
    .describe('Result of the run. It is final once endTime is set.'),
  message: text('Human-readable explanation of the outcome.'),
  origin: text(
    'ID of the change that caused the run. For an incident, the change that can have caused it.',
  ).exactOptional(),
  changes: list(Change, 'Edits of the custom resource that belong to the run.'),
  deletedData: list(z.string().max(1024), 'Child custom resources that were deleted with their data.').exactOptional(),
  isReported: z.boolean().describe('True if an incident has lasted long enough for a Warning Event.').exactOptional(),
  disruptions: list(
    Disruption,
    'Periods in which a capability was missing or something had failed. Those of different causes can overlap.',
  ),
  failedAttempts: count('Number of Jobs that failed during the run.'),
  transitions: list(RunTransition, 'State transitions of the run, oldest first.'),
  truncated: z.boolean().describe('True if the oldest transitions were dropped to save space.').exactOptional(),
});
export type Run = z.infer<typeof Run>;

/** The limit of `RecorderState.revisions`. Only two large specs use that much. */
export const maxRevisionsLength = 262_144;

/** The field `status.machine.recorder`, which holds what the operator needs to continue the history. */
export const RecorderState = z.object({
  fields: z.string().max(16_384).describe('Internal. Hashes of the current spec fields and request annotations.'),
  secrets: z
    .string()
    .max(16_384)
    .describe('Internal. Hashes of the keyed digests of user-provided Secrets.')
    .exactOptional(),
  origin: text('Internal. Latest change ID that the parent custom resource has passed on.').exactOptional(),
  transitionCount: count('Internal. Number of transitions that were recorded.').exactOptional(),
  lastWriteTime: time('Internal. Time of the latest write that the history accounts for.').exactOptional(),
  specBeforeRun: text('Internal. Hash of the spec before the current run changed it.').exactOptional(),
  version: text('Internal. Software version before the current run.').exactOptional(),
  requestedVersion: text('Internal. Other version that the current run has requested.').exactOptional(),
  earlierRuns: compressed('Changes before status.run'),
  earlierIncidents: compressed('Incidents before status.incident'),
  revisions: compressed('Latest specs with their generations', maxRevisionsLength),
});
export type RecorderState = z.infer<typeof RecorderState>;

interface ResourceWithHistory extends KubeObject {
  status?: { readonly run?: Run; readonly incident?: Run; readonly machine?: { readonly recorder?: RecorderState } };
}

const Runs = z.array(Run);

/** Decodes `earlierRuns` or `earlierIncidents`. A damaged value counts as empty. */
export function decodeRuns(encoded: string | undefined): Run[] {
  return (encoded === undefined ? undefined : Runs.safeParse(decompressJson(encoded)).data) ?? [];
}

/** A stored change can have the end of its first reconcile as its start, which is after its first transitions. */
function coverTransitions(run: Run): Run {
  const at = run.transitions[0]?.at;
  return at !== undefined && at < run.startTime && !isIncident(run) ? { ...run, startTime: at } : run;
}

/** The values are weak references, so that a page view does not keep the history of every resource in memory. */
const decodedRuns = new WeakMap<KubeObject, WeakRef<readonly Run[]>>();

/** Returns the recorded changes and incidents of a custom resource, in the order of their start. */
export function listRuns(cr: ResourceWithHistory): readonly Run[] {
  const cached = decodedRuns.get(cr)?.deref();
  if (cached !== undefined) return cached;
  const { run, incident, machine } = cr.status ?? {};
  const { earlierRuns, earlierIncidents } = machine?.recorder ?? {};
  const runs = [...decodeRuns(earlierRuns), run ?? [], ...decodeRuns(earlierIncidents), incident ?? []]
    .flat()
    .map(coverTransitions);
  runs.sort((a, b) => a.id - b.id);
  decodedRuns.set(cr, new WeakRef(runs));
  return runs;
}

export const isIncident = ({ type }: Run): boolean => type === 'Outage';

/** Returns the run if it has not ended. */
export const ifOpen = (run: Run | undefined): Run | undefined => (run?.endTime === undefined ? run : undefined);

/** Returns the periods of an incident that have not ended. */
export const listOpenPeriods = (run: Pick<Run, 'disruptions'> | undefined): Disruption[] =>
  run?.disruptions.filter(({ endTime }) => endTime === undefined) ?? [];

/** Returns the period that explains an incident: a lost node, or else a downtime, preferably of its own error. */
export function findRootPeriod({ disruptions }: Pick<Run, 'disruptions'>): Disruption | undefined {
  const failures = disruptions.filter(({ isPlanned }) => isPlanned !== true);
  return (
    failures.find(({ node }) => node !== undefined) ??
    failures.find(({ available, isError }) => !available && isError) ??
    failures.find(({ available }) => !available) ??
    failures.find(({ isError }) => isError) ??
    failures[0] ??
    disruptions[0]
  );
}

/** Returns the ID with which other runs in the namespace refer to a run, such as `Database/main#3`. */
export function formatRunID({ kind, metadata }: KubeObject, id: number): string {
  return `${kind}/${metadata.name}#${id}`;
}

/** Returns the ID of one generation of a spec, such as `Database/main@3`. */
export function formatRevisionID({ kind, metadata }: KubeObject, generation = metadata.generation): string {
  return `${kind}/${metadata.name}@${generation}`;
}

/** Returns the recorded transitions of a resource, oldest first. The list has no gaps. */
export function getTransitionHistory(cr: KubeObject): RunTransition[] {
  const all = listRuns(cr).flatMap(({ transitions }) => transitions);
  all.sort((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0));
  const first = all.findLastIndex(({ sequence = 0 }, index) => sequence > (all[index - 1]?.sequence ?? Infinity) + 1);
  return all.slice(Math.max(0, first));
}

const Revisions = z.array(z.object({ generation: z.int(), spec: z.record(z.string(), z.unknown()) }));
export type SpecRevision = z.infer<typeof Revisions>[number];

/** Returns the recorded specs of a custom resource, oldest first. They include specs that the operator refused. */
export function listRevisions(cr: ResourceWithHistory): SpecRevision[] {
  const encoded = cr.status?.machine?.recorder?.revisions;
  return (encoded === undefined ? undefined : Revisions.safeParse(decompressJson(encoded)).data) ?? [];
}

function describeField({ path, action, from, to }: FieldChange): string {
  if (from === undefined && to === undefined) return action === 'changed' ? path : `${path} (${action})`;
  return `${path} (${from ?? 'unset'} → ${to ?? 'unset'})`;
}

/** Lists the fields of an edit, such as `spec.replicas (1 → 2), spec.tls (added)`. */
export const describeFields = ({ fields }: Change): string => fields.map(describeField).join(', ');

/** Describes an edit, such as `kubectl-edit changed spec.replicas (1 → 2)`. */
export function describeChange(change: Change): string {
  return `${change.manager ?? 'An unknown client'} changed ${describeFields(change)}`;
}
