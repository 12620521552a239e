import { apiVersionOf, type KubeObject, type ObjectMeta } from '../../kube/object.ts';
import { pruneProtectionAnnotations, Label } from './annotations.ts';
import type { ManagedResource, ResourceObservation } from './managed-resource.ts';
import { isRecordedInStatus, isSignedForOtherObject, ownershipSignature, readSignature } from './signature.ts';
import type { RenderContext, OversizedObject } from './render-context.ts';
import { readStatusCheckpoint } from './status/stored-status.ts';
import type { OperatorDefinition } from './operator-definition.ts';

type ResourceIdentity<Spec> = Pick<ManagedResource<Spec>, 'id' | 'type' | 'retain' | 'name'>;

/**
 * Returns the name, labels, ownership signature and owner reference for an object that a custom resource manages.
 *
 * Every object is signed. The signature covers names instead of UIDs, so it stays valid after the object is orphaned,
 * retained or restored. An object that holds data gets no owner reference, so that it outlives its owner. Any other
 * object gets a controller reference.
 */
export function buildManagedMetadata<Spec>(
  scope: RenderContext<Spec>,
  managed: ResourceIdentity<Spec>,
  component: string,
  annotations: Readonly<Record<string, string>> = {},
): ObjectMeta {
  const name = managed.name(scope);
  const labels = { ...selectorLabels(scope, component), [Label.managedBy]: scope.operator.name };
  const signature = ownershipSignature(scope, managed.type.kind, name);
  const common = {
    name,
    namespace: scope.namespace,
    labels,
    annotations: {
      ...annotations,
      [scope.operator.annotations.owner]: `${scope.kind}/${scope.name}`,
      [scope.operator.annotations.signature]: signature,
    },
  };
  if (managed.retain) {
    const version = { [scope.operator.annotations.stateVersion]: String(scope.operator.stateVersion) };
    return { ...common, annotations: { ...pruneProtectionAnnotations, ...common.annotations, ...version } };
  }
  return {
    ...common,
    labels: { ...labels, [Label.notBackedUp]: 'true' },
    ownerReferences: [
      {
        apiVersion: `${scope.operator.group}/${scope.operator.version}`,
        kind: scope.kind,
        name: scope.name,
        uid: scope.cr.metadata.uid ?? '',
        controller: true,
        blockOwnerDeletion: true,
      },
    ],
  };
}

/** Returns the immutable labels that selectors use to match a component. */
export function selectorLabels(scope: { kind: string; name: string }, component: string): Record<string, string> {
  return {
    [Label.name]: scope.kind.toLowerCase(),
    [Label.instance]: scope.name,
    [Label.component]: component,
  };
}

/** Returns true if `live` has the same controller as `desired`, or has no controller and the same signature. */
export function isOwned(operator: OperatorDefinition, live: KubeObject, desired: KubeObject): boolean {
  const controller = getControllerRef(live);
  if (controller !== undefined) return controller.uid === desired.metadata.ownerReferences?.[0]?.uid;
  const signature = readSignature(operator, desired);
  return signature !== undefined && readSignature(operator, live) === signature;
}

/** Returns the owner reference that has `controller: true`, if there is one. */
export function getControllerRef(live: KubeObject) {
  return live.metadata.ownerReferences?.find((reference) => reference.controller === true);
}

/**
 * Returns true if the custom resource owns the object or may adopt it. If the object lacks the ownership signature,
 * drift correction adds it later.
 */
export function isOwnedOrAdoptable<Spec>(
  scope: RenderContext<Spec>,
  managed: Pick<ManagedResource<Spec>, 'id' | 'retain'>,
  live: KubeObject,
  desired: KubeObject,
): boolean {
  if (isOwned(scope.operator, live, desired)) return true;
  if (getControllerRef(live) !== undefined || findOtherLiveOwner(scope, live) !== undefined) return false;
  if (isAdoptionAuthorized(scope.operator, scope.cr, live)) return true;
  return (
    managed.retain &&
    !isSignedForOtherObject(scope.operator, live, readSignature(scope.operator, desired)) &&
    isRecordedInStatus(scope.operator, scope.statusCheckpoint, managed.id, live)
  );
}

/**
 * Returns true if a Secret belongs to `expectedOwner` (`Kind/name`), which defaults to the current custom resource.
 * This prevents a user from choosing a password by creating the Secret before the operator does.
 */
