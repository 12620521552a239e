import { Builtin, type KubeObject } from '../../kube/object.ts';
import type { ManagedResource } from '../engine/managed-resource.ts';
import type { PauseCause, PauseContext } from '../engine/operator-definition.ts';
import { getControllerRef } from '../engine/ownership.ts';
import type { RenderContext } from '../engine/render-context.ts';
import type { StoredResource } from '../engine/status/stored-status.ts';
import { isPodReady, isPodTerminating, listComponentPods } from '../resources/pods/pods.ts';
import { withReport } from '../resources/refinement.ts';

const kind = 'OpenStackRestore';

/** The ID of the Secret that stores the checkpoint of a MariaDB. It is retained together with the data volumes. */
export const mariadbCheckpointSecretId = 'root-password';

/**
 * Returns the objects that keep the `restore` annotation if the MariaDB resource `mariadb` is deleted. There are two,
 * because a user may replace the Secret with an older copy, and a Galera member may get a new volume.
 */
export function getRetainedObjects({ lookup, cr }: PauseContext, mariadb: string) {
  const { namespace = '' } = cr.metadata;
  return {
    secret: lookup.get(Builtin.Secret, { namespace, name: `${mariadb}-${mariadbCheckpointSecretId}` }),
    claim: lookup.get(Builtin.PersistentVolumeClaim, { namespace, name: `data-${mariadb}-0` }),
  };
}

/** Returns the name of the restore that has started, but not finished, to replace the data of the MariaDB `mariadb`. */
export function findRestoreOfData(scope: PauseContext, mariadb: string): string | undefined {
  const read = (object: KubeObject | undefined) => object?.metadata.annotations?.[`${scope.operator.group}/restore`];
  const { secret, claim } = getRetainedObjects(scope, mariadb);
  return read(secret) ?? read(claim) ?? read(scope.getCustomResource('MariaDB', mariadb));
}

/** Returns the name of the restore that has paused a service. Its `paused` annotation then is `OpenStackRestore/NAME`. */
export function findPausingRestore({ operator }: PauseContext, service: KubeObject): string | undefined {
  const [requester, name] = service.metadata.annotations?.[`${operator.group}/paused`]?.split('/') ?? [];
  return requester === kind ? name : undefined;
}

/** Returns the restore of the resource's control plane that has imported its data, and has not finished yet. */
function findFinishingRestore({ cr, lookup }: RenderContext<unknown>): KubeObject | undefined {
  const owner = getControllerRef(cr)?.name;
  const resources: readonly StoredResource<{ controlPlaneRef: string }>[] = lookup.namespaceResources();
  return resources.find(
    ({ spec, status: { state = '', conditions = [] } = {}, ...restore }) =>
      restore.kind === kind &&
      spec?.controlPlaneRef === owner &&
      !['Succeeded', 'Failed'].includes(state) &&
      conditions.some(({ type, status }) => type === 'Imported' && status === 'True'),
  );
}

/** A Pod that is still unready this long after its creation is a fault, as in a rollout. */
const restartDeadlineMs = 600_000;

/** Reports the Pods that a restore deletes as a planned restart. `component` is their label. */
export function withRestartByRestore<Spec>(
  resource: ManagedResource<Spec>,
  component = resource.id,
): ManagedResource<Spec> {
  return withReport(resource, (scope, { reason, isTolerated }) => {
    const restore = reason === 'Degraded' && isTolerated !== true ? findFinishingRestore(scope) : undefined;
    if (restore === undefined) return undefined;
    const isOverdue = listComponentPods(scope, component).some(
      (pod) =>
        !isPodReady(pod) &&
        !isPodTerminating(pod) &&
        Date.parse(pod.metadata.creationTimestamp ?? '') + restartDeadlineMs <= scope.now,
    );
    // The end of the restore triggers no reconcile.
    const restart = { health: 'progressing', reason: 'RollingOut', impact: { severity: 'Planned' } } as const;
    return isOverdue
      ? undefined
      : { ...restart, requeueAt: scope.now + 5000, involvedObject: { kind, name: restore.metadata.name } };
  });
}

/**
 * Explains why a service is stopped for the restore `name`. The result has a time to check
 * again, because a change of the restore triggers no reconcile of the service.
 *
 * @param isDataIntact Set if no import has started.
 */
export function describeRestore(
  { getCustomResource, now, cr }: PauseContext,
  name: string,
  isDataIntact = false,
): PauseCause {
  const restore: StoredResource | undefined = getCustomResource(kind, name);
  const involvedObject = { kind, name };
  // A new restore with the name of an interrupted one has not claimed the database lock yet.
  if (restore !== undefined && (restore.status === undefined || restore.status.locks !== undefined)) {
    // The downtime is planned only while the restore continues without a user.
    const isStalled =
      restore.status?.conditions?.some(({ type, status }) => type === 'Stalled' && status === 'True') === true;
    const message = `${kind}/${name} has stopped the service to restore its database${isStalled ? ', and is stalled' : ''}`;
    const reason = isStalled ? 'DependencyNotReady' : 'RestoreInProgress';
    return { reason, message, involvedObject, requeueAt: now + 5000 };
  }
  const resume = `kubectl openstack resume -n ${cr.metadata.namespace} ${cr.kind.toLowerCase()}/${cr.metadata.name}`;
  const message = isDataIntact
    ? `${kind}/${name} was interrupted before it changed any data. To start the service again, run: ${resume}`
    : `${kind}/${name} was interrupted, so the databases may be incomplete. The services stay stopped until another ${kind} succeeds. Create one with spec.backupCurrentState set to false`;
  return { reason: 'RestoreIncomplete', message, involvedObject, stalled: true, requeueAt: now + 30_000 };
}
