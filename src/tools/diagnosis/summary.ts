import * as z from 'zod';
import { type KubeObject, type Condition, omitUndefined } from '../../kube/object.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { workflowStates } from '../../machines/engine/machine/state-value.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { compareProblems, isLoss, isSameSubject, Problem, readProblems } from '../../machines/engine/status/problem.ts';
import { findActivity } from '../../machines/engine/workflow.ts';
import {
  blockerCategories,
  readStoredStatus,
  type StoredResource,
  type CustomResourceStatus,
} from '../../machines/engine/status/stored-status.ts';
import { assessHealth, healthValues } from './health.ts';
import { findLastSpecWriteTime } from './history/managed-fields.ts';
import { formatResourceKey, parseResourceKey, type ResourceIdentity } from './keys.ts';
import { isPauseRequest } from '../../machines/engine/annotations.ts';

/** A one-row summary of a custom resource, derived only from its metadata and status. */
export const ResourceSummary = z.object({
  kind: z.string(),
  namespace: z.string(),
  name: z.string(),
  uid: z.string(),
  health: z
    .enum(healthValues)
    .describe(
      'Overall health. done: Ready. active: the first deployment or a planned change is in progress. waiting: blocked by another resource. failed: failing and retried automatically. actionRequired: needs manual intervention. paused: reconciliation is paused. unknown: the operator has not reconciled the current spec, or the status may be out of date.',
    ),
  staleness: z.string().optional().describe('Why the status may be out of date. If present, the health is unknown.'),
  state: z.string().describe('Current state of the state machine, such as DBSynced or Deleting.Stopped'),
  activity: z
    .enum(['Upgrading', 'Progressing'])
    .optional()
    .describe('Present while a planned change is in progress and nothing has failed'),
  step: z.string().optional().describe('Progress of the planned change, such as 2/5 Migrating'),
  workflows: z
    .array(
      z.object({
        name: z.string(),
        state: z.string(),
        category: z.enum(['planned', 'fault']),
        step: z.int(),
        total: z.int(),
        message: z.string(),
      }),
    )
    .readonly()
    .optional()
    .describe('Workflows that are not idle'),
  workflowStates: z.array(z.string()).optional().describe('Current state of each workflow, such as Upgrade.Migrating'),
  since: z.string().optional().describe('Time when the resource entered this state, in RFC 3339 format'),
  ready: z.enum(['True', 'False', 'Unknown']),
  reason: z.string().describe('Reason of the Ready condition'),
  available: z
    .enum(['True', 'False', 'Unknown'])
    .describe('Whether the resource is serving requests, even if it is not Ready'),
  waitingFor: z
    .string()
    .optional()
    .describe('Message that names the object that blocks the resource and describes the problem'),
  cause: z
    .object({
      kind: z.string(),
      name: z.string(),
      reason: z.string(),
      since: z.string(),
      needs: z.enum(blockerCategories),
      gate: z.string().optional().describe('Gate that delays the next action'),
    })
    .optional()
    .describe('Machine-readable form of waitingFor'),
  problems: z.array(Problem).readonly().describe('Everything that is wrong or unfinished, the most urgent first'),
  stalled: z.boolean().describe('Whether manual intervention is required'),
  paused: z.boolean(),
  failures: z.int().describe('Number of failed attempts of the Job that is being retried'),
  retryAt: z.string().optional(),
  generation: z.int(),
  observedGeneration: z.int(),
  created: z.string().optional(),
  owner: z
    .object({ kind: z.string(), name: z.string() })
    .optional()
    .describe('Resource that created this one and controls its spec'),
});
export type ResourceSummary = z.infer<typeof ResourceSummary>;

/**
 * Summarizes a custom resource, even if its status is missing or malformed. Pass `now` (epoch milliseconds) to detect
 * an overdue reconcile. The health becomes `unknown` if a spec change waits longer than `reconcileGracePeriodMs`.
 */
