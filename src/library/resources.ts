/** The managed resources of the library that have fewer options than their counterparts in the engine. */
import { isSameImage } from '../kube/difference.ts';
import { asWorkload, Builtin, refOf, type KubeObject, type ResourceType } from '../kube/object.ts';
import { isProvisioned } from '../machines/engine/checkpoint.ts';
import type { TypedKind } from '../machines/engine/kind.ts';
import type { ManagedResource } from '../machines/engine/managed-resource.ts';
import { buildManagedObject } from '../machines/engine/ownership.ts';
import { managedResourceName, type Cached, type RenderContext } from '../machines/engine/render-context.ts';
import { dependencyNotReady, dependencyUnavailable } from '../machines/engine/status/dependencies.ts';
import type { StoredResource } from '../machines/engine/status/stored-status.ts';
import { serverSideAppliedResource } from '../machines/resources/applied-resource.ts';
import { deploymentVolume, perReplicaVolumes, type StorageSpec } from '../machines/resources/data/volume.ts';
import * as operations from '../machines/resources/operation.ts';
import { listWorkloadPods } from '../machines/resources/pods/pods.ts';
import { daemonSetRolloutStatus } from '../machines/resources/workloads/rollout.ts';
import * as statefulSets from '../machines/resources/workloads/stateful-set.ts';
import { workloadResource, type WorkloadOptions } from '../machines/resources/workloads/workload.ts';
import type { Observation } from '../machines/engine/observation.ts';
import { withReport } from '../machines/resources/refinement.ts';

/** The cache omits the content of these types, so a comparison would always find a difference. */
const helpersByKind: Readonly<Record<string, string>> = {
  Secret: 'generatedSecret',
  Job: 'jobResource',
  Pod: 'a workload',
};

interface ObjectOptions<Spec, T extends KubeObject> {
  /** The object is named `<custom resource>-<id>`. */
  readonly id: string;
  /** A member of `Builtin`, or any other namespaced type. */
  readonly type: ResourceType<T>;
  /** Returns the desired fields, such as `data` or `spec`. The operator reverts changes to them. */
  readonly desired: (scope: RenderContext<Spec>) => {
    readonly [Field in keyof T as Field extends 'metadata' | 'status' ? never : Field]?: T[Field];
  };
  /** Returns labels and annotations for other controllers. They are applied, but not checked for drift. */
  readonly metadata?: (scope: RenderContext<Spec>) => Pick<KubeObject['metadata'], 'labels' | 'annotations'>;
  /** Returns the health of the live object. By default, it is ready as soon as it exists. */
  readonly observe?: (live: Cached<T>, scope: RenderContext<Spec>) => Observation;
}

/**
 * Declares a Kubernetes object that the operator maintains with server-side apply, such as a ConfigMap or an Ingress.
 *
 * @throws Error for a cluster-scoped type, a Secret, a Job or a Pod.
 */
export function objectResource<Spec, T extends KubeObject = KubeObject>({
  id,
  type,
  desired,
  metadata,
  observe,
}: ObjectOptions<Spec, T>): ManagedResource<Spec> {
  if (!type.namespaced) throw new Error(`The object '${id}' must have a namespaced type, but ${type.kind} is not`);
  const helper = Object.values<ResourceType>(Builtin).includes(type) ? helpersByKind[type.kind] : undefined;
  if (helper !== undefined) throw new Error(`The object '${id}' is a ${type.kind}, so declare it with ${helper}`);
  return serverSideAppliedResource<Spec, T>({
    id,
    type,
    desired: (scope, self) => ({
      object: { ...desired(scope), ...buildManagedObject(scope, self, id) },
      extraLabels: metadata?.(scope).labels,
      extraAnnotations: metadata?.(scope).annotations,
    }),
    ...(observe && {
      assessHealth: (scope, live) => {
        const observation = observe(live, scope);
        return { ...observation, completed: observation.health === 'ready' };
      },
    }),
  });
}

/**
 * Declares a custom resource of another kind of the same operator, named `<custom resource>-<id>`. Its step is complete
 * once it has been Ready. It is deleted with its parent, under the parent's `deletionPolicy`.
 */
export function childResource<Spec, ChildSpec>(options: {
  readonly id: string;
  readonly kind: TypedKind<ChildSpec, unknown>;
  readonly spec: (scope: RenderContext<Spec>) => NoInfer<ChildSpec>;
}): ManagedResource<Spec> {
  const { id, kind } = options;
  const applied = serverSideAppliedResource<Spec>({
    id,
    type: kind.type,
    desired: (scope, self) => ({ object: { ...buildManagedObject(scope, self, id), spec: options.spec(scope) } }),
    assessHealth: ({ operator, checkpoint, cr }, live: StoredResource) => {
      const child = { kind: live.kind, name: live.metadata.name, object: live };
      const available = dependencyUnavailable(child) === undefined;
      const problem = dependencyNotReady(operator, child, !isProvisioned(checkpoint, cr));
      if (problem === undefined) {
        const [message, checkpointPatch] = [`${child.kind}/${child.name} is Ready`, { completed: { [id]: 'Ready' } }];
        return { health: 'ready', completed: true, reason: 'Ready', message, available, checkpointPatch };
      }
      return {
        health: 'progressing',
        completed: checkpoint.completed[id] === 'Ready',
        reason: 'NotReady',
        message: problem.message,
        available,
        severity: problem.severity === 'Planned' ? 'Planned' : 'Disrupted',
        stalled: live.status?.conditions?.some(({ type, status }) => type === 'Stalled' && status === 'True') === true,
      };
    },
  });
  // A child that does not exist has no health to assess, and serves no requests.
  const resource = withReport(applied, (_, { available = false }) => ({ impact: { available } }));
  if (!('deletionPolicy' in kind.declaration.spec.shape)) return resource;
  return { ...resource, deletionPolicy: (spec) => (spec as { deletionPolicy?: string }).deletionPolicy };
}

