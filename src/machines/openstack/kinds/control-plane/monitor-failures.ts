/** Groups the failed checks and the drift that the monitor reports into one problem per cause (ADR 24). */

import * as z from 'zod';
import { defineEntry, type EntryUpdates } from '../../../engine/checkpoint-entry.ts';
import { hasPassed, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { compareProblems, isFault, isLoss, readProblems, type Finding } from '../../../engine/status/problem.ts';
import { monitorFailureSeconds, monitorId } from '../../monitor/result.ts';
import { isOpenStackService } from '../../service/service-descriptor.ts';
import type { ControlPlaneComponent } from './component-resource.ts';
import { getComponent } from './components.ts';
import { describeDrift, getFindings, nameOfCheck, type Check, type Findings } from './monitor-findings.ts';
import type { ControlPlaneSpec } from './spec.ts';

type Scope = RenderContext<ControlPlaneSpec>;
type Components = readonly ControlPlaneComponent<ControlPlaneSpec>[];
type Explanation = Pick<Finding, 'severity' | 'cause'>;

/** The time that the monitor gets to repeat a check after the problem that explained its failure has ended. */
const recheckMs = 120_000;

const Failure = z.object({
  service: z.string(),
  reason: z.string(),
  message: z.string(),
  since: z.number(),
  /** The names of the failed checks. Empty if only an object in Keystone has drifted. */
  checks: z.array(z.string()),
  /** True if no request has reached the API. The monitor can notice that before the status of the service does. */
  isUnreachable: z.boolean().optional(),
  /** True until the failure has been a root cause. */
  isExplained: z.boolean().optional(),
  recheckAt: z.number().optional(),
});
export type Failure = z.output<typeof Failure>;

const failuresEntry = defineEntry('monitor-failures', 'resource', z.array(Failure));
/** The only failure that version 0.3.0 stored. */
const incidentEntry = defineEntry(
  'monitor-incident',
  'resource',
  Failure.pick({ reason: true, message: true, since: true }).extend({ check: z.string() }),
);

export function readFailures({ checkpoint }: Scope): readonly Failure[] {
  const old = incidentEntry.read(checkpoint);
  if (old === undefined) return failuresEntry.read(checkpoint) ?? [];
  const { check, ...failure } = old;
  return [{ ...failure, service: check.split('/')[0] ?? '', checks: [check] }];
}

export const saveFailures = (failures: Failure[]): EntryUpdates => ({
  ...incidentEntry.write(undefined),
  ...failuresEntry.write(failures.length === 0 ? undefined : failures),
});

/** The causes that lie in a shared server, with the ID of its component. */
const serverCauses: Partial<Record<string, { readonly id: string; readonly capability: string }>> = {
  DatabaseReadOnly: { id: 'mariadb', capability: 'API writes' },
  BrokerAlarm: { id: 'rabbitmq', capability: 'Background tasks' },
};
/** The monitor has seen these causes itself, so no other problem explains them. */
const provenCauses: readonly string[] = ['DatabaseReadOnly', 'BrokerAlarm', 'AccountDisabled', 'EndpointMissing'];
/** These causes lie in a process behind the API. */
const backendCauses: readonly string[] = ['ServicesDown', 'OVNNotSynced'];
const workloadKinds: readonly string[] = ['Pod', 'Deployment', 'StatefulSet', 'DaemonSet'];

function idOf({ service, reason }: Pick<Failure, 'service' | 'reason'>): string {
  if (reason in serverCauses) return `monitor/${reason}`;
  return `monitor/${service}/${reason === 'EndpointMissing' ? 'CatalogDrifted' : reason}`;
}

/** Returns the current failures. Drift of the monitor's own account affects no user. */
function listFailures({ checks, drift }: Findings): Failure[] {
  const reasonOf = ({ service, cause = 'WrongResult' }: Check): string => {
    if (provenCauses.includes(cause) || backendCauses.includes(cause)) return cause;
    const reasons = drift.flatMap((each) => (each.service === service ? each.reason : []));
    return reasons.includes('UserMissing') || reasons.includes('RoleMissing') ? 'CatalogDrifted' : 'CheckFailed';
  };
  const ofChecks = checks
    .filter(({ status }) => status === 'Failed')
    .map((check) => {
      const message = `The check ${nameOfCheck(check)} keeps failing: ${check.message?.replace(/\.$/, '') ?? 'no cause reported'}`;
      return { ...check, reason: reasonOf(check), message, checks: [nameOfCheck(check)] };
    });
  const ofDrift = drift
    .filter(({ service }) => service !== monitorId)
    .map((each) => {
      const reason = each.reason === 'Disabled' ? 'AccountDisabled' : 'CatalogDrifted';
      return { ...each, reason, message: describeDrift(each), checks: [] };
    });
  return [...Map.groupBy([...ofChecks, ...ofDrift], idOf).values()].map((group) => {
    const { service, reason, message } = group[0]!;
    const names = group.flatMap((each) => each.checks);
    const since = Math.min(...group.map((each) => Date.parse(each.since)));
    const more = names.length > 4 ? ` and ${names.length - 4} more` : '';
    const others = names.length > 1 ? `. Other failed checks: ${names.slice(1, 4).join(', ')}${more}` : '';
    const isUnreachable = group.every((each) => 'cause' in each && each.cause === 'Unreachable');
    const failure = { service, reason, message: message + others, since, checks: names };
    return isUnreachable ? { ...failure, isUnreachable } : failure;
  });
}

const listResults = (scope: Scope, names: readonly string[]): Check[] =>
  getFindings(scope)?.checks.filter((check) => names.includes(nameOfCheck(check))) ?? [];

const refOf = (scope: Scope, { id, kind }: Components[number]) => ({
  kind: kind.type.kind,
  name: managedResourceName(scope, id),
});

/** Returns the component of a check and those that it needs. Only the start of an instance uses other services. */
function listNeeded(components: Components, { service, name }: Check): Components {
  const own = components.find(({ id }) => id === service)?.kind.plan.dependencies ?? {};
  const kinds = Object.values(own).flatMap(({ kind, critical }) => (critical === true ? kind : []));
  if (name === 'instance') kinds.push('Glance', 'Placement', 'Neutron', 'OVNNetwork');
  return components.filter(({ id, kind }) => id === service || kinds.includes(kind.type.kind));
}

/** Returns the most urgent problem of a component that can make the check fail. */
function explainByComponent(scope: Scope, components: Components, check: Check): Explanation | undefined {
  const usesBackend = check.name === 'instance' || backendCauses.includes(check.cause ?? '');
  const hasNoResponse = check.cause === 'Unreachable' || check.cause === 'Timeout';
  const explanations = listNeeded(components, check).flatMap((component): Explanation[] => {
    const [live, cause] = [getComponent(scope, component.kind, component.id), refOf(scope, component)];
    if (live === undefined) return [{ severity: 'Disrupted', cause }];
    const isBackend = usesBackend && (component.id === check.service || component.id === 'ovn');
    // An API that keeps serving during its rollout has no reason to return an error.
    const isInterrupted = isBackend || hasNoResponse || !isOpenStackService(component.kind);
    return readProblems(live).flatMap((problem) => {
      const isOfPods = workloadKinds.includes(problem.subject.kind);
      const explains = isLoss(problem)
        ? problem.capability === live.kind || isBackend
        : isOfPods && (problem.severity === 'Planned' ? isInterrupted : isBackend && isFault(problem));
      return explains ? { severity: isFault(problem) ? 'Disrupted' : problem.severity, cause } : [];
    });
  });
  return explanations.toSorted(compareProblems)[0];
}

function explain(scope: Scope, components: Components, { service, reason, checks }: Failure): Explanation | undefined {
  const broker = components.find(({ id }) => id === serverCauses[reason]?.id);
  const server = broker && getComponent(scope, broker.kind, broker.id);
  // The readiness probe of RabbitMQ usually finds an alarm first.
  if (broker && server && readProblems(server).some((problem) => problem.reason === 'ResourceAlarm'))
    return { severity: 'Disrupted', cause: refOf(scope, broker) };
  if (provenCauses.includes(reason)) return undefined;
  const explanations = listResults(scope, checks).map((check) => explainByComponent(scope, components, check));
  if (checks.length > 0) return explanations.includes(undefined) ? undefined : explanations[0];
  // The monitor expects what the previous registration Job has written.
  const live = components.flatMap(({ id, kind }) => (id === service && getComponent(scope, kind, id)) || []);
  const isRegistering = live.flatMap(readProblems).some((p) => p.severity === 'Planned' && p.subject.kind === 'Job');
  return isRegistering ? { severity: 'Planned' } : undefined;
}

/** Returns the failure of an API that all checks of `failure` need, if it started at about the same time or earlier. */
function findFailedApi(scope: Scope, components: Components, failure: Failure, roots: readonly Failure[]) {
  if (provenCauses.includes(failure.reason) || failure.checks.length === 0) return undefined;
  const failed = listResults(scope, failure.checks);
  return roots.find(
    ({ service, checks, since }) =>
      service !== failure.service &&
      since <= failure.since + monitorFailureSeconds * 1000 &&
      (checks.includes(`${service}/read`) || checks.includes(`${service}/login`)) &&
      failed.every((check) => listNeeded(components, check).some(({ id }) => id === service)),
  );
}

function toFinding(scope: Scope, components: Components, failure: Failure, explanation?: Explanation): Finding {
  const { service, reason, message, since, checks, recheckAt: requeueAt } = failure;
  const server = serverCauses[reason];
  const [component] = [server?.id, service].flatMap((id) => components.filter((each) => each.id === id));
  const subject = component && refOf(scope, component);
  const severity = scope.operator.runbook[reason]?.requiresUserAction === true ? 'Blocked' : 'Failing';
  const loss = checks.length > 0 && { capability: server?.capability ?? subject?.kind ?? service };
  return { id: idOf(failure), reason, message, subject, since, severity, ...loss, requeueAt, ...explanation };
}

/** The monitor can report the effects of a node's restart before the component has noticed that restart. */
function hasRestarted(scope: Scope, { cause }: Explanation): boolean {
  const component = cause && scope.getCustomResource(cause.kind, cause.name);
  return component !== undefined && readProblems(component).some(({ reason }) => reason === 'NodeRestarted');
}

/** Returns the failures to store, and their problems. A root cause stays one until a check shows its end. */
export function assessFailures(scope: Scope, all: Components): { failures: Failure[]; problems: Finding[] } {
  const components = all.filter(({ isEnabled }) => isEnabled(scope.cr.spec));
  const [findings, stored] = [getFindings(scope), readFailures(scope)];
  const current = (findings ? listFailures(findings) : []).map((failure): [Failure, Explanation?] => {
    const old = stored.find((each) => idOf(each) === idOf(failure));
    const explanation = explain(scope, components, failure);
    const isSymptom = explanation !== undefined && (old?.isUnreachable === true || hasRestarted(scope, explanation));
    if (old !== undefined && old.isExplained !== true && !isSymptom) return [explanation ? old : failure];
    if (explanation !== undefined) return [{ ...failure, isExplained: true }, explanation];
    const recheckAt = old && (old.recheckAt ?? scope.now + recheckMs);
    if (recheckAt === undefined || hasPassed(scope, recheckAt)) return [failure];
    const message = `The monitor has not confirmed the recovery yet. ${failure.message}`;
    return [{ ...failure, message, isExplained: true, recheckAt }, { severity: 'Unknown' }];
  });
  const roots = current.flatMap(([failure, explanation]) => (explanation ? [] : failure));
  const isOpen = (check: Check): boolean =>
    check.status !== 'Failed' || !roots.some(({ checks }) => checks.includes(nameOfCheck(check)));
  const unconfirmed = stored.filter((old) => {
    if (old.isExplained === true || current.some(([failure]) => idOf(failure) === idOf(old))) return false;
    const results = listResults(scope, old.checks);
    const mayLast = !findings || (results.some(isOpen) && results.every(({ status }) => status !== 'Passed'));
    return mayLast && components.some(({ id }) => id === old.service);
  });
  const listed = [...current, ...unconfirmed.map((failure): [Failure, Explanation?] => [failure])];
  return {
    failures: listed.map(([failure]) => failure),
    problems: listed.map(([failure, explanation]) => {
      const api = findFailedApi(scope, components, failure, [...roots, ...unconfirmed]);
      const cause = api && toFinding(scope, components, api).subject;
      return toFinding(scope, components, failure, explanation ?? (cause && { severity: 'Disrupted', cause }));
    }),
  };
}
