import type { KubeObject } from '../kube/object.ts';
import { goalState, type KindDefinition } from '../machines/engine/kind.ts';
import { stateCategory } from '../machines/engine/workflow.ts';
import { shortStateName } from '../diagram/geometry.ts';
import { getTransitionHistory, listStateVisits, type StateVisit } from '../diagnosis/history/replay.ts';

/** A custom resource with the definition of its kind. */
export interface TracedResource {
  readonly kind: KindDefinition;
  readonly cr: KubeObject;
}

/**
 * A period in which the operator worked on a resource: the first deployment (bring-up), a later update, or a workflow
 * such as an upgrade. Times are in epoch milliseconds.
 */
export interface Run {
  /** `Bring-up`, `Update` or the name of the workflow. */
  readonly name: string;
  readonly workflow: string | undefined;
  readonly start: number;
  /** Undefined if the run is in progress. */
  readonly end: number | undefined;
}

/** One bar of a waterfall chart. Times are in epoch milliseconds. */
export interface Span {
  readonly cr: KubeObject;
  /** The ID of the provisioning step or the workflow state. */
  readonly state: string;
  readonly start: number;
  readonly end: number;
  readonly isRunning: boolean;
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

/** The precision of `metadata.creationTimestamp`, which Kubernetes rounds down to a whole second. */
const creationTimePrecisionMs = 1000;

/**
 * Returns the periods in which the operator worked on a resource, oldest first. An update that overlaps a workflow in
 * time counts as part of that workflow, so it is not listed separately.
 */
export function listRuns(resource: TracedResource): Run[] {
  const runs: Run[] = [];
  const visits = listStateVisits(resource.cr, getTransitionHistory(resource.cr));
  const createdAt = Date.parse(resource.cr.metadata.creationTimestamp ?? '');
  for (const [workflow, ofRegion] of Map.groupBy(visits, (visit) => visit.workflow)) {
    let isContinued = false;
    for (const visit of ofRegion) {
      const isWork = workDuring(resource.kind, visit) !== undefined;
      const name = workflow ?? (visit.start === createdAt ? 'Bring-up' : 'Update');
      const previous = isWork && isContinued ? runs.pop() : undefined;
      if (isWork) runs.push({ name, workflow, start: visit.start, ...previous, end: visit.end });
      isContinued = isWork;
    }
  }
  const overlaps = (a: Run, b: Run): boolean => a.start < (b.end ?? Infinity) && b.start < (a.end ?? Infinity);
  return runs
    .filter((run) => run.end !== run.start)
    .filter(
      (run) => run.name !== 'Update' || !runs.some((other) => other.workflow !== undefined && overlaps(run, other)),
    )
    .sort((a, b) => a.start - b.start);
}

/**
 * Returns the step or workflow state that the operator worked on while the resource was in `state`, or undefined if the
 * operator was idle. A provisioning state is named after the last completed step, so the result is the next step.
 */
function workDuring({ stepNames, plan }: KindDefinition, { state, workflow }: StateVisit): string | undefined {
  if (workflow === undefined) {
    if (state === 'Progressing') return state;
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
  const start = run.name === 'Bring-up' ? estimateCreationTime(run.start, [owner, ...members]) : run.start;
  const end = Math.max(run.end ?? now, start + 1);
  const spansOf = ({ kind, cr }: TracedResource, workflow: string | undefined): Span[] =>
    listStateVisits(cr, getTransitionHistory(cr)).flatMap((visit) => {
      const state = visit.workflow === workflow ? workDuring(kind, visit) : undefined;
      const span = { start: Math.max(visit.start, start), end: Math.min(visit.end ?? end, end) };
      const isRunning = visit.end === undefined && run.end === undefined;
      return state === undefined || span.end <= span.start ? [] : [{ cr, state, ...span, isRunning }];
    });
  const own = spansOf(owner, run.workflow);
  const memberGroups = members
    .map((member) => {
      // If the owned resource ran the same workflow as its owner, show the states of that workflow. Otherwise, show its
      // provisioning steps.
      const ofWorkflow = spansOf(member, run.workflow);
      const spans = ofWorkflow.length > 0 ? ofWorkflow : spansOf(member, undefined);
      return { cr: member.cr, spans: spans.flatMap((span) => splitWaiting(span, member, members, run)) };
    })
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

/**
 * Estimates the exact creation time from `rounded`, a `creationTimestamp` in whole seconds. Returns the time of the
 * earliest transition within that second, or `rounded` if there is none. Using the rounded time would make the first
 * step appear up to one second longer.
 */
function estimateCreationTime(rounded: number, resources: readonly TracedResource[]): number {
  const times = resources
    .flatMap(({ cr }) => getTransitionHistory(cr).map(({ at }) => Date.parse(at)))
    .filter((at) => at >= rounded && at < rounded + creationTimePrecisionMs);
  return times.length === 0 ? rounded : Math.min(...times);
}

export function durationOf({ start, end }: Pick<Span, 'start' | 'end'>): number {
  return end - start;
}

/** Splits a span into the time that the step waited for its dependencies and the time that it worked. */
function splitWaiting(span: Span, { kind, cr }: TracedResource, members: readonly TracedResource[], run: Run): Span[] {
  const { steps, dependencies = {} } = kind.plan;
  // A resource reports `Progressing` while any dependency is being updated, so consider all dependencies in that state.
  // In a provisioning step, consider only the dependencies of that step.
  const awaited = span.state === 'Progressing' ? Object.keys(dependencies) : (steps[span.state]?.dependsOn ?? []);
  const kinds = awaited.map((name) => dependencies[name]?.kind);
  const readyTimes = members.flatMap(({ cr: other }) => {
    const times = getTransitionHistory(other).flatMap(({ to, at }) => (to === 'Ready' ? [Date.parse(at)] : []));
    const isStillAwaited = span.isRunning && run.name === 'Bring-up' && times.length === 0;
    return (isStillAwaited ? [span.end] : times)
      .filter((at) => at > span.start && at <= span.end)
      .map((at) => ({ kind: other.kind, at }));
  });
  // `creationTimestamp` is rounded down, so a resource's first span can start too early. If another resource became
  // Ready within that second, assume that this triggered the creation, and start the span at that time.
  const isFirst = span.start === Date.parse(cr.metadata.creationTimestamp ?? '');
  const causes = readyTimes.filter(
    ({ at }) => isFirst && at < Math.min(span.end, span.start + creationTimePrecisionMs),
  );
  const start = Math.max(span.start, ...causes.map(({ at }) => at));
  const [last] = readyTimes
    .filter((ready) => kinds.includes(ready.kind) && ready.at > start)
    .sort((a, b) => b.at - a.at);
  if (last === undefined) return [{ ...span, start }];
  return [
    { ...span, start, end: last.at, waitsFor: last.kind, isRunning: span.isRunning && last.at === span.end },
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
