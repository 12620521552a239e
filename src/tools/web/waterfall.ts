import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { getTransitionHistory, type Run } from '../../machines/engine/status/run.ts';
import { toInterval } from '../diagnosis/history/disruptions.ts';
import { isStepVisit, listStateVisits, type StateVisit } from '../diagnosis/history/visits.ts';

/** A custom resource with the definition of its kind. */
export interface TracedResource {
  readonly kind: KindDefinition;
  readonly cr: KubeObject;
}

/** One bar of a waterfall chart. It has the recorded times, so it can extend beyond the chart. */
export interface Span extends Pick<StateVisit, 'start' | 'failedAttempts' | 'hasFailed' | 'isAbandoned'> {
  readonly cr: KubeObject;
  /** The ID of the provisioning step or the workflow state. */
  readonly state: string;
  readonly end: number;
  readonly isRunning: boolean;
  /** The kind of the dependency that the step waited for during this span. Undefined if the step was working. */
  readonly waitsFor?: string | undefined;
}

type Interval = Pick<Span, 'start' | 'end'>;

export interface Waterfall {
  readonly start: number;
  readonly end: number;
  /** The spans grouped by resource. The owner is first, followed by the owned resources in order of their start. */
  readonly groups: readonly { readonly cr: KubeObject; readonly spans: readonly Span[] }[];
  /** The chain of spans that determined the total duration of the chart. */
  readonly criticalPath: ReadonlySet<Span>;
  /** The longest span on the critical path. */
  readonly longest: Span | undefined;
}

/** Builds the waterfall chart for `run`, a period of work on `owner`. `members` are the custom resources it owns. */
export function buildWaterfall(
  owner: TracedResource,
  members: readonly TracedResource[],
  run: Run,
  now: number,
): Waterfall {
  const interval = toInterval(run, now);
  const chart = { start: interval.start, end: Math.max(interval.end, interval.start + 1) };
  const spansOf = (resource: TracedResource, dependencies: readonly TracedResource[]): Span[] =>
    listSpans(resource, chart, now)
      .flatMap((span) => splitWaiting(span, resource, dependencies))
      .filter((span) => overlapOf(span, chart) > 0);
  const own = spansOf(owner, []);
  const memberGroups = members
    .map((member) => ({ cr: member.cr, spans: spansOf(member, members) }))
    .filter(({ spans }) => spans.length > 0)
    .sort((a, b) => (a.spans[0]?.start ?? 0) - (b.spans[0]?.start ?? 0));
  // Compute the critical path from the owned resources, because the owner's steps mostly wait for them. Add a step of
  // the owner only if that path covers less than a quarter of the step's duration.
  const ofMembers = findCriticalPath(memberGroups.flatMap(({ spans }) => spans));
  const coverage = (span: Span): number => ofMembers.reduce((sum, other) => sum + overlapOf(span, other), 0);
  const path = [...ofMembers, ...own.filter((span) => coverage(span) < overlapOf(span, chart) / 4)];
  return {
    ...chart,
    groups: [{ cr: owner.cr, spans: own }, ...memberGroups],
    criticalPath: new Set(path),
    longest: path.toSorted((a, b) => overlapOf(b, chart) - overlapOf(a, chart))[0],
  };
}

export const durationOf = ({ start, end }: Interval): number => end - start;
export const overlapOf = (a: Interval, b: Interval): number =>
  Math.max(0, Math.min(a.end, b.end) - Math.max(a.start, b.start));

/** Returns the parts of an interval that none of `others` covers. */
export function subtract(interval: Interval, others: readonly Interval[]): Interval[] {
  const cut = (part: Interval, other: Interval): Interval[] =>
    overlapOf(part, other) === 0
      ? [part]
      : [
          { start: part.start, end: other.start },
          { start: other.end, end: part.end },
        ];
  return others
    .reduce((parts, other) => parts.flatMap((part) => cut(part, other)), [interval])
    .filter((part) => durationOf(part) > 0);
}

/** Returns the work of a resource. A provisioning step hides the workflows, which hide `Progressing` and `Degraded`. */
function listSpans({ kind, cr }: TracedResource, chart: Interval, now: number): Span[] {
  const visits = listStateVisits(kind, cr).flatMap((visit) => {
    const rank = isStepVisit(visit) ? 0 : visit.entry.workflow === undefined ? 2 : 1;
    return visit.work === undefined
      ? []
      : { visit, state: visit.work, rank, start: visit.start, end: visit.end ?? now };
  });
  const spans = visits.flatMap(({ visit, state, rank, ...whole }) => {
    if (overlapOf(whole, chart) === 0) return [];
    const above = visits.filter((other) => other.rank < rank && overlapOf(other, whole) > 0);
    const { entry, hasFailed, isAbandoned } = visit;
    const failedAttempts = above.some((other) => other.visit.failedAttempts > 0) ? 0 : visit.failedAttempts;
    const waitsFor = state === 'Degraded' && entry.health === 'waiting' ? entry.cause?.split('/')[0] : undefined;
    return subtract(whole, above).map((part): Span => {
      const isRunning = visit.end === undefined && part.end === now;
      return { cr, state, ...part, isRunning, failedAttempts, hasFailed, isAbandoned, waitsFor };
    });
  });
  return spans.sort((a, b) => a.start - b.start);
}

/** Splits a span into the time that the step waited for its dependencies and the time that it worked. */
function splitWaiting(span: Span, { kind }: TracedResource, members: readonly TracedResource[]): Span[] {
  if (span.waitsFor !== undefined) return [span];
  const { steps, dependencies = {} } = kind.plan;
  // A resource reports `Progressing` while any dependency is being updated, so consider all dependencies in that state.
  // In a provisioning step, consider only the dependencies of that step.
  const awaited = isOperatingState(span.state) ? Object.keys(dependencies) : (steps[span.state]?.dependsOn ?? []);
  const kinds = awaited.map((name) => dependencies[name]?.kind);
  const readyTimes = members.flatMap(({ cr: other }) => {
    const times = getTransitionHistory(other).flatMap(({ to, at }) => (to === 'Ready' ? [Date.parse(at)] : []));
    const isStillAwaited = span.isRunning && !isOperatingState(span.state) && times.length === 0;
    return (isStillAwaited ? [span.end] : times)
      .filter((at) => at > span.start && at <= span.end)
      .map((at) => ({ kind: other.kind, at }));
  });
  const [last] = readyTimes.filter((ready) => kinds.includes(ready.kind)).sort((a, b) => b.at - a.at);
  if (last === undefined) return [span];
  return [
    {
      ...span,
      end: last.at,
      failedAttempts: 0,
      isAbandoned: false,
      waitsFor: last.kind,
      isRunning: span.isRunning && last.at === span.end,
    },
    ...(last.at < span.end ? [{ ...span, start: last.at }] : []),
  ];
}

/**
 * Returns the chain of spans that determined the total duration, oldest first. The search starts at the span that ended
 * last and moves backward. The predecessor of a span is the directly preceding step of the same resource. If there is
 * none, it is the last span of any resource that ended before this span started. Waiting spans are ignored.
 */
function findCriticalPath(spans: readonly Span[]): Span[] {
  const work = spans.filter(({ waitsFor }) => waitsFor === undefined).sort((a, b) => b.end - a.end);
  const path: Span[] = [];
  for (let span = work[0]; span !== undefined;) {
    path.unshift(span);
    const { cr, start } = span;
    span = work.find((other) => other.cr === cr && other.end === start) ?? work.find(({ end }) => end <= start);
  }
  return path;
}