export function summarizeResource(kind: KindOutline, cr: StoredResource, now?: number): ResourceSummary {
  const status = readStoredStatus(cr);
  const { metadata } = cr;
  const conditions = summarizeConditions(cr);
  const { state, machine, cause, step, workflows }: Partial<CustomResourceStatus> = status ?? {};
  const observedGeneration = Math.max(status?.observedGeneration ?? 0, conditions.observedGeneration);
  const isReconcileOverdue =
    now !== undefined && now - unreconciledSince(cr, observedGeneration, now) > reconcileGracePeriodMs;
  const controllerRef = getControllerRef(cr);
  const summary: Omit<ResourceSummary, 'health' | 'problems'> = {
    kind: kind.declaration.kind,
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    uid: metadata.uid ?? '',
    state: state ?? 'Pending',
    ...conditions,
    paused: isPauseRequest(metadata.annotations?.[kind.operator.annotations.paused]),
    failures: Math.max(0, ...Object.values(machine?.attempts ?? {}).map(({ failures }) => failures)),
    generation: metadata.generation ?? 0,
    observedGeneration,
    ...omitUndefined({
      since: status && stateSince(status, conditions.ready),
      waitingFor: readWaitingFor(cr),
      workflowStates: machine && kind.plan.workflows && workflowStates(machine.value),
      activity: findActivity(kind.plan, state, workflows),
      step,
      workflows,
      cause,
      retryAt: machine?.retryAt,
      created: metadata.creationTimestamp,
      owner: controllerRef && { kind: controllerRef.kind, name: controllerRef.name },
    }),
  };
  const problems = addUnreportedProblem(summary, readProblems(cr), isReconcileOverdue);
  const parts = [summary, ...listWorkingComponents(status)];
  const health = isReconcileOverdue ? 'unknown' : assessHealth({ ...summary, problems, parts });
  // A failed operation that a later one has replaced has only a warning, but is not Ready.
  return { ...summary, health: health === 'done' && summary.ready === 'False' ? 'waiting' : health, problems };
}

const Components = z.array(z.object({ kind: z.string(), name: z.string(), state: z.string() }));

/** An owner is failing or in progress with its components. It only waits for those that are paused or being deleted. */
function listWorkingComponents(status: CustomResourceStatus | undefined): Problem['subject'][] {
  if (status?.['services'] === undefined || status.state.startsWith('Deleting')) return [];
  return Components.safeParse(status['services']).data?.filter(({ state }) => state !== 'Paused') ?? [];
}

/** Describes what no stored problem can: a spec that the operator has not seen, or a change on a Ready resource. */
function addUnreportedProblem(
  summary: Omit<ResourceSummary, 'health' | 'problems'>,
  stored: readonly Problem[],
  isOverdue: boolean,
): readonly Problem[] {
  const { kind, name, reason, ready, activity, stalled, failures, since = summary.created ?? '' } = summary;
  const isExplained =
    (ready === 'True' && !activity) ||
    stored.some((each) => each.severity !== 'Warning' || (ready === 'False' && each.reason === reason));
  if (isExplained && !isOverdue) return stored;
  const message = getStatusMessage({ ...summary, problems: [], health: isOverdue ? 'unknown' : 'active' });
  const common = { id: 'status', subject: { kind, name }, message, since };
  const added: Problem = isOverdue
    ? { ...common, reason: 'NotSeen', severity: 'Unknown' }
    : { ...common, reason: activity ?? reason, severity: stalled ? 'Stalled' : failures > 0 ? 'Failing' : 'Planned' };
  return [...stored, added].sort(compareProblems);
}

/** Knows the time, and whether a stored status is current. */
export interface StatusReader {
  now(): number;
  staleness(cr: KubeObject): string | undefined;
}

/** Summarizes a custom resource as it is now. A status that may be out of date has the health `unknown`. */
export function summarizeCurrent(kind: KindOutline, cr: StoredResource, reader: StatusReader): ResourceSummary {
  const [summary, staleness] = [summarizeResource(kind, cr, reader.now()), reader.staleness(cr)];
  return staleness === undefined ? summary : { ...summary, health: 'unknown', available: 'Unknown', staleness };
}

