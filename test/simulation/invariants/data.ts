import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { Label } from '../../../src/machines/engine/annotations.ts';
import {
  getPath,
  componentSpecFor,
  findStoredObject,
  isNamespaceTerminating,
  findManagingKind,
  findControllingResource,
  formatKindAndName,
  DeletionPropagationTracker,
  parseOwnerAnnotation,
  type InvariantChecker,
  type InvariantContext,
} from '../invariant-context.ts';

/**
 * Checks invariants I4 (generated Secrets keep their data) and I5 (data is deleted only with `deletionPolicy: Delete`).
 */
export function createDataSafetyChecker(ctx: InvariantContext): InvariantChecker {
  /**
   * The last known data of each generated Secret. A wrongly deleted Secret keeps its entry, so that the checker detects
   * a replacement with different data.
   */
  const secretData = new Map<string, string>();
  const orphaned = new DeletionPropagationTracker('orphan');
  /** The UIDs of objects that a user has deleted but that a finalizer still protects. */
  const userDeletedUids = new Set<string>();

  const canDeleteData = (object: KubeObject): boolean => {
    const namespace = object.metadata.namespace ?? '';
    const owner = parseOwnerAnnotation(object);
    const type = ctx.kinds.find((kind) => kind.declaration.kind === owner?.kind)?.type;
    const cr = type && findStoredObject(ctx, type, namespace, owner?.name ?? '');
    if (orphaned.has(namespace, owner?.kind ?? '', owner?.name ?? '')) return isNamespaceTerminating(ctx, namespace);
    const isRequested =
      cr?.metadata.deletionTimestamp !== undefined && getPath(cr, 'spec', 'deletionPolicy') === 'Delete';
    return isRequested || isNamespaceTerminating(ctx, namespace);
  };
  /**
   * Returns true if the operator may delete a custom resource. That is the case if the resource is already gone, its
   * control plane is being deleted, or the control plane no longer specifies it.
   */
  const canDeleteResource = (object: KubeObject | undefined): boolean => {
    if (object === undefined) return true;
    const controller = findControllingResource(ctx, object)?.cr;
    if (controller === undefined) return false;
    return (
      controller.metadata.deletionTimestamp !== undefined ||
      componentSpecFor(controller, object.kind ?? '') === undefined
    );
  };
  /**
   * Returns true if an orphan deletion left this workload (such as a Deployment) or Service behind. Such an object must
   * keep running.
   */
  const isOrphanedWorkload = (object: KubeObject): boolean => {
    const { namespace = '', labels = {} } = object.metadata;
    const kind = findManagingKind(ctx, object)?.declaration.kind ?? '';
    return orphanedKinds.includes(object.kind) && orphaned.has(namespace, kind, labels[Label.instance] ?? '');
  };
  const isData = (object: KubeObject): boolean =>
    (object.kind === 'Secret' && (object.metadata.ownerReferences ?? []).length === 0) ||
    object.kind === 'PersistentVolumeClaim';

  return {
    onRequestSent: ({ verb, type, name, body, namespace }) => {
      if (verb !== 'delete') return;
      if (getPath(body, 'preconditions', 'uid') === undefined)
        ctx.reportViolation('I5', `${type.kind}/${name} is deleted without a UID precondition`);
      const live = findStoredObject(ctx, type, namespace, name);
      const controller = live && findControllingResource(ctx, live)?.cr;
      if (controller !== undefined && orphaned.has(namespace, controller.kind, controller.metadata.name))
        ctx.reportViolation(
          'I5',
          `${type.kind}/${name} is deleted, though ${formatKindAndName(controller)} was deleted with orphan propagation`,
        );
      const isCustomResource = ctx.kinds.some((kind) => kind.type === type);
      if ((isCustomResource && !canDeleteResource(live)) || type.kind === 'Namespace')
        ctx.reportViolation('I5', `the operator deletes ${type.kind}/${name} in ${namespace}`);
    },
    onObjectChanged: (event, request) => {
      const { type, object, previous } = event;
      const before = previous ?? object;
      if (ctx.kinds.some((kind) => kind.declaration.kind === object.kind)) orphaned.observe(event);
      if (
        type === 'DELETED' &&
        !ctx.isUserWrite() &&
        isOrphanedWorkload(before) &&
        !isNamespaceTerminating(ctx, object.metadata.namespace ?? '')
      )
        ctx.reportViolation(
          'I5',
          `${formatKindAndName(object)} was deleted, though its resource was deleted with orphan propagation`,
        );
      if (parseOwnerAnnotation(before) === undefined || (!isData(before) && !secretData.has(keyOf(object)))) return;
      const key = keyOf(object);
      if (type === 'DELETED') {
        if (ctx.isInjected(object)) secretData.delete(key);
        if (ctx.isUserWrite() || userDeletedUids.has(object.metadata.uid ?? '')) return;
        if (canDeleteData(object)) secretData.delete(key);
        else
          ctx.reportViolation(
            'I5',
            `${formatKindAndName(object)} was deleted${request === undefined ? '' : ' by the operator'} although its data must be retained`,
          );
        return;
      }
      if (ctx.isUserWrite() && object.metadata.deletionTimestamp !== undefined)
        userDeletedUids.add(object.metadata.uid ?? '');
      if (object.kind !== 'Secret') return;
      const currentData = JSON.stringify(object['data']);
      const previousData = secretData.get(key);
      const isRotated = ['rotated-for', 'rotated-at'].some(
        (name) =>
          getPath(object.metadata.annotations, `openstack.k8s.io/${name}`) !==
          getPath(before.metadata.annotations, `openstack.k8s.io/${name}`),
      );
      if (previousData !== undefined && previousData !== currentData && !ctx.isUserWrite() && !isRotated)
        ctx.reportViolation('I4', `${formatKindAndName(object)} was generated again`);
      secretData.set(key, currentData);
    },
    onRunEnd: () => {
      for (const key of secretData.keys()) {
        const [namespace = '', name = ''] = key.split('/').slice(1);
        if (key.startsWith('Secret/') && findStoredObject(ctx, Builtin.Secret, namespace, name) === undefined)
          ctx.reportViolation('I5', `Secret/${name} no longer exists at the end`);
      }
    },
  };
}

const orphanedKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet', 'Service'];

function keyOf({ kind, metadata: { namespace, name } }: KubeObject): string {
  return `${kind}/${namespace}/${name}`;
}
