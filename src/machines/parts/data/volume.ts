import { Builtin, refOf, type KubeObject } from '../../../kube/object.ts';
import { storedMillis } from '../../../kube/quantity.ts';
import { Annotation } from '../../engine/annotations.ts';
import type { Child, Due, Finding } from '../../engine/child.ts';
import { conflictWith, controllerOf, hasOwn, metadataPatch, objectFor } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { differenceIn } from '../applied.ts';
import { additionsIn, undone } from '../restored.ts';
import { optional } from '../optional.ts';
import type { Quantity } from '../spec.ts';

interface ClaimStatus {
  phase?: string;
  capacity?: { storage?: string };
  conditions?: { type: string; status: string; message?: string }[];
}

/** Why a claim that was to grow has not; undefined where nothing says so. */
function whyNotGrown(live: KubeObject): string | undefined {
  const { conditions = [], capacity } = (live['status'] ?? {}) as ClaimStatus;
  const found = conditions.find(({ type, status }) => /^(Controller|Node)ResizeError$/.test(type) && status === 'True');
  if (found === undefined) return undefined;
  const has = capacity?.storage ?? 'unknown';
  return `could not be resized to ${requestOf(live) ?? 'the requested size'} (current capacity: ${has}): ${found.message ?? found.type}`;
}

/** What a user says of a volume. */
export interface Storage {
  readonly size: Quantity;
  readonly storageClassName?: string | undefined;
}

interface VolumePart<Spec> {
  readonly id: string;
  /** The id of the workload that uses it. */
  readonly component: string;
  readonly storage: (spec: Spec) => Storage;
  /** Its UID is the identity of what is on it: another one is reported, and nothing goes on before a person has accepted it. */
  readonly isIdentity?: boolean;
  /** What is on it that nobody makes again: another volume is reported until a person has accepted it, and all goes on. */
  readonly keeps?: string;
}

/**
 * The volume claim of a StatefulSet of one replica. It is made before the set, which would take whatever has the name;
 * once it has held data it is made again by the set alone, when its Pod is.
 */
export function volumeOf<Spec>(
  part: VolumePart<Spec> & {
    /** The name of the StatefulSet. */
    readonly of: (scope: Scope<Spec>) => string;
    readonly replicas: (spec: Spec) => number;
  },
): Child<Spec> {
  const child = claim(part, (scope) => `data-${part.of(scope)}-0`, part.of);
  return {
    ...child,
    look: (scope) => {
      const found = child.look(scope);
      const { due, ...rest } = found;
      return due?.verb === 'create' && part.replicas(scope.cr.spec) === 0 ? rest : found;
    },
  };
}

/** Why the Pods of a StatefulSet from this ordinal on may not be made: a claim of theirs is not there yet, or not ours. */
export function claimToWaitFor<Spec>(
  scope: Scope<Spec>,
  set: string,
  component: string,
  ordinals: { readonly from: number; readonly to: number },
): string | undefined {
  for (let ordinal = ordinals.from; ordinal < ordinals.to; ordinal++) {
    const name = `data-${set}-${ordinal}`;
    if (!hasOwn(scope, { id: component, type: Builtin.PersistentVolumeClaim, holds: 'data', name })) return name;
  }
  return undefined;
}

/** The largest size of a cluster. */
const maxMembers = 5;

/** Returns the PVCs of a cluster's StatefulSet by ordinal, up to the last one that exists. */
export function claimsOf<Spec>(scope: Scope<Spec>, set: string): readonly (KubeObject | undefined)[] {
  const claims = Array.from({ length: maxMembers }, (_, ordinal) =>
    scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name: `data-${set}-${ordinal}` }),
  );
  return claims.slice(0, claims.findLastIndex((one) => one !== undefined) + 1);
}

/** As many ordinals of a StatefulSet as are ever looked for. */
const mostReplicas = 32;

