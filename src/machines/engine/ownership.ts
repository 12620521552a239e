import { apiVersionOf, type KubeObject, type ObjectMeta } from '../../kube/object.ts';
import { Annotation, keptByOthers, Label, MANAGED_BY } from './annotations.ts';
import type { Child, Finding } from './child.ts';
import { isKnown, provesOther, proofOf } from './proof.ts';
import { GROUP, VERSION } from './resource.ts';
import type { Scope, UnreadView } from './scope.ts';
import { storedLedger } from './status/stored.ts';

type Named<Spec> = Pick<Child<Spec>, 'id' | 'type' | 'holds' | 'nameIn'>;

/**
 * Name, labels, proof and ownership of a child. What can be made again has a controller owner reference; what holds data
 * has none, so that it outlives its owner. Both bear the proof of this operator, which is over names and not over uids:
 * what was orphaned, kept or restored is still known for ours, and what somebody else put there is not.
 */
export function metadataFor<Spec>(
  scope: Scope<Spec>,
  child: Named<Spec>,
  component: string,
  annotations: Readonly<Record<string, string>> = {},
): ObjectMeta {
  const name = child.nameIn(scope);
  const labels = { ...selectorFor(scope, component), [Label.managedBy]: MANAGED_BY };
  const proof = proofOf(scope, child.type.kind, name);
  const common = {
    name,
    namespace: scope.namespace,
    labels,
    annotations: {
      ...annotations,
      [Annotation.owner]: `${scope.kind}/${scope.name}`,
      [Annotation.proof]: proof,
    },
  };
  if (child.holds === 'data') return { ...common, annotations: { ...keptByOthers, ...common.annotations } };
  return {
    ...common,
    labels: { ...labels, [Label.notBackedUp]: 'true' },
    ownerReferences: [
      {
        apiVersion: `${GROUP}/${VERSION}`,
        kind: scope.kind,
        name: scope.name,
        uid: scope.cr.metadata.uid ?? '',
        // mutation-site: owner-is-not-controller
        controller: true,
        blockOwnerDeletion: true,
      },
    ],
  };
}

/** The labels that never change: what selectors use. */
export function selectorFor(scope: { kind: string; name: string }, component: string): Record<string, string> {
  return {
    [Label.name]: scope.kind.toLowerCase(),
    [Label.instance]: scope.name,
    [Label.component]: component,
  };
}

/** Whether `live` is the object that `wanted` describes: it is controlled by our resource, or by nobody and bears our proof. */
export function isOwn(live: KubeObject, wanted: KubeObject): boolean {
  const controller = controllerOf(live);
  if (controller !== undefined) return controller.uid === wanted.metadata.ownerReferences?.[0]?.uid;
  const proof = wanted.metadata.annotations?.[Annotation.proof];
  return proof !== undefined && live.metadata.annotations?.[Annotation.proof] === proof;
}

/** The owner that controls it. */
export function controllerOf(live: KubeObject) {
  return live.metadata.ownerReferences?.find((reference) => reference.controller === true);
}

/** Whether it is ours, or was: what lacks its proof gets it as any difference is mended. */
export function isOurs<Spec>(
  scope: Scope<Spec>,
  child: Pick<Child<Spec>, 'id' | 'holds'>,
  live: KubeObject,
  wanted: KubeObject,
): boolean {
  if (isOwn(live, wanted)) return true;
  if (controllerOf(live) !== undefined || isOfLiving(scope, live) !== undefined) return false;
  if (isAdopted(scope.cr, live)) return true;
  return child.holds === 'data' && !provesOther(live, wanted) && isKnown(scope.stored, child.id, live);
}

/**
 * Whether a Secret that is to be read is what a resource of ours keeps there, this one or another: whoever puts one of that
 * name there first chooses no password.
 */
export function isBelieved<Spec>(scope: Scope<Spec>, live: KubeObject, of = `${scope.kind}/${scope.name}`): boolean {
  const { name, annotations = {} } = live.metadata;
  const [kind = '', owner = ''] = of.split('/');
  if (controllerOf(live) !== undefined || isOfLiving(scope, live, of) !== undefined) return false;
  const { prove, namespace } = scope;
  const proof = proofOf({ prove, namespace, kind, name: owner }, live.kind, name);
  if (annotations[Annotation.proof] === proof) return true;
  const isOwner = kind === scope.kind && owner === scope.name;
  const cr = isOwner ? scope.cr : scope.resource(kind, owner);
  if (cr === undefined) return false;
  if (isAdopted(cr, live)) return true;
  const stored = isOwner ? scope.stored : storedLedger(cr);
  const isOther = provesOther(live, { ...live, metadata: { name, annotations: { [Annotation.proof]: proof } } });
  return !isOther && isKnown(stored, name.slice(owner.length + 1), live);
}

/** The other resource of ours that it is proven to be of, where that is there: nobody takes it over from that one. */
function isOfLiving<Spec>(
  scope: Scope<Spec>,
  live: KubeObject,
  but = `${scope.kind}/${scope.name}`,
): string | undefined {
  const owner = live.metadata.annotations?.[Annotation.owner] ?? '';
  const [kind = '', name = ''] = owner.split('/');
  if (owner === but || scope.resource(kind, name) === undefined) return undefined;
  const { prove, namespace } = scope;
  const proof = proofOf({ prove, namespace, kind, name }, live.kind, live.metadata.name);
  return live.metadata.annotations?.[Annotation.proof] === proof ? owner : undefined;
}

