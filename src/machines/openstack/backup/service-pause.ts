/**
 * Stops the services of a control plane for a restore, and resumes them afterwards.
 *
 * The `restore` annotation is a request to all other resources not to use the data. It is also on the retained objects
 * of the MariaDB, so that it outlives the restore and the control plane. The progress is in `dataPhaseEntry`.
 */

import * as z from 'zod';
import { Builtin, refOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { KubernetesLabel, Label } from '../../engine/annotations.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { readStoredStatus, type StoredResource } from '../../engine/status/stored-status.ts';
import { buildDeleteAction } from '../../resources/delete-action.ts';
import { findPodFailure, hasPodFinished, isPodTerminating } from '../../resources/pods/pods.ts';
import {
  componentName,
  describeObject,
  getMariaDB,
  listPodsOf,
  listServices,
  mariadbName,
  waitFor,
  type CloudService,
  type DataKinds,
} from './cloud.ts';
import type { CommonSpec } from '../../openstack/backup/spec.ts';
import { annotate, type TaskProgress } from '../../resources/operation.ts';
import { findPausingRestore, findRestoreOfData, getRetainedObjects } from '../restore-state.ts';
import { Annotation } from '../../openstack/operator.ts';
import { isPodNodeDown } from '../../resources/workloads/daemon-set.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

type Scope = RenderContext<CommonSpec>;

/** `Replacing` from the moment that the import may start. `Released` when the services have been resumed. */
export const dataPhaseEntry = defineEntry('data-phase', 'resource', z.enum(['Replacing', 'Released']));

export function isLockedByOtherRestore(scope: Scope): boolean {
  return (findRestoreOfData(scope, mariadbName(scope)) ?? scope.name) !== scope.name;
}

/**
 * Pauses the services and scales their Deployments to zero, one request per call. Returns the next request, a reason to
 * wait, or undefined when all services have stopped.
 */
export function stopServices(scope: Scope, kinds: DataKinds): TaskProgress {
  const steps = listServices(scope, kinds).flatMap((service) => stopService(scope, service) ?? []);
  return steps.find((step) => 'verb' in step) ?? steps[0];
}

/** Returns the next request that marks the data as incomplete, or undefined when it is marked. */
export function markDataAsIncomplete(scope: Scope, kinds: DataKinds, mariadb: StoredResource): TaskProgress {
  if (getRetainedObjects(scope, mariadb.metadata.name).secret === undefined)
    return waitFor(
      scope,
      mariadb,
      `Waiting for the root password Secret of ${describeObject(mariadb)}`,
      'DependencyNotReady',
    );
  return markData(scope, kinds, mariadb, scope.name);
}

/** Returns the next request that sets the annotation on the MariaDB and on its retained objects. Null removes it. */
function markData(scope: Scope, kinds: DataKinds, mariadb: StoredResource, name: string | null): TaskProgress {
  const why = `${name === null ? 'unlocking' : 'locking'} the databases`;
  const writeAhead = { entries: dataPhaseEntry.write(name === null ? 'Released' : 'Replacing') };
  const mark = (type: ResourceType, object: KubeObject | undefined) =>
    object && (object.metadata.annotations?.[Annotation.restore] ?? null) !== name
      ? { ...annotate(type, object, { [Annotation.restore]: name }, why), writeAhead }
      : undefined;
  const { secret, claim } = getRetainedObjects(scope, mariadb.metadata.name);
  // The MariaDB is last, because its change triggers a reconcile of the services.
  return (
    mark(Builtin.PersistentVolumeClaim, claim) ?? mark(Builtin.Secret, secret) ?? mark(kinds.mariadb.type, mariadb)
  );
}

function stopService(scope: Scope, service: CloudService): TaskProgress {
  const { kind, live } = service;
  const request = `${scope.kind}/${scope.name}`;
  // The pause of a user stays in place, so that the restore does not resume that service.
  if (!['true', request].includes(live.metadata.annotations?.[Annotation.paused] ?? ''))
    return annotate(kind.type, live, { [Annotation.paused]: request }, `pausing ${describeObject(live)}`);
  if (readStoredStatus(live)?.state !== 'Paused')
    return waitFor(scope, live, `Waiting for ${describeObject(live)} to pause`);
  const running = listDeploymentsToStop(scope, live).find(({ spec }) => spec?.replicas !== 0);
  if (running !== undefined) {
    const patch = { metadata: { uid: running.metadata.uid }, spec: { replicas: 0 } };
    const why = `scaling ${describeObject(running)} to zero replicas`;
    return { verb: 'patch', type: Builtin.Deployment, ref: refOf(running), patch, why };
  }
  const pods = listPodsToStop(scope, service);
  const [pod] = pods;
  return waitForLostPod(scope, pods) ?? (pod && waitFor(scope, pod, `Waiting for ${describeObject(pod)} to terminate`));
}

/** Returns the Deployments of a service that a restore scales to zero. */
export function listDeploymentsToStop(scope: Scope, { kind, metadata: { name, uid } }: KubeObject) {
  return (
    scope.lookup
      .listLabeled(Builtin.Deployment, { kind, name })
      .filter((deployment) => getControllerRef(deployment)?.uid === uid)
      // Instances keep running during a restore, so drains must still wait for them.
      .filter(({ metadata }) => metadata.labels?.[Label.component]?.startsWith('drain-guard-') !== true)
  );
}

/** Returns the Pods of a service that must have terminated before the import starts. The checks of a spec use no data. */
function listPodsToStop(scope: Scope, { kind, live }: CloudService): CachedPod[] {
  const checks = kind.managedResources.flatMap(({ id, checksSpec }) => (checksSpec === true ? id : []));
  const deployments = listDeploymentsToStop(scope, live);
  const components = new Set(deployments.map(({ spec }) => spec?.selector.matchLabels?.[Label.component]));
  return listPodsOf(scope, live.kind, live.metadata.name).filter(
    (each) =>
      !hasPodFinished(each) &&
      !checks.includes(each.metadata.labels?.[Label.component] ?? '') &&
      (KubernetesLabel.job in (each.metadata.labels ?? {}) || components.has(each.metadata.labels?.[Label.component])),
  );
}

/** A Pod on an unreachable node does not terminate, and may still write to the database. */
function waitForLostPod(scope: Scope, pods: readonly CachedPod[]): BlockedResult | undefined {
  const pod = pods.find((each) => isPodNodeDown(scope, each));
  if (pod === undefined) return undefined;
  const message =
    `The restore cannot stop ${describeObject(pod)}, because Node/${pod.nodeName} is unreachable. Bring the node back online. ` +
    `If it is permanently lost, run 'kubectl delete node ${pod.nodeName}'`;
  return { blocked: { ...waitFor(scope, pod, message, 'PodStuckTerminating').blocked, stalled: true } };
}

/** Returns why `stopServices` could not finish, or undefined if it can. */
export function checkServicesCanStop(scope: Scope, kinds: DataKinds): BlockedResult | undefined {
  const pods = listServices(scope, kinds).flatMap((service) => listPodsToStop(scope, service));
  return waitForLostPod(scope, pods) ?? waitForStuckJob(scope, pods);
}

/** The Pod of a Job that cannot start does not terminate either, and could start during the import. */
function waitForStuckJob(scope: Scope, pods: readonly CachedPod[]): BlockedResult | undefined {
  const pod = pods.find(
    (each) =>
      KubernetesLabel.job in (each.metadata.labels ?? {}) && each.status?.phase === 'Pending' && findPodFailure([each]),
  );
  if (pod === undefined) return undefined;
  const message = `The restore would have to wait for a Job that cannot start. Fix that cause first: ${findPodFailure([pod])?.message}`;
  return { blocked: { ...waitFor(scope, pod, message, 'RestoreUnsafe').blocked, stalled: true } };
}

/** Returns the request that deletes one of these Pods that is older than `importedAt`, if there is one. */
function restartPod(pods: readonly CachedPod[], importedAt: string): TaskProgress {
  const stale = pods.find((pod) => !isPodTerminating(pod) && (pod.metadata.creationTimestamp ?? '') < importedAt);
  return stale && buildDeleteAction(Builtin.Pod, stale, 'Background', 'restarting a Pod that caches the previous data');
}

/** Restarts nova-compute, which caches its own records. It takes one request per node, so the APIs start first. */
export function restartComputes(scope: Scope, kinds: DataKinds, importedAt: string): TaskProgress {
  const pods = listServices(scope, kinds).flatMap(({ live }) =>
    live.kind === 'Nova' ? listPodsOf(scope, live.kind, live.metadata.name) : [],
  );
  const computes = pods.filter(({ metadata }) =>
    ['compute', 'compute-node'].includes(metadata.labels?.[Label.component] ?? ''),
  );
  return restartPod(computes, importedAt);
}

/**
 * Restarts Memcached, resumes the services and unlocks the MariaDB, one request per call. Returns the next request, or
 * undefined when the lock is released. `importedAt` is an RFC 3339 time.
 */
export function resumeServices(scope: Scope, kinds: DataKinds, importedAt: string): TaskProgress {
  const mariadb = getMariaDB(scope);
  if (mariadb === undefined || isLockedByOtherRestore(scope)) return undefined;
  if (dataPhaseEntry.read(scope.checkpoint) === 'Released') return markData(scope, kinds, mariadb, null);
  const restart = restartPod(listPodsOf(scope, 'Memcached', componentName(scope, 'memcached')), importedAt);
  if (restart !== undefined) return restart;
  const paused = listServices(scope, kinds).find(({ live }) => findPausingRestore(scope, live) !== undefined);
  if (paused === undefined) return markData(scope, kinds, mariadb, null);
  return annotate(
    paused.kind.type,
    paused.live,
    { [Annotation.paused]: null },
    `resuming ${describeObject(paused.live)}`,
  );
}
