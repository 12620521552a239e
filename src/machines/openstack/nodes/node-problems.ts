/** The problems of a cloud whose nodes are lost, unusable or missing (ADR 6). */

import { Builtin } from '../../../kube/object.ts';
import type { ConditionInput } from '../../engine/kind.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { isPrivilegeMissing } from '../../engine/status/nodes.ts';
import { readProblems, type Finding } from '../../engine/status/problem.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { isNodeUnreachable, isPodTerminating, nodeNamesOf } from '../../resources/pods/pods.ts';
import { describeUnreachableNodes } from '../../resources/workloads/daemon-set-rollout.ts';
import { isPodNodeDown } from '../../resources/workloads/daemon-set.ts';

/** The nodes that provide one entry of `status.capabilities`. */
export interface NodePool {
  readonly capability: string;
  /** The number of nodes that work. */
  readonly usable: number;
  /** The number of nodes that the spec and the labels select. Undefined if the Nodes are not watched. */
  readonly selected: number | undefined;
  readonly pods: readonly CachedPod[];
  /** The IDs of the workloads that a node needs. */
  readonly agents: readonly string[];
  readonly condition: Pick<ConditionInput, 'reason' | 'message'>;
}

/** Leaves room for other problems in the status. The message of a lost capability has the number of nodes. */
const maxNodeProblems = 5;

/** Returns true if the pool has had a usable node. Only a Pod that has been ready can be reported as unreachable. */
function hasWorked({ cr }: RenderContext<unknown>, { capability, pods }: NodePool): boolean {
  const stored = cr as StoredResource;
  return (
    pods.some(isNodeUnreachable) ||
    stored.status?.capabilities?.some(({ name, count }) => name === capability && count > 0) === true ||
    readProblems(stored).some((problem) => problem.capability === capability)
  );
}

/** Returns true if the last usable node has failed, as opposed to a pool that is new, or was emptied or disabled on purpose. */
function isPoolLost(scope: RenderContext<unknown>, pool: NodePool): boolean {
  const selected = pool.selected ?? pool.pods.filter((pod) => !isPodTerminating(pod)).length;
  return pool.usable === 0 && selected > 0 && !isPrivilegeMissing(pool.condition) && hasWorked(scope, pool);
}

/** Returns a fault if the pool is lost, and otherwise a warning for each node or setting that needs attention. */
export function listNodeProblems(scope: RenderContext<unknown>, pool: NodePool): Finding[] {
  const { capability, pods, agents, condition } = pool;
  const isLost = isPoolLost(scope, pool);
  const unreachable = nodeNamesOf(pods.filter((pod) => isPodNodeDown(scope, pod)));
  const isCutOff = isLost && unreachable.length > 0 && unreachable.length === nodeNamesOf(pods).length;
  const nodes = unreachable.slice(0, maxNodeProblems).map((name): Finding => ({
    // A workload that has lost a Pod with the node reports the same ID.
    id: `${Builtin.Node.kind}/${name}`,
    reason: 'NodeUnreachable',
    subject: { kind: Builtin.Node.kind, name },
    message: describeUnreachableNodes([name]),
    ...(isCutOff ? { severity: 'Blocked', capability } : { severity: 'Warning' }),
  }));
  const { reason, message } = condition;
  const summary = { id: capability, reason, message };
  const cause = isCutOff ? nodes[0]?.subject : undefined;
  if (cause !== undefined) return [...nodes, { ...summary, severity: 'Disrupted', capability, cause }];
  // A missing label is no symptom of a workload.
  const symptom = reason !== 'NetworkLabelMissing' && { symptomOf: agents };
  if (isLost) {
    const severity = scope.operator.runbook[reason]?.requiresUserAction === true ? 'Blocked' : 'Disrupted';
    return [...nodes, { ...summary, severity, capability, ...symptom }];
  }
  const isReported = reason === 'Available' || reason === 'NodeUnreachable';
  return isReported ? nodes : [...nodes, { ...summary, severity: 'Warning', ...symptom }];
}
