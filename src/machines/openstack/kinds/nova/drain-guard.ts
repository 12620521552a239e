/**
 * Makes a drain wait until the instances have left a compute node (ADR 21).
 *
 * A drain ignores DaemonSet Pods, and Kubernetes does not record a refused eviction. Each compute node therefore runs
 * two idle "guard" Pods, with a PodDisruptionBudget that requires one of them. The eviction of the first Pod signals to
 * the operator that a drain has started. The budget refuses the second eviction until the node has no instances, and
 * the operator releases the guard: it deletes the budget, and scales the Deployment of the Pods to zero.
 */

import type { V1PodSpec, V1Toleration } from '@kubernetes/client-node';
import { memoizeRecent } from '../../../../kube/memoize.ts';
import { Builtin, type ResourceType } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { unkeyedHash } from '../../../engine/digest.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { buildManagedObject, selectorLabels } from '../../../engine/ownership.ts';
import {
  hasPassed,
  withOverrides,
  cachedPerContext,
  type CachedPod,
  managedResourceName,
  type RenderContext,
} from '../../../engine/render-context.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import { serverSideAppliedResource } from '../../../resources/applied-resource.ts';
import { isPodNodeDown } from '../../../resources/workloads/daemon-set.ts';
import { resourcePerName } from '../../../resources/for-each.ts';
import { podMetadata, restrictedPodSpec } from '../../../resources/pods/pod-spec.ts';
import { hasPodFinished, isPodReady, isPodTerminating, listComponentPods } from '../../../resources/pods/pods.ts';
import { listCustomTaints, withoutDrainOptOuts, withoutDrainTolerations } from './drain-tools.ts';
import type { LibvirtSpec } from './libvirt.ts';
import { MANAGED_BY } from '../../operator.ts';
import { applyOverrides, listOverrides } from '../../../resources/pods/overrides.ts';
import { defaultNodePriorityClass } from '../../pods/kolla-pod.ts';
import { withArchitecture } from '../../../engine/architecture.ts';

const guardId = 'drain-guard';
const guardReplicas = 2;

/** How long the guard Pods of a node may take to become ready. */
const guardStartGraceMs = 120_000;

const guardComponent = (host: string): string => `${guardId}-${shortHostName(host)}`;

function getGuardDeployment<Spec>(scope: RenderContext<Spec>, host: string) {
  const name = managedResourceName(scope, guardComponent(host));
  return scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name });
}

/** Returns the hosts that have a guard Deployment. */
export function listHostsWithGuard<Spec>(scope: RenderContext<Spec>): string[] {
  return scope.lookup.listLabeled(Builtin.Deployment).flatMap(({ metadata, spec }) => {
    const required = spec?.template.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
    const host = required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0];
    return host !== undefined && metadata.labels?.[Label.component] === guardComponent(host) ? host : [];
  });
}

/**
 * Returns true if the operator has released the guard of a host. These objects are the only record of a finished drain,
 * so that the checkpoint does not grow with the drained nodes. A Deployment that a user scaled down still has its budget.
 */
export function isGuardReleased<Spec>(scope: RenderContext<Spec>, host: string): boolean {
  const budget = { namespace: scope.namespace, name: managedResourceName(scope, guardComponent(host)) };
  return (
    getGuardDeployment(scope, host)?.spec?.replicas === 0 &&
    scope.lookup.get(Builtin.PodDisruptionBudget, budget) === undefined
  );
}

/** The Eviction API applies a PodDisruptionBudget only to Pods in the phase `Running`. */
const isRunning = ({ status }: CachedPod): boolean => status?.phase === 'Running';

function listGuardPods<Spec>(scope: RenderContext<Spec>, host: string): CachedPod[] {
  return listComponentPods(scope, guardComponent(host)).filter(
    (pod) => pod.nodeName !== undefined && !isPodTerminating(pod) && !hasPodFinished(pod),
  );
}

/**
 * Returns true if a cordoned node has lost a guard Pod, which indicates a drain. An evicted Pod is not replaced while
 * its node is cordoned. Also returns true if the node is down or both Pods are unready, because the PodDisruptionBudget
 * then refuses even the first eviction.
 */
