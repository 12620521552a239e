import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import { operatorNamespace, secondOperatorNamespace } from '../operator-replicas.ts';
import {
  isAdoptionRequested,
  formatKindAndName,
  parseOwnerAnnotation,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';
import { MANAGED_BY } from '../../../src/machines/openstack/operator.ts';

const exemptKinds: readonly string[] = ['Event', 'Lease'];
const operatorNamespaces: readonly string[] = [operatorNamespace, secondOperatorNamespace];

/**
 * Checks invariant I6: the operator creates, changes and deletes only its own objects. Each must belong to a custom
 * resource in the same namespace.
 */
export function createOwnershipChecker(ctx: InvariantContext): InvariantChecker {
  /**
   * Maps the UID of each custom resource to its namespace. Deleted resources stay in the map, because requests for
   * their objects can arrive late.
   */
  const namespaceByUid = new Map<string, string>();
  const names = new Set<string>();

  const isOwned = (object: KubeObject): boolean => {
    const { namespace, ownerReferences = [], labels } = object.metadata;
    const controller = ownerReferences.find((reference) => reference.controller === true);
    if (
      controller !== undefined &&
      (namespaceByUid.get(controller.uid) === namespace || ctx.hasEverExisted(controller.uid))
    )
      return true;
    if (object.kind === 'Pod' && labels?.[Label.managedBy] === MANAGED_BY) return true;
    const owner = parseOwnerAnnotation(object);
    if (ctx.isInjected(object)) return isAdoptionRequested(ctx, object);
    return controller === undefined && owner !== undefined && names.has(`${namespace}/${owner.kind}/${owner.name}`);
  };

  return {
    onObjectChanged: ({ type, object, previous }, request) => {
      if (ctx.kinds.some((kind) => kind.declaration.kind === object.kind)) {
        const { uid = '', namespace = '' } = object.metadata;
        namespaceByUid.set(uid, namespace);
        names.add(`${namespace}/${formatKindAndName(object)}`);
        const isChanged = type === 'ADDED' || !isDeepStrictEqual(previous?.['spec'], object['spec']);
        if (request !== undefined && request.verb !== 'delete' && isChanged && !isOwned(previous ?? object))
          ctx.reportViolation(
            'I6',
            `${formatKindAndName(object)} was created or changed by the operator but has no owner`,
          );
        return;
      }
      if (
        request === undefined ||
        exemptKinds.includes(object.kind) ||
        operatorNamespaces.includes(object.metadata.namespace ?? '')
      )
        return;
      const verb = { ADDED: 'created', MODIFIED: 'changed', DELETED: 'deleted' }[type];
      if (!isOwned(previous ?? object))
        ctx.reportViolation('I6', `${formatKindAndName(object)} was ${verb} but belongs to no custom resource`);
      const hasNonControllerOwner = (object.metadata.ownerReferences ?? []).some(
        (reference) => reference.controller !== true,
      );
      if (type === 'ADDED' && hasNonControllerOwner)
        ctx.reportViolation('I6', `${formatKindAndName(object)} has an owner that does not control it`);
    },
  };
}
