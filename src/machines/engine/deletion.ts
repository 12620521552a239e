import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import { membersOf, type Child, type Due, type Finding, type Note } from './child.ts';
import { lookAt } from './images.ts';
import type { Kind } from './kind.ts';
import { outlive, parseKey, type Key, type Lesson } from './ledger.ts';
import { fact, fold, type DeletionStep, type Facts, type StepFact } from './machine/facts.ts';
import { controllerOf, isOurs, metadataFor } from './ownership.ts';
import { transferToParent, willBeRecreated } from './recreation.ts';
import { GROUP } from './resource.ts';
import type { Scope } from './scope.ts';
import { storedStatus } from './status/stored.ts';
import type { Referrer, World } from './world.ts';

/** How far a deletion is, and what it has to do. */
export interface Deletion {
  readonly facts: Facts['deletion'];
  readonly dues: Partial<Record<DeletionStep, readonly Due[]>>;
  readonly findings: readonly Finding[];
  readonly notes: readonly Note[];
  readonly lesson?: Lesson;
}

const withPods: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'];

/**
 * What stands between a resource and its end. `Retain` leaves data and everything outside alone. Where only the resource
 * is to go, and not what it stands for, all is left as it is.
 */
export function deletionOf(kind: Kind, scope: Scope<unknown>, world: World): Deletion {
  const live = (child: Child<unknown>) => ownLive(scope, child);
  if (willBeRecreated(kind, scope, world)) return recreating(kind, scope);
  if (isOrphaned(kind, scope)) return orphaning(scope);
  if (world.definitionTerminating) return undefining(kind, scope, live);
  const unreferenced = unreferencedFact(scope, world.referrer);
  const policy = (scope.cr.spec as { deletionPolicy?: string }).deletionPolicy;
  const resources = lastStep(kind, live);
  if (policy !== 'Delete') {
    const kept = fact('done', 'Data is kept because deletionPolicy is Retain');
    return {
      facts: {
        Unreferenced: unreferenced,
        Stopped: migrationFact(kind, scope) ?? gone(resources, 'stopped'),
        CleanedUp: kept,
        Removed: kept,
      },
      dues: { Stopped: resources.flatMap(removal) },
      findings: [],
      notes: [],
    };
  }
  const running = [...resources, ...kind.children.filter((child) => withPods.includes(child.type.kind)).flatMap(live)];
  const cleaning = (kind.plan.cleanUp ?? []).map((child) => lookAt(kind, scope, child));
  const data = kind.children.filter((child) => child.holds === 'data' && child.verb !== 'require').flatMap(live);
  const cleaned = fold(cleaning, undefined);
  const begun = begunJobs(kind, scope, live);
  return {
    facts: {
      Unreferenced: unreferenced,
      Stopped: gone(running, 'stopped'),
      CleanedUp: cleaning.length === 0 ? fact('done', 'This resource needs no cleanup Jobs') : cleaned,
      Removed: gone(data, 'removed'),
    },
    dues: {
      Stopped: running.filter(({ object }) => begun.every(({ job }) => job !== object)).flatMap(removal),
      CleanedUp: cleaning.flatMap(({ due }, index) => (due === undefined ? [] : [undoing(kind, scope, index, due)])),
      Removed: data.flatMap(removal),
    },
    findings: cleaning,
    notes: [],
    lesson: { jobs: Object.fromEntries(begun.map(({ id, key }) => [id, key])) },
  };
}

/** The finalizer stays while a migration runs, so that the MariaDB stays referenced and cannot be deleted (ADR 29). */
function migrationFact(kind: Kind, scope: Scope<unknown>): StepFact | undefined {
  const [pod] = kind.children.flatMap((child) => child.runningMigration?.(scope) ?? []);
  if (pod === undefined) return undefined;
  const by = { kind: 'Pod', name: pod.metadata.name };
  const message = `${scope.kind}/${scope.name} will be deleted when the migration in Pod/${by.name} has finished`;
  return { is: 'working', healthy: false, reason: 'Terminating', message, by };
}

function unreferencedFact(scope: Scope<unknown>, referrer: Referrer | undefined): StepFact {
  if (referrer === undefined) return fact('done', 'No other custom resource refers to the one being deleted');
  const { isTerminating, ...by } = referrer;
  const [self, other] = [`${scope.kind}/${scope.name}`, `${by.kind}/${by.name}`];
  const blocked = { is: 'blocked', healthy: false, reason: 'StillReferenced', by } as const;
  if (isTerminating) return { ...blocked, message: `The deletion of ${self} is waiting until ${other} is deleted` };
  const message =
    `The deletion of ${self} is blocked because ${other} refers to it. Delete ${other} or change its reference. ` +
    `To keep ${self} instead, run kubectl delete --cascade=orphan on it and then apply it again`;
  return { ...blocked, message, stalled: true };
}

