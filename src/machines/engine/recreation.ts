import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Child, Due, Finding } from './child.ts';
import { parsedSpec, type Kind } from './kind.ts';
import { controllerOf } from './ownership.ts';
import type { Scope } from './scope.ts';
import { storedStatus } from './status/stored.ts';
import type { World } from './world.ts';

/**
 * A resource that is deleted while its control plane still needs it is recreated. The control plane owns the resource's
 * objects in between, so they keep running, and they are garbage collected if the control plane is deleted next.
 * See docs/adr/0034-replace-before-removing.md.
 */

/** Returns true if the parent of this terminating resource will create it again. */
export function willBeRecreated(kind: Kind, scope: Scope<unknown>, world: World): boolean {
  const { parent, kinds, namespaceTerminating, definitionTerminating } = world;
  if (parent === undefined || parent.metadata.deletionTimestamp !== undefined) return false;
  if (namespaceTerminating || definitionTerminating) return false;
  const parentKind = kinds.find(({ declaration }) => declaration.kind === parent.kind);
  if (parentKind === undefined) return false;
  const spec = parsedSpec(parentKind, parent['spec'] ?? {});
  // An invalid spec does not show that the resource is unwanted, so its data must stay.
  if (typeof spec === 'string') return true;
  const parentScope = { ...scope, kind: parent.kind, name: parent.metadata.name, cr: { ...parent, spec } };
  return parentKind.children.some(
    (child) =>
      child.type === kind.type &&
      child.nameIn(parentScope as Scope<unknown>) === scope.name &&
      child.isDesired?.(parentScope as Scope<unknown>) === true,
  );
}

/** Replaces the controller reference of an object with a plain reference to the parent of `cr`. */
export function transferToParent(cr: KubeObject, type: ResourceType, object: KubeObject): Due {
  const { apiVersion = '', kind = '', name = '', uid = '' } = controllerOf(cr) ?? {};
  const others = ownersExcept(object, [cr.metadata.uid, uid]);
  const why = `ownership transferred to ${kind}/${name} while ${cr.kind}/${cr.metadata.name} is recreated`;
  return setOwners(type, object, [...others, { apiVersion, kind, name, uid }], why);
}

/** Adds to a finding the action that removes the parent's reference, once the recreated resource controls the object. */
export function completeTransfer(scope: Scope<unknown>, child: Child<unknown>, finding: Finding): Finding {
  const parent = controllerOf(scope.cr);
  if (parent === undefined || finding.due !== undefined || child.holds === 'data') return finding;
  const object = scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
  if (object === undefined || controllerOf(object)?.uid !== scope.cr.metadata.uid) return finding;
  const owners = ownersExcept(object, [parent.uid]);
  if (owners.length === object.metadata.ownerReferences?.length) return finding;
  return {
    ...finding,
    due: setOwners(child.type, object, owners, `ownership returned to the recreated ${scope.kind}/${scope.name}`),
  };
}

/**
 * Returns a world that records whether a child of a control plane has read a resource that is absent or has no status yet.
 * That resource is being recreated. The desired state is incomplete meanwhile, and applying it would restart Pods twice.
 */
export function trackPeers(cr: KubeObject, world: World): { world: World; hasMissingPeer: () => boolean } {
  let hasMissingPeer = false;
  const peer: World['peer'] = (kind, name) => {
    const found = world.peer(kind, name);
    hasMissingPeer ||= found === undefined || storedStatus(found) === undefined;
    return found;
  };
  return { world: controllerOf(cr) === undefined ? world : { ...world, peer }, hasMissingPeer: () => hasMissingPeer };
}

function ownersExcept({ metadata }: KubeObject, uids: readonly (string | undefined)[]) {
  return (metadata.ownerReferences ?? []).filter(({ uid }) => !uids.includes(uid));
}

function setOwners(type: ResourceType, object: KubeObject, ownerReferences: readonly object[], why: string): Due {
  const { uid, resourceVersion } = object.metadata;
  return {
    verb: 'patch',
    type,
    ref: refOf(object),
    patch: { metadata: { uid, resourceVersion, ownerReferences } },
    why,
  };
}
