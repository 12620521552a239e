/** Checks that a change to a running workload can succeed, before any Pod stops (ADR 9). */

import { findFirstDifference } from '../../../kube/difference.ts';
import { findMisfit, type Misfit, type PodPlacement } from '../../../kube/node-fit.ts';
import {
  Builtin,
  ofType,
  type KubeObject,
  type Pod,
  type WithPodTemplate,
  type Workload,
  omitUndefined,
} from '../../../kube/object.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import type { HoldReport, ObjectQuery, Observation } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import type { skippableChecks } from '../../engine/request-annotations.ts';
import { hasPassed, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { wasSpecHeld } from '../../engine/revision.ts';
import { hasPodFinished, isNodeUnreachable, isPodReady, isPodTerminating } from '../pods/pods.ts';
import { specReplicas } from './rollout.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { truncateMessage } from '../../engine/status/truncate.ts';
import type { PodReplacement } from '../../engine/pod-replacement.ts';

type Scope = RenderContext<unknown>;
type Check = (typeof skippableChecks)[number];
type CheckResult = Pick<Observation, 'changeHold' | 'watches' | 'pendingDiagnosis'>;

export const allNodes: ObjectQuery = { type: Builtin.Node };

/** Returns true if the `skip-checks` annotation of a custom resource or of its parent lists the check. */
export function isCheckSkipped(scope: Scope, check: Check, resource: KubeObject = scope.cr): boolean {
  const parent = getControllerRef(resource);
  return [resource, parent && scope.getCustomResource(parent.kind, parent.name)].some((cr) =>
    cr?.metadata.annotations?.[scope.operator.annotations.skipChecks]?.split(',').includes(check),
  );
}

/** Returns the status of a change to `spec.<field>` that has failed a check. */
export function reportHeldChange(scope: Scope, check: Check, field: string, cause: string): HoldReport {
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

function reportHold(scope: Scope, message: string): HoldReport {
  return { health: 'blocked', stalled: true, reason: 'ChangeHeld', message, ...pollForOverride(scope) };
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
): Pick<Observation, 'changeHold' | 'watches'> {
  if (isCheckSkipped(scope, 'scheduling')) return {};
  const watches = [allNodes];
  if (scope.lookup.isLoading?.(allNodes) === true) {
    const message = 'The operator is listing the Nodes to check that the changed Pods can be scheduled';
    return { watches, changeHold: { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 1000 } };
  }
  const nodes = scope.lookup.query(allNodes)?.flatMap((node) => ofType(Builtin.Node, node) ?? []) ?? [];
  const problem = nodes.length === 0 ? undefined : findProblem((pod, replicas) => findMisfit(pod, nodes, replicas));
  return { watches, changeHold: problem && reportHeldChange(scope, 'scheduling', problem.field, problem.message) };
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
  const changeHold = isRestarted ? holdForLostPod(scope, desired, pods) : undefined;
  if (changeHold !== undefined) return { changeHold };
  const scheduling = checkScheduling(scope, (misfitOf) => {
    // A change that lets some Pods run may repair an unhealthy workload. One that fits no node repairs nothing.
    const misfit = misfitOf(after?.spec ?? {}, isHealthy ? replicas : 1);
    // Labels are how users remove a DaemonSet from nodes.
    if (misfit === undefined || (live.kind === 'DaemonSet' && misfit.field !== 'resources')) return undefined;
    const isCausedByChange = misfitOf(before?.spec ?? {}, isHealthy ? current : 1) === undefined;
    if (!isCausedByChange && !(isHealthy && isRestarted)) return undefined;
    return {
      field: live.kind === 'DaemonSet' ? 'resources or spec.nodeGroups' : misfit.field,
      message: `${misfit.message}, so ${live.kind}/${live.metadata.name} could not run`,
    };
  });
  if (scheduling.changeHold !== undefined || !stopsPodFirst(live, desired)) return scheduling;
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

/** Returns a Pod that serves requests, if there is one. */
export function findWorkingPod(pods: readonly CachedPod[]): CachedPod | undefined {
  return pods.find((pod) => isPodReady(pod) && !isPodTerminating(pod) && !isNodeUnreachable(pod));
}

/**
 * Requests a dry run of a Pod with this template in place of `old`, which is undefined if the workload has no Pod. The
 * verdict is undefined until the operator has processed the returned `pendingDiagnosis`.
 */
export function requestDryRun(
  { namespace, lookup }: Scope,
  live: Workload,
  old: CachedPod | undefined,
  template: PodReplacement['template'],
) {
  const uid = `${(old ?? live).metadata.uid}/${unkeyedHash(JSON.stringify(template))}`;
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
 * Holds a restart if the API server rejects the replacement of a working Pod, or if no node has room for it. A spec that
 * was held is also checked without a working Pod, so that an eviction or a restore does not release it.
 */
function checkReplacement(
  scope: Scope,
  live: Workload,
  pods: readonly CachedPod[],
  template: PodTemplate,
): CheckResult {
  const working = findWorkingPod(pods);
  const [checksAdmission, checksRoom] = [!isCheckSkipped(scope, 'admission'), !isCheckSkipped(scope, 'scheduling')];
  if (template === undefined || !(checksAdmission || checksRoom)) return {};
  if (working === undefined && (scope.isSpecChecked === true || !wasSpecHeld(scope.operator, scope.cr))) return {};
  const old = working ?? pods.find((pod) => !hasPodFinished(pod));
  const { pendingDiagnosis, verdict } = requestDryRun(scope, live, old, template);
  const workload = `${live.kind}/${live.metadata.name}`;
  const findHold = (): HoldReport | undefined => {
    if (verdict === undefined)
      return {
        health: 'progressing',
        reason: 'Waiting',
        message: `The operator is checking the new Pod of ${workload}`,
      };
    if (checksAdmission && verdict.rejection !== undefined)
      return reportHold(
        scope,
        `A restart of ${workload} is held, because the API server rejects its new Pod: ${truncateMessage(verdict.rejection, 400)}. ` +
          `Correct the spec, or the policy or quota that the message names. ${describeOverride(scope, 'admission')}`,
      );
    if (!checksRoom || verdict.misfit === undefined) return undefined;
    return reportHeldChange(
      scope,
      'scheduling',
      'resources or spec.nodeSelector',
      `${verdict.misfit}, so ${workload} could not run`,
    );
  };
  return { pendingDiagnosis, changeHold: findHold() };
}

export function isRecreated(desired: WithPodTemplate): boolean {
  return ofType(Builtin.Deployment, desired as KubeObject)?.spec?.strategy?.type === 'Recreate';
}

/**
 * The strategy `Recreate` starts no new Pod until a Pod on a lost node has terminated. A restart therefore waits until
 * Kubernetes has replaced that Pod, and `planDetachment` has detached it.
 */
function holdForLostPod(scope: Scope, desired: WithPodTemplate, pods: readonly CachedPod[]): HoldReport | undefined {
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
