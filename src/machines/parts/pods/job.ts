import { Builtin, type KubeObject, refOf } from '../../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from '../../engine/annotations.ts';
import type { Child, Due, Finding } from '../../engine/child.ts';
import {
  bareKey,
  changedTerms,
  isOutlived,
  isOvertaken,
  keyText,
  overtake,
  parseKey,
  type Key,
  type Lesson,
} from '../../engine/ledger.ts';
import { conflictWith, isOwn, metadataPatch, objectFor, selectorFor } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { differenceIn } from '../applied.ts';
import { broughtBack } from '../restored.ts';
import { patientVariables } from '../time-outs.ts';
import { failure, replaced } from './job-failure.ts';
import { jobProgress } from './job-progress.ts';
import { migrationPod } from './migration.ts';
import { directPod, type Placement, type Program } from './pod-spec.ts';
import { missingPods, notLetIn } from './missing-pods.ts';
import {
  endedWell,
  failedAlone,
  hasEnded,
  hasStarted,
  isOfJob,
  lasting,
  podsOf,
  terminationMessage,
  troubleIn,
} from './pods.ts';

/** Why a key cannot be said yet. */
export interface Blocked {
  readonly blocked: Omit<Finding, 'is' | 'settled' | 'due'>;
}

interface Task<Spec> {
  readonly id: string;
  /**
   * What a run stands for. It is run once for each key; the answer may also be why it cannot be said yet.
   * Image, database, digests of passwords: never the rendered Pod.
   */
  readonly key: (scope: Scope<Spec>) => Key | Blocked;
  readonly program: (scope: Scope<Spec>) => Program;
  /** What success taught besides the key. */
  readonly learn?: (scope: Scope<Spec>) => Lesson;
  /** What the Job has to say as it ends well; one that says anything else has to run again. */
  readonly says?: { readonly what: string; readonly form: RegExp };
  /** The child of the same step that has to be done before. */
  readonly after?: Child<Spec>;
  /** What it works on, where only one Job may at a time. */
  readonly alone?: string;
  /** The Job must not be interrupted: it has no deadline and resists eviction. Declare it with `withMigrationBudget`. */
  readonly isMigration?: true;
}

/**
 * A Job that runs once for each key, and again where another run or other data has undone that. Its fixed name is the lock:
 * another run begins only when the Job and its Pods are gone. A failed one is replaced after a pause that doubles; one whose
 * key changed is replaced at once if it never started, and waited for if it did.
 */
export function job<Spec>(task: Task<Spec>): Child<Spec> {
  const child: Child<Spec> = {
    id: task.id,
    type: Builtin.Job,
    verb: 'run',
    holds: 'nothing',
    ...(task.after === undefined ? {} : { after: task.after.id }),
    ...(task.alone === undefined ? {} : { lock: { name: task.alone, holds: (scope) => heldBy(scope, child) } }),
    nameIn: (scope) => childName(scope, task.id),
    look: (scope) => {
      const before = task.after?.look(scope);
      if (before?.settled === false) {
        const name = child.nameIn(scope);
        const message = `Job/${name} is waiting for ${before.by.kind}/${before.by.name}`;
        return { is: 'absent', settled: false, reason: 'Waiting', message, by: { kind: 'Job', name } };
      }
      const key = task.key(scope);
      if (isBlocked(key)) return { ...key.blocked, is: 'blocked', settled: false };
      const finding = look(scope, task, child, key);
      return { ...finding, ...answeredRetry(scope, child, finding), key: keyText(key) };
    },
  };
  return child;
}

/** The Job of this id that is there under its name, whoever made it. */
export function jobOf<Spec>(scope: Scope<Spec>, id: string): KubeObject | undefined {
  return scope.lookup.get(Builtin.Job, { namespace: scope.namespace, name: childName(scope, id) });
}

/** While the Job or a Pod of it may still do something. */
function heldBy<Spec>(scope: Scope<Spec>, child: Child<Spec>): 'at work' | Due | undefined {
  const live = jobOf(scope, child.id);
  const pods = podsOf(scope, child.id);
  const isOver = live === undefined || hasFinished(live) || hasSucceeded(live, pods);
  if (isOver) return pods.every(hasEnded) ? undefined : 'at work';
  if (live.metadata.deletionTimestamp !== undefined || hasStarted(pods)) return 'at work';
  if (!isOwn(live, objectFor(scope, child, child.id))) return undefined;
  return replaced(live, 'deleting the Job before it starts, because another Job must run first').due;
}