export function isTrustedSecret<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  expectedOwner = `${scope.kind}/${scope.name}`,
): boolean {
  const { name, annotations = {} } = live.metadata;
  const [kind = '', owner = ''] = expectedOwner.split('/');
  // Only a Secret that is not retained has a controller. It must still have the signature.
  const controller = getControllerRef(live);
  if (controller !== undefined && (controller.kind !== kind || controller.name !== owner)) return false;
  if (findOtherLiveOwner(scope, live, expectedOwner) !== undefined) return false;
  const { sign, namespace } = scope;
  const signature = ownershipSignature({ sign, namespace, kind, name: owner }, live.kind, name);
  if (annotations[scope.operator.annotations.signature] === signature) return true;
  if (controller !== undefined) return false;
  const isOwner = kind === scope.kind && owner === scope.name;
  const cr = isOwner ? scope.cr : scope.getCustomResource(kind, owner);
  if (cr === undefined) return false;
  if (isAdoptionAuthorized(scope.operator, cr, live)) return true;
  const stored = isOwner ? scope.statusCheckpoint : readStatusCheckpoint(cr);
  const isSignedForOther = isSignedForOtherObject(scope.operator, live, signature);
  return !isSignedForOther && isRecordedInStatus(scope.operator, stored, name.slice(owner.length + 1), live);
}

/**
 * Returns another existing custom resource (`Kind/name`) that owns the object, according to the ownership signature.
 * Such an object can never be adopted.
 */
function findOtherLiveOwner<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  excludedOwner = `${scope.kind}/${scope.name}`,
): string | undefined {
  const owner = live.metadata.annotations?.[scope.operator.annotations.owner] ?? '';
  const [kind = '', name = ''] = owner.split('/');
  if (owner === excludedOwner || scope.getCustomResource(kind, name) === undefined) return undefined;
  const { sign, namespace } = scope;
  const signature = ownershipSignature({ sign, namespace, kind, name }, live.kind, live.metadata.name);
  return readSignature(scope.operator, live) === signature ? owner : undefined;
}

/** Returns true if an object with this name exists and is owned or adoptable. */
export function ownedObjectExists<Spec>(
  scope: RenderContext<Spec>,
  { name, ...identity }: Pick<ManagedResource<Spec>, 'id' | 'type' | 'retain'> & { readonly name: string },
): boolean {
  const live = scope.lookup.get(identity.type, { namespace: scope.namespace, name });
  return (
    live !== undefined &&
    isOwnedOrAdoptable(scope, identity, live, buildManagedObject(scope, { ...identity, name: () => name }, identity.id))
  );
}

/**
 * Returns an observation that reports an unowned or oversized live object. Returns undefined if the operator can manage
 * the object.
 */
export function findOwnershipConflict<Spec>(
  scope: RenderContext<Spec>,
  managed: Pick<ManagedResource<Spec>, 'id' | 'retain'>,
  live: KubeObject,
  desired: KubeObject,
): ResourceObservation | undefined {
  const involvedObject = { kind: live.kind, name: live.metadata.name };
  if (isOwnedOrAdoptable(scope, managed, live, desired))
    return observeOversized(live as Partial<OversizedObject>, involvedObject);
  const controller = getControllerRef(live);
  const isSameSignature = readSignature(scope.operator, live) === readSignature(scope.operator, desired);
  const belongsToPredecessor = controller?.kind === scope.kind && controller.name === scope.name && isSameSignature;
  if (belongsToPredecessor) {
    const message = `${involvedObject.kind}/${involvedObject.name} belongs to a deleted ${scope.kind} that was also named ${scope.name}. The operator recreates the object after Kubernetes has garbage collected it`;
    return { health: 'absent', completed: false, reason: 'Terminating', message, involvedObject };
  }
  const otherOwner = findOtherLiveOwner(scope, live);
  const message =
    otherOwner === undefined
      ? unownedObjectMessage(scope.operator, live, desired)
      : `${involvedObject.kind}/${involvedObject.name} already exists and belongs to ${otherOwner}. Use a different name for this custom resource`;
  return { health: 'failed', completed: false, stalled: true, reason: 'NameConflict', message, involvedObject };
}

