import { Builtin, type KubeObject, qualifiedResourceName } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt, recordsAt } from '../json.ts';
import { matchesLabelSelector } from '../store/selector.ts';
import { objectStoreKey } from '../store/store.ts';
import { SimulatedController, createObjectController } from './controller.ts';
import { isPodReady, isTerminating, upsertCondition } from './pods.ts';
import { desiredReplicasOf, resolveIntOrPercent, sumBy } from './replicas.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/**
 * Starts the controller that writes the status of each PodDisruptionBudget. The status counts the healthy Pods and the
 * allowed evictions.
 */
export function startPdbController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.PodDisruptionBudget, delayMs, updatePdbStatus).on(
    Builtin.Pod,
    ({ object }) => findPdbsForPod(api, object).map(objectStoreKey),
  );
}

export function findPdbsForPod(api: SandboxApi, pod: KubeObject): KubeObject[] {
  return api.store.budgetCandidates(pod).filter((budget) => selectsPod(budget, pod));
}

/** Recomputes and writes the status of a PodDisruptionBudget, and returns the updated object. */
export function updatePdbStatus(api: SandboxApi, budget: KubeObject): KubeObject {
  const old = recordAt(budget, 'status');
  const counts = computePdbCounts(api, budget);
  const isFailure = typeof counts === 'string';
  const observed = isFailure
    ? { ...old, disruptionsAllowed: 0, observedGeneration: old['observedGeneration'] }
    : { ...counts, observedGeneration: budget.metadata.generation };
  const isAllowed = observed.disruptionsAllowed > 0;
  const condition = {
    type: 'DisruptionAllowed',
    status: isAllowed ? 'True' : 'False',
    reason: isFailure ? 'SyncFailed' : isAllowed ? 'SufficientPods' : 'InsufficientPods',
    message: isFailure ? counts : '',
    observedGeneration: observed.observedGeneration,
    lastTransitionTime: toKubernetesTime(api.clock.now()),
  };
  const status = { ...observed, conditions: upsertCondition(recordsAt(old, 'conditions'), condition) };
  return api.mergePatch(Builtin.PodDisruptionBudget, budget.metadata, { status }, { subresource: 'status' });
}

interface PdbCounts {
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly disruptionsAllowed: number;
  readonly expectedPods: number;
}

/** Returns the Pod counts, or an error message if they cannot be computed. */
function computePdbCounts(api: SandboxApi, budget: KubeObject): PdbCounts | string {
  const { maxUnavailable, minAvailable, selector } = recordAt(budget, 'spec');
  const pods = selector === undefined ? [] : api.store.selectPods(budget.metadata.namespace, selector);
  const currentHealthy = pods.filter((pod) => isPodReady(pod) && !isTerminating(pod)).length;
  const buildCounts = (expectedPods: number, desiredHealthy: number): PdbCounts => {
    const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
    return { currentHealthy, desiredHealthy, disruptionsAllowed, expectedPods };
  };
  if (typeof minAvailable === 'number') return buildCounts(pods.length, minAvailable);
  if (minAvailable === undefined && maxUnavailable === undefined) return buildCounts(0, 0);
  const workloads = workloadsOf(api, pods);
  const unscalable = workloads.find((workload) => recordAt(workload, 'spec')['replicas'] === undefined);
  const type = unscalable && api.registry.byKind(unscalable.apiVersion, unscalable.kind);
  if (type !== undefined) return `${qualifiedResourceName(type)} does not implement the scale subresource`;
  const expected = sumBy(workloads, desiredReplicasOf);
  const podCount = resolveIntOrPercent(expected, minAvailable ?? maxUnavailable, Math.ceil);
  return buildCounts(expected, minAvailable === undefined ? Math.max(0, expected - podCount) : podCount);
}

/** An empty selector matches all Pods. A missing selector matches none. */
function selectsPod(budget: KubeObject, pod: KubeObject): boolean {
  const { selector } = recordAt(budget, 'spec');
  return selector !== undefined && matchesLabelSelector(pod, selector);
}

/**
 * Returns the workloads that control the given Pods. The PodDisruptionBudget derives its expected Pod count from their
 * replicas. If a ReplicaSet belongs to a Deployment, the Deployment counts as the workload.
 */
function workloadsOf(api: SandboxApi, pods: readonly KubeObject[]): KubeObject[] {
  const getController = ({ metadata }: KubeObject): KubeObject | undefined =>
    api.store.byUid(metadata.ownerReferences?.find(({ controller }) => controller === true)?.uid ?? '');
  const owners = pods.flatMap((pod) => {
    const owner = getController(pod);
    return (owner?.kind === 'ReplicaSet' ? getController(owner) : undefined) ?? owner ?? [];
  });
  return [...new Set(owners)];
}
