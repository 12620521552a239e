import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { ManagedResource, Action, ResourceObservation } from './managed-resource.ts';
import { parseSpec, type KindDefinition } from './kind.ts';
import { getControllerRef } from './ownership.ts';
import { getLiveObject, type RenderContext } from './render-context.ts';
import { readStatusCheckpoint } from './status/stored-status.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';

/**
 * Handles the deletion of a nested custom resource that its parent still needs. The parent recreates the resource.
 * Meanwhile, the parent owns the resource's objects so that they keep running. Deleting the parent during that time
 * also deletes those objects. See docs/adr/0004-sign-ownership-and-revert-drift.md.
 */

/** Returns true if the parent of this terminating resource will create it again. */
export function willBeRecreated(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  snapshot: ClusterSnapshot,
): boolean {
  const { parent, kinds, namespaceTerminating, crdTerminating } = snapshot;
  if (parent === undefined || parent.metadata.deletionTimestamp !== undefined) return false;
  if (namespaceTerminating || crdTerminating) return false;
  const parentKind = kinds.find(({ declaration }) => declaration.kind === parent.kind);
  if (parentKind === undefined) return false;
  const spec = parseSpec(parentKind, parent['spec'] ?? {});
  // If the parent's spec is invalid, assume that the parent still needs this resource. That assumption protects the
  // resource's data.
  if (typeof spec === 'string') return true;
  const parentScope = { ...scope, kind: parent.kind, name: parent.metadata.name, cr: { ...parent, spec } };
  return parentKind.managedResources.some(
    (managed) =>
      managed.type === kind.type && managed.name(parentScope) === scope.name && managed.isDesired?.(spec) === true,
  );
}

/**
 * Returns the action that makes the parent of `cr` the temporary owner of `object` while `cr` is recreated. The
 * parent's owner reference is not a controller reference.
 */
export function transferOwnershipToParent(cr: KubeObject, type: ResourceType, object: KubeObject): Action {
  const { apiVersion = '', kind = '', name = '', uid = '' } = getControllerRef(cr) ?? {};
  const others = ownersExcept(object, [cr.metadata.uid, uid]);
  const why = `making ${kind}/${name} the temporary owner of ${object.kind}/${object.metadata.name}, to prevent garbage collection while the operator recreates the original owner, ${cr.kind}/${cr.metadata.name}`;
  return setOwners(type, object, [...others, { apiVersion, kind, name, uid }], why);
}

/** Adds the action that removes the parent's owner reference, once the recreated resource controls the object. */
export function completeOwnershipTransfer(
  scope: RenderContext<unknown>,
  managed: ManagedResource<unknown>,
  observation: ResourceObservation,
): ResourceObservation {
  const parent = getControllerRef(scope.cr);
  if (parent === undefined || observation.action !== undefined || managed.retain) return observation;
  const object = getLiveObject(scope, managed);
  if (object === undefined || getControllerRef(object)?.uid !== scope.cr.metadata.uid) return observation;
  const owners = ownersExcept(object, [parent.uid]);
  if (owners.length === object.metadata.ownerReferences?.length) return observation;
  const why = `removing the temporary owner reference, because the recreated ${scope.kind}/${scope.name} owns ${object.kind}/${object.metadata.name} again`;
  return { ...observation, action: setOwners(managed.type, object, owners, why) };
}

/**
 * Wraps a cluster snapshot to detect missing dependencies of a nested custom resource. A dependency is missing if it is
 * absent or has no status, which happens while it is recreated. The desired state is then incomplete, and applying it
 * would restart Pods twice.
 */
export function trackMissingDependencies(
  cr: KubeObject,
  snapshot: ClusterSnapshot,
): { snapshot: ClusterSnapshot; hasMissingDependency: () => boolean } {
  let hasMissingDependency = false;
  const getCustomResource: ClusterSnapshot['getCustomResource'] = (kind, name) => {
    const found = snapshot.getCustomResource(kind, name);
    // A resource must not wait for its own status, because writing that status triggers no reconcile.
    if (found?.metadata.uid === cr.metadata.uid) return found;
    hasMissingDependency ||= found === undefined || readStatusCheckpoint(found) === undefined;
    return found;
  };
  return {
    snapshot: getControllerRef(cr) === undefined ? snapshot : { ...snapshot, getCustomResource },
    hasMissingDependency: () => hasMissingDependency,
  };
}

function ownersExcept({ metadata }: KubeObject, uids: readonly (string | undefined)[]) {
  return (metadata.ownerReferences ?? []).filter(({ uid }) => !uids.includes(uid));
}

export function setOwners(
  type: ResourceType,
  object: KubeObject,
  ownerReferences: readonly object[],
  why: string,
): Action {
  const { uid, resourceVersion } = object.metadata;
  const patch = { metadata: { uid, resourceVersion, ownerReferences } };
  return { verb: 'patch', type, ref: refOf(object), patch, why };
}
