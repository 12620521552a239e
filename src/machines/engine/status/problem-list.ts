/** Builds `status.problems` from the findings and the steps of one observation. */

import type { KubeObject } from '../../../kube/object.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import { findFault, findUnhealthyStep, type MachineInput, type StepStatus } from '../machine/machine-input.ts';
import type { ObservedState } from '../observe.ts';
import { findAwaitedResource } from './dependencies.ts';
import { compareProblems, isFault, isLoss, isSameSubject, readProblems, type Problem } from './problem.ts';
import type { ObservedFinding } from './problem-sources.ts';
import { readStoredStatus } from './stored-status.ts';
import { truncateMessage } from './truncate.ts';

/** A problem of the new status. `affectsReady` is not stored. */
export interface ListedProblem extends Problem {
  readonly affectsReady: boolean;
}

/**
 * Returns the status that the machine waits for. After the first deployment, a fault precedes an intended change, such
 * as a rollout.
 */
export function findAwaitedStep(input: MachineInput): StepStatus | undefined {
  if (input.failure !== undefined) return input.failure;
  if (input.lifecycle === 'deleting') return Object.values(input.deletion).find((step) => step.progress !== 'done');
  return ((input.isProvisioned === true ? findFault(input) : undefined) ?? findUnhealthyStep(input.steps))?.[1];
}

/** Returns all problems of a custom resource, in order. */
export function listProblems(cr: KubeObject, observed: ObservedState, now: number): ListedProblem[] {
  const { machineInput, findings } = observed;
  const self = { kind: cr.kind, name: cr.metadata.name };
  const awaited = findAwaitedStep(machineInput);
  const toFinding = (id: string, step: Omit<StepStatus, 'progress' | 'healthy'>): ObservedFinding => {
    const { reason, message, involvedObject: subject, since, severity = 'Disrupted' } = step;
    const candidates = findings.filter((each) => each.affectsReady && each.reason === reason);
    // One finding stands for all objects that refuse the spec.
    const found =
      candidates.find((each) => isSameSubject(each.subject ?? self, subject ?? self)) ??
      candidates.find((each) => severity === 'Stalled' && each.severity === severity && each.cause === undefined);
    const cause = findAwaitedResource(self, step);
    const name = subject === undefined ? id : `${subject.kind}/${subject.name}/${reason}`;
    // Several objects can wait for one dependency, and the step says best what it lacks.
    if (found !== undefined) return cause ? { ...found, message } : found;
    return { id: name, reason, message, severity, subject, since, ...(cause && { cause }), affectsReady: true };
  };
  const first = awaited && toFinding(awaited.reason, awaited);
  const pauseCause = machineInput.lifecycle === 'paused' ? observed.pauseCause : undefined;
  const loss = findings.find((each) => isLoss(each));
  const isDeleted = machineInput.lifecycle === 'deleting' || awaited?.namespaceTerminating === true;
  // The objects of a resource that is deleted, or that the operator stops, are missing on purpose.
  if (isDeleted || (pauseCause && first)) {
    const stop = pauseCause ? toFinding('Paused', { ...pauseCause, severity: severityOfPause(pauseCause) }) : first;
    return addStartTimes(cr, stop ? [{ ...stop, ...(loss && { capability: cr.kind }) }] : [], now);
  }
  const steps = Object.entries(machineInput.steps).flatMap(([name, step]) =>
    step.healthy ? [] : toFinding(name, step),
  );
  const all = [...(first ? [first] : []), ...steps, ...findings].map((finding) =>
    // What has never been deployed cannot be disrupted, but a failed Job stays a fault during its retries.
    machineInput.isProvisioned !== true &&
    finding.severity === 'Disrupted' &&
    finding.resource === undefined &&
    observed.attempts[finding.id] === undefined
      ? ({ ...finding, severity: 'Planned' } as const)
      : finding,
  );
  // One entry describes a change, or two if it interrupts the service.
  const planned = all.filter(({ severity }) => severity === 'Planned');
  const kept = [planned[0], planned.find((each) => isLoss(each))];
  // One refusal of the spec can hold several objects.
  const refusals = all.filter(({ severity, subject = self }) => severity === 'Stalled' && isSameSubject(subject, self));
  const isRepeated = (finding: ObservedFinding): boolean =>
    refusals.includes(finding) && refusals.find(({ message }) => message === finding.message)?.id !== finding.id;
  const listed = all.filter((each) => (each.severity !== 'Planned' || kept.includes(each)) && !isRepeated(each));
  return addStartTimes(cr, listed, now, observed.isSuperseded);
}

function severityOfPause({ stalled, reason }: NonNullable<ObservedState['pauseCause']>): Problem['severity'] {
  if (stalled === true) return 'Stalled';
  return reason === 'DependencyNotReady' ? 'Disrupted' : 'Planned';
}

/** Several components can report the problem of one node. */
const keyOf = ({ resource, id, subject }: Pick<ObservedFinding, 'resource' | 'id' | 'subject'>): string =>
  resource === undefined || subject?.kind === 'Node' ? id : `${resource.kind}/${resource.name}/${id}`;

/**
 * Sorts the findings and drops repetitions. A stored problem keeps its start, unless it has become or ceased to be a
 * fault, or has become a loss. A new loss starts no earlier than the last change of the condition `Available`.
 */
export function addStartTimes(
  cr: KubeObject,
  findings: readonly ObservedFinding[],
  now: number,
  isStoredAsWarning = false,
): ListedProblem[] {
  const stored = new Map(readProblems(cr).map((problem) => [keyOf(problem), problem]));
  const problems = new Map<string, ListedProblem>();
  const available = readStoredStatus(cr)?.conditions.find(({ type }) => type === 'Available');
  const earliestLoss = Date.parse(available?.lastTransitionTime ?? '') || 0;
  // An update does not end the fault that has caused a loss. Only the return of the capability does.
  const rated = findings.map((finding): ObservedFinding => {
    const old = finding.severity === 'Planned' && isLoss(finding) ? stored.get(keyOf(finding)) : undefined;
    return old && isFault(old) && isLoss(old) ? { ...finding, severity: 'Disrupted' } : finding;
  });
  for (const { requeueAt: _, since = now, subject, ...finding } of rated.sort(compareProblems)) {
    const key = keyOf({ ...finding, subject });
    if (problems.has(key)) continue;
    const old = finding.resource === undefined ? stored.get(key) : undefined;
    const isContinued =
      old !== undefined &&
      (isStoredAsWarning || isFault(old) === isFault(finding)) &&
      (isLoss(old) || !isLoss(finding));
    const earliest = isLoss(finding) && finding.resource === undefined ? earliestLoss : 0;
    problems.set(key, {
      ...finding,
      subject: subject ?? { kind: cr.kind, name: cr.metadata.name },
      message: truncateMessage(finding.message),
      since: isContinued ? old.since : toKubernetesTime(Math.min(Math.max(since || now, earliest), now)),
    });
  }
  return [...problems.values()];
}