/** Complete or failed for good. */
export function hasFinished(live: KubeObject): boolean {
  return conditionOf(live, 'Complete') !== undefined || conditionOf(live, 'Failed') !== undefined;
}

function conditionOf(live: KubeObject, type: string): JobCondition | undefined {
  const { conditions = [] } = (live['status'] ?? {}) as JobStatus;
  return conditions.find((entry) => entry.type === type && entry.status === 'True');
}

/** Where a Job is, whatever it was made for. */
export function courseOf(live: KubeObject, pods: readonly KubeObject[]): 'not begun' | 'at work' | 'failed' | 'done' {
  if (conditionOf(live, 'Complete') !== undefined || hasSucceeded(live, pods)) return 'done';
  if (hasFinished(live)) return 'failed';
  return hasStarted(pods) ? 'at work' : 'not begun';
}

/**
 * Its one Pod has ended well, and no other of it is left. The Job controller says so too, after a second in which it
 * collects changes of Pods.
 */
function hasSucceeded(live: KubeObject, pods: readonly KubeObject[]): boolean {
  return pods.every(hasEnded) && pods.some((pod) => isOfJob(pod, live) && endedWell(pod));
}

interface JobStatus {
  conditions?: JobCondition[];
}

interface JobCondition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
}

/** The nonce of a retry counts as acted on when a Job carries it: before that the request may have been lost. */
function answeredRetry<Spec>(scope: Scope<Spec>, child: Child<Spec>, finding: Finding): Pick<Finding, 'learned'> {
  const asked = scope.asked('retry');
  const live = jobOf(scope, child.id);
  if (asked === undefined || live?.metadata.annotations?.[Annotation.retriedFor] !== asked) return {};
  return { learned: { ...finding.learned, handledRequests: { retry: asked } } };
}

export function isBlocked(key: Key | Blocked): key is Blocked {
  return typeof key['blocked'] === 'object';
}

/**
 * What is there is asked first, and only then what is on record: a Job of another key that is there has undone the record
 * or may yet do so. It is deleted if it has not begun and waited for if it has; then what is wanted runs, again too.
 */
