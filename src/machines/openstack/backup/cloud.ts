/** Reads the control plane that a backup or a restore refers to. */

import { Label } from '../../engine/annotations.ts';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { dependencyUnavailable } from '../../engine/status/dependencies.ts';
import { readStatusCheckpoint, type StoredResource } from '../../engine/status/stored-status.ts';
import { externalServerOf } from '../clients/external-server.ts';
import type { OpenStackServiceKind } from '../../openstack/service/service-descriptor.ts';
import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { type BackupStorage, type CommonSpec, storageField } from '../../openstack/backup/spec.ts';
import { API_GROUP, API_VERSION } from '../../openstack/operator.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/** The definitions of the custom resource kinds, such as MariaDB and Keystone, whose data a backup contains. */
export interface DataKinds {
  readonly mariadb: KindDefinition;
  /** The services that have a database. */
  readonly services: readonly OpenStackServiceKind[];
}

type Scope = RenderContext<CommonSpec>;

/** An OpenStack service that uses the control plane's MariaDB: its kind, its custom resource and the checkpoint in its status. */
export interface CloudService {
  /** Identifies the service in a backup: `heat` for a component, and `heat.NAME` for a standalone resource. */
  readonly id: string;
  readonly kind: OpenStackServiceKind;
  readonly live: StoredResource;
  readonly checkpoint: Checkpoint | undefined;
}

/**
 * How often a waiting backup or restore checks the control plane again. It must poll, because changes of the control
 * plane trigger no reconcile. Declaring a dependency would trigger one, but a finished backup would then block the
 * deletion of the control plane.
 */
const pollIntervalMs = 3000;

/** Appends `suffixes` to the name of the control plane, as in `cloud-mariadb` or `cloud-mariadb-config`. */
export function componentName({ cr }: Pick<Scope, 'cr'>, ...suffixes: readonly string[]): string {
  return [cr.spec.controlPlaneRef, ...suffixes].join('-');
}

export function getControlPlane(scope: Scope): StoredResource | undefined {
  return scope.getCustomResource('OpenStackControlPlane', scope.cr.spec.controlPlaneRef);
}

export const mariadbName = (scope: Pick<Scope, 'cr'>): string => componentName(scope, 'mariadb');

export function getMariaDB(scope: Scope): StoredResource | undefined {
  return scope.getCustomResource('MariaDB', mariadbName(scope));
}

/** Returns every service that has its database in the MariaDB of the control plane, also a standalone one. */
export function listServices(scope: Scope, { services }: DataKinds): CloudService[] {
  const resources: readonly StoredResource<{ mariadbRef?: string }>[] = scope.lookup.namespaceResources();
  return services.flatMap((kind) =>
    resources
      .filter((live) => live.kind === kind.type.kind && live.spec?.mariadbRef === mariadbName(scope))
      .map((stored) => {
        // A held spec does not describe what the service runs.
        const live = { ...stored, spec: scope.getCustomResource(stored.kind, stored.metadata.name)?.spec ?? {} };
        const [{ name }, service] = [live.metadata, kind.service.name];
        const id = name === componentName(scope, service) ? service : `${service}.${name}`;
        return { id, kind, live, checkpoint: readStatusCheckpoint(live) };
      })
      .toSorted((a, b) => a.id.localeCompare(b.id, 'en')),
  );
}

/** Returns the IDs of a kind's Secrets whose keys encrypt data in its database, such as `kek`. */
export function listKeySecretIds({ managedResources }: OpenStackServiceKind): string[] {
  return managedResources.flatMap(({ id, encryptsData }) => (encryptsData === true ? [id] : []));
}

/** Returns the name of a Secret in the key file of a backup. */
export const keyEntryName = ({ id }: CloudService, secretId: string): string => `${id}-${secretId}`;

/** Returns the Secrets with the encryption keys of a service. */
export function listKeySecrets(service: CloudService): { name: string; entry: string }[] {
  return listKeySecretIds(service.kind).map((secretId) => ({
    name: `${service.live.metadata.name}-${secretId}`,
    entry: keyEntryName(service, secretId),
  }));
}