/** The claims that a StatefulSet of several replicas makes. Those of replicas that are no more stay, and go with the data. */
export function volumesOf<Spec>(
  part: VolumePart<Spec> & { readonly of: (scope: Scope<Spec>) => string; readonly replicas: (spec: Spec) => number },
  count = (scope: Scope<Spec>): number => part.replicas(scope.cr.spec),
): Child<Spec> {
  const each = Array.from({ length: mostReplicas }, (_, ordinal) =>
    optional(
      claim({ ...part, id: `${part.id}-${ordinal}` }, (scope) => `data-${part.of(scope)}-${ordinal}`, part.of),
      (scope) =>
        ordinal < count(scope)
          ? undefined
          : { reason: 'NotNeeded', message: 'This PVC is not needed with the current number of replicas' },
    ),
  );
  return {
    ...claim(part, (scope) => `data-${part.of(scope)}-0`, part.of),
    members: (scope) => {
      const isThere = (one: Child<Spec>): boolean =>
        scope.lookup.get(one.type, { namespace: scope.namespace, name: one.nameIn(scope) }) !== undefined;
      const needed = count(scope);
      return each.filter((one, ordinal) => ordinal < needed || isThere(one));
    },
  };
}

/** A volume claim of ours for a Deployment of one replica. Made once, grown, and never taken for the old one when it had to be made again. */
export function volume<Spec>(part: VolumePart<Spec>): Child<Spec> {
  return claim(part, (scope) => childName(scope, part.id));
}

/** `of`: the StatefulSet whose claim it is. */
function claim<Spec>(
  part: VolumePart<Spec>,
  nameIn: Child<Spec>['nameIn'],
  of?: (scope: Scope<Spec>) => string,
): Child<Spec> {
  const child: Child<Spec> = {
    id: part.id,
    type: Builtin.PersistentVolumeClaim,
    verb: 'claim',
    holds: 'data',
    nameIn,
    foreign: (scope) => {
      const name = part.storage(scope.cr.spec).storageClassName;
      return name === undefined ? [] : [{ type: Builtin.StorageClass, ref: { name } }];
    },
    ...(of === undefined
      ? {}
      : { isRemade: (scope, live) => isRemade(scope, part, live, objectFor(scope, child, part.component)) }),
    look: (scope) => look(scope, child, part, of?.(scope)),
  };
  return child;
}

/** What is asked for, for a claim or a claim template. */
export function claimSpec({ size, storageClassName }: Storage): object {
  return {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: String(size) } },
    ...(storageClassName === undefined ? {} : { storageClassName }),
  };
}