function look<Spec>(scope: Scope<Spec>, task: Task<Spec>, child: Child<Spec>, wanted: Key): Finding {
  const name = child.nameIn(scope);
  const by = { kind: 'Job', name };
  const recorded = scope.record.jobs[task.id];
  const changed = (ran: Key, known?: Key): readonly string[] => changedTerms(ran, wanted, known);
  // mutation-site: job-not-rerun
  const holds = recorded !== undefined && !isOvertaken(recorded) && changed(recorded).length === 0;
  const live = jobOf(scope, task.id);
  const pods = podsOf(scope, task.id);
  const ran = parseKey(live?.metadata.annotations?.[Annotation.key]);
  const isSpent = recorded !== undefined && isOutlived(recorded, live?.metadata.uid ?? '');
  const isFor = ran !== undefined && !isSpent && changed(ran, recorded).length === 0;
  const other = live === undefined || isFor ? undefined : otherRun(scope, child, live, pods, wanted);
  if (holds && other === undefined) {
    return {
      ...succeeded(by),
      // Terms whose digests were made with another key are written anew.
      learned: { jobs: { [task.id]: wanted } },
      ...keptMetadata(scope, child, live),
    };
  }
  if (holds) {
    const message = `Job/${name} must run again, because a run with different settings was started after the last successful run`;
    const learned = { jobs: { [task.id]: overtake(recorded) } };
    return { is: 'lost', settled: false, reason: 'Superseded', message, by, learned };
  }
  const because = whyToRun(recorded, recorded === undefined ? [] : changed(bareKey(recorded)));
  const is = recorded === undefined ? 'absent' : 'lost';
  if (live === undefined) {
    if (pods.length > 0)
      return waiting(by, `Waiting for the Pods of the previous Job/${name} to be deleted`, 'PodsTerminating');
    const object = manifest(scope, task, child, wanted);
    const noted = recorded === undefined ? {} : { noted: { jobs: { [task.id]: overtake(recorded) } } };
    const due: Due = { verb: 'create', type: Builtin.Job, object, ...noted };
    return { is, settled: false, reason: 'NotRun', message: `Job/${name} must run because ${because}`, by, due };
  }
  if (live.metadata.deletionTimestamp !== undefined) {
    return waiting(by, `Waiting for the previous Job/${name} to be deleted`, 'JobTerminating');
  }
  const conflict = conflictWith(scope, child, live, objectFor(scope, child, task.id));
  if (conflict !== undefined) return conflict;
  const failed = conditionOf(live, 'Failed');
  if (!isFor) {
    if (!hasFinished(live) && hasStarted(pods)) {
      const message = `Job/${name} is still running with outdated settings. The Job will run again because ${because}`;
      return waiting(by, message, 'OldRunActive');
    }
    return {
      ...replaced(live, because),
      is,
      settled: false,
      reason: 'KeyChanged',
      message: `Job/${name} must run again because ${because}`,
      by,
    };
  }
  const complete = conditionOf(live, 'Complete');
  const said = terminationMessage(pods)?.trim();
  const isAnswered = task.says === undefined || task.says.form.test(said ?? '');
  if (complete !== undefined && !isAnswered) {
    // The watch of Pods may have been silent for a while; what the Pod said is known once its end is.
    const isSeen = pods.some((pod) => isOfJob(pod, live) && hasEnded(pod));
    const until = Date.parse(complete.lastTransitionTime ?? '') + longestSilence;
    const unseen = `Job/${name} has completed, but the operator has not observed the result of its Pod yet`;
    if (!isSeen && scope.now < until) return { ...waiting(by, unseen, 'PodNotSeen'), wakeAt: until };
    const message = `the container exited successfully, but its termination message does not contain ${task.says?.what}`;
    return failure(scope, live, { ...complete, reason: 'JobResultMissing', message }, pods, by);
  }
  if (complete !== undefined || (failed === undefined && isAnswered && hasSucceeded(live, pods))) {
    const taught = task.learn?.(scope) ?? {};
    const answers = task.says === undefined ? {} : { jobOutputs: { [task.id]: said } };
    return {
      ...succeeded(by),
      learned: { ...taught, ...answers, jobs: { ...taught.jobs, [task.id]: wanted } },
      ...keptMetadata(scope, child, live),
    };
  }
  if (failed !== undefined) return failure(scope, live, failed, pods, by);
  const alone = pods.map((pod) => (isOfJob(pod, live) ? failedAlone(pod) : undefined)).find((end) => end !== undefined);
  if (alone !== undefined)
    return failure(scope, live, alone.at === undefined ? {} : { lastTransitionTime: alone.at }, pods, by);
  const trouble = troubleIn(pods);
  const kept = keptMetadata(scope, child, live);
  if (conditionOf(live, 'Suspended') !== undefined) {
    // Not ours to undo: a queue may hold it until there is room.
    const message =
      `Job/${name} was suspended by a user or a Job queueing controller. To resume it, run: ` +
      `kubectl patch job ${name} --type merge -p '{"spec":{"suspend":false}}'`;
    return { is: 'progressing', settled: false, reason: 'JobSuspended', message, by, troubled: true, ...kept };
  }
  if (trouble !== undefined) {
    return {
      is: 'progressing',
      settled: false,
      reason: trouble.reason,
      message: `Job/${name} is blocked: ${trouble.message}`,
      by: trouble.by,
      since: trouble.since,
      ...lasting(trouble, scope.now),
      ...kept,
    };
  }
  const missing = missingPods(scope, Builtin.Job, live, pods);
  if (missing?.refusal !== undefined) {
    const message = `Job/${name} cannot create its Pod: ${missing.refusal}`;
    const { refusal: _, ...rest } = missing;
    return { is: 'progressing', settled: false, message, by, ...notLetIn, ...rest, ...kept };
  }
  return {
    is: 'progressing',
    settled: false,
    by,
    ...jobProgress(scope, live, pods, task.isMigration === true),
    ...missing,
    ...kept,
  };
}

/**
 * The Job, which is for something else than what is wanted, if it is ours. One that has ended on a database that was replaced
 * since says nothing about the one that is there.
 */