export function hasDrainStarted<Spec>(scope: RenderContext<Spec>, host: string): boolean {
  const pods = listGuardPods(scope, host).filter((pod) => !isPodNodeDown(scope, pod));
  return pods.length < guardReplicas || pods.every((pod) => isRunning(pod) && !isPodReady(pod));
}

/** Returns true if the host has a guard Pod that makes a drain wait. */
export function hasRunningGuard<Spec>(scope: RenderContext<Spec>, host: string): boolean {
  return listGuardPods(scope, host).some(isRunning);
}

/** Returns the keys of the host's custom `NoSchedule` taints for which its guard Pods have no toleration. */
export function listUntoleratedTaints(scope: RenderContext<LibvirtSpec>, host: string): string[] {
  const tolerated = guardTolerations(scope, host).map(({ key }) => key);
  return (listCustomTaints(scope, host) ?? []).filter((key) => !tolerated.includes(key));
}

/** Returns the time by which a host needs ready guard Pods, or undefined if it has them. */
const getGuardDeadline = cachedPerContext((scope: RenderContext<unknown>, host: string) => {
  const live = getGuardDeployment(scope, host);
  if (live === undefined || listGuardPods(scope, host).filter(isPodReady).length >= guardReplicas) return undefined;
  const available = live.status?.conditions?.find(({ type }) => type === 'Available');
  const since = Date.parse(available?.lastTransitionTime ?? live.metadata.creationTimestamp ?? '');
  return { host, at: since + guardStartGraceMs };
});

/**
 * Finds the hosts that have too few ready guard Pods to block a drain.
 *
 * @returns `unguarded` lists the hosts that have been in this state for at least `guardStartGraceMs`. `requeueAt` is
 * the time at which the next host reaches that limit, or undefined if no other host is in this state.
 */
export function findUnguardedHosts<Spec>(scope: RenderContext<Spec>, hosts: readonly string[]) {
  const deadlines = hosts.flatMap((host) => getGuardDeadline(scope, host) ?? []);
  const upcoming = deadlines.map(({ at }) => at).filter((at) => !hasPassed(scope, at));
  return {
    unguarded: deadlines.filter(({ at }) => hasPassed(scope, at)).map(({ host }) => host),
    requeueAt: upcoming.length === 0 ? undefined : Math.min(...upcoming),
  };
}

type HostList<Spec> = (scope: RenderContext<Spec>) => readonly string[];

/**
 * Declares a Deployment of guard Pods for each of `hosts`, and a PodDisruptionBudget for each one that is not drained.
 * They do not affect the Ready condition of Nova.
 */
export function drainGuards<Spec extends LibvirtSpec>(options: {
  readonly hosts: HostList<Spec>;
  readonly drainedHosts: HostList<Spec>;
  readonly user: number;
}): ManagedResource<Spec>[] {
  const hostsByName = cachedPerContext(
    (scope: RenderContext<Spec>) => new Map(options.hosts(scope).map((host) => [shortHostName(host), host])),
  );
  const hostOf = cachedPerContext((scope: RenderContext<Spec>, name: string) => hostsByName(scope).get(name) ?? name);
  const isDrained = cachedPerContext((scope: RenderContext<Spec>, host: string) =>
    options.drainedHosts(scope).includes(host),
  );
  const guardedHosts: HostList<Spec> = (scope) => options.hosts(scope).filter((host) => !isDrained(scope, host));
  const perHost = (
    id: string,
    type: ResourceType,
    hosts: HostList<Spec>,
    spec: (scope: RenderContext<Spec>, host: string) => object,
  ) => {
    const resourceFor = (instanceId: string, name: string): ManagedResource<Spec> => ({
      // The size of Nova's status must not grow with the number of nodes.
      isBackground: true,
      ...serverSideAppliedResource<Spec>({
        id: instanceId,
        suffix: `${guardId}-${name || 'node'}`,
        type,
        desired: (scope, self) => ({
          object: { ...buildManagedObject(scope, self, instanceId), spec: spec(scope, hostOf(scope, name)) },
        }),
      }),
    });
    const all = resourcePerName<Spec>({
      id,
      names: (_, scope) => hosts(scope).map((host) => shortHostName(host)),
      resourceFor,
      removalMessage: 'the node has no instances left, or is no longer a compute node',
    });
    return { ...all, isNodeBound: true as const };
  };
  const podLabels = (scope: RenderContext<Spec>, host: string) => selectorLabels(scope, guardComponent(host));
  return [
    perHost('drain-budget', Builtin.PodDisruptionBudget, guardedHosts, (scope, host) => ({
      minAvailable: guardReplicas - 1,
      selector: { matchLabels: podLabels(scope, host) },
    })),
    perHost(guardId, Builtin.Deployment, options.hosts, (scope, host) => ({
      replicas: isDrained(scope, host) ? 0 : guardReplicas,
      selector: { matchLabels: podLabels(scope, host) },
      template: {
        metadata: podMetadata(scope.operator, withoutDrainOptOuts(scope.cr.spec), {
          labels: { ...podLabels(scope, host), [Label.managedBy]: MANAGED_BY },
        }),
        // A guard runs no program, so the variables and files for all of Nova are no reason to replace it.
        spec: withArchitecture(
          scope,
          applyOverrides(
            guardPodSpec(scope, host, options.user),
            listOverrides(scope, guardComponent(host), true).filter(({ isNamed }) => isNamed),
          ),
        ),
      },
    })),
  ];
}