function summarizeConditions({ metadata, status }: StoredResource) {
  const conditions: readonly Condition[] = Array.isArray(status?.conditions) ? status.conditions : [];
  const storedReady = conditions.find(({ type }) => type === 'Ready');
  // Report a resource that is being deleted as not Ready. Its stored Ready condition can still be True until the
  // operator reconciles the deletion.
  const isStale = metadata.deletionTimestamp !== undefined && storedReady?.status === 'True';
  const ready = isStale ? ({ ...storedReady, status: 'False', reason: 'Deleting' } as const) : storedReady;
  return {
    ready: ready?.status ?? 'Unknown',
    reason: ready?.reason ?? 'NotSeen',
    observedGeneration: ready?.observedGeneration ?? 0,
    available: conditions.find(({ type }) => type === 'Available')?.status ?? 'Unknown',
    stalled: conditions.some(({ type, status }) => type === 'Stalled' && status === 'True'),
  };
}

/**
 * Returns when the resource entered its current state. A failed component can make the Ready condition False while the
 * state stays `Ready`. In that case, this returns when the condition changed.
 */
function stateSince(status: CustomResourceStatus, ready: ResourceSummary['ready']): string {
  const { state, machine, conditions, incident } = status;
  // A failure can start before the operator detects it.
  const failure =
    incident?.endTime === undefined ? incident?.disruptions.find(({ isPlanned }) => !isPlanned) : undefined;
  if (state === 'Degraded' && failure?.startTime !== undefined) return failure.startTime;
  const isDegraded = state === 'Ready' && ready === 'False';
  return conditions.find(({ type }) => isDegraded && type === 'Ready')?.lastTransitionTime ?? machine.since;
}

/**
 * Returns the `status.waitingFor` message, or a default message during deletion. This reads the unparsed status,
 * because an invalid spec can leave the status without `status.machine`.
 */
function readWaitingFor(cr: StoredResource): string | undefined {
  if (typeof cr.status?.waitingFor === 'string') return cr.status.waitingFor;
  return cr.metadata.deletionTimestamp === undefined ? undefined : 'The resource is being deleted';
}

/** Time within which a running operator is expected to reconcile a spec change. */
export const reconcileGracePeriodMs = 15_000;

/**
 * The estimated time of each unreconciled spec change, in epoch milliseconds. The estimate is the time when this
 * process first summarized the changed object.
 */
const firstSeenTimes = new WeakMap<KubeObject, number>();

/**
 * Returns the time of the resource's unreconciled spec change, in epoch milliseconds. Returns Infinity if there is no
 * such change. The time comes from `managedFields`. Cached objects lack that field, so the fallback is the time when
 * this process first saw the change.
 */
function unreconciledSince(cr: KubeObject, reconciledGeneration: number, now: number): number {
  if (reconciledGeneration >= (cr.metadata.generation ?? 1)) return Infinity;
  const at = findLastSpecWriteTime(cr) ?? (reconciledGeneration > 0 ? undefined : cr.metadata.creationTimestamp);
  if (at !== undefined) return Date.parse(at);
  if (!firstSeenTimes.has(cr)) firstSeenTimes.set(cr, now);
  return firstSeenTimes.get(cr) ?? now;
}

/**
 * Returns the message that explains the resource's readiness. The web UI, the HTTP API and the CLI all show this
 * message.
 */
export function getStatusMessage(summary: ResourceSummary): string {
  const { ready, health, generation, observedGeneration } = summary;
  if (ready === 'Unknown') return summary.waitingFor ?? 'The operator has not reconciled this resource yet';
  if (health === 'unknown' && observedGeneration < generation)
    return 'The spec changed, but the operator has not reconciled the change yet';
  return (
    findProblemMessage(summary) ??
    (health === 'unknown' ? 'The resource was Ready when the operator last reconciled it' : 'The resource is Ready')
  );
}

/** Returns the message of the most urgent problem, unless it is only a warning. */
export function findProblemMessage({ waitingFor, problems, activity, workflows }: ResourceSummary): string | undefined {
  const problem = problems.find((each) => each.severity !== 'Warning' || isLoss(each));
  return waitingFor ?? problem?.message ?? (activity && workflows?.[0]?.message);
}

