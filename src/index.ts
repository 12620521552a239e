/**
 * The entry point `openstack-operator`: defines custom resource kinds and runs them as an operator. See
 * docs/reference/library.md.
 */
export * as z from 'zod';

export { Builtin, type KubeObject, type ResourceType } from './kube/object.ts';
export { defineOperator, type OperatorConfig, type OperatorDefinition } from './machines/engine/operator-definition.ts';
export { defineKind, type Dependency, type KindDefinition } from './machines/engine/kind.ts';
export { getCompiledMachine } from './machines/engine/machine/next-state.ts';
export type { WriteInput } from './machines/engine/machine/reconcile-region.ts';
export { defineWorkflow } from './library/workflow.ts';
export { defineOperation } from './machines/resources/operation.ts';
export type { Lock, LockUse } from './machines/engine/lock.ts';
export { withHold, type Hold } from './library/hold.ts';
export type { Observation } from './machines/engine/observation.ts';
export type { ManagedResource } from './machines/engine/managed-resource.ts';
export type { RenderContext } from './machines/engine/render-context.ts';

export {
  childResource,
  daemonSetResource,
  hasOutdatedImage,
  objectResource,
  statefulSetResources,
  task,
  volumeResource,
} from './library/resources.ts';
export { generatedSecret, passwordGenerator, userSecret } from './machines/resources/data/secret.ts';
export { jobResource } from './machines/resources/jobs/job.ts';
export { deploymentResource } from './machines/resources/workloads/workload.ts';
export { serviceResource } from './machines/resources/network/service.ts';
export { optionalResource } from './machines/resources/optional-resource.ts';
export { restrictedPodSpec } from './machines/resources/pods/pod-spec.ts';
export { defineResult } from './machines/resources/pods/result.ts';
export { listComponentPods } from './machines/resources/pods/pods.ts';

export { buildCrd } from './tools/codegen/crd.ts';
export { buildManifests } from './tools/codegen/manifests.ts';
export { runCli } from './library/cli.ts';
export { runOperator, type RunOperatorOptions } from './runtime/main.ts';
