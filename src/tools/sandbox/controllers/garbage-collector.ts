import type { KubeObject, OwnerReference, ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { FOREGROUND_DELETION_FINALIZER, ORPHAN_FINALIZER } from '../api/deletion.ts';
import { SimulatedController } from './controller.ts';
import { isTerminating } from './pods.ts';

/**
 * Starts the garbage collector. It deletes objects whose owners no longer exist, and implements foreground and orphan
 * deletion. Its queue keys are UIDs.
 */
export function startGarbageCollector(api: SandboxApi, delayMs: () => number): SimulatedController {
  const absentOwners = new AbsentOwnerCache();
  return new SimulatedController({ api, delayMs, reconcile: (uid) => collect(api, absentOwners, uid) }).on(
    undefined,
    ({ type, object, previous }) => {
      const uid = uidOf(object);
      const { ownerReferences = [], finalizers, deletionTimestamp } = object.metadata;
      const before = previous?.metadata;
      if (type === 'DELETED') {
        absentOwners.add(uid);
        return [...terminatingOwnerUids(api, before?.ownerReferences), ...api.store.dependents(uid).map(uidOf)];
      }
      const keys: string[] = [];
      if (before?.ownerReferences !== object.metadata.ownerReferences) {
        keys.push(...terminatingOwnerUids(api, before?.ownerReferences));
        if (ownerReferences.some((owner) => classifyOwner(api, absentOwners, object, owner) !== 'solid'))
          keys.push(uid);
      }
      if (
        deletionTimestamp !== undefined &&
        (before?.deletionTimestamp === undefined || before.finalizers !== finalizers)
      ) {
        keys.push(uid);
        if (hasForegroundFinalizer(object)) keys.push(...api.store.dependents(uid).map(uidOf));
      }
      return keys;
    },
  );
}

/** Remembers the UIDs of the 500 most recently deleted objects, like the cache of the real garbage collector. */
class AbsentOwnerCache {
  readonly #uids = new Set<string>();

  add(uid: string): void {
    this.#uids.add(uid);
    const [oldest = ''] = this.#uids;
    if (this.#uids.size > 500) this.#uids.delete(oldest);
  }

  has(uid: string): boolean {
    return this.#uids.has(uid);
  }
}

function collect(api: SandboxApi, absentOwners: AbsentOwnerCache, uid: string): void {
  const object = api.store.byUid(uid);
  if (object === undefined) return;
  const type = api.registry.byKind(object.apiVersion, object.kind);
  if (type === undefined) return;
  if (isTerminating(object)) {
    if (hasForegroundFinalizer(object)) finishForegroundDeletion(api, absentOwners, type, object);
    else if (object.metadata.finalizers?.includes(ORPHAN_FINALIZER) === true) orphanDependents(api, type, object);
    return;
  }
  const owners = object.metadata.ownerReferences ?? [];
  if (owners.length === 0) return;
  const states = owners.map((owner) => classifyOwner(api, absentOwners, object, owner));
  if (states.includes('solid')) {
    const solid = owners.filter((_, i) => states[i] === 'solid');
    if (solid.length < owners.length) setOwnerReferences(api, type, object, solid);
    return;
  }
  const preconditions = { uid };
  if (states.includes('waiting') && api.store.dependents(uid).length > 0) {
    // Break a possible ownership cycle if a dependent is already in foreground deletion. Clear `blockOwnerDeletion` on
    // this object's owner references, so that the deletions cannot deadlock.
    if (api.store.dependents(uid).some((dependent) => isTerminating(dependent) && hasForegroundFinalizer(dependent))) {
      const nonBlocking = owners.map((owner) => ({ ...owner, blockOwnerDeletion: false }));
      setOwnerReferences(api, type, object, nonBlocking);
    }
    api.delete(type, object.metadata, { preconditions, propagationPolicy: 'Foreground' });
    return;
  }
  const policy = object.metadata.finalizers?.includes(ORPHAN_FINALIZER) === true ? 'Orphan' : 'Background';
  api.delete(type, object.metadata, { preconditions, propagationPolicy: policy });
}

/**
 * Classifies an owner reference. `solid`: the owner exists. `waiting`: the owner is in foreground deletion. `absent`:
 * no object has the referenced name and UID.
 */
function classifyOwner(
  api: SandboxApi,
  absentOwners: AbsentOwnerCache,
  object: KubeObject,
  owner: OwnerReference,
): 'solid' | 'waiting' | 'absent' {
  const type = api.registry.byKind(owner.apiVersion, owner.kind);
  // An owner of an unknown kind cannot be fetched, for example after its CRD was deleted. Like the real garbage
  // collector, assume that such an owner exists unless its deletion was observed.
  if (type === undefined) return absentOwners.has(owner.uid) ? 'absent' : 'solid';
  const liveOwner = api.find(type, { name: owner.name, namespace: object.metadata.namespace ?? '' });
  if (liveOwner?.metadata.uid !== owner.uid) return 'absent';
  return isTerminating(liveOwner) && hasForegroundFinalizer(liveOwner) ? 'waiting' : 'solid';
}

function finishForegroundDeletion(
  api: SandboxApi,
  absentOwners: AbsentOwnerCache,
  type: ResourceType,
  object: KubeObject,
): void {
  const { uid = '' } = object.metadata;
  const blocking = api.store.dependents(uid).filter((dependent) => blocksOwnerDeletion(dependent, uid));
  if (blocking.length === 0) {
    removeObjectFinalizer(api, type, object, FOREGROUND_DELETION_FINALIZER);
    return;
  }
  for (const dependent of blocking) if (!isTerminating(dependent)) collect(api, absentOwners, uidOf(dependent));
}

function orphanDependents(api: SandboxApi, type: ResourceType, object: KubeObject): void {
  const { uid = '' } = object.metadata;
  for (const dependent of api.store.dependents(uid)) {
    const dependentType = api.registry.byKind(dependent.apiVersion, dependent.kind);
    const remaining = (dependent.metadata.ownerReferences ?? []).filter((owner) => owner.uid !== uid);
    if (dependentType !== undefined) setOwnerReferences(api, dependentType, dependent, remaining);
  }
  removeObjectFinalizer(api, type, object, ORPHAN_FINALIZER);
}

function setOwnerReferences(
  api: SandboxApi,
  type: ResourceType,
  object: KubeObject,
  ownerReferences: OwnerReference[],
): void {
  api.update(type, object.metadata, (live) => ({ ...live, metadata: { ...live.metadata, ownerReferences } }));
}

export function removeObjectFinalizer(
  api: SandboxApi,
  type: ResourceType,
  object: KubeObject,
  finalizer: string,
): void {
  api.update(type, object.metadata, (live) => ({
    ...live,
    metadata: { ...live.metadata, finalizers: (live.metadata.finalizers ?? []).filter((item) => item !== finalizer) },
  }));
}

function blocksOwnerDeletion(dependent: KubeObject, uid: string): boolean {
  return (
    dependent.metadata.ownerReferences?.some((owner) => owner.uid === uid && owner.blockOwnerDeletion === true) === true
  );
}

/**
 * Returns the UIDs of the terminating owners in `owners`. Such an owner may be waiting for a dependent. The garbage
 * collector must therefore check the owner again when the dependent changes.
 */
function terminatingOwnerUids(api: SandboxApi, owners: readonly OwnerReference[] = []): string[] {
  return owners.flatMap(({ uid }) => (isTerminating(api.store.byUid(uid)) ? [uid] : []));
}

function hasForegroundFinalizer(object: KubeObject): boolean {
  return object.metadata.finalizers?.includes(FOREGROUND_DELETION_FINALIZER) === true;
}

function uidOf(object: KubeObject): string {
  return object.metadata.uid ?? '';
}
