/** Reads the control plane that a backup or a restore refers to. */

import { Annotation, Label } from '../../engine/annotations.ts';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import type { Action } from '../../engine/managed-resource.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { dependencyUnavailable } from '../../engine/status/dependencies.ts';
import { readStatusCheckpoint, type StoredResource } from '../../engine/status/stored-status.ts';
import type { OpenStackServiceKind } from '../../openstack/service-descriptor.ts';
import type { BlockedResult } from '../../resources/job.ts';
import { refOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { CommonSpec } from './spec.ts';

/** The kinds whose data a backup contains. */
export interface DataKinds {
  readonly mariadb: KindDefinition;
  /** The services that have a database. */
  readonly services: readonly OpenStackServiceKind[];
}

type Scope = RenderContext<CommonSpec>;

/** An existing service of the control plane. */
export interface CloudService {
  readonly kind: OpenStackServiceKind;
  readonly live: StoredResource;
  readonly checkpoint: Checkpoint | undefined;
}

/**
 * The control plane is not a declared dependency, because a finished backup must not block its deletion. Its changes
 * therefore trigger no reconcile, and a waiting resource polls.
 */
const pollIntervalMs = 3000;

/** Returns the name of a component of the control plane, or of an object of that component. */
export function componentName({ cr }: Pick<Scope, 'cr'>, ...suffixes: readonly string[]): string {
  return [cr.spec.controlPlaneRef, ...suffixes].join('-');
}

export function getControlPlane(scope: Scope): StoredResource | undefined {
  return scope.getCustomResource('OpenStackControlPlane', scope.cr.spec.controlPlaneRef);
}

export function getMariaDB(scope: Scope): StoredResource | undefined {
  return scope.getCustomResource('MariaDB', componentName(scope, 'mariadb'));
}

export function listServices(scope: Scope, { services }: DataKinds): CloudService[] {
  return services.flatMap((kind) => {
    const live = scope.getCustomResource(kind.type.kind, componentName(scope, kind.service.name));
    return live === undefined ? [] : [{ kind, live, checkpoint: readStatusCheckpoint(live) }];
  });
}

/** Returns the name suffixes, such as `barbican-kek`, of the Secrets whose keys encrypt data in a service's database. */
export function listKeySecrets({ service, managedResources }: OpenStackServiceKind): string[] {
  return managedResources.flatMap(({ id, encryptsData }) => (encryptsData === true ? [`${service.name}-${id}`] : []));
}

/** Returns the Pods of a custom resource in this namespace. */
export function listPodsOf(scope: Scope, kind: string, name: string): CachedPod[] {
  return scope.lookup
    .namespacePods()
    .filter(
      ({ metadata: { labels } }) => labels?.[Label.name] === kind.toLowerCase() && labels[Label.instance] === name,
    );
}

/** Returns the name of the OpenStackRestore that has locked or paused a component. */
export function restoreOf(component: KubeObject | undefined): string | undefined {
  return component?.metadata.annotations?.[Annotation.restore];
}

export const describeObject = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;

/** Returns a result that waits for `object`, and is checked again after a few seconds. */
export function waitFor(scope: Scope, object: KubeObject, message: string, reason = 'Waiting'): BlockedResult {
  const involvedObject = { kind: object.kind, name: object.metadata.name };
  return { blocked: { reason, message, involvedObject, requeueAt: scope.now + pollIntervalMs } };
}

/** Returns the MariaDB resource, or the reason why it does not exist. */
export function requireMariaDB(scope: Scope): StoredResource | BlockedResult {
  const controlPlane = getControlPlane(scope);
  if (controlPlane === undefined) {
    const message = `OpenStackControlPlane/${scope.cr.spec.controlPlaneRef} (spec.controlPlaneRef) does not exist. Create it, or recreate ${describeObject(scope.cr)} with the correct name`;
    return waitFor(scope, scope.cr, message, 'ControlPlaneNotFound');
  }
  const message = `Waiting for ${describeObject(controlPlane)} to create its MariaDB`;
  return getMariaDB(scope) ?? waitFor(scope, controlPlane, message);
}

/** Returns the MariaDB resource if it accepts connections, or the reason why it does not. */
export function requireAvailableMariaDB(scope: Scope): StoredResource | BlockedResult {
  const object = requireMariaDB(scope);
  if (isWaiting(object)) return object;
  const problem = dependencyUnavailable({ kind: object.kind, name: object.metadata.name, object });
  return problem === undefined ? object : waitFor(scope, object, problem.message, 'DependencyNotReady');
}

export function isWaiting(result: StoredResource | BlockedResult): result is BlockedResult {
  return !('metadata' in result);
}

/** Returns an action that sets annotations, or removes those that are null. It fails if the object has changed. */
export function annotate(
  type: ResourceType,
  object: KubeObject,
  annotations: Readonly<Record<string, string | null>>,
  why: string,
): Action {
  const { uid, resourceVersion } = object.metadata;
  return { verb: 'patch', type, ref: refOf(object), patch: { metadata: { uid, resourceVersion, annotations } }, why };
}