/**
 * Returns the tolerations of a host's guard Pods. They must not match the taint of a drain, because the replacement of
 * an evicted Pod would allow the next eviction.
 *
 * They therefore list the `NoSchedule` taints of the node. A taint that appears while a guard Pod runs is not added,
 * because it may belong to an unknown drain tool. Nor is one of an unlabeled node, so that a taint can isolate it.
 */
const guardTolerations = cachedPerContext((scope: RenderContext<LibvirtSpec>, host: string): V1Toleration[] => {
  const live = getGuardDeployment(scope, host)?.spec?.template.spec?.tolerations;
  const taints = listCustomTaints(scope, host);
  if (taints === undefined && live !== undefined) return live;
  const addsTaints =
    !hasRunningGuard(scope, host) && listLabeledNodes(scope, 'compute').some(({ metadata }) => metadata.name === host);
  const keys = (taints ?? []).filter((key) => addsTaints || live?.some((each) => each.key === key));
  // Tolerate the taints of a failed node. If Kubernetes evicted the guard Pods from a cordoned node, the operator would
  // mistake that for the start of a drain.
  const lostNode = ['unreachable', 'not-ready'].map((taint) => ({
    key: `node.kubernetes.io/${taint}`,
    operator: 'Exists',
  }));
  return [
    // Kubernetes uses the first match, so no `tolerationSeconds` of the spec applies.
    { operator: 'Exists', effect: 'NoExecute' },
    ...withoutDrainTolerations(scope.cr.spec.tolerations ?? []),
    ...keys.toSorted().map((key) => ({ key, operator: 'Exists', effect: 'NoSchedule' })),
    ...lostNode,
  ];
});

function guardPodSpec(scope: RenderContext<LibvirtSpec>, host: string, user: number): V1PodSpec {
  const matchFields = [{ key: 'metadata.name', operator: 'In', values: [host] }];
  // A guard needs no variables. Those of `spec.httpProxy` would let every compute node read the proxy's credentials.
  const podDefaults = () => ({ ...scope.podDefaults(), env: undefined, caBundle: undefined });
  return {
    ...restrictedPodSpec(withOverrides(scope, { podDefaults }), {
      name: guardId,
      // Use the nova-compute image, because the node has already pulled it.
      image: relatedServiceImage(scope, 'nova-api', 'nova-compute'),
      user,
      command: ['sleep', 'infinity'],
      servers: [],
      mounts: [],
      requests: { cpu: '1m', memory: '4Mi' },
      gracePeriodSeconds: 1,
      scheduling: {
        tolerations: guardTolerations(scope, host),
        priorityClassName: scope.cr.spec.nodePriorityClassName ?? defaultNodePriorityClass,
      },
    }),
    affinity: {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] } },
    },
  };
}

/** Returns a unique form of a node name that fits into a label value and has no dots. */
const shortHostName = memoizeRecent(5000, (host) =>
  /^[^.]{1,40}$/.test(host) ? host : `${host.slice(0, 31).replaceAll('.', '-')}-${unkeyedHash(host)}`,
);
