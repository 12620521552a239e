import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { KubernetesLabel } from '../../engine/annotations.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { ReconcileStep } from '../../engine/kind.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import { optionalResource, type DisabledReason } from '../../resources/optional-resource.ts';
import { allNodes } from '../../resources/workloads/change-checks.ts';
import { API_GROUP } from '../operator.ts';
import type { Blocker } from '../../engine/gate.ts';
import { withPrecondition } from '../../resources/refinement.ts';

/**
 * A role that a node gets through a label. Each role has one label key, and the label's value names a custom resource.
 * A node can therefore serve only one cloud per role.
 */
export type NodeRole = 'network' | 'compute';

/** Returns the label that assigns a node to a custom resource, such as `openstack.k8s.io/network=cloud.ovn`. */
export function nodeRoleLabel(role: NodeRole, namespace: string, name: string): Record<string, string> {
  return { [`${API_GROUP}/${role}`]: `${namespace}.${name}` };
}

/** Returns the Nodes whose label for `role` names this custom resource. It is empty unless the Nodes are watched. */
export const listLabeledNodes = cachedPerContext(
  (scope: RenderContext<unknown>, role: NodeRole) => findLabeledNodes(scope, role, scope.name) ?? [],
);

/** Returns the Nodes whose label for `role` names the custom resource `name`, or undefined if they are not watched. */
export function findLabeledNodes({ lookup, namespace }: RenderContext<unknown>, role: NodeRole, name: string) {
  const label = Object.entries(nodeRoleLabel(role, namespace, name));
  return lookup
    .query(allNodes)
    ?.filter(({ metadata }) => label.every(([key, value]) => metadata.labels?.[key] === value));
}

/** Returns a node selector for one Node. Its hostname label can differ from its name. */
export function selectNodeByName({ lookup }: RenderContext<unknown>, name: string): Record<string, string> {
  const key = 'kubernetes.io/hostname';
  return {
    [key]: lookup.query(allNodes)?.find(({ metadata }) => metadata.name === name)?.metadata.labels?.[key] ?? name,
  };
}

/** Returns the names of this custom resource's DaemonSets that select a node. */
export function listAgentsWithNodes({ lookup, cr }: RenderContext<unknown>): string[] {
  return lookup
    .listLabeled(Builtin.DaemonSet)
    .filter((each) => getControllerRef(each)?.uid === cr.metadata.uid && each.status?.desiredNumberScheduled)
    .map(({ metadata }) => metadata.name);
}

