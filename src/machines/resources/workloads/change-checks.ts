/** Checks that a change to a running workload can succeed, before any Pod stops (ADR 9). */

import { findFirstDifference } from '../../../kube/difference.ts';
import { findMisfit, findNodeObstacle, type Misfit, type Node, type PodPlacement } from '../../../kube/node-fit.ts';
import {
  Builtin,
  ofType,
  type KubeObject,
  type Pod,
  type WithPodTemplate,
  type Workload,
  omitUndefined,
} from '../../../kube/object.ts';
import { KubernetesLabel, Label } from '../../engine/annotations.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import type { Wait, ObjectQuery, CheckResult } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import type { skippableChecks } from '../../engine/request-annotations.ts';
import { hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { wasSpecHeld } from '../../engine/revision.ts';
import {
  isServing,
  hasPodFinished,
  hasTerminalPhase,
  isNodeUnreachable,
  isPodReady,
  isPodTerminating,
} from '../pods/pods.ts';
import { specReplicas } from './rollout.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { truncateMessage } from '../../engine/status/truncate.ts';
import type { PodReplacement, ReplacementVerdict } from '../../engine/pod-replacement.ts';
import type { Observation } from '../../engine/observation.ts';
import type { Failure } from '../pods/result.ts';

type Scope = RenderContext<unknown>;
type Check = (typeof skippableChecks)[number];

export const allNodes: ObjectQuery = { type: Builtin.Node };

/** Returns the cached Nodes. The caller must watch `allNodes`. */
export function listNodes({ lookup }: Scope): Node[] {
  return lookup.query(allNodes)?.flatMap((node) => ofType(Builtin.Node, node) ?? []) ?? [];
}

/** Returns true if the `skip-checks` annotation of a custom resource or of its parent lists the check. */
export function isCheckSkipped(scope: Scope, check: Check, resource: KubeObject = scope.cr): boolean {
  const parent = getControllerRef(resource);
  return [resource, parent && scope.getCustomResource(parent.kind, parent.name)].some((cr) =>
    cr?.metadata.annotations?.[scope.operator.annotations.skipChecks]?.split(',').includes(check),
  );
}

/** Returns the status of a change to `spec.<field>` that has failed a check. */
export function reportHeldChange(scope: Scope, check: Check, field: string, cause: string) {
  const { kind, name } = getControllerRef(scope.cr) ?? scope;
  const advice = `Correct or revert the change in ${kind}/${name}`;
  const overrides = check === 'scheduling' && scope.podDefaults().overrides ? ' or spec.overrides' : '';
  return reportHold(
    scope,
    `A change is held because of spec.${field}${overrides}: ${cause}. ${advice}. ${describeOverride(scope, check)}`,
  );
}

const describeOverride = ({ operator }: Scope, check: Check): string =>
  `To apply it anyway, set the annotation ${operator.annotations.skipChecks}=${check}`;

/** Returns the time to read `skip-checks` again, because an annotation on the parent does not trigger a reconcile. */
export function pollForOverride(scope: Scope): Pick<Observation, 'requeueAt'> {
  return getControllerRef(scope.cr) === undefined ? {} : { requeueAt: scope.now + 15_000 };
}

/** Returns the status for a check Job that has rejected a field of the spec. */
export function rejectField(field: string, reason: string) {
  return ({ message }: Failure, scope: Scope) => ({
    reason,
    message: `${field} is invalid, so the operator does not update the Pods: ${message}`,
    ...pollForOverride(scope),
  });
}

function reportHold(scope: Scope, message: string) {
  return { health: 'blocked', stalled: true, reason: 'ChangeHeld', message, ...pollForOverride(scope) } as const;
}

/**
 * Watches the Nodes, and holds the change if `findProblem` returns one. The change also waits until the Nodes are
 * listed, but passes if the operator may not list them.
 */
export function checkScheduling(
  scope: Scope,
  findProblem: (
    misfitOf: (pod: PodPlacement, replicas: number) => Misfit | undefined,
  ) => { readonly field: string; readonly message: string } | undefined,
): CheckResult {
  if (isCheckSkipped(scope, 'scheduling')) return {};
  const watches = [allNodes];
  if (scope.lookup.isLoading?.(allNodes) === true) {
    const message = 'The operator is listing the Nodes to check that the changed Pods can be scheduled';
    return { watches, wait: { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 1000 } };
  }
  const nodes = listNodes(scope);
  const problem = nodes.length === 0 ? undefined : findProblem((pod, replicas) => findMisfit(pod, nodes, replicas));
  return { watches, wait: problem && reportHeldChange(scope, 'scheduling', problem.field, problem.message) };
}

/** Checks that the Pods of a changed workload can start. `replicas` is the number of Pods after the change. */
export function checkWorkloadChange(
  scope: Scope,
  { live, pods }: { readonly live: Workload; readonly pods: readonly CachedPod[] },
  desired: WithPodTemplate,
  replicas = 1,
): CheckResult {
  const [current, ready] =
    live.kind === 'DaemonSet'
      ? [Math.min(1, live.status?.numberReady ?? 0), 1]
      : [specReplicas(live), live.status?.readyReplicas ?? 0];
  if (replicas === 0 || !isProvisioned(scope.checkpoint, scope.cr)) return {};
  // A stopped Deployment is still checked, because a restore scales the Deployments to zero.
  if (current === 0 && live.kind !== 'Deployment') return {};
  const [before, after] = [live.spec?.template, desired.spec?.template];
  const isHealthy = current > 0 && ready >= current;
  const isRestarted = findFirstDifference(after, before) !== undefined;
  const wait = isRestarted ? holdForLostPod(scope, desired, pods) : undefined;
  if (wait !== undefined) return { wait };
  const scheduling = checkScheduling(scope, (misfitOf) => {
    // A change that lets some Pods run may repair an unhealthy workload. One that fits no node repairs nothing.
    const misfit = misfitOf(after?.spec ?? {}, isHealthy ? replicas : 1);
    // Labels are how users remove a DaemonSet from nodes.
    if (misfit === undefined || (live.kind === 'DaemonSet' && misfit.field !== 'resources')) return undefined;
    const isCausedByChange = misfitOf(before?.spec ?? {}, isHealthy ? current : 1) === undefined;
    if (!isCausedByChange && !(isHealthy && isRestarted)) return undefined;
    // `checkReplacement` reports a new taint as a wait for its node.
    if (!isCausedByChange && misfit.field === 'tolerations' && stopsPodFirst(live, desired)) return undefined;
    return {
      field: live.kind === 'DaemonSet' ? 'resources or spec.nodeGroups' : misfit.field,
      message: `${misfit.message}, so ${live.kind}/${live.metadata.name} could not run`,
    };
  });
  if (scheduling.wait !== undefined || !stopsPodFirst(live, desired)) return scheduling;
  return { ...scheduling, ...checkReplacement(scope, live, pods, after) };
}

/** Returns true if the update stops a Pod before it replaces it. A rolling update of a Deployment does not. */
export function stopsPodFirst(live: Workload, desired: WithPodTemplate): boolean {
  if (live.kind === 'Deployment' && !isRecreated(desired)) return false;
  const [before, after] = [live.spec?.template, desired.spec?.template];
  return findFirstDifference(after, before) !== undefined || removesSetting(before, after);
}

type PodTemplate = PodReplacement['template'] | undefined;

/** The live template also has defaults, so only the settings that admission policies often require are compared. */
function removesSetting(before: PodTemplate, after: PodTemplate): boolean {
  const settingsOf = (template: PodTemplate) => {
    const { priorityClassName, nodeSelector, tolerations, containers } = template?.spec ?? {};
    const resources = containers?.map((container) => container.resources);
    return omitUndefined({
      labels: template?.metadata?.labels,
      priorityClassName,
      nodeSelector,
      tolerations,
      resources,
    });
  };
  return findFirstDifference(settingsOf(before), settingsOf(after)) !== undefined;
}

/**
 * Requests a dry run of a Pod with this template in place of `old`, which is undefined if the workload has no Pod. The
 * verdict is undefined until the operator has processed the returned `pendingDiagnosis`. A change of `obstacles` discards
 * the verdict.
 */
export function requestDryRun(
  { namespace, lookup }: Scope,
  live: Workload,
  old: CachedPod | undefined,
  template: PodReplacement['template'],
  obstacles: readonly string[] = [],
) {
  const uid = `${(old ?? live).metadata.uid}/${unkeyedHash(JSON.stringify([template, ...obstacles]))}`;
  const replacement = { pod: old?.metadata.name ?? buildSubstitutePod(live), template };
  return { pendingDiagnosis: { uid, namespace, replacement }, verdict: lookup.replacementVerdict(uid) };
}

function buildSubstitutePod(live: Workload): Pod {
  const { apiVersion, kind, metadata } = live;
  const { name, namespace = '', uid = '' } = metadata;
  const claims = ofType(Builtin.StatefulSet, live)?.spec?.volumeClaimTemplates ?? [];
  const volumes = claims
    .flatMap((claim) => claim.metadata?.name ?? [])
    .map((claim) => ({ name: claim, persistentVolumeClaim: { claimName: `${claim}-${name}-0` } }));
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] },
    spec: { containers: [], volumes },
  };
}

