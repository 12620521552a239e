import type { KubeObject } from '../../kube/object.ts';
import { goalState, type KindDefinition } from '../../machines/engine/kind.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { stateCategory } from '../../machines/engine/workflow.ts';
import { shortStateName } from '../diagram/geometry.ts';
import { getTransitionHistory, type Run, type RunTransition } from '../../machines/engine/status/run.ts';
import { toInterval } from '../diagnosis/history/disruptions.ts';
import { listStateVisits, type StateVisit } from '../diagnosis/history/replay.ts';

/** A custom resource with the definition of its kind. */
export interface TracedResource {
  readonly kind: KindDefinition;
  readonly cr: KubeObject;
}

/** One bar of a waterfall chart. Times are in epoch milliseconds. */
export interface Span {
  readonly cr: KubeObject;
  /** The ID of the provisioning step or the workflow state. */
  readonly state: string;
  readonly start: number;
  readonly end: number;
  readonly isRunning: boolean;
  /** The number of Jobs that failed during the span. */
  readonly failedAttempts: number;
  /** The kind of the dependency that the step waited for during this span. Undefined if the step was working. */
  readonly waitsFor?: string;
}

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

/**
 * Returns the step or workflow state that the operator worked on while the resource was in `state`, or undefined if the
 * operator was idle. A provisioning state is named after the last completed step, so the result is the next step.
 */
function workDuring({ stepNames, plan }: KindDefinition, { state, workflow }: StateVisit): string | undefined {
  if (workflow === undefined) {
    if (['Progressing', 'Degraded', 'Paused'].includes(state)) return state;
    const chain = ['Pending', ...stepNames];
    return chain.includes(state) ? (chain[chain.indexOf(state) + 1] ?? goalState({ plan })) : undefined;
  }
  const definition = plan.workflows?.find(({ name }) => name === workflow);
  return definition === undefined || stateCategory(definition, shortStateName(state)) === 'idle' ? undefined : state;
}

/** Builds the waterfall chart for `run`, a period of work on `owner`. `members` are the custom resources it owns. */
export function buildWaterfall(
  owner: TracedResource,
  members: readonly TracedResource[],
  run: Run,
  now: number,
): Waterfall {
  const interval = toInterval(run, now);
  const [start, end] = [interval.start, Math.max(interval.end, interval.start + 1)];
  const spansOf = ({ kind, cr }: TracedResource): Span[] => {
    const transitions = getTransitionHistory(cr);
    const spans = listStateVisits(cr, transitions).flatMap((visit) => {
      const state = workDuring(kind, visit);
      const span = { start: Math.max(visit.start, start), end: Math.min(visit.end ?? end, end) };
      if (state === undefined || span.end <= span.start) return [];
      const isRunning = visit.end === undefined && run.endTime === undefined;
      const failedAttempts = transitions
        .filter(({ at }) => Date.parse(at) >= span.start && Date.parse(at) < span.end)
        .reduce((sum, transition) => sum + (transition.failedAttempts ?? 0), 0);
      const waitsFor = state === 'Degraded' ? findAwaitedKind(transitions, visit) : undefined;
      return { cr, state, ...span, isRunning, failedAttempts, workflow: visit.workflow, ...(waitsFor && { waitsFor }) };
    });
    // The states of a workflow say more than `Progressing`. A first deployment has its own steps.
    const shown =
      run.type === 'Deployment' ? undefined : spans.find(({ workflow }) => workflow !== undefined)?.workflow;
    return spans.filter(({ workflow }) => workflow === shown);
  };
  const own = spansOf(owner);
  const memberGroups = members
    .map((member) => ({
      cr: member.cr,
      spans: spansOf(member).flatMap((span) => splitWaiting(span, member, members, run)),
    }))
    .filter(({ spans }) => spans.length > 0)
    .sort((a, b) => (a.spans[0]?.start ?? 0) - (b.spans[0]?.start ?? 0));
  // Compute the critical path from the owned resources, because the owner's steps mostly wait for them. Add a step of
  // the owner only if that path covers less than a quarter of the step's duration.
  const ofMembers = findCriticalPath(memberGroups.flatMap(({ spans }) => spans));
  const coverage = (span: Span): number =>
    ofMembers.reduce(
      (sum, other) => sum + Math.max(0, Math.min(span.end, other.end) - Math.max(span.start, other.start)),
      0,
    );
  const path = [...ofMembers, ...own.filter((span) => coverage(span) < durationOf(span) / 4)];
  return {
    start,
    end,
    groups: [{ cr: owner.cr, spans: own }, ...memberGroups],
    criticalPath: new Set(path),
    longest: path.toSorted((a, b) => durationOf(b) - durationOf(a))[0],
  };
}

/** Returns the kind of the failed dependency, if the resource had no problem of its own during the visit. */
function findAwaitedKind(transitions: readonly RunTransition[], { state, start }: StateVisit): string | undefined {
  const { health, cause } = transitions.findLast(({ to, at }) => to === state && Date.parse(at) === start) ?? {};
  return health === 'waiting' ? cause?.split('/')[0] : undefined;
}

export function durationOf({ start, end }: Pick<Span, 'start' | 'end'>): number {
  return end - start;
}

/** Splits a span into the time that the step waited for its dependencies and the time that it worked. */
function splitWaiting(span: Span, { kind }: TracedResource, members: readonly TracedResource[], run: Run): Span[] {
  if (span.waitsFor !== undefined) return [span];
  const { steps, dependencies = {} } = kind.plan;
  // A resource reports `Progressing` while any dependency is being updated, so consider all dependencies in that state.
  // In a provisioning step, consider only the dependencies of that step.
  const awaited = isOperatingState(span.state) ? Object.keys(dependencies) : (steps[span.state]?.dependsOn ?? []);
  const kinds = awaited.map((name) => dependencies[name]?.kind);
  const readyTimes = members.flatMap(({ cr: other }) => {
    const times = getTransitionHistory(other).flatMap(({ to, at }) => (to === 'Ready' ? [Date.parse(at)] : []));
    const isStillAwaited = span.isRunning && run.type === 'Deployment' && times.length === 0;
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
