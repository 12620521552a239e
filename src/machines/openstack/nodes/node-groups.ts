/** Node groups: sets of nodes with their own settings. Each group gets its own DaemonSet of a node agent (ADR 20). */

import type { V1Affinity } from '@kubernetes/client-node';
import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import type { CelValidationRule } from '../../engine/kind.ts';
import type { ManagedResource, Report } from '../../engine/managed-resource.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import { cachedPerContext, type CachedPod, type RenderContext } from '../../engine/render-context.ts';
import { daemonSetResource, type DaemonSetOptions, type DaemonSpec } from '../../resources/workloads/daemon-set.ts';
import { allNodes } from '../../resources/workloads/change-checks.ts';
import { resourcePerName, withInstances } from '../../resources/for-each.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { labelNameField } from '../../resources/field-validation.ts';
import { celValidations, patternStringField, labelSelectorField } from '../config/spec-fields.ts';
import { openStackOperator } from '../operator.ts';
import { negateSelectors, toTerm, matchesTerm } from '../../../kube/node-selector-terms.ts';
import { moveEntry, moveGradually, noNodesTerm } from './group-move.ts';
import type { Observation } from '../../engine/observation.ts';
import { withReport } from '../../resources/refinement.ts';

/** The node group for all nodes that no other group selects. It exists even if the spec does not list it. */
export const defaultGroupName = 'default';

const nodeGroupIdentityFields = {
  name: labelNameField(20, 'the name of a node group', 'rack-1').describe(
    'Name of the node group. The group named default contains the nodes that no other group selects.',
  ),
  selector: labelSelectorField
    .optional()
    .describe(
      'Label selector for the nodes of the group. A node must match at most one group. Required unless the name of the group is default.',
    ),
};

export type NodeGroup = z.output<z.ZodObject<typeof nodeGroupIdentityFields>>;

export const availabilityZoneField = patternStringField(
  63,
  /^[A-Za-z0-9]([-A-Za-z0-9_. ]*[A-Za-z0-9])?$/,
  'availabilityZone must contain only letters, digits, spaces, hyphens, underscores and dots, such as zone-a',
).optional();

export const maxAffinityTerms = 128;

/** Returns the node affinity terms for the nodes that no group selects, or undefined if there would be too many. */
function listDefaultGroupTerms(groups: readonly NodeGroup[]) {
  const selectors = groups.toSorted((a, b) => (a.name < b.name ? -1 : 1)).flatMap(({ selector }) => selector ?? []);
  return negateSelectors(selectors, maxAffinityTerms);
}

/** Returns the schema of `spec.nodeGroups`. Each group has a name, a selector and `fields`, and must pass `rules`. */
export function nodeGroupsField<Fields extends z.ZodRawShape>(fields: Fields, ...rules: readonly CelValidationRule[]) {
  const selectorRule = {
    rule: `has(self.selector) != (self.name == '${defaultGroupName}')`,
    message: `selector must be set for every node group except the group named ${defaultGroupName}, which contains all remaining nodes`,
  };
  return z
    .array(z.strictObject({ ...nodeGroupIdentityFields, ...fields }).meta(celValidations(selectorRule, ...rules)))
    .max(32)
    .refine(
      (groups) => listDefaultGroupTerms(groups as readonly NodeGroup[]) !== undefined,
      `the selectors must use fewer different label keys, because the group ${defaultGroupName} would need more than ${maxAffinityTerms} node affinity terms. Use the same keys in all groups, or one label for each group`,
    )
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] })
    .optional();
}

export interface NodeGroupsSpec<Group> {
  readonly nodeGroups?: readonly (NodeGroup & Group)[] | undefined;
}

/** Returns the settings of a group. A group that the spec does not list has only a name. */
export function getNodeGroup<Group>({ nodeGroups = [] }: NodeGroupsSpec<Group>, name: string) {
  return (nodeGroups.find((group) => group.name === name) ?? { name }) as NodeGroup & Partial<Group>;
}

/** Returns the names of the groups that select a node. There is more than one if selectors overlap. */
export function listGroupsOfNode(
  { nodeGroups = [] }: NodeGroupsSpec<unknown>,
  labels: Record<string, string> | undefined,
) {
  const names = nodeGroups.flatMap(({ name, selector }) =>
    selector && matchesTerm(toTerm(selector), labels) ? name : [],
  );
  return names.length === 0 ? [defaultGroupName] : names;
}