/**
 * Holds a restart if the API server rejects the replacement of a working Pod, or if no node can run it. A spec that was
 * held is also checked without a working Pod, so that an eviction or a restore does not release it.
 */
function checkReplacement(
  scope: Scope,
  live: Workload,
  pods: readonly CachedPod[],
  template: PodTemplate,
): CheckResult {
  if (template === undefined || areDryRunsSkipped(scope)) return {};
  const obstacles = listObstacles(scope, template);
  const working = pods.find((pod) => obstacles.has(pod.nodeName ?? '') && isServing(pod)) ?? pods.find(isServing);
  if (working === undefined && (scope.isSpecChecked === true || !wasSpecHeld(scope.operator, scope.cr))) return {};
  const old = working ?? pods.find((pod) => !hasPodFinished(pod));
  const { pendingDiagnosis, verdict } = requestDryRun(scope, live, old, template, [...obstacles.values()].sort());
  if (verdict === undefined) {
    const message = `The operator is checking the new Pod of ${describe(live)}`;
    return { pendingDiagnosis, wait: { health: 'progressing', reason: 'Waiting', message } };
  }
  const refusal = holdForVerdict(scope, live, verdict);
  // The update may repair a Pod that is down. It cannot repair a Pod of a Deployment that waits for a node.
  const isRepair = pods.some((pod) => isDown(pod) && (live.kind !== 'Deployment' || pod.nodeName !== undefined));
  if (refusal !== undefined || working === undefined || isRepair) return { pendingDiagnosis, wait: refusal };
  const wait = waitForNode(scope, live, verdict);
  // The same edit may repair another workload, so only this one waits.
  return wait !== undefined &&
    listOwnPods(scope).some((pod) => isDown(pod) && !pods.some(({ metadata }) => metadata.uid === pod.metadata.uid))
    ? { pendingDiagnosis, wait: { ...wait, health: 'progressing' }, isLocal: true }
    : { pendingDiagnosis, wait };
}

