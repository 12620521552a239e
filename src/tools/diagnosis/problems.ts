/** Joins the problems of several custom resources. The CLI, the web UI and the metrics all show the result (ADR 6). */

import {
  compareProblems,
  isFault,
  isLoss,
  isSameSubject,
  type Problem,
  type Subject,
} from '../../machines/engine/status/problem.ts';
import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { assessHealth, healthBySeverity, isDown } from './health.ts';
import { formatResourceKey } from './keys.ts';
import type { ResourceSummary } from './summary.ts';

/** An independent problem, together with everything that follows from it. */
export interface RootCause {
  /** It has a `cause` only if the given resources report nothing that explains it. */
  readonly problem: Problem;
  /** The custom resource that the problem concerns. */
  readonly resource: ResourceSummary;
  /** The custom resource that reports the problem. It is `resource` or its owner. Runbook commands refer to it. */
  readonly reporter: ResourceSummary;
  /** The capabilities that are missing because of the problem or its consequences. */
  readonly capabilities: readonly string[];
  /** The other custom resources that report the problem or one of its consequences. */
  readonly affected: readonly ResourceSummary[];
  /** The problem and its consequences. `chain` leads from the reporter of each to the resource of its root cause. */
  readonly reports: readonly (Report & { readonly chain: readonly ResourceSummary[] })[];
}

type Report = Pick<RootCause, 'problem' | 'resource' | 'reporter'>;

/** Returns each independent cause once, the most urgent first. Pass only the resources that the user may see. */
export function listRootCauses(resources: readonly ResourceSummary[]): RootCause[] {
  const reports = listReports(resources).sort((a, b) => compareProblems(a.problem, b.problem));
  const findExplanation = indexExplanations(reports);
  const traced = reports.map((report) => {
    const path = [report];
    let next = findExplanation(report);
    for (; next !== undefined && !path.includes(next); next = findExplanation(next)) path.push(next);
    // Every path into a cycle must choose the same member of it.
    const cycle = path.slice(next === undefined ? -1 : path.indexOf(next));
    const root = (cycle.length === 1 ? cycle[0] : reports.find((each) => cycle.includes(each))) ?? report;
    const chain = new Set([report.reporter, ...path.slice(0, path.indexOf(root) + 1).map((each) => each.resource)]);
    return { ...report, root, chain: [...chain] };
  });
  const ownerKinds = new Set(
    reports.map(({ problem, reporter }) => (problem.resource ? reporter : reporter.owner)?.kind),
  );
  const causes = [...Map.groupBy(traced, ({ root }) => identifyRoot(root)).values()].flatMap((group) => {
    // Several resources can report one node. The first to notice it has the start of the outage.
    const [first = group[0]] = group
      .filter((each) => each.root.problem === each.problem)
      .sort(({ problem: a }, { problem: b }) => compareProblems(a, b) || Date.parse(a.since) - Date.parse(b.since));
    const root = first?.root;
    // The copy of a problem that has just ended in a component is not a cause.
    if (root === undefined || (root.problem.resource !== undefined && root.resource !== root.reporter)) return [];
    const lost = [...new Set([root, ...group].flatMap(({ problem }) => (isLoss(problem) && problem.capability) || []))];
    // An owner is unavailable whenever it lacks a component, so the name of the component says more.
    const specific = lost.filter((capability) => !ownerKinds.has(capability));
    const affected = [...new Set(group.map(({ reporter }) => reporter))].filter((each) => each !== root.resource);
    // A fault needs action once its resource has stopped waiting for it to end.
    const isOverdue = group.some(
      ({ problem, reporter }) => reporter === root.reporter && problem.severity === 'Stalled',
    );
    const problem: Problem =
      isOverdue && isFault(root.problem) ? { ...root.problem, severity: 'Stalled' } : root.problem;
    return { ...root, problem, capabilities: specific.length > 0 ? specific : lost, affected, reports: group };
  });
  return causes.sort(
    (a, b) =>
      compareProblems(toRanked(a), toRanked(b)) ||
      Date.parse(a.problem.since) - Date.parse(b.problem.since) ||
      b.affected.length - a.affected.length,
  );
}

