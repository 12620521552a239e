import * as z from 'zod';
import { type StatefulSet, Builtin } from '../../../kube/object.ts';
import type { ManagedResource, ResourceObservation, ActionGate, Wait } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, type RenderContext, type CachedPod } from '../../engine/render-context.ts';
import { usesOnDeleteStrategy, isPodUnableToStart, liveReplicas } from '../../resources/clustering/cluster-members.ts';
import { hasAnyPodStarted, isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { workloadImage, specReplicas } from '../../resources/workloads/rollout.ts';
import { versionInImageTag } from './releases.ts';
import { listStatefulSetClaims } from '../../resources/data/volume.ts';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import { withReport } from '../../resources/refinement.ts';

interface DowngradeGuardOptions<Spec> {
  readonly image: (scope: RenderContext<Spec>) => string;
  /** Returns a message if the image must be refused for another reason. */
  readonly findRejection?: (scope: RenderContext<Spec>) => string | undefined;
}

/**
 * Prevents the downgrade of a StatefulSet. Servers such as MariaDB and RabbitMQ cannot read data that a newer version
 * wrote.
 *
 * The operator saves each version before it updates the StatefulSet, and afterward rejects older images. It allows a
 * downgrade if the newer version provably never started, for example because the image pull failed. Versions come from
 * image tags. A tag without a version is always accepted.
 */
export function preventDowngrade<Spec>(
  statefulSet: ManagedResource<Spec>,
  options: DowngradeGuardOptions<Spec>,
): ManagedResource<Spec> {
  const readGuard = cachedPerContext((scope: RenderContext<Spec>) => {
    const history = readVersionHistory(scope, statefulSet.id, statefulSet.name(scope));
    if (history.claims.length === 0) return undefined;
    const image = options.image(scope);
    const message = findDowngrade(scope, statefulSet.name(scope), image, history) ?? options.findRejection?.(scope);
    const impact = { completed: history.live !== undefined, refusesSpec: true };
    const rejection: Wait | undefined =
      message === undefined
        ? undefined
        : { health: 'blocked', stalled: true, reason: 'IncompatibleRelease', message, impact };
    return { applied: history.applied, checkpointPatch: { entries: history.entries }, rejection };
  });
  const recorded = withReport(statefulSet, (scope, observation) => {
    const guard = readGuard(scope);
    if (guard === undefined) return undefined;
    const { applied, checkpointPatch, rejection } = guard;
    const next = startsPods(observation) ? versionsIn(options.image(scope)) : [];
    const entries = versionHistoryEntries.applied(statefulSet.id).write(newestVersions([...applied, ...next]));
    return { checkpointPatch, ...(rejection ?? { writeAhead: { entries } }) };
  });
  // This gate is first, so that the wait of another gate cannot hide a rejection.
  const gate: ActionGate<Spec> = { name: 'compatible-version', until: ({ scope }) => readGuard(scope)?.rejection };
  return { ...recorded, gates: (scope) => [gate, ...(statefulSet.gates?.(scope) ?? [])] };
}

const stringList = z.array(z.string());

export const versionHistoryEntries = {
  /** The versions that the operator observed in a running Pod. */
  started: defineEntryPerResource('started', 'data', stringList),
  /** The versions that may have run unobserved. */
  applied: defineEntryPerResource('applied', 'data', stringList),
  /** The UIDs of the PVCs that the history describes. */
  claims: defineEntryPerResource('claims', 'data', stringList),
};

/**
 * Returns the versions that have or may have written to the volumes of the StatefulSet `name`, whose resource ID is `id`.
 * Each version is in the form of its image tag, such as `2025.1` or `11.4`.
 */
export function readVersionHistory<Spec>(scope: RenderContext<Spec>, id: string, name: string) {
  const claims = listStatefulSetClaims(scope, name).flatMap((claim) => claim?.metadata ?? []);
  const live = scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name });
  const pods = listComponentPods(scope, id);

  const read = (list: keyof typeof versionHistoryEntries) =>
    versionHistoryEntries[list](id).read(scope.checkpoint) ?? [];
  const isSameData = claims.some(({ uid = '' }) => read('claims').includes(uid));
  const recorded = (list: 'started' | 'applied'): string[] => (isSameData ? read(list) : []);
  const startedImages = pods.filter((pod) => hasAnyPodStarted([pod])).flatMap((pod) => podImage(pod, live) ?? []);
  // The operator recreates a deleted StatefulSet from the accepted revision, and the new Pods reveal nothing of the old.
  const unprovable = live === undefined && scope.isSpecChecked === true ? recorded('applied') : [];
  const started = newestVersions([
    ...recorded('started'),
    ...unprovable,
    ...startedImages.flatMap((image) => versionsIn(image)),
  ]);
  // Assume that the Pod template's version may have run. The exception is a StatefulSet that is scaled to zero and has
  // a saved version history.
  const template =
    live !== undefined && (liveReplicas({ live }) > 0 || !isSameData) ? versionsIn(workloadImage(live)) : [];
  const applied = areAllStartsObserved(live, pods) ? [] : [...recorded('applied'), ...template];
  const entries = {
    ...versionHistoryEntries.claims(id).write(claims.flatMap(({ uid }) => uid ?? [])),
    ...versionHistoryEntries.started(id).write(started),
    ...(!isSameData && versionHistoryEntries.applied(id).write(template)),
  };
  return { claims, live, started, applied, startedImages, entries };
}