/**
 * Checks the replacement of one working member of a cluster, because its node can change during the rollout.
 * `wait` is set while the member must keep running.
 */
export function checkMemberReplacement(scope: Scope, live: Workload, member: CachedPod): CheckResult {
  const template = live.spec?.template;
  if (template === undefined || !isServing(member) || areDryRunsSkipped(scope)) return {};
  const { pendingDiagnosis, verdict } = requestDryRun(scope, live, member, template);
  if (verdict === undefined) return { pendingDiagnosis, wait: {} };
  return { pendingDiagnosis, wait: holdForVerdict(scope, live, verdict) ?? waitForNode(scope, live, verdict) };
}

const describe = ({ kind, metadata }: Workload): string => `${kind}/${metadata.name}`;
const areDryRunsSkipped = (scope: Scope): boolean =>
  isCheckSkipped(scope, 'admission') && isCheckSkipped(scope, 'scheduling');
const isDown = (pod: CachedPod): boolean => !isPodReady(pod) && !isPodTerminating(pod) && !isNodeUnreachable(pod);

/** Returns the Pods of all workloads of the custom resource. */
function listOwnPods({ lookup, namespace, kind, name }: Scope): CachedPod[] {
  const pods = lookup.pods(namespace, { [Label.name]: kind.toLowerCase(), [Label.instance]: name });
  return pods.filter((pod) => pod.metadata.labels?.[KubernetesLabel.job] === undefined && !hasTerminalPhase(pod));
}