/** Returns the name of the node group whose DaemonSet created the Pod. */
export function nodeGroupOf(pod: CachedPod): string {
  return pod.metadata.labels?.[openStackOperator.labels.nodeGroup] ?? defaultGroupName;
}

/** Appends the group's name to the name of an object or file. The default group keeps the plain name. */
export function nameForGroup(name: string, group: string): string {
  return group === defaultGroupName ? name : `${name}-${group}`;
}

/**
 * Declares one DaemonSet per node group. The Pods of all groups have the component label `id`.
 */
export function nodeGroupDaemonSets<Spec extends NodeGroupsSpec<unknown> & DaemonSpec>(options: {
  readonly id: string;
  readonly suffix?: string;
  readonly daemonSet: (group: string) => Omit<DaemonSetOptions<Spec>, 'id' | 'suffix' | 'podLabels'>;
  /** Wraps the DaemonSet of each group, for example with `privilegedNodeAgent`. */
  readonly wrap: (resource: ManagedResource<Spec>, group: string) => ManagedResource<Spec>;
  /** Returns false if the nodes of a group must not run this agent. */
  readonly isEnabled?: (spec: Spec, group: string) => boolean;
}): ManagedResource<Spec> {
  const { id, suffix = id } = options;
  const resourceFor = (group: string): ManagedResource<Spec> => {
    const daemonSet = options.daemonSet(group);
    const resource = daemonSetResource<Spec>({
      ...daemonSet,
      id: nameForGroup(id, group),
      suffix: nameForGroup(suffix, group),
      podLabels: { [Label.component]: id, [openStackOperator.labels.nodeGroup]: group },
      pod: (scope) => ({ ...daemonSet.pod(scope), affinity: groupAffinity(scope, id, group) }),
    });
    const explained = withReport(resource, (scope, observation) => explainWaitingPod(scope, id, group, observation));
    // Only the Nodes show which labeled node lacks a Pod.
    const watches = (scope: RenderContext<Spec>) => {
      const live = scope.lookup.get(Builtin.DaemonSet, { namespace: scope.namespace, name: resource.name(scope) });
      return [...(resource.watches?.(scope) ?? []), ...(live?.status?.desiredNumberScheduled ? [allNodes] : [])];
    };
    return optionalResource(options.wrap({ ...explained, watches }, group), (scope) =>
      options.isEnabled?.(scope.cr.spec, group) === false
        ? `The node group '${group}' does not need DaemonSet/${resource.name(scope)}`
        : undefined,
    );
  };
  const defaultGroup = resourceFor(defaultGroupName);
  const namedGroups = resourcePerName<Spec>({
    id,
    names: ({ nodeGroups = [] }) => nodeGroups.flatMap(({ name }) => (name === defaultGroupName ? [] : [name])),
    resourceFor: (_, group) => resourceFor(group),
  });
  const listGroups = cachedPerContext((scope: RenderContext<Spec>) => [
    defaultGroup,
    ...(namedGroups.instances?.(scope) ?? []),
  ]);
  const withGradualMove = moveGradually<Spec>({
    component: id,
    listGroups,
    isLeaving: (spec, { metadata }, groupId) => {
      const groups = listGroupsOfNode(spec, metadata.labels);
      return (
        groups.every((name) => nameForGroup(id, name) !== groupId) &&
        groups.some((name) => options.isEnabled?.(spec, name) !== false)
      );
    },
    maxUnavailable: (spec) => spec.nodeRollout?.maxUnavailable ?? 1,
  });
  return withInstances(
    defaultGroup,
    cachedPerContext((scope) => listGroups(scope).map(withGradualMove)),
  );
}

/**
 * Returns the affinity that confines a group's Pods to its nodes. The anti-affinity allows one Pod of the agent on each
 * node, even if two groups select the node or if the node is moving to another group.
 */
function groupAffinity(scope: RenderContext<NodeGroupsSpec<unknown>>, component: string, group: string): V1Affinity {
  const { nodeGroups = [] } = scope.cr.spec;
  const { selector } = getNodeGroup(scope.cr.spec, group);
  const terms = selector === undefined ? (listDefaultGroupTerms(nodeGroups) ?? []) : [toTerm(selector)];
  const nodeSelectorTerms = (terms.length > 0 ? terms : [noNodesTerm]).map((matchExpressions) => ({
    matchExpressions,
  }));
  const labelSelector = { matchLabels: selectorLabels(scope, component) };
  return {
    ...(nodeGroups.some((each) => each.selector !== undefined) && {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
    }),
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'kubernetes.io/hostname', labelSelector }],
    },
  };
}