type PodOptions<Spec> = Pick<WorkloadOptions<Spec>, 'id' | 'image' | 'pod' | 'config' | 'isAuxiliary'>;

/**
 * Declares a StatefulSet and one PVC per replica. List both in a step. A container mounts its PVC as the volume `data`.
 * The PVCs grow with `storage`, and are deleted only if `spec.deletionPolicy` is `Delete`.
 */
export function statefulSetResources<Spec>(
  options: PodOptions<Spec> & {
    readonly replicas: (spec: Spec) => number;
    readonly storage: (spec: Spec) => StorageSpec;
    /** The ID of the Service that gives each Pod a DNS name if it is headless. */
    readonly serviceId: string;
  },
): { readonly statefulSet: ManagedResource<Spec>; readonly volumes: ManagedResource<Spec> } {
  const { id, replicas, storage, serviceId } = options;
  const service = (scope: RenderContext<Spec>) => managedResourceName(scope, serviceId);
  const statefulSet = statefulSets.statefulSetResource({ ...options, service });
  const statefulSetName = statefulSet.name;
  return {
    statefulSet,
    volumes: perReplicaVolumes({ id: `${id}-data`, component: id, replicas, storage, statefulSetName }),
  };
}

/** Declares a DaemonSet. Its step is complete once the desired image runs on all of its nodes. */
export function daemonSetResource<Spec>(options: PodOptions<Spec>): ManagedResource<Spec> {
  return workloadResource(
    options,
    Builtin.DaemonSet,
    (live) => daemonSetRolloutStatus(live),
    () => ({}),
  );
}

/** Declares the PVC `<custom resource>-<id>`. It grows with `storage`, and is deleted only if `spec.deletionPolicy` is `Delete`. */
export function volumeResource<Spec>(options: {
  readonly id: string;
  readonly storage: (spec: Spec) => StorageSpec;
}): ManagedResource<Spec> {
  return deploymentVolume({ ...options, component: options.id });
}

/** Declares a check or a change of an object that the custom resource does not own, such as the subject of a backup. */
export function task<Spec, T extends KubeObject>(options: {
  readonly id: string;
  readonly type: ResourceType<T>;
  /** Returns the name of the object, which is in the namespace of the custom resource. */
  readonly name: (scope: RenderContext<Spec>) => string;
  /** The status message of the finished task. */
  readonly done: string;
  /**
   * Returns a reason to wait, a JSON merge patch, or undefined if the task is done. `why` completes the sentence "The
   * operator is …". `live` is undefined if the object does not exist.
   */
  readonly next: (
    live: Cached<T> | undefined,
    scope: RenderContext<Spec>,
  ) => Omit<Observation, 'health'> | { readonly patch: object; readonly why: string } | undefined;
}): ManagedResource<Spec> {
  const { type, name } = options;
  const refIn = (scope: RenderContext<Spec>) => ({ namespace: scope.namespace, name: name(scope) });
  const next = (scope: RenderContext<Spec>): operations.TaskProgress => {
    const live = scope.lookup.get(type, refIn(scope));
    // A change of another custom resource triggers no reconcile.
    const wait = { involvedObject: { kind: type.kind, name: name(scope) }, requeueAt: scope.now + 5000 };
    const waitForObject = {
      blocked: { ...wait, reason: 'Waiting', message: `${type.kind}/${name(scope)} is not found` },
    };
    if (
      live === undefined &&
      type.group !== scope.operator.group &&
      scope.lookup.isExistenceUnknown(type, refIn(scope))
    )
      return waitForObject;
    const result = options.next(live, scope);
    if (result === undefined || !('patch' in result)) return result && { blocked: { ...wait, ...result } };
    return live === undefined ? waitForObject : { verb: 'patch', type, ref: refOf(live), ...result };
  };
  return {
    ...operations.task({ ...options, next }),
    watches: (scope) => (type.group === scope.operator.group ? [] : [{ type, ref: refIn(scope) }]),
  };
}

/** Returns true while the Pod template or a Pod of a workload has another image than the desired one. */
export function hasOutdatedImage<Spec>(scope: RenderContext<Spec>, workload: ManagedResource<Spec>): boolean {
  const desired = workload.desiredImage?.(scope);
  if (desired === undefined) throw new Error(`hasOutdatedImage needs a workload, but '${workload.id}' is not one`);
  const live = asWorkload(scope.lookup.get(workload.type, { namespace: scope.namespace, name: workload.name(scope) }));
  const [main] = live?.spec?.template.spec?.containers ?? [];
  const statuses = listWorkloadPods(scope, workload.id).flatMap(({ status }) => status?.containerStatuses ?? []);
  const containers = main === undefined ? [] : [main, ...statuses.filter(({ name }) => name === main.name)];
  return containers.some(({ image }) => !isSameImage(desired, image));
}