/** Releases a resource that its parent recreates. Referrers and the deletion policy do not apply, because nothing is removed. */
function recreating(kind: Kind, scope: Scope<unknown>): Deletion {
  const { cr } = scope;
  const parent = controllerOf(cr);
  const because = `${parent?.kind}/${parent?.name} recreates ${scope.kind}/${scope.name}`;
  // In a foreground deletion, the garbage collector is already deleting the objects.
  const isForeground = cr.metadata.finalizers?.includes('foregroundDeletion') === true;
  const owned = isForeground ? [] : madeBy(kind, scope).filter(({ object }) => controllerOf(object) !== undefined);
  const message = `${because} and keeps its data. To remove this custom resource permanently, change or delete the control plane`;
  return {
    facts: leaving(owned.length === 0 ? fact('done', because) : fact('working', because), because),
    dues: { Stopped: owned.map(({ type, object }) => transferToParent(cr, type, object)) },
    findings: [],
    notes: [{ type: 'Normal', reason: 'Recreating', message }],
  };
}

/** All steps at once: nothing is taken away. */
function leaving(stopped: StepFact, because: string): Facts['deletion'] {
  const left = fact('done', because);
  return { Unreferenced: left, Stopped: stopped, CleanedUp: left, Removed: left };
}

/**
 * Deleted with `--cascade=orphan`: the garbage collector takes the owner references off what was made, and then its
 * finalizer off the resource. Who comes later knows it by the former.
 */
function isOrphaned(kind: Kind, scope: Scope<unknown>): boolean {
  if (scope.cr.metadata.finalizers?.includes('orphan') === true) return true;
  const made = madeBy(kind, scope);
  return made.length > 0 && made.every(({ object }) => controllerOf(object) === undefined);
}

function orphaning(scope: Scope<unknown>): Deletion {
  const because = `${scope.kind}/${scope.name} is being deleted with --cascade=orphan`;
  const message = `${because}. Its workloads keep running and its data is kept. A new ${scope.kind} with the same name re-adopts them`;
  const note: Note = { type: 'Normal', reason: 'Orphaned', message };
  return { facts: leaving(fact('done', because), because), dues: {}, findings: [], notes: [note] };
}

/**
 * The definition of the kind is being deleted, as an uninstall does it: that is no word about the cloud. What was made
 * loses its owner, lest it go with it, and is taken back when the definition and the resource are there again.
 */
function undefining(kind: Kind, scope: Scope<unknown>, live: (child: Child<unknown>) => Own[]): Deletion {
  const name = `${kind.type.plural}.${GROUP}`;
  const because = `CustomResourceDefinition/${name} is being deleted`;
  const made = kind.children.flatMap(live).filter(({ object }) => controllerOf(object) !== undefined);
  const [first] = made;
  const stopped: StepFact =
    first === undefined
      ? fact('done', because)
      : {
          is: 'working',
          healthy: false,
          reason: 'CRDDeleted',
          message: `Removing the owner reference from ${first.object.kind}/${first.object.metadata.name} so that it is not garbage collected`,
          by: { kind: first.object.kind, name: first.object.metadata.name },
        };
  const message =
    `${because}, which deletes every ${scope.kind} resource. The workloads and data of this custom resource are kept. ` +
    'To manage them again, reapply the CRD and then the custom resource';
  return {
    facts: leaving(stopped, because),
    dues: { Stopped: made.map((one) => released(one, because)) },
    findings: [],
    notes: [{ type: 'Warning', reason: 'CRDDeleted', message }],
  };
}

/** Takes our owner reference off, so that the object outlives the resource. */
function released({ type, object }: Own, why: string): Due {
  const { uid, resourceVersion, ownerReferences = [] } = object.metadata;
  const others = ownerReferences.filter(({ controller }) => controller !== true);
  const patch = { metadata: { uid, resourceVersion, ownerReferences: others } };
  return {
    verb: 'patch',
    type,
    ref: refOf(object),
    patch,
    why: `owner reference removed to keep the object, because ${why}`,
  };
}

/** What is there of what a resource made and can make again. */
export function madeBy(kind: Kind, scope: Scope<unknown>): readonly Own[] {
  return kind.children
    .filter(({ holds }) => holds !== 'data')
    .flatMap((child) => ownLive(scope, child))
    .filter(({ object }) => object.metadata.deletionTimestamp === undefined);
}

/**
 * Jobs whose work has to be undone and that are not on record: what was begun may have been done. Nothing else tells of
 * them once they are gone, so they are put on record first.
 */