/** Returns why a node does not accept the new Pod at present, by node name. */
function listObstacles(scope: Scope, { spec = { containers: [] } }: PodReplacement['template']): Map<string, string> {
  const selected = listNodes(scope).filter((node) => findMisfit(spec, [node])?.field !== 'nodeSelector');
  return new Map(
    selected.flatMap((node) => {
      const obstacle = findNodeObstacle(spec, node);
      return obstacle === undefined ? [] : [[node.metadata.name, obstacle] as const];
    }),
  );
}

function holdForVerdict(scope: Scope, live: Workload, { rejection, misfit }: ReplacementVerdict): Wait | undefined {
  if (rejection !== undefined && !isCheckSkipped(scope, 'admission'))
    return reportHold(
      scope,
      `A restart of ${describe(live)} is held, because the API server rejects its new Pod: ${truncateMessage(rejection, 400)}. ` +
        `Correct the spec, or the policy or quota that the message names. ${describeOverride(scope, 'admission')}`,
    );
  if (misfit === undefined || isCheckSkipped(scope, 'scheduling')) return undefined;
  const cause = `${misfit}, so ${describe(live)} could not run`;
  return reportHeldChange(scope, 'scheduling', 'resources or spec.nodeSelector', cause);
}

function waitForNode(scope: Scope, live: Workload, { obstacle }: ReplacementVerdict): Wait | undefined {
  if (obstacle === undefined || isCheckSkipped(scope, 'scheduling')) return undefined;
  const message =
    `A restart of ${describe(live)} is waiting, because ${obstacle} and no other node can run the new Pod. ` +
    `It continues when the node accepts the Pod. ${describeOverride(scope, 'scheduling')}`;
  return { ...reportHold(scope, message), reason: 'WaitingForNode' };
}

export function isRecreated(desired: WithPodTemplate): boolean {
  return ofType(Builtin.Deployment, desired as KubeObject)?.spec?.strategy?.type === 'Recreate';
}

/**
 * The strategy `Recreate` starts no new Pod until a Pod on a lost node has terminated. A restart therefore waits until
 * Kubernetes has replaced that Pod, and `planDetachment` has detached it.
 */
function holdForLostPod(scope: Scope, desired: WithPodTemplate, pods: readonly CachedPod[]): Wait | undefined {
  if (!isRecreated(desired) || isCheckSkipped(scope, 'scheduling')) return undefined;
  const lost = pods.find((pod) => isNodeUnreachable(pod) && pod.isDetached !== true);
  if (lost === undefined) return undefined;
  // Without a replacement, a rollout is already stuck, and a revert of its change repairs it.
  if (pods.every(isPodTerminating) && hasPassed(scope, Date.parse(lost.metadata.deletionTimestamp ?? '')))
    return undefined;
  return reportHold(
    scope,
    `A restart is held until Pod/${lost.metadata.name} on the unreachable Node/${lost.nodeName} has been replaced. ` +
      `If the hold persists, bring the node back online. If it is permanently lost, run 'kubectl delete node ${lost.nodeName}'`,
  );
}
