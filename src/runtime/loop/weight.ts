import { isDeepStrictEqual } from 'node:util';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { SecretView } from '../../machines/engine/scope.ts';
import { courseOf, standingOf } from '../../machines/parts/pods/job.ts';
import { meaningOf, outcomeOf } from '../../machines/parts/pods/pods.ts';
import {
  type Counts,
  daemonSetState,
  deploymentState,
  type Rollout,
  statefulSetState,
} from '../../machines/parts/pods/rollout.ts';

/**
 * What a change of a child is to whoever looks after it. `words`: it may say something else of it, and decides nothing by
 * it, as when a Pod is bound to its node; the next look sees it, whatever that is for.
 */
export type Weight = 'none' | 'words' | 'news';

/** Kubelets and controllers write more often than anything changes by which a decision goes. */
export function weightOf(
  type: ResourceType,
  old: KubeObject | undefined,
  fresh: KubeObject | undefined,
  podsOf: (job: KubeObject) => readonly KubeObject[],
): Weight {
  if (fresh === undefined) return 'news';
  if (type === Builtin.Pod) return weightOfPod(old, fresh);
  if (old === undefined) return 'news';
  if (type === Builtin.Job) return weightOfJob(old, fresh, podsOf);
  const stateOf = rollouts.get(type);
  return stateOf !== undefined && isDeepStrictEqual(reached(old, stateOf), reached(fresh, stateOf)) ? 'words' : 'news';
}

function weightOfJob(old: KubeObject, fresh: KubeObject, podsOf: (job: KubeObject) => readonly KubeObject[]): Weight {
  if (isDeepStrictEqual(standingOf(old), standingOf(fresh))) return 'none';
  const butStatus = (job: KubeObject): unknown => standingOf({ ...job, status: {} });
  const saysDone = courseOf(fresh, []) === 'done';
  // Its Pod is mostly heard of first, and whoever waited has gone on by now.
  const wasKnownDone = courseOf(old, podsOf(old)) === 'done';
  return saysDone && wasKnownDone && isDeepStrictEqual(butStatus(old), butStatus(fresh)) ? 'words' : 'news';
}

function weightOfPod(old: KubeObject | undefined, fresh: KubeObject): Weight {
  const about = ({ metadata: { uid, labels } }: KubeObject): unknown => [uid, labels];
  if (old !== undefined && !isDeepStrictEqual(about(old), about(fresh))) return 'news';
  if (!isDeepStrictEqual(old === undefined ? [] : outcomeOf(old), outcomeOf(fresh))) return 'news';
  return old !== undefined && meaningOf(old) === meaningOf(fresh) ? 'none' : 'words';
}

const rollouts: ReadonlyMap<ResourceType, (live: KubeObject) => Rollout> = new Map([
  [Builtin.Deployment, deploymentState],
  [Builtin.StatefulSet, statefulSetState],
  [Builtin.DaemonSet, daemonSetState],
]);

/** How far a workload is, without the counts on its way there, and all of it that is not its status. */
function reached(live: KubeObject, stateOf: (live: KubeObject) => Rollout): unknown {
  const { status = {}, metadata, ...rest } = live as KubeObject & { status?: Counts };
  const { complete, failed } = stateOf(live);
  return [{ ...metadata, resourceVersion: '' }, rest, complete, failed, (status.readyReplicas ?? 0) > 0];
}

/** What a Secret holds, as the cache knows it. */
export function digestsOf(object: KubeObject | undefined): string {
  return JSON.stringify((object as Partial<SecretView> | undefined)?.digests ?? {});
}

/** Fields of the status that every kind has; those beside them are for others to read. */
const common: readonly string[] = [
  'conditions',
  'observedGeneration',
  'state',
  'waitingFor',
  'cause',
  'outages',
  'machine',
];

interface CommonStatus {
  state?: string;
  observedGeneration?: number;
  conditions?: { type: string; status: string; message: string; observedGeneration?: number }[];
}

/** Which resource it is, and what is asked of it. */
export function identity(cr: KubeObject | undefined): string {
  const { uid, generation, deletionTimestamp } = cr?.metadata ?? {};
  return JSON.stringify([uid, generation, deletionTimestamp]);
}

/** What a change of a resource is to its owner, and to those that use it. */
export function weightToOthers(kind: Kind, old: KubeObject | undefined, fresh: KubeObject | undefined): Weight {
  if (old === undefined || fresh === undefined || essence(kind, old) !== essence(kind, fresh)) return 'news';
  return wording(old) === wording(fresh) ? 'none' : 'words';
}

const healthConditions = ['Ready', 'Available', 'Stalled'];

/** What of a resource others go by: not the wording of its status, nor that it is held. */
function essence(kind: Kind, cr: KubeObject): string {
  const { uid, generation = 0, deletionTimestamp, labels, ownerReferences } = cr.metadata;
  const { [Annotation.operator]: _, ...annotations } = cr.metadata.annotations ?? {};
  const status = (cr['status'] ?? {}) as CommonStatus;
  const standing = healthConditions.map((name) =>
    (status.conditions ?? []).some(
      ({ type, status: holds, observedGeneration = 0 }) =>
        type === name && holds === 'True' && observedGeneration >= generation,
    ),
  );
  // An owner may copy any condition that is specific to the kind, including its message.
  const generic = [...healthConditions, 'Reconciling', ...kind.stepNames];
  const specific = (status.conditions ?? []).filter(({ type }) => !generic.includes(type));
  // Of a change others say that nobody has looked at it yet, until somebody has.
  const isSeen = generation <= 1 || (status.observedGeneration ?? 0) >= generation;
  return JSON.stringify([
    uid,
    generation,
    deletionTimestamp,
    annotations,
    labels,
    ownerReferences,
    isSeen,
    standing,
    specific.map(({ type, status: value, message }) => [type, value, message]),
    Object.entries(status).filter(([name]) => !common.includes(name)),
  ]);
}

/** What others repeat of its status in their own. */
function wording(cr: KubeObject): string {
  const { state, conditions = [] } = (cr['status'] ?? {}) as CommonStatus;
  return JSON.stringify([state, conditions.find(({ type }) => type === 'Ready')?.message]);
}