function look<Spec>(scope: Scope<Spec>, child: Child<Spec>, part: VolumePart<Spec>, set: string | undefined): Finding {
  const storage = part.storage(scope.cr.spec);
  const name = child.nameIn(scope);
  const by = { kind: 'PersistentVolumeClaim', name };
  const at = `PersistentVolumeClaim/${name}`;
  const live = withoutSet(scope, scope.lookup.get(child.type, { namespace: scope.namespace, name }), set);
  const object = objectFor(scope, child, part.component);
  const recorded = part.isIdentity === true ? scope.record.dataID : scope.record.volumes[part.id];
  const wantedClass = storage.storageClassName;
  const bound = phaseOf(live) === 'Bound';
  if (!bound && wantedClass !== undefined && isMissing(scope, wantedClass)) {
    const message = `StorageClass/${wantedClass} is specified in storageClassName but does not exist. Create the StorageClass`;
    return {
      is: 'blocked',
      settled: false,
      reason: 'StorageClassNotFound',
      message,
      by: { kind: 'StorageClass', name: wantedClass },
    };
  }
  const remakes = recorded !== undefined && set !== undefined && makesPods(scope, set);
  if (live === undefined && !remakes) {
    const due: Due = { verb: 'create', type: child.type, object: { ...object, spec: claimSpec(storage) } };
    const message =
      recorded === undefined
        ? `${at} does not exist yet`
        : `${at} was deleted and will be recreated with an empty volume`;
    const is = recorded === undefined ? 'absent' : 'lost';
    return { is, settled: false, reason: is === 'lost' ? 'VolumeLost' : 'Absent', message, by, due };
  }
  if (live === undefined) {
    const message = `${at} was deleted, and its data is no longer available`;
    const due: Due = { verb: 'reclaim', type: Builtin.PersistentVolumeClaim, object };
    return { is: 'lost', settled: false, reason: 'VolumeLost', message, by, due };
  }
  const conflict = conflictWith(scope, child, live, object);
  const isOfSet = set !== undefined && hasSet(scope, set) && isRemade(scope, part, live, object);
  if (conflict !== undefined && !isOfSet) return conflict;
  if (phaseOf(live) === 'Lost') {
    const message = `${at} is in phase Lost because its PersistentVolume no longer exists. Restore the PersistentVolume, or delete the PVC to start with an empty volume`;
    return { is: 'failed', settled: false, stalled: true, reason: 'VolumeLost', message, by };
  }
  if (!bound) {
    const message = `${at} is ${phaseOf(live) ?? 'Pending'}: waiting for a volume of StorageClass ${wantedClass ?? '(default)'}`;
    return { is: 'progressing', settled: false, reason: 'VolumePending', message, by };
  }
  if (live.metadata.deletionTimestamp !== undefined) {
    const message = `${at} is being deleted, which cannot be undone. Its data will be lost when the Pod that uses it is deleted. Back up the data now`;
    const settled = recorded === live.metadata.uid;
    return { is: 'progressing', settled, stalled: true, reason: 'VolumeTerminating', message, by };
  }
  const uid = live.metadata.uid ?? '';
  const asked = requestOf(live);
  const wish = storedMillis(storage.size) ?? 0n;
  const difference = differenceIn(live, object);
  const additions = additionsIn(live, object);
  const patch =
    difference === undefined
      ? undefined
      : ({
          verb: 'patch',
          type: child.type,
          ref: refOf(live),
          patch: metadataPatch(live, object),
          ...difference,
        } as const);
  const repair = undone(scope, child.type, live, additions, patch);
  const due: Due | undefined =
    wish > (storedMillis(asked) ?? 0n)
      ? {
          verb: 'patch',
          type: Builtin.PersistentVolumeClaim,
          ref: { namespace: scope.namespace, name },
          patch: { metadata: { uid }, spec: { resources: { requests: { storage: String(storage.size) } } } },
          why: `resizing the volume from ${asked ?? 'an unknown size'} to ${storage.size}`,
        }
      : repair.due;
  const accepted = scope.asked('acceptData');
  const isAccepted = isAcceptedIn(accepted, uid);
  const found: Finding = { ...bind(at, by, live), ...repair, ...(due === undefined ? {} : { due }) };
  if (part.isIdentity !== true) {
    if (part.keeps !== undefined && recorded !== undefined && recorded !== uid && !isAccepted) {
      const message =
        `${at} is a new volume (${uid}) that lacks the ${part.keeps} of the previous volume (${recorded}). Restore the files, and then ` +
        `annotate ${scope.kind}/${scope.name} with openstack.k8s.io/accept-data=${uid}=restored. To continue without the files, use the value ${uid}=empty`;
      return { is: 'failed', settled: true, stalled: true, reason: 'VolumeReplaced', message, by };
    }
    const message = `${at} is a new volume (${uid}). The data of the previous volume (${recorded}) is lost`;
    return {
      ...found,
      learned: { volumes: { [part.id]: uid }, ...(isAccepted ? { handledRequests: { acceptData: accepted } } : {}) },
      ...(recorded === undefined || recorded === uid || isAccepted
        ? {}
        : { notes: [{ type: 'Warning', reason: 'VolumeReplaced', message }] }),
    };
  }
  return identified(scope, found, { at, uid, by });
}

/**
 * What is found of data by the identity of its volume: it is that on record, or one that a person has accepted, or another,
 * with which nothing goes on.
 */