/**
 * Returns the observation for an object that exceeds the operator's size limit for reading. The object is left
 * unchanged, because it cannot be compared with the desired state.
 */
function observeOversized(
  { unreadBytes }: Partial<OversizedObject>,
  involvedObject: { kind: string; name: string },
): ResourceObservation | undefined {
  if (unreadBytes === undefined) return undefined;
  const size = Math.ceil(unreadBytes / 1024);
  const message =
    `${involvedObject.kind}/${involvedObject.name} is too large for the operator to read (${size} KiB). ` +
    'Remove any large data or annotations that were added to the object, or delete the object so that the operator recreates it';
  return { health: 'failed', completed: true, stalled: true, reason: 'TooLarge', message, involvedObject };
}

/**
 * Returns true if annotations on both sides allow the adoption. The custom resource must list the object's kind, name
 * and UID. The object must name the custom resource. Permission to edit custom resources is therefore not enough to
 * take over other objects.
 */
export function isAdoptionAuthorized(operator: OperatorDefinition, cr: KubeObject, live: KubeObject): boolean {
  const requested = cr.metadata.annotations?.[operator.annotations.adopt] ?? '';
  const { name, uid = '', annotations } = live.metadata;
  const isAllowedByObject = annotations?.[operator.annotations.allowAdoptionBy] === `${cr.kind}/${cr.metadata.name}`;
  return isAllowedByObject && uid !== '' && requested.split(/[\s,]+/).includes(`${live.kind}/${name}=${uid}`);
}

/** Returns the message for a name conflict with an unowned object, including the ways to resolve it. */
export function unownedObjectMessage(operator: OperatorDefinition, live: KubeObject, desired: KubeObject): string {
  const { kind } = live;
  const { name, uid = '' } = live.metadata;
  const objectName = `${kind}/${name}`;
  const owner = getControllerRef(live);
  if (owner !== undefined)
    return `${objectName} already exists and belongs to ${owner.kind}/${owner.name}. Use a different name for this custom resource, or delete ${owner.kind}/${owner.name} first`;
  const adoptAnnotation = `${operator.annotations.adopt}: ${objectName}=${uid}`;
  const consentAnnotation = `${operator.annotations.allowAdoptionBy}: ${desired.metadata.annotations?.[operator.annotations.owner] ?? ''}`;
  const annotate = operator.plugin === undefined ? 'annotate' : `run ${operator.plugin} adopt. The command annotates`;
  const advice =
    `To let the operator manage ${objectName}, ${annotate} this custom resource with '${adoptAnnotation}' and ${objectName} with '${consentAnnotation}'. ` +
    'Alternatively, delete the object (which destroys any data in it), or use a different name for this custom resource';
  const signature = readSignature(operator, live);
  if (signature === undefined || isSignedForOtherObject(operator, live, readSignature(operator, desired))) {
    return `${objectName} already exists and has no valid ownership signature. The operator adds this signature as an annotation to the objects that it creates. ${advice}`;
  }
  return `${objectName} already exists, but its ownership annotation was signed with a different key than this operator's. Either another installation of the operator created the object, or this operator's key (Secret/${operator.digestKeySecret}) was lost. ${advice}`;
}

/** Returns the `apiVersion`, `kind` and `metadata` of a managed resource. The caller adds the spec. */
export function buildManagedObject<Spec>(
  scope: RenderContext<Spec>,
  managed: ResourceIdentity<Spec>,
  component: string,
  annotations?: Readonly<Record<string, string>>,
): KubeObject {
  return {
    apiVersion: apiVersionOf(managed.type),
    kind: managed.type.kind,
    metadata: buildManagedMetadata(scope, managed, component, annotations),
  };
}

/**
 * Returns a merge patch that sets the ownership metadata on an existing object. A server-side apply of only the
 * metadata would remove the fields that were applied earlier.
 */
export function metadataPatch(live: KubeObject, desired: KubeObject): object {
  const { labels, annotations, ownerReferences: owners = [] } = desired.metadata;
  const others = (live.metadata.ownerReferences ?? []).filter(({ uid }) => owners.every((owner) => owner.uid !== uid));
  const ownerReferences = owners.length === 0 ? {} : { ownerReferences: [...others, ...owners] };
  return { metadata: { uid: live.metadata.uid, labels, annotations, ...ownerReferences } };
}