function otherRun<Spec>(
  scope: Scope<Spec>,
  child: Child<Spec>,
  live: KubeObject,
  pods: readonly KubeObject[],
  wanted: Key,
): KubeObject | undefined {
  if (!isOwn(live, objectFor(scope, child, child.id))) return undefined;
  const { database } = parseKey(live.metadata.annotations?.[Annotation.key]) ?? {};
  const isElsewhere = database !== undefined && wanted['database'] !== undefined && database !== wanted['database'];
  const isOver = hasFinished(live) || hasSucceeded(live, pods);
  return isElsewhere && isOver ? undefined : live;
}

function whyToRun(recorded: Key | undefined, changed: readonly string[]): string {
  if (recorded === undefined) return 'no successful run of the Job is recorded';
  if (changed.length > 0) return `its inputs have changed (${changed.join(', ')})`;
  return isOutlived(recorded)
    ? 'the data was replaced or restored after the Job last ran'
    : 'another run of the Job was started after the last successful run';
}

function succeeded(by: Finding['by']): Finding {
  return { is: 'ready', settled: true, reason: 'Succeeded', message: `Job/${by.name} has succeeded`, by };
}

export function waiting(by: Finding['by'], message: string, reason: string): Finding {
  return { is: 'progressing', settled: false, reason, message, by };
}

/** Labels and ownership of a Job are kept like those of any child; its spec is never sent again. */
function keptMetadata<Spec>(scope: Scope<Spec>, child: Child<Spec>, live: KubeObject | undefined): Partial<Finding> {
  if (live === undefined || live.metadata.deletionTimestamp !== undefined) return {};
  const object = objectFor(scope, child, child.id);
  if (!isOwn(live, object)) return {};
  const difference = differenceIn(live, object);
  if (difference === undefined) return {};
  const patch = metadataPatch(live, object);
  const { due } = broughtBack(scope, live, {
    verb: 'patch',
    type: Builtin.Job,
    ref: refOf(live),
    patch,
    ...difference,
  });
  // A Job that did its work is done, whatever is written on it.
  return due === undefined ? {} : { due };
}

/** Milliseconds after which a watch that says nothing has been begun anew, and has told what it missed. */
const longestSilence = 120_000;

/** By which meshes put no proxy into a Pod: beside one, a Job would never end. */
const outOfMesh = {
  labels: { 'sidecar.istio.io/inject': 'false', 'kuma.io/sidecar-injection': 'disabled' },
  annotations: { 'linkerd.io/inject': 'disabled' },
};

function manifest<Spec>(scope: Scope<Spec>, task: Task<Spec>, child: Child<Spec>, key: Key): KubeObject {
  const asked = scope.asked('retry');
  const before = scope.attempts[task.id];
  const attempt = before?.key === keyText(key) ? before.failures + 1 : 1;
  const object = objectFor(scope, child, task.id);
  const { metadata } = object;
  const [program, patient] = [task.program(scope), patientVariables(scope)];
  const protection = task.isMigration === true ? migrationPod : undefined;
  const env = patient && { env: { ...patient, ...program.env } };
  return {
    ...object,
    metadata: {
      ...metadata,
      annotations: {
        ...metadata.annotations,
        [Annotation.key]: keyText(key),
        [Annotation.attempt]: String(attempt),
        ...(asked === undefined ? {} : { [Annotation.retriedFor]: asked }),
      },
    },
    spec: {
      backoffLimit: 0,
      completions: 1,
      parallelism: 1,
      podReplacementPolicy: 'Failed',
      ...(protection === undefined ? { activeDeadlineSeconds: scope.settings.jobDeadlineSeconds } : {}),
      template: {
        metadata: {
          labels: {
            ...selectorFor(scope, task.id),
            [Label.managedBy]: MANAGED_BY,
            ...outOfMesh.labels,
            ...protection?.labels,
          },
          annotations: { ...outOfMesh.annotations, ...protection?.annotations },
        },
        spec: directPod(
          scope,
          { placement: scope.cr.spec as Placement, ...program, ...env, ...protection?.program },
          'Never',
        ),
      },
    },
  };
}

/** All that is ever asked of a Job: not how many of its Pods do what, nor that it is about to be complete. */
export function standingOf({ metadata, ...job }: KubeObject): unknown {
  const { conditions = [] } = (job['status'] ?? {}) as JobStatus;
  const asked = conditions.filter(({ type }) => type === 'Complete' || type === 'Failed' || type === 'Suspended');
  return [{ ...metadata, resourceVersion: '' }, asked];
}
