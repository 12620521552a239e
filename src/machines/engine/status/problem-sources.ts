/** Turns the observations of a custom resource into findings. `listProblems` adds those of the steps. */

import { omitUndefined } from '../../../kube/object.ts';
import type { ConditionInput, KindDefinition } from '../kind.ts';
import type { StepStatus } from '../machine/machine-input.ts';
import type { ObservedResource } from '../managed-resource.ts';
import type { RenderContext } from '../render-context.ts';
import { dependencyUnavailable, findAwaitedResource } from './dependencies.ts';
import { compareProblems, isFault, isSameSubject, readProblems, type Finding } from './problem.ts';
import { severityOf } from './severity.ts';

/** A finding, and whether the `Ready` condition may report it. */
export interface ObservedFinding extends Finding {
  readonly affectsReady: boolean;
}

/** The reasons with which a workload only says that Pods are not ready. The outage of a dependency explains them. */
const symptomReasons: readonly string[] = ['Degraded', 'DependencyNotReady'];

/** Returns the findings about the managed resources, the critical dependencies and the components. */
export function listObjectFindings(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  resources: readonly ObservedResource[],
): ObservedFinding[] {
  const outages = listDependencyOutages(kind, scope);
  const refusals = resources.filter(({ observation }) => observation.refusesSpec === true);
  const own = resources.flatMap((resource) => {
    // Objects that refuse the spec for the same reason have one problem, which names the first of them.
    const { reason, refusesSpec } = resource.observation;
    const first = (refusesSpec === true && refusals.find((each) => each.observation.reason === reason)) || resource;
    const { message, involvedObject: subject } = first.observation;
    return describeObject(scope, resource, outages[0]).map((finding) =>
      first !== resource && finding.reason === reason
        ? { ...finding, id: first.managed.id, message, subject }
        : finding,
    );
  });
  return [...own, ...outages, ...resources.flatMap((resource) => listComponentFindings(scope, resource))];
}

/** Returns the findings of the kind's own hooks, for which no step waits. `objects` are those about its objects. */
export function listKindFindings(
  findings: readonly Finding[],
  conditions: readonly ConditionInput[],
  objects: readonly Finding[],
): ObservedFinding[] {
  const ofConditions = conditions.flatMap(({ type: id, reason, message, problem }) =>
    problem === undefined ? [] : { id, reason, message, ...problem },
  );
  return [...findings, ...ofConditions]
    .flatMap(({ symptomOf = [], ...finding }): Finding[] => {
      const [source] = objects.filter(({ id }) => symptomOf.includes(id)).sort(compareProblems);
      if (source === undefined) return [finding];
      const { capability } = finding;
      if (capability === undefined) return [];
      if (!isFault(source)) return [{ ...finding, severity: 'Planned' }];
      const cause = source.cause ?? source.subject;
      // The copy with the capability has the higher rank, so it replaces the original.
      const roots = objects.filter((each) => each.cause === undefined && isSameSubject(each.subject, cause));
      const symptom = { ...finding, severity: 'Disrupted', ...(cause && { cause }) } as const;
      return [...roots.map((root) => ({ capability, ...root })), symptom];
    })
    .map((finding) => ({ ...finding, affectsReady: isFault(finding) || finding.severity === 'Unknown' }));
}

/** Returns the most urgent fault among the findings of a kind, as the machine's guards read it. */
export function toToleratedStatus(findings: readonly Finding[]): StepStatus | undefined {
  const [fault] = findings.filter(isFault).sort(compareProblems);
  if (fault === undefined) return undefined;
  const { reason, message, severity, subject: involvedObject } = fault;
  const details = { reason, message, severity, ...omitUndefined({ involvedObject }) };
  return { progress: 'done', healthy: false, isTolerated: true, ...details };
}

function listDependencyOutages({ plan }: KindDefinition, scope: RenderContext<unknown>): ObservedFinding[] {
  return Object.entries(plan.dependencies ?? {}).flatMap(([name, { critical }]) => {
    const outage = critical && scope.hasDependency(name) && dependencyUnavailable(scope.dependency(name));
    if (!outage) return [];
    const { involvedObject: subject, ...details } = outage;
    const impact = { severity: 'Warning', capability: scope.kind, affectsReady: false } as const;
    return { id: `dependency/${name}`, ...details, subject, cause: subject, ...impact };
  });
}