/** Whether an object of this name is there, and ours. */
export function hasOwn<Spec>(
  scope: Scope<Spec>,
  { name, ...part }: Pick<Child<Spec>, 'id' | 'type' | 'holds'> & { readonly name: string },
): boolean {
  const live = scope.lookup.get(part.type, { namespace: scope.namespace, name });
  return live !== undefined && isOurs(scope, part, live, objectFor(scope, { ...part, nameIn: () => name }, part.id));
}

/** Why a child cannot be had, because what has its name is not ours, or cannot be read; undefined where it can. */
export function conflictWith<Spec>(
  scope: Scope<Spec>,
  child: Pick<Child<Spec>, 'id' | 'holds'>,
  live: KubeObject,
  wanted: KubeObject,
): Finding | undefined {
  const by = { kind: live.kind, name: live.metadata.name };
  if (isOurs(scope, child, live, wanted)) return tooLarge(live as Partial<UnreadView>, by);
  const controller = controllerOf(live);
  const isEarlier =
    controller?.kind === scope.kind &&
    controller.name === scope.name &&
    live.metadata.annotations?.[Annotation.proof] === wanted.metadata.annotations?.[Annotation.proof];
  if (isEarlier) {
    const message = `${by.kind}/${by.name} belongs to a deleted ${scope.kind}/${scope.name}. Waiting for Kubernetes to garbage collect it`;
    return { is: 'absent', settled: false, reason: 'Terminating', message, by };
  }
  const living = isOfLiving(scope, live);
  const message =
    living === undefined
      ? strangerMessage(live, wanted)
      : `${by.kind}/${by.name} already exists and belongs to ${living}. Use a different name for this custom resource`;
  return { is: 'failed', settled: false, stalled: true, reason: 'NameConflict', message, by };
}

/** What is there stays as it is: nobody can say whether it is as wanted. */
function tooLarge({ unreadBytes }: Partial<UnreadView>, by: { kind: string; name: string }): Finding | undefined {
  if (unreadBytes === undefined) return undefined;
  const message =
    `${by.kind}/${by.name} is too large for the operator to read (${Math.ceil(unreadBytes / 1024)} KiB). ` +
    'Remove the content that another user or tool added to it, or delete the object so that the operator recreates it';
  return { is: 'failed', settled: true, stalled: true, reason: 'TooLarge', message, by };
}

/**
 * Whether both sides ask that this object be taken over: the resource by its kind, name and uid, and the object by the name
 * of the resource. Who may change resources alone is not to get by the operator's rights what he has none on.
 */
export function isAdopted(cr: KubeObject, live: KubeObject): boolean {
  const asked = cr.metadata.annotations?.[Annotation.adopt] ?? '';
  const { name, uid = '', annotations } = live.metadata;
  const isHandedOver = annotations?.[Annotation.allowAdoptionBy] === `${cr.kind}/${cr.metadata.name}`;
  return isHandedOver && uid !== '' && asked.split(/[\s,]+/).includes(`${live.kind}/${name}=${uid}`);
}

/** What stands in the way, and what a person can do. */
export function strangerMessage(live: KubeObject, wanted: KubeObject): string {
  const { kind } = live;
  const { name, uid = '' } = live.metadata;
  const at = `${kind}/${name}`;
  const owner = controllerOf(live);
  const otherwise = 'delete or rename the existing object, or use a different name for this custom resource';
  if (owner !== undefined)
    return `${at} already exists and belongs to ${owner.kind}/${owner.name}. Use a different name for this custom resource, or delete ${owner.kind}/${owner.name} first`;
  const adopt =
    `To adopt it, run kubectl openstack adopt, or annotate this custom resource with ${Annotation.adopt}: ${at}=${uid} ` +
    `and ${at} with ${Annotation.allowAdoptionBy}: ${wanted.metadata.annotations?.[Annotation.owner] ?? ''}`;
  const proof = live.metadata.annotations?.[Annotation.proof];
  if (proof === undefined || provesOther(live, wanted)) {
    return `${at} already exists and has no valid ownership signature (the annotation that proves that the operator created it for this custom resource). ${adopt}. Otherwise, ${otherwise}`;
  }
  return `${at} was signed with a different key than this operator uses to mark its objects. Either another operator created it, or this operator's digest key Secret was lost. ${adopt}. Otherwise, ${otherwise}`;
}

/** apiVersion, kind and metadata of a child, ready for its spec. */
export function objectFor<Spec>(
  scope: Scope<Spec>,
  child: Named<Spec>,
  component: string,
  annotations?: Readonly<Record<string, string>>,
): KubeObject {
  return {
    apiVersion: apiVersionOf(child.type),
    kind: child.type.kind,
    metadata: metadataFor(scope, child, component, annotations),
  };
}

/**
 * A merge patch that gives an object that is there the metadata by which it is ours. Not an apply: to leave out the
 * content of what was applied before is to ask for its removal.
 */
export function metadataPatch(live: KubeObject, wanted: KubeObject): object {
  const { labels, annotations, ownerReferences: owners = [] } = wanted.metadata;
  const others = (live.metadata.ownerReferences ?? []).filter(({ uid }) => owners.every((owner) => owner.uid !== uid));
  const ownerReferences = owners.length === 0 ? {} : { ownerReferences: [...others, ...owners] };
  return { metadata: { uid: live.metadata.uid, labels, annotations, ...ownerReferences } };
}