/** Returns the state as `kubectl get` shows it, including the progress of a change: `Upgrading 2/5 Migrating`. */
export function describeState({ state, activity, step }: Pick<ResourceSummary, 'state' | 'activity' | 'step'>): string {
  if (step === undefined) return activity ?? state;
  return state === 'Degraded' ? `${state} (at ${step})` : `${activity ?? state} ${step}`;
}

/** Returns true if the resource is not Ready and its `status.cause` names `other`. */
export function isBlockedBy({ cause, ready }: ResourceSummary, other: Problem['subject']): boolean {
  return ready !== 'True' && isSameSubject(cause, other);
}

/** Counts the resources whose Ready condition is True. A paused resource is counted too if its condition is True. */
export function countReadyResources(summaries: readonly ResourceSummary[]): number {
  return summaries.filter(({ ready }) => ready === 'True').length;
}

/** Filter for resource lists. A resource must match every field that is set. */
export const ResourceFilter = z.strictObject({
  kind: z.string().optional(),
  namespace: z.string().optional(),
  state: z
    .string()
    .optional()
    .describe('State name. A parent state, such as Deleting, also matches its nested states.'),
  health: z.enum(healthValues).optional(),
  waitingOn: z.string().optional().describe('Object that the resource is waiting for, as Kind/name'),
  q: z
    .string()
    .max(200)
    .optional()
    .describe('Search terms. Each must occur in the kind, namespace, name or waitingFor message.'),
});
export type ResourceFilter = z.infer<typeof ResourceFilter>;

export function matchesFilter(summary: ResourceSummary, filter: ResourceFilter): boolean {
  const { kind, namespace, state, health, waitingOn, q } = filter;
  if (kind !== undefined && summary.kind.toLowerCase() !== kind.toLowerCase()) return false;
  if (namespace !== undefined && summary.namespace !== namespace) return false;
  if (state !== undefined && !isInState(summary, state)) return false;
  if (health !== undefined && summary.health !== health) return false;
  if (waitingOn !== undefined) {
    const [blockerKind = '', name = ''] = waitingOn.split('/');
    if (!isBlockedBy(summary, { kind: blockerKind, name })) return false;
  }
  return q === undefined || matchesSearch(summary, q);
}

function isInState({ state, activity, workflowStates = [] }: ResourceSummary, wanted: string): boolean {
  return [state, activity, ...workflowStates].includes(wanted) || state.startsWith(`${wanted}.`);
}

function matchesSearch({ kind, namespace, name, waitingFor = '' }: ResourceSummary, terms: string): boolean {
  const text = `${kind}/${namespace}/${name} ${waitingFor}`.toLowerCase();
  return terms
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}

/** Sorts by kind (in the order of `kinds`), then by namespace and name. */
export function sortSummaries(kinds: readonly KindOutline[], summaries: readonly ResourceSummary[]): ResourceSummary[] {
  return summaries
    .map((summary) => ({ summary, key: sortKeyOf(kinds, summary) }))
    .sort((a, b) => (a.key < b.key ? -1 : 1))
    .map(({ summary }) => summary);
}

function sortKeyOf(kinds: readonly KindOutline[], { kind, namespace, name }: ResourceIdentity): string {
  const index = kinds.findIndex(({ type }) => type.kind === kind);
  return `${String(index < 0 ? 999 : index).padStart(3, '0')}\u0000${namespace}\u0000${name}`;
}

/**
 * Returns one page of a list sorted by `sortSummaries`. The page holds up to `limit` items that follow the key `after`,
 * even if that key's resource was deleted. Pass the returned `next` as `after` to get the next page.
 */
export function paginateSummaries(
  kinds: readonly KindOutline[],
  list: readonly ResourceSummary[],
  limit: number,
  after: string | undefined,
): { items: readonly ResourceSummary[]; next?: string; remaining: number } {
  const cursor = after === undefined ? '' : sortKeyOf(kinds, parseResourceKey(after));
  const following = list.filter((summary) => sortKeyOf(kinds, summary) > cursor);
  const items = following.slice(0, limit);
  const last = items.at(-1);
  const remaining = following.length - items.length;
  return { items, remaining, ...(remaining > 0 && last !== undefined ? { next: formatResourceKey(last) } : {}) };
}