function begunJobs(kind: Kind, scope: Scope<unknown>, live: (child: Child<unknown>) => Own[]) {
  return (kind.plan.cleanUp ?? []).flatMap(({ undoes }) => {
    const child = kind.children.find(({ id }) => id === undoes);
    if (undoes === undefined || child === undefined || scope.record.jobs[undoes] !== undefined) return [];
    return live(child).map(({ object: job }) => ({
      id: undoes,
      job,
      key: parseKey(job.metadata.annotations?.[Annotation.key]) ?? {},
    }));
  });
}

/**
 * Once a clean-up is begun, what it undoes is on record as done no more: a deletion may be broken off, and a resource of
 * this name may be made again before all of its data is gone.
 */
function undoing(kind: Kind, scope: Scope<unknown>, index: number, due: Due): Due {
  const made = kind.plan.cleanUp?.[index]?.undoes;
  if (due.verb !== 'create' || made === undefined) return due;
  const isOn = (key: Key): boolean => 'database' in key && 'database' in (scope.record.jobs[made] ?? {});
  const undone = Object.entries(scope.record.jobs).filter(([id, key]) => id === made || isOn(key));
  return { ...due, noted: { jobs: Object.fromEntries(undone.map(([id, key]) => [id, outlive(key)])) } };
}

/** An object of ours with its type. */
export interface Own {
  readonly type: ResourceType;
  readonly object: KubeObject;
  /** Of a resource: the `deletionPolicy` that it goes by. */
  readonly policy?: string;
}

/** Resources that this one made: those of the last step that has any. They go in the reverse of the order they came in. */
function lastStep(kind: Kind, live: (child: Child<unknown>) => Own[]): readonly Own[] {
  return (
    Object.values(kind.plan.steps)
      .map((step) => step.apply.filter(({ type }) => type.group === GROUP).flatMap(live))
      .findLast((found) => found.length > 0) ?? []
  );
}

function ownLive(scope: Scope<unknown>, child: Child<unknown>): Own[] {
  return membersOf([child], scope).flatMap((one) => {
    const object = scope.lookup.get(one.type, { namespace: scope.namespace, name: one.nameIn(scope) });
    if (object === undefined) return [];
    const wanted = { apiVersion: '', kind: one.type.kind, metadata: metadataFor(scope, one, one.id) };
    const isOwn = isOurs(scope, one, object, wanted) || one.isRemade?.(scope, object) === true;
    const policy = one.policyIn?.(scope);
    return isOwn ? [{ type: one.type, object, ...(policy === undefined ? {} : { policy }) }] : [];
  });
}

function hasStalledDeletion({ type, object }: Own): boolean {
  const status = type.group === GROUP ? storedStatus(object) : undefined;
  const isStalled = status?.conditions.some((one) => one.type === 'Stalled' && one.status === 'True') === true;
  return isStalled && status.state.startsWith('Deleting');
}

function gone(remaining: readonly Own[], verb: string): StepFact {
  const stalled = remaining.find(hasStalledDeletion);
  const first = stalled ?? remaining[0];
  if (first === undefined) return fact('done', `All affected objects have been ${verb}`);
  const by = { kind: first.object.kind, name: first.object.metadata.name };
  const waitsFor = (first.object['status'] as { waitingFor?: unknown } | undefined)?.waitingFor;
  const why = first.type.group === GROUP && typeof waitsFor === 'string' ? `: ${waitsFor}` : '';
  const message = `Waiting for ${by.kind}/${by.name} to be deleted${why}`;
  return { is: 'working', healthy: false, reason: 'Terminating', message, by, ...(stalled && { stalled: true }) };
}

function removal({ type, object, policy }: Own): Due[] {
  // It may have been written while nothing was passed on, or after the deletion had begun.
  if (policy !== undefined && (object['spec'] as { deletionPolicy?: string }).deletionPolicy !== policy) {
    const patch = { metadata: { uid: object.metadata.uid }, spec: { deletionPolicy: policy } };
    const why = `deletionPolicy set to ${policy} to match the parent resource, which is being deleted`;
    return [{ verb: 'patch', type, ref: refOf(object), patch, why }];
  }
  if (object.metadata.deletionTimestamp !== undefined) return [];
  const isResource = type.group === GROUP;
  return [
    {
      verb: 'delete',
      type,
      ref: refOf(object),
      uid: object.metadata.uid ?? '',
      // A resource that is deleted in the foreground loses the Jobs that clean up after it.
      propagation: isResource ? 'Background' : 'Foreground',
      why: isResource
        ? 'deleted because its parent custom resource is being deleted'
        : 'deleted because its owner is being deleted with deletionPolicy Delete',
    },
  ];
}
