import { Builtin, type KubeObject, type ResourceType, type ObjectRef } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { emptyCheckpoint, readCheckpoint } from '../../machines/engine/checkpoint.ts';
import { createRenderContext, type ObservedState } from '../../machines/engine/observe.ts';
import type { CustomResource } from '../../machines/engine/custom-resource.ts';
import {
  managedResourceName,
  type CacheReader,
  type RenderContext,
  type Cached,
} from '../../machines/engine/render-context.ts';
import { readStatusCheckpoint, readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { ClusterSnapshot } from '../../machines/engine/cluster-snapshot.ts';
import { cacheTransform } from '../../runtime/cache/transform.ts';
import { parseCustomResource } from '../../runtime/controller/snapshot.ts';
import type { ModelCluster } from './cluster.ts';
import { observeCustomResource } from '../../machines/engine/promotion.ts';

/**
 * Computes the state that the operator would observe for a custom resource. It reads the cluster directly, because the
 * operator's own cache may lag behind.
 */
export function observeLiveCluster(cluster: ModelCluster, kind: KindDefinition, cr: KubeObject): ObservedState {
  return observeCustomResource(kind, parseResourceOrThrow(kind, cr), snapshotOf(cluster, kind, cr));
}

/**
 * Builds a render context from the current cluster state. A render context is the input for generating a resource's
 * objects.
 */
export function liveRenderContext(cluster: ModelCluster, kind: KindDefinition, cr: KubeObject): RenderContext<unknown> {
  const snapshot = snapshotOf(cluster, kind, cr);
  return createRenderContext(kind, parseResourceOrThrow(kind, cr), snapshot, snapshot.checkpoint);
}

/**
 * Builds a render context for an empty cluster, which is enough to compute object names. A render context is the input
 * for generating a resource's objects.
 */
export function emptyRenderContext(kind: KindDefinition, cr: KubeObject): RenderContext<unknown> {
  const snapshot: ClusterSnapshot = {
    lookup: emptyCache,
    settings: kind.operator.settings,
    now: 0,
    digest: (text) => text,
    checkpoint: emptyCheckpoint,
    statusCheckpoint: undefined,
    deployedImages: () => [],
    attempts: {},
    kinds: [],
    referrer: undefined,
    dependents: () => [],
    namespaceTerminating: false,
    crdTerminating: false,
    getCustomResource: () => undefined,
  };
  return createRenderContext(kind, parseResourceOrThrow(kind, cr), snapshot, emptyCheckpoint);
}

const emptyCache: CacheReader = {
  get: () => undefined,
  isExistenceUnknown: () => false,
  query: () => [],
  namespacePods: () => [],
  isServed: () => true,
  nodesRunning: () => [],
  diagnosis: () => undefined,
  imagePull: () => undefined,
  replacementVerdict: () => ({}),
  listLabeled: () => [],
  namespaceResources: () => [],
  pods: () => [],
};

/** Parses a custom resource. Throws if its spec is invalid. */
export function parseResourceOrThrow(kind: KindDefinition, cr: KubeObject): CustomResource<unknown> {
  const resource = parseCustomResource(kind, cr);
  if (typeof resource === 'string') throw new Error(`${cr.kind}/${cr.metadata.name}: ${resource}`);
  return resource;
}

function snapshotOf(cluster: ModelCluster, kind: KindDefinition, cr: KubeObject): ClusterSnapshot {
  const stored = readStoredStatus(cr)?.machine;
  return {
    lookup: cacheReaderFor(cluster, kind, cr),
    settings: cluster.settings,
    now: cluster.now(),
    digest: (text) => cluster.digest(text),
    checkpoint: readCheckpoint(
      getCheckpointSecret(cluster, kind, cr)?.metadata.annotations?.[kind.operator.annotations.record],
      stored?.checkpoint,
    ),
    statusCheckpoint: stored === undefined ? undefined : readCheckpoint(undefined, stored.checkpoint),
    deployedImages: (object) => Object.values(readStatusCheckpoint(object)?.completed ?? {}),
    attempts: stored?.attempts ?? {},
    kinds: cluster.kinds,
    referrer: findReferrer(cluster, kind, cr),
    dependents: () => [],
    namespaceTerminating: false,
    crdTerminating: false,
    getCustomResource: (name, dependencyName) => {
      const type = cluster.kinds.find((candidate) => candidate.declaration.kind === name)?.type;
      return type === undefined ? undefined : cluster.get(type, dependencyName);
    },
  };
}

/**
 * Returns the Secret that stores the checkpoint (the operator's record of completed Jobs) in an annotation. Returns
 * undefined if there is none.
 */
export function getCheckpointSecret(
  cluster: ModelCluster,
  kind: KindDefinition,
  cr: KubeObject,
): KubeObject | undefined {
  const { checkpointSecret } = kind.plan;
  return checkpointSecret === undefined
    ? undefined
    : cluster.get(Builtin.Secret, managedResourceName(cr.metadata, checkpointSecret));
}

/**
 * Returns a reader that imitates the operator's cache. It exposes only objects with the managed-by label and watched
 * external objects, such as a user's Secret.
 */
function cacheReaderFor(cluster: ModelCluster, kind: KindDefinition, cr: KubeObject): CacheReader {
  const transform = cacheTransform(kind.operator, (text) => cluster.digest(text));
  const externalRefs = kind.managedResources.flatMap(
    (resource) => resource.watches?.(emptyRenderContext(kind, cr)) ?? [],
  );
  return {
    ...emptyCache,
    get: <T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef) => {
      const found = cluster.get(type, ref.name);
      const isWatched = externalRefs.some(
        (other) => other.type === type && 'ref' in other && other.ref.name === ref.name,
      );
      const isCached = isWatched || found?.metadata.labels?.[Label.managedBy] === kind.operator.name;
      return found === undefined || !isCached ? undefined : (transform(type)(found) as Cached<T>);
    },
    listLabeled: <T extends KubeObject>(type: ResourceType<T>) =>
      cluster
        .list(type, { [Label.name]: kind.declaration.kind.toLowerCase(), [Label.instance]: cr.metadata.name })
        .map(transform(type)) as Cached<T>[],
    pods: (_, labels) => cluster.list(Builtin.Pod, labels).map(transform(Builtin.Pod)),
  };
}

function findReferrer(cluster: ModelCluster, kind: KindDefinition, cr: KubeObject): ClusterSnapshot['referrer'] {
  for (const dependentKind of cluster.kinds) {
    for (const dependency of Object.values(dependentKind.plan.dependencies ?? {})) {
      if (dependency.kind !== kind.declaration.kind) continue;
      const found = cluster
        .list(dependentKind.type, {})
        .find((other) => dependency.ref(parseResourceOrThrow(dependentKind, other).spec) === cr.metadata.name);
      if (found !== undefined)
        return {
          kind: found.kind,
          name: found.metadata.name,
          isTerminating: found.metadata.deletionTimestamp !== undefined,
        };
    }
  }
  return undefined;
}