/**
 * How long a Pod can wait for another node group's Pod to leave its node before the operator reports that the groups'
 * selectors overlap. A short wait is normal, because the DaemonSets of the groups are not updated at the same time.
 */
const overlapGraceMs = 30_000;

/** A Pod that cannot be scheduled, because a Pod of the same agent from another node group is running on its node. */
interface WaitingPod {
  readonly node: string;
  readonly group: string;
  readonly runningGroup: string;
  /**
   * The time from which the operator reports that both groups select the node, in milliseconds since the epoch.
   * Infinity if the node is only moving from one group to the other.
   */
  readonly overlapAt: number;
}

function isReleasingNodes({ checkpoint }: RenderContext<unknown>, component: string, group: string): boolean {
  return moveEntry(nameForGroup(component, group)).read(checkpoint) !== undefined;
}

function listWaitingPods<Spec>(scope: RenderContext<Spec>, component: string): WaitingPod[] {
  const pods = listComponentPods(scope, component);
  const podsByNode = Map.groupBy(pods, ({ nodeName }) => nodeName);
  return pods.flatMap((pod) => {
    const { targetNodeName: node, metadata } = pod;
    if (node === undefined || isPodTerminating(pod)) return [];
    const group = nodeGroupOf(pod);
    const running = podsByNode.get(node)?.find((other) => nodeGroupOf(other) !== group);
    if (running === undefined) return [];
    const runningGroup = nodeGroupOf(running);
    const isMoving =
      isPodTerminating(running) ||
      [group, runningGroup].includes(defaultGroupName) ||
      isReleasingNodes(scope, component, runningGroup);
    const overlapAt = isMoving ? Infinity : Date.parse(metadata.creationTimestamp ?? '') + overlapGraceMs;
    return [{ node, group, runningGroup, overlapAt }];
  });
}

/** Returns the reason and message for a node that the selectors of two groups match, or undefined if there is none. */
export function findNodeGroupOverlap<Spec>(scope: RenderContext<Spec>, component: string) {
  const [overlap, ...others] = listWaitingPods(scope, component)
    .filter(({ overlapAt }) => overlapAt <= scope.now)
    .toSorted((a, b) => (a.node < b.node ? -1 : 1));
  if (overlap === undefined) return undefined;
  const { node, group, runningGroup } = overlap;
  const message =
    `Node/${node} matches the node groups '${runningGroup}' and '${group}', and keeps the settings of '${runningGroup}'` +
    `${others.length === 0 ? '' : ` (other overlaps: ${others.length})`}. Change a selector or the labels of the node`;
  return { reason: 'NodeGroupOverlap', message };
}

/**
 * Explains the status of a node group's DaemonSet if anti-affinity makes one of its Pods unschedulable. The message
 * names the cause: either two node groups select the same node, or the node is moving from one group to another.
 */
function explainWaitingPod<Spec>(
  scope: RenderContext<Spec>,
  component: string,
  group: string,
  observation: Observation,
): Report | undefined {
  if (observation.reason !== 'Unschedulable') return undefined;
  const [waiting] = listWaitingPods(scope, component)
    .filter((each) => each.group === group)
    .toSorted((a, b) => a.overlapAt - b.overlapAt);
  // Also handle an anti-affinity message when no other Pod is on the node. The other group's Pod has then already
  // exited, and the message remains until the scheduler tries again.
  if (waiting === undefined && !observation.message.includes("didn't match pod anti-affinity")) return undefined;
  const overlapAt = waiting?.overlapAt ?? Infinity;
  if (overlapAt <= scope.now) return { ...findNodeGroupOverlap(scope, component), stalled: true };
  // A Pod that has been Pending for long is reported as stalled. Keep the message of kube-scheduler in that case.
  const waitsForTurn = waiting !== undefined && isReleasingNodes(scope, component, waiting.runningGroup);
  if (observation.stalled === true && !waitsForTurn) return undefined;
  return {
    reason: 'RollingOut',
    message:
      waiting === undefined
        ? `A node is moving to the node group '${group}', and its new Pod is waiting to be scheduled`
        : `Node/${waiting.node} is moving from the node group '${waiting.runningGroup}' to '${group}'`,
    stalled: false,
    impact: { severity: 'Planned' },
    requeueAt: Math.min(overlapAt, scope.now + overlapGraceMs),
  };
}