/** Returns a message if the volumes of the StatefulSet `name` may have data of a newer version than that of `image`. */
function findDowngrade(
  scope: RenderContext<unknown>,
  name: string,
  image: string,
  { claims, live, started, applied }: ReturnType<typeof readVersionHistory>,
): string | undefined {
  const version = versionInImageTag(image);
  const required = newestVersions([...started, ...applied]).find((other) => isOlderVersion(version, other));
  if (required === undefined) return undefined;
  const claimName = claims[0]?.name;
  const createdOrUpdated = live === undefined ? 'created' : 'updated';
  const spec = serverSpecPath(scope);
  const fields = isReleaseVersion(required) ? `${spec}.release or ${spec}.image` : `${spec}.image`;
  return (
    `StatefulSet/${name} cannot be ${createdOrUpdated}, because image ${image} is a downgrade to version ${version}. ` +
    `PersistentVolumeClaim/${claimName} may contain data from version ${required}. Older versions cannot read ` +
    `that data. Set ${fields} to version ${required} or later, or restore a backup into a new ${scope.kind} resource`
  );
}

/**
 * Returns where a user configures a server: `spec`, or a section of its control plane, such as `spec.rabbitmq`. The
 * control plane repeats the server's messages, and its own `spec.release` would upgrade OpenStack instead.
 */
export function serverSpecPath({ cr, kind }: RenderContext<unknown>): string {
  if (getControllerRef(cr)?.kind !== 'OpenStackControlPlane') return 'spec';
  return `spec.${kind === 'OVNNetwork' ? 'ovnNetwork' : kind.toLowerCase()}`;
}

/**
 * Returns true if the current Pods reliably show which versions have started. All Pods must exist, and none may be due
 * for replacement. Each Pod must have started or be unable to start.
 */
function areAllStartsObserved(live: StatefulSet | undefined, pods: readonly CachedPod[]): boolean {
  if (live === undefined || pods.length === 0 || pods.length < liveReplicas({ live })) return false;
  const isStable = (pod: CachedPod): boolean =>
    !isPodTerminating(pod) && (usesOnDeleteStrategy(live) || podImage(pod, live) === workloadImage(live));
  return pods.every((pod) => isPodUnableToStart(pod) || (hasAnyPodStarted([pod]) && isStable(pod)));
}

function startsPods({ action }: ResourceObservation): boolean {
  return action !== undefined && 'object' in action && specReplicas(action.object) > 0;
}

/** Returns the image of the server's container. The Pod can also have injected containers. */
function podImage(pod: CachedPod, live: StatefulSet | undefined): string | undefined {
  const server = live?.spec?.template.spec?.containers[0]?.name;
  return pod.status?.containerStatuses?.find(({ name }) => name === server)?.image;
}

function versionsIn(image = ''): string[] {
  const version = versionInImageTag(image);
  return version === undefined ? [] : [version];
}

/** Returns the newest server version and the newest OpenStack release among `versions`. */
function newestVersions(versions: readonly string[]): string[] {
  return [...new Set(versions)]
    .filter((version) => !versions.some((other) => isOlderVersion(version, other)))
    .toSorted();
}

/**
 * Returns true if `version` is older than `otherVersion`. Returns false when comparing an OpenStack release (2025.1)
 * with a server version (11.4), or if either is undefined.
 */
export function isOlderVersion(version: string | undefined, otherVersion: string | undefined): boolean {
  if (version === undefined || otherVersion === undefined) return false;
  const [[major = 0, minor = 0], [otherMajor = 0, otherMinor = 0]] = [version, otherVersion].map((text) =>
    text.split('.').map(Number),
  ) as [number[], number[]];
  if (major > 2000 !== otherMajor > 2000) return false;
  return major < otherMajor || (major === otherMajor && minor < otherMinor);
}

/** Returns true for an OpenStack release (2025.1), and false for a server version (11.4). */
export function isReleaseVersion(version: string | undefined): boolean {
  return Number(version) > 2000;
}