function describeObject(
  scope: RenderContext<unknown>,
  { managed: { id, type }, observation }: ObservedResource,
  dependencyOutage: Finding | undefined,
): ObservedFinding[] {
  const { health, reason, message, involvedObject: subject, available, podFailure, nonBlocking } = observation;
  const isAwaited = health !== 'ready' && nonBlocking !== true;
  if (!isAwaited && available !== false) return describeBackgroundJob(id, observation);
  // The time of an available workload is the start of its availability.
  const since = available === true ? undefined : observation.since;
  const loss = { subject, since, capability: scope.kind, affectsReady: false };
  if (!isAwaited) {
    if (type.group === scope.operator.group) {
      const text = { reason: 'DependencyNotAvailable', message: `${subject.kind}/${subject.name} is not Available` };
      return [{ id, severity: 'Warning', ...text, ...loss, cause: subject }];
    }
    const stopped = { reason: 'Stopped', message: `${subject.kind}/${subject.name} is scaled to zero replicas` };
    return [{ id, severity: 'Warning', ...(health === 'ready' ? stopped : { reason, message }), ...loss }];
  }
  const severity = severityOf(observation, scope.operator.runbook);
  const { cause: origin } = observation;
  const cause =
    (origin && { kind: origin.kind, name: origin.name }) ??
    (symptomReasons.includes(reason) ? dependencyOutage?.subject : undefined) ??
    findAwaitedResource(scope, observation);
  const capability = available === false && podFailure === undefined ? scope.kind : undefined;
  const impact = { severity, since, ...omitUndefined({ capability }) };
  // The failure of a workload's Pods keeps its ID, and so its start, while an update is pending.
  return [
    {
      id: podFailure ? `${id}/update` : id,
      reason,
      message,
      subject,
      ...impact,
      ...omitUndefined({ cause }),
      affectsReady: true,
    },
    ...(podFailure ? [{ id, severity: 'Failing' as const, ...loss, ...textOf(podFailure) }] : []),
    ...(origin && cause
      ? [{ id: `${cause.kind}/${cause.name}`, ...textOf(origin), subject: cause, ...impact, affectsReady: false }]
      : []),
  ];
}

/** Reports a background Job whose Pod cannot start, unless the condition of that Job reports a problem. */
function describeBackgroundJob(id: string, observation: ObservedResource['observation']): ObservedFinding[] {
  const { jobPhase, involvedObject: subject, condition } = observation;
  if (jobPhase !== 'failed' || subject.kind !== 'Pod' || condition?.problem !== undefined) return [];
  return [{ id, ...textOf(observation), subject, severity: 'Warning', affectsReady: false }];
}

const textOf = ({ reason, message }: Pick<Finding, 'reason' | 'message'>) => ({ reason, message });

/**
 * Repeats the root causes of a nested custom resource, so that the status of its owner describes all of them. It also
 * repeats each lost capability other than the component itself. The loss of a component that the owner can do without
 * takes no capability from the owner.
 */
function listComponentFindings(scope: RenderContext<unknown>, { managed, observation }: ObservedResource) {
  const { type, name } = managed;
  const isComponent = type.group === scope.operator.group && observation.isUnneeded !== true;
  const component = isComponent ? scope.getCustomResource(type.kind, name(scope)) : undefined;
  if (component === undefined) return [];
  const resource = { kind: component.kind, name: component.metadata.name };
  return readProblems(component).flatMap(({ capability, since, ...problem }): ObservedFinding[] => {
    const isPartLost = capability !== undefined && capability !== component.kind;
    if (!isPartLost && (problem.cause !== undefined || problem.severity === 'Planned')) return [];
    const loss = capability !== undefined && observation.available !== undefined && { capability };
    return [{ resource, ...problem, ...loss, since: Date.parse(since), affectsReady: false }];
  });
}