interface NodeAgentOptions<Spec> {
  /** The agent's name as it appears at the start of a condition message. */
  readonly displayName: string;
  readonly nodeSelector: (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;
}

/**
 * Wraps a workload with privileged Pods, so that the workload exists only where such Pods are permitted.
 *
 * The operator must allow privileged Pods, and the namespace must enforce the Pod Security level `privileged`. If
 * either requirement is unmet, the operator omits the workload and continues to reconcile. A condition explains how to
 * enable the workload. A workload that has nodes is left unchanged and stalls, because instances may depend on it. An
 * existing workload is also left unchanged while the Namespace cannot be read.
 */
export function privilegedNodeAgent<Spec>(
  resource: ManagedResource<Spec>,
  options: NodeAgentOptions<Spec>,
): ManagedResource<Spec> {
  const optional = optionalResource(resource, (scope) => findDisabledReason(scope, resource, options));
  const gated = withPrecondition(optional, 'privileged-pods', (scope) => {
    if (isNamespaceUnreadable(scope)) return reportUnreadableNamespace(scope, resource);
    const disabled = findDisabledReason(scope, resource, options);
    const name = resource.name(scope);
    if (disabled === undefined || !listAgentsWithNodes(scope).includes(name)) return undefined;
    const message = `${disabled.message}. The existing Pods keep running without updates, because instances may depend on them. To stop them, delete DaemonSet/${name}`;
    return { stalled: true, reason: disabled.reason, message, impact: { completed: true } };
  });
  return {
    ...gated,
    isPrivileged: true,
    watches: (scope) => [
      ...(resource.watches?.(scope) ?? []),
      ...(scope.settings.allowPrivileged ? [{ type: Builtin.Namespace, ref: { name: scope.namespace } }] : []),
    ],
  };
}

/**
 * Returns the `NodesReady` reconcile step, which manages the per-node agents. Agents that already exist are updated or
 * deleted even while an earlier step is incomplete.
 */
export function nodeAgentsStep<Spec, DependencyName extends string = never>(
  agents: readonly ManagedResource<Spec>[],
  ...dependencies: readonly DependencyName[]
): ReconcileStep<Spec, DependencyName> {
  return {
    actor: 'deployNodeAgents',
    description:
      'The networking DaemonSets run on the nodes that have the label openstack.k8s.io/network=NAMESPACE.OVNNETWORK_NAME. The operator deploys them only if it runs with --allow-privileged and the Pod Security level of the namespace is privileged.',
    completeWhen: 'node agents ready',
    order: 'sticky',
    ...(dependencies.length === 0 ? {} : { dependsOn: dependencies }),
    resources: agents,
  };
}

const podSecurityLabel = KubernetesLabel.podSecurity;
const maxLabelValueLength = 63;

function findDisabledReason<Spec>(
  scope: RenderContext<Spec>,
  resource: ManagedResource<Spec>,
  { displayName, nodeSelector }: NodeAgentOptions<Spec>,
): DisabledReason | undefined {
  const disabled = (reason: string, cause: string): DisabledReason => ({
    reason,
    message: `${displayName} (${resource.type.kind}/${resource.name(scope)}) is disabled because ${cause}`,
  });
  if (!scope.settings.allowPrivileged) {
    return disabled(
      'PrivilegedDisabled',
      'the DaemonSet needs privileged Pods, but the operator runs without --allow-privileged. To add that flag, set the Helm value clouds.allowPrivileged=true',
    );
  }
  const level = getNamespace(scope)?.metadata.labels?.[podSecurityLabel];
  if (level !== 'privileged') {
    const currentLevel = level ?? 'not set';
    return disabled(
      'NamespaceNotPrivileged',
      `the DaemonSet needs privileged Pods, but the Pod Security level of Namespace/${scope.namespace} is ${currentLevel}. Label the namespace with ${podSecurityLabel}=privileged`,
    );
  }
  const oversizedLabel = Object.entries(nodeSelector(scope)).find(([, value]) => value.length > maxLabelValueLength);
  if (oversizedLabel === undefined) return undefined;
  const [labelKey, labelValue] = oversizedLabel;
  return disabled(
    'LabelTooLong',
    `the value '${labelValue}' of the node selector label ${labelKey} exceeds the Kubernetes limit of ${maxLabelValueLength} characters. Use a shorter name for the custom resource or the namespace`,
  );
}

function isNamespaceUnreadable<Spec>(scope: RenderContext<Spec>): boolean {
  return scope.settings.allowPrivileged && getNamespace(scope) === undefined;
}

function reportUnreadableNamespace<Spec>(scope: RenderContext<Spec>, resource: ManagedResource<Spec>): Blocker {
  const name = resource.name(scope);
  const live = scope.lookup.get(resource.type, { namespace: scope.namespace, name });
  const message = `The operator cannot read Namespace/${scope.namespace}. It needs the Pod Security level of the namespace to decide whether ${resource.type.kind}/${name} can run`;
  const involvedObject = { kind: 'Namespace', name: scope.namespace };
  return { reason: 'NamespaceUnknown', message, involvedObject, impact: { completed: live !== undefined } };
}

function getNamespace<Spec>(scope: RenderContext<Spec>): KubeObject | undefined {
  return scope.lookup.get(Builtin.Namespace, { name: scope.namespace });
}