export function identified<Spec>(
  scope: Scope<Spec>,
  found: Finding,
  { at, uid, by }: { readonly at: string; readonly uid: string; readonly by: Finding['by'] },
): Finding {
  const recorded = scope.record.dataID;
  const learned = { ...found.learned, dataID: uid };
  const accepted = scope.asked('acceptData');
  // Also where this is the recorded one: resources that use it may remember older data, and wait for the word.
  if (isAcceptedIn(accepted, uid)) {
    const message = `The accept-data annotation confirmed that ${at} (${uid}) is ${accepted?.split(/[=:]/)[1]}. The operator now uses this volume`;
    const note = { type: 'Warning', reason: 'DataAccepted', message } as const;
    return { ...found, learned: { ...learned, handledRequests: { acceptData: accepted } }, notes: [note] };
  }
  if (recorded === undefined || recorded === uid) return { ...found, learned };
  const message =
    `${at} is a new volume (${uid}), not the volume that held the data (${recorded}). Restore a backup, and then annotate this ` +
    `resource with openstack.k8s.io/accept-data=${uid}=restored. To start without the data, use the value ${uid}=empty`;
  return { is: 'failed', settled: false, stalled: true, reason: 'DataReplaced', message, by };
}

function isAcceptedIn(accepted: string | undefined, uid: string): boolean {
  const [said = '', how = ''] = accepted?.split(/[=:]/) ?? [];
  return said === uid && ['restored', 'empty'].includes(how);
}

/**
 * A set makes the claim again that its Pod has lost, from a template that nobody can change: without a proof, but with
 * our marks. That is told of data that are another's by now (`DataReplaced`, `VolumeReplaced`), and needs no adoption.
 */
function isRemade<Spec>(scope: Scope<Spec>, part: VolumePart<Spec>, live: KubeObject, wanted: KubeObject): boolean {
  const known = part.isIdentity === true ? scope.stored?.dataID : scope.stored?.volumes[part.id];
  const { annotations = {}, labels = {}, ownerReferences = [] } = live.metadata;
  const { annotations: ours = {}, labels: marks = {} } = wanted.metadata;
  const isMarked =
    annotations[Annotation.owner] === ours[Annotation.owner] &&
    annotations[Annotation.proof] === undefined &&
    Object.entries(marks).every(([name, value]) => labels[name] === value);
  return known !== undefined && live.metadata.name === wanted.metadata.name && ownerReferences.length === 0 && isMarked;
}

/** An operator for one namespace may not read the classes: then the claim itself tells. */
function isMissing<Spec>({ lookup }: Scope<Spec>, storageClass: string): boolean {
  const ref = { name: storageClass };
  return lookup.get(Builtin.StorageClass, ref) === undefined && !lookup.isUnread(Builtin.StorageClass, ref);
}

/**
 * A set that somebody told to delete its claims controls them, until it is told otherwise again, which is the set's
 * repair: they are ours all the same.
 */
function withoutSet<Spec>(scope: Scope<Spec>, claim: KubeObject | undefined, set = ''): KubeObject | undefined {
  const owner = claim && controllerOf(claim);
  const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: set });
  if (claim === undefined || owner === undefined || live?.metadata.uid !== owner.uid) return claim;
  const { ownerReferences: _, ...metadata } = claim.metadata;
  return { ...claim, metadata };
}

/** One that is to have no Pod makes no claim either, and gets none before that is there. */
function makesPods<Spec>(scope: Scope<Spec>, name: string): boolean {
  const set = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name });
  return set !== undefined && (set['spec'] as { replicas?: number } | undefined)?.replicas !== 0;
}

function hasSet<Spec>(scope: Scope<Spec>, name: string): boolean {
  return scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name }) !== undefined;
}

function bind(at: string, by: Finding['by'], live: KubeObject): Finding {
  const why = whyNotGrown(live);
  if (why !== undefined) {
    const message = `${at} ${why}`;
    return { is: 'progressing', settled: true, stalled: true, reason: 'VolumeResizeFailed', message, by };
  }
  return { is: 'ready', settled: true, reason: 'Bound', message: `${at} is bound`, by };
}

function phaseOf(live: KubeObject | undefined): string | undefined {
  return ((live?.['status'] ?? {}) as ClaimStatus).phase;
}

function requestOf(live: KubeObject): string | undefined {
  return (live['spec'] as { resources?: { requests?: { storage?: string } } } | undefined)?.resources?.requests
    ?.storage;
}