/** A root cause as one resource sees it. `chain` leads to the resource of the cause, and is empty for its own problem. */
export interface TracedCause extends RootCause {
  readonly chain: readonly ResourceSummary[];
}

/** Returns the causes that concern or affect a resource. */
export function listCausesOf(resource: ResourceSummary, causes: readonly RootCause[]): TracedCause[] {
  const isSelf = (other: ResourceSummary): boolean => formatResourceKey(other) === formatResourceKey(resource);
  return causes.flatMap((cause) => {
    const chain = isSelf(cause.resource) ? [] : cause.reports.find(({ reporter }) => isSelf(reporter))?.chain;
    return chain === undefined ? [] : { ...cause, chain: chain.slice(1) };
  });
}

/** Returns true if a cause affects neither availability nor readiness. */
export const isMereWarning = ({ problem, capabilities }: RootCause): boolean =>
  problem.severity === 'Warning' && capabilities.length === 0;

const toRanked = ({ problem: { severity }, capabilities: [capability] }: RootCause) => ({
  severity,
  ...(capability !== undefined && { capability }),
});

const keyIn = ({ namespace }: ResourceSummary, { kind, name }: Subject): string =>
  formatResourceKey({ kind, namespace: kind === 'Node' ? '' : namespace, name });

function listReports(resources: readonly ResourceSummary[]): Report[] {
  const byKey = new Map(resources.map((each) => [formatResourceKey(each), each]));
  return resources.flatMap((reporter) => {
    const find = (ref: Subject | undefined) => ref && byKey.get(keyIn(reporter, ref));
    const ofOwner = listFoundIn(reporter, find(reporter.owner));
    return reporter.problems.flatMap((problem) => {
      if (ofOwner.some((found) => isSameProblem(found, problem))) return [];
      const subject = find(problem.subject);
      const isInComponent = subject && isSameSubject(subject.owner, reporter) && isFoundIn(subject, problem);
      return { problem, reporter, resource: find(problem.resource) ?? (isInComponent === true ? subject : reporter) };
    });
  });
}

const isSameProblem = (a: Problem, b: Problem): boolean => a.id === b.id && isSameSubject(a.subject, b.subject);

const isFoundIn = (component: Subject, { subject, cause, resource, severity }: Problem): boolean =>
  isSameSubject(subject, component) && (cause ?? resource) === undefined && severity !== 'Planned';

const listFoundIn = (component: Subject, owner: ResourceSummary | undefined): Problem[] =>
  owner?.problems.filter((problem) => isFoundIn(component, problem)) ?? [];

/** Returns a function that finds the report from which another one follows. `reports` must be in order. */
function indexExplanations(reports: readonly Report[]): (report: Report) => Report | undefined {
  const originals = reports.filter(({ problem, resource, reporter }) => !problem.resource || resource === reporter);
  const byResource = Map.groupBy(originals, ({ resource, problem }) => keyIn(resource, problem.resource ?? resource));
  const bySubject = Map.groupBy(originals, ({ resource, problem }) => keyIn(resource, problem.subject));
  return (report) => {
    const { problem, resource, reporter } = report;
    if (problem.resource !== undefined && resource !== reporter)
      return byResource.get(keyIn(resource, resource))?.find((each) => each.problem.id === problem.id);
    if (problem.cause === undefined) return findEarlierWork(report, byResource.get(keyIn(resource, resource)) ?? []);
    const key = keyIn(reporter, problem.cause);
    const candidates = (byResource.get(key) ?? bySubject.get(key) ?? []).filter(
      (each) => !isSameSubject(each.problem.cause, problem.cause) && canExplain(each, problem),
    );
    return candidates.find((each) => isLoss(problem) && isLoss(each.problem)) ?? candidates[0];
  };
}