/** The storage of the OpenStackBackup that a restore names. */
export const storageEntry = defineEntry('storage', 'resource', storageField);

export function getStorage({ cr, checkpoint }: Scope): BackupStorage {
  return cr.spec.storage ?? storageEntry.read(checkpoint) ?? {};
}

/** Returns the Pods of a custom resource in this namespace. */
export function listPodsOf(scope: Scope, kind: string, name: string): CachedPod[] {
  return scope.lookup
    .namespacePods()
    .filter(
      ({ metadata: { labels } }) => labels?.[Label.name] === kind.toLowerCase() && labels[Label.instance] === name,
    );
}

/** Returns the custom resources of a kind, such as OpenStackRestore, that refer to the same control plane. */
export function listSiblings(scope: Scope, kind: string): StoredResource[] {
  const resources: readonly StoredResource<Partial<CommonSpec>>[] = scope.lookup.namespaceResources();
  return resources.filter((each) => each.kind === kind && each.spec?.controlPlaneRef === scope.cr.spec.controlPlaneRef);
}

/** Returns true if a newer resource of the same kind and control plane has succeeded. */
export function hasSuccessor(scope: Scope): boolean {
  const { creationTimestamp = '' } = scope.cr.metadata;
  return listSiblings(scope, scope.kind).some(
    ({ metadata, status }) => status?.state === 'Succeeded' && (metadata.creationTimestamp ?? '') > creationTimestamp,
  );
}

export const describeObject = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;

/** Returns a blocked result that names `object` as the cause, and requeues the reconcile after a few seconds. */
export function waitFor(scope: Scope, object: KubeObject, message: string, reason = 'Waiting'): BlockedResult {
  const involvedObject = { kind: object.kind, name: object.metadata.name };
  return { blocked: { reason, message, involvedObject, requeueAt: scope.now + pollIntervalMs } };
}

/** Returns the MariaDB resource of the control plane, or a blocked result if it is missing. */
export function requireMariaDB(scope: Scope): StoredResource | BlockedResult {
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) {
    const message = `OpenStackControlPlane/${scope.cr.spec.controlPlaneRef} (spec.controlPlaneRef) does not exist. Create it, or recreate ${describeObject(scope.cr)} with the correct name`;
    return waitFor(scope, scope.cr, message, 'ControlPlaneNotFound');
  }
  const mariadb = getMariaDB(scope);
  return mariadb ?? waitFor(scope, controlPlane, `Waiting for ${describeObject(controlPlane)} to create its MariaDB`);
}

/** Returns true if the database is external. Backups and restores then cover only the keys, and never connect to it. */
export const isKeysOnly = (scope: Scope): boolean => externalServerOf(getMariaDB(scope)) !== undefined;

/** Refuses `spec.testRestore` for a backup that has no dump. */
export function checkTestRestore(
  scope: RenderContext<CommonSpec & { testRestore: boolean }>,
): BlockedResult | undefined {
  if (!scope.cr.spec.testRestore || !isKeysOnly(scope)) return undefined;
  const message = `spec.testRestore must be false, because OpenStackControlPlane/${componentName(scope)} uses an external database (spec.mariadb.external). Its backups contain only the encryption keys`;
  return {
    blocked: { ...waitFor(scope, scope.cr, message, 'BackupUnsupported').blocked, stalled: true, isFinal: true },
  };
}

/** Returns the MariaDB resource if the database accepts connections. Otherwise, returns a blocked result. */
export function requireAvailableMariaDB(scope: Scope): StoredResource | BlockedResult {
  const object = requireMariaDB(scope);
  if (isWaiting(object)) return object;
  const problem = dependencyUnavailable({ kind: object.kind, name: object.metadata.name, object });
  return problem === undefined ? object : waitFor(scope, object, problem.message, 'DependencyNotReady');
}

export function isWaiting(result: StoredResource | BlockedResult): result is BlockedResult {
  return !('metadata' in result);
}

export const controlPlaneType: ResourceType = {
  group: API_GROUP,
  version: API_VERSION,
  kind: 'OpenStackControlPlane',
  plural: 'openstackcontrolplanes',
  namespaced: true,
};
