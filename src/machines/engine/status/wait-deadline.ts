/** Gives every wait a deadline, and finds custom resources that wait for each other (ADR 6). */

import { Builtin } from '../../../kube/object.ts';
import { toKubernetesTime } from '../../../kube/time.ts';
import type { KindDefinition } from '../kind.ts';
import { findPlannedChange, type MachineInput } from '../machine/machine-input.ts';
import type { CacheReader } from '../render-context.ts';
import type { CustomResourceStatus, StoredResource } from './stored-status.ts';
import { Label } from '../annotations.ts';
import { getControllerRef } from '../ownership.ts';

/** How long a wait may last without progress before the custom resource is Stalled. It keeps waiting afterwards. */
const waitDeadlineMinutes = 30;

const describe = ({ kind, metadata }: StoredResource): string => `${kind}/${metadata.name}`;

/**
 * Follows `status.cause` from one custom resource to the next, and returns them in that order. The list ends with a
 * repeated resource if the waits form a cycle.
 */
export function followWaits(cr: StoredResource, lookup: Lookup): StoredResource[] {
  if (cr.status?.machine?.progressTime === undefined) return [];
  const chain = [cr];
  for (let last = cr; ;) {
    const next = findAwaited(last, lookup);
    if (next === undefined || describe(next) === describe(last)) return chain.slice(1);
    if (chain.some((each) => describe(each) === describe(next))) return [...chain.slice(1), next];
    chain.push((last = next));
  }
}

type Lookup = Pick<CacheReader, 'namespaceResources' | 'namespacePods'>;

function findAwaited({ metadata, status }: StoredResource, lookup: Lookup): StoredResource | undefined {
  const { cause } = status ?? {};
  const resources = lookup.namespaceResources();
  // A Ready resource can have unfinished children, such as the backups of a schedule.
  if (cause === undefined)
    return resources.find((each) => getControllerRef(each)?.uid === metadata.uid && each.status?.cause);
  if (cause.kind !== 'Pod')
    return resources.find((each) => each.kind === cause.kind && each.metadata.name === cause.name);
  // The Pod of another resource's Job can hold a lock.
  const { labels = {} } = lookup.namespacePods().find((pod) => pod.metadata.name === cause.name)?.metadata ?? {};
  return resources.find(
    (each) =>
      each.kind.toLowerCase() === labels[Label.name] &&
      each.metadata.name === labels[Label.instance] &&
      isJobRunning(each.status?.cause),
  );
}

function isJobRunning(cause: CustomResourceStatus['cause']): boolean {
  return (cause?.reason === 'JobRunning' || cause?.reason === 'JobSlow') && cause.needs !== 'UserAction';
}

/** Returns true if work is unfinished. A fault of a completely deployed resource is not a wait. */
export function hasUnfinishedWork(input: MachineInput): boolean {
  if (input.lifecycle !== 'live') return input.lifecycle === 'deleting';
  if (input.hasFailed === true) return false;
  const steps = Object.values(input.steps);
  return (
    steps.some(({ progress, reason }) => progress !== 'done' || reason === 'RollingOut') ||
    findPlannedChange(input) !== undefined
  );
}

/**
 * Returns the message of a workflow that is in progress on a Ready resource, such as a CA rollover that waits for a
 * client. A state that runs a Job is omitted, because the Job has its own deadline.
 */
export function describeWorkflowWait(
  { plan, managedResources }: KindDefinition,
  active: NonNullable<CustomResourceStatus['workflows']>,
): string | undefined {
  return active.find(({ name, state, category }) => {
    const { runs = [] } = plan.workflows?.find((each) => each.name === name)?.states[state] ?? {};
    return (
      category === 'planned' && !managedResources.some(({ id, type }) => type === Builtin.Job && runs.includes(id))
    );
  })?.message;
}

type Progress = Partial<Pick<CustomResourceStatus, 'observedGeneration'>> & {
  readonly cause?: CustomResourceStatus['cause'] | undefined;
  readonly waitingFor?: string | undefined;
  readonly workflows?: CustomResourceStatus['workflows'] | undefined;
};

/** Returns the time of the last progress, in RFC 3339 format. A new spec, message or workflow state is progress. */
export function getProgressTime(previous: CustomResourceStatus | undefined, current: Progress, now: number): string {
  // The message about one Pod changes with each restart and each failed probe.
  const [before, after] = [previous ?? {}, current].map(
    ({ observedGeneration, cause, waitingFor, workflows = [] }: Progress) =>
      JSON.stringify([
        observedGeneration,
        cause?.kind === 'Pod' ? cause.name : waitingFor,
        workflows.map(({ name, state, message }) => [name, state, message]),
      ]),
  );
  const stored = previous?.machine.progressTime;
  return stored !== undefined && before === after ? stored : toKubernetesTime(now);
}

/** A wait of a custom resource. `awaited` is the result of `followWaits`. */
interface Wait {
  readonly cause: CustomResourceStatus['cause'] | undefined;
  readonly progressTime: string | undefined;
  readonly awaited: readonly StoredResource[];
}

/**
 * Returns the deadline in milliseconds since the epoch, or undefined if there is none. The progress of an awaited
 * resource extends it. A running Job has its own deadline, and an image pull has none.
 */
export function getWaitDeadline({ cause, progressTime, awaited }: Wait): number | undefined {
  const root = awaited.at(-1)?.status?.cause ?? cause;
  if (progressTime === undefined || isJobRunning(root) || root?.reason === 'PullingImage') return undefined;
  const times = awaited.flatMap(({ status }) => status?.machine?.progressTime ?? status?.cause?.since ?? []);
  return Math.max(...[progressTime, ...times].map((time) => Date.parse(time) || 0)) + waitDeadlineMinutes * 60_000;
}

/** Returns the reason and the message of the Stalled condition for a wait that has passed its deadline. */
export function describeOverdueWait(cr: StoredResource, message: string, awaited: readonly StoredResource[]) {
  const names = [cr, ...awaited].map(describe);
  if (new Set(names).size < names.length)
    return { reason: 'WaitCycle', message: `Custom resources wait for each other: ${names.join(' → ')}. ${message}` };
  return {
    reason: 'WaitDeadlineExceeded',
    message: `No progress for ${waitDeadlineMinutes} minutes: ${appendRootCause(message, awaited)}`,
  };
}

/** Quotes the last of the awaited resources, unless the message already does. */
export function appendRootCause(message: string, awaited: readonly StoredResource[]): string {
  const root = awaited.at(-1);
  const { waitingFor } = root?.status ?? {};
  const isMissing = root && waitingFor && !message.includes(waitingFor);
  return isMissing ? `${message}. ${describe(root)} reports: ${waitingFor}` : message;
}