/** The rest of a change waits for its first step and for the faults of its resource. Planned downtime does not. */
function findEarlierWork({ problem, reporter }: Report, others: readonly Report[]): Report | undefined {
  if (problem.severity !== 'Planned') return undefined;
  const own = others.filter((each) => each.reporter === reporter && each.problem.resource === undefined);
  const step = own.find((each) => each.problem.severity === 'Planned');
  if (step?.problem !== problem) return step;
  return isLoss(problem) && isOperatingState(reporter.state) ? undefined : own.find((each) => isFault(each.problem));
}

/** Only a fault explains a stall, and only a fault or a loss explains a fault. A change explains a wait, unless it is paused. */
function canExplain({ problem, resource }: Report, consequence: Problem): boolean {
  if (isFault(problem) || (isLoss(problem) && consequence.severity !== 'Stalled')) return true;
  return problem.severity !== 'Warning' && !isFault(consequence) && !resource.paused;
}

/** Several resources can report the same node, or wait for the same missing object. */
function identifyRoot({ problem: { id, reason, subject, cause, resource }, reporter }: Report): string {
  if (cause !== undefined) return keyIn(reporter, cause);
  if (subject.kind === 'Node') return `${keyIn(reporter, subject)}/${reason}`;
  return `${keyIn(reporter, resource ?? reporter)}/${id}`;
}

/**
 * Adds the problems that the owner has found in a component, such as a read-only database, and lowers the health and
 * the availability of the component accordingly.
 */
export function withOwnerProblems(summary: ResourceSummary, owner: ResourceSummary | undefined): ResourceSummary {
  const found = listFoundIn(summary, owner).filter((each) => !summary.problems.some((own) => isSameProblem(own, each)));
  if (found.length === 0) return summary;
  const problems = [...summary.problems, ...found].sort(compareProblems);
  if (summary.staleness !== undefined) return { ...summary, problems };
  const added = assessHealth({ problems: found, paused: summary.paused });
  const health = healthBySeverity.find((each) => each === added || each === summary.health) ?? added;
  return { ...summary, problems, health, ...(found.some(isLoss) && { available: 'False' }) };
}

/** Applies `withOwnerProblems` to each resource whose owner is in the list. */
export function withAllOwnerProblems(resources: readonly ResourceSummary[]): ResourceSummary[] {
  const byKey = new Map(resources.map((each) => [formatResourceKey(each), each]));
  return resources.map((each) => withOwnerProblems(each, each.owner && byKey.get(keyIn(each, each.owner))));
}

/** Splits root causes into the groups that every view counts. A change or a setting that interrupts a service is a problem. */
export function groupCauses(causes: readonly RootCause[]): Record<'problems' | 'warnings' | 'changes', RootCause[]> {
  const groups = Object.groupBy(causes, ({ problem: { severity }, capabilities, resource, affected }) => {
    if (capabilities.length > 0 && [resource, ...affected].some(isDown)) return 'problems';
    return severity === 'Planned' ? 'changes' : severity === 'Warning' ? 'warnings' : 'problems';
  });
  return { problems: [], warnings: [], changes: [], ...groups };
}

/** An owner decides which of its components it can do without, so only the topmost resources count. */
export function assessAvailability(resources: readonly ResourceSummary[]): 'available' | 'unavailable' | 'unknown' {
  const keys = new Set(resources.map(formatResourceKey));
  const topmost = resources.filter((each) => each.owner === undefined || !keys.has(keyIn(each, each.owner)));
  if (topmost.some(({ available }) => available === 'False')) return 'unavailable';
  const isInDoubt = topmost.some(
    ({ staleness, problems }) => staleness !== undefined || problems.some(({ capability }) => capability !== undefined),
  );
  return isInDoubt || topmost.every(({ available }) => available !== 'True') ? 'unknown' : 'available';
}
