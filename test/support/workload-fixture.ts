import { buildLiveObject, ownershipAnnotationsFor, createRenderContext } from './render-context.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { ManagedResource } from '../../src/machines/engine/managed-resource.ts';
import { restrictedPodSpec } from '../../src/machines/resources/pods/pod-spec.ts';
import { statefulSetResource } from '../../src/machines/resources/workloads/stateful-set.ts';
import { deploymentResource } from '../../src/machines/resources/workloads/workload.ts';

export interface WorkloadFixtureSpec {
  readonly replicas?: number;
  readonly image?: string;
  readonly size?: string;
  readonly tolerations?: readonly object[];
  readonly cpu?: string;
  readonly config?: string;
}

export type WorkloadFixtureOverrides = NonNullable<Parameters<typeof createRenderContext<WorkloadFixtureSpec>>[0]>;
export const workloadFixturePvcs = [0, 1, 2].map((ordinal) =>
  buildLiveObject(Builtin.PersistentVolumeClaim, `data-a-api-${ordinal}`, {
    metadata: { annotations: ownershipAnnotationsFor(Builtin.PersistentVolumeClaim, `data-a-api-${ordinal}`) },
  }),
);
export const workloadRenderContext = ({ objects = [], ...overrides }: WorkloadFixtureOverrides = {}) =>
  createRenderContext<WorkloadFixtureSpec>({ spec: {}, ...overrides, objects: [...objects, ...workloadFixturePvcs] });

export const commonWorkloadOptions: Parameters<typeof deploymentResource<WorkloadFixtureSpec>>[0] = {
  id: 'api',
  replicas: (spec) => spec.replicas ?? 1,
  image: (scope) => scope.cr.spec.image ?? 'image:1',
  config: (scope) => scope.digest(scope.cr.spec.config ?? 'config'),
  pod: (scope) =>
    restrictedPodSpec(scope, {
      name: 'api',
      image: scope.cr.spec.image ?? 'image:1',
      user: 42425,
      command: ['run'],
      mounts: [
        { path: '/etc/x', secret: 'x' },
        { path: '/tmp', empty: true },
      ],
      scheduling: {
        tolerations: scope.cr.spec.tolerations,
        resources: scope.cr.spec.cpu === undefined ? undefined : { requests: { cpu: scope.cr.spec.cpu }, limits: {} },
      },
    }),
};
export const deploymentFixture = deploymentResource<WorkloadFixtureSpec>(commonWorkloadOptions);
export const statefulSetFixture = statefulSetResource<WorkloadFixtureSpec>({
  ...commonWorkloadOptions,
  service: (scope) => scope.name,
  storage: (spec) => ({ size: spec.size ?? '10Gi' }),
});

/** Builds the workload for `spec` as the API server would return it. Empty lists are omitted. */
export function buildLiveWorkload(
  resource: ManagedResource<WorkloadFixtureSpec>,
  spec: WorkloadFixtureSpec = {},
  status: object = {},
  overrides: WorkloadFixtureOverrides = {},
): KubeObject {
  const { action } = resource.observe(workloadRenderContext({ ...overrides, spec }));
  if (action?.verb !== 'create') throw new Error('expected a create action for the workload');
  const { metadata, ...rest } = action.object;
  const omitEmptyArrays = (_: string, value: unknown) =>
    Array.isArray(value) && value.length === 0 ? undefined : value;
  return JSON.parse(
    JSON.stringify(
      buildLiveObject(resource.type, metadata.name, { ...rest, metadata: { ...metadata, generation: 2 }, status }),
      omitEmptyArrays,
    ),
  ) as KubeObject;
}

export const readyWorkloadStatus = {
  observedGeneration: 2,
  replicas: 1,
  updatedReplicas: 1,
  readyReplicas: 1,
  availableReplicas: 1,
};
/**
 * Overrides for `createRenderContext`. They record one completed rollout of the `api` workload in the operator's
 * persisted state.
 */
export const previouslyCompletedOverrides = { checkpoint: { completed: { api: 'image:1' } } };

export const observeDeployment = (overrides: WorkloadFixtureOverrides) =>
  deploymentFixture.observe(workloadRenderContext(overrides));
export const observeRolledOut = (overrides: WorkloadFixtureOverrides) =>
  observeDeployment({ ...overrides, ...previouslyCompletedOverrides });
export const liveDeployment = (status = {}) =>
  buildLiveWorkload(deploymentFixture, {}, { ...readyWorkloadStatus, ...status });
export const observeStatefulSet = (overrides: WorkloadFixtureOverrides) =>
  statefulSetFixture.observe(workloadRenderContext(overrides));
