import { omitUndefined } from '../../kube/object.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { getNeed } from '../../machines/engine/status/dependencies.ts';
import { isSameSubject, type Problem } from '../../machines/engine/status/problem.ts';
import { buildSuggestedAction, type SuggestedAction } from '../diagnosis/advice.ts';
import type { ResourceHealth } from '../diagnosis/health.ts';
import type { RootCause, TracedCause } from '../diagnosis/problems.ts';
import { getBlockingObject, type ResourceRef } from '../diagnosis/root-cause.ts';
import { nameOf } from '../diagnosis/history/activity.ts';
import { findSuspectedChange, type SuspectedChange } from '../diagnosis/history/suspect.ts';
import { describeState, findProblemMessage, getStatusMessage, type ResourceSummary } from '../diagnosis/summary.ts';
import { isControlledBy, groupOwnedResourcesByStep, listDependencyRefs } from '../diagnosis/owned.ts';
import type { ResourceEntry } from './resource-entries.ts';
import { getOperatorNamespace } from './operator-health.ts';
import type { PodReport } from './pod-report.ts';

/** Explains one root cause. */
export interface CauseDiagnosis {
  /** The custom resource that the root cause concerns, as `Kind/name`. */
  readonly resource: string;
  readonly problem: Problem;
  /** The capabilities that are missing because of the problem. */
  readonly capabilities: readonly string[];
  /** The problem in the form of `status.cause`. */
  readonly root: NonNullable<ResourceSummary['cause']>;
  /** The objects that lead from the diagnosed resource to the problem, as `Kind/name`. */
  readonly chain: readonly string[];
  /** The live state of the Pod that has the problem, if a Pod does. */
  readonly pod?: PodReport;
  /** The edit that can have caused the problem. */
  readonly changed?: SuspectedChange;
  /** The resources that wait for the diagnosed one because of the problem, as `Kind/name`. */
  readonly blocks: readonly string[];
  /** Other resources that report the same problem, as `Kind/name`. */
  readonly sameCause: readonly string[];
  /** True if the operator repairs nothing, because reconciliation is paused. */
  readonly isPaused: boolean;
  readonly advice?: SuggestedAction;
}

/**
 * Explains a custom resource and its most urgent root cause. This is the JSON output of `kubectl openstack why`. It is
 * derived from the stored status, so it is available while the operator is down.
 */
export interface ResourceDiagnosis extends ResourceSummary, Partial<CauseDiagnosis> {
  readonly message: string;
  readonly steps: readonly { readonly name: string; readonly health: ResourceHealth; readonly message: string }[];
  /** Whether and how the running upgrade of the resource, or of its control plane, can be rolled back. */
  readonly rollback?: string;
  /** The less urgent root causes. Only the diagnosis of a named resource has any. */
  readonly otherCauses: readonly CauseDiagnosis[];
}

/** Builds the diagnosis of a resource from those of its root causes. */
export function diagnoseResource(
  summary: ResourceSummary,
  entries: readonly ResourceEntry[],
  [first, ...otherCauses]: readonly CauseDiagnosis[],
): ResourceDiagnosis {
  const { namespace, owner, activity, health, staleness, generation, observedGeneration } = summary;
  const { kind, cr } = findEntry(entries, namespace, summary)!;
  const conditions = readStoredStatus(cr)?.conditions ?? [];
  const isOutdated = staleness !== undefined || (health === 'unknown' && observedGeneration < generation);
  const steps = kind.stepNames.flatMap((name): ResourceDiagnosis['steps'] => {
    const condition = conditions.find(({ type }) => type === name);
    const stored = condition?.status === 'True' ? 'done' : activity === undefined ? 'failed' : 'active';
    return condition ? [{ name, health: isOutdated ? 'unknown' : stored, message: condition.message }] : [];
  });
  const rollback = readStoredStatus((owner && findEntry(entries, namespace, owner)?.cr) ?? cr)?.['rollback'];
  const message = getStatusMessage(summary);
  return { ...summary, message, steps, ...(typeof rollback === 'string' && { rollback }), ...first, otherCauses };
}

/** Explains a root cause from the point of view of `summary`, which is its resource or an affected one. */
export function diagnoseCause(
  cause: TracedCause,
  summary: ResourceSummary,
  entries: readonly ResourceEntry[],
  pod: PodReport | undefined,
): CauseDiagnosis {
  const { problem, resource, reporter, capabilities, reports } = cause;
  const { kind, cr } = findEntry(entries, reporter.namespace, reporter)!;
  const root = toStatusCause(cause);
  const pods = pod === undefined ? [] : [{ kind: 'Pod', name: pod.name }];
  const objects = root.kind === 'Node' ? [...pods, root] : [root, ...pods];
  const chain = [...new Set([...cause.chain, ...objects].map(nameOf))];
  const advice = buildSuggestedAction(
    kind.operator,
    { ...reporter, cause: { ...root, ...objects.at(-1) } },
    { container: pod?.container, operator: getOperatorNamespace(kind.operator, cr) },
  );
  const resources = entries.map((entry) => entry.cr);
  const blocked = reports.flatMap((each) => each.chain.slice(0, Math.max(0, each.chain.indexOf(summary))));
  const peers = summary === resource ? cause.affected.filter((each) => !blocked.includes(each)) : [];
  return {
    resource: nameOf(resource),
    problem,
    capabilities,
    root,
    chain: isSameSubject(objects.at(-1), summary) ? [] : chain,
    blocks: [...new Set(blocked)].map(nameOf),
    sameCause: peers.map(nameOf),
    isPaused: resource.paused,
    ...omitUndefined({ pod, advice, changed: findSuspectedChange(cr, problem, resources) }),
  };
}

/** The stored cause adds the gate of a problem. It also names the pause that keeps a change from finishing. */
function toStatusCause({ problem, reporter: { cause, paused } }: RootCause): CauseDiagnosis['root'] {
  const { subject, reason, since, severity } = problem;
  const isStored = isSameSubject(cause, subject) && (cause?.reason === reason || (paused && severity === 'Planned'));
  return { ...subject, reason, ...(isStored && cause), since, needs: getNeed(problem) };
}

const findEntry = (entries: readonly ResourceEntry[], namespace: string, ref: ResourceRef): ResourceEntry | undefined =>
  entries.find(({ summary }) => summary.namespace === namespace && isSameSubject(summary, ref));

/** A custom resource with its components and dependencies. This is the JSON output of `kubectl openstack trace`. */
export interface DependencyTree extends ResourceRef {
  /** The name of the parent's reconcile step that creates this resource. */
  readonly step?: string;
  readonly health?: ResourceHealth;
  readonly state?: string;
  readonly waitingFor?: string | undefined;
  /** False if the resource is referenced but does not exist. */
  readonly exists: boolean;
  /** True if the resource and its subtree already appear earlier in the tree. */
  readonly repeated?: boolean;
  readonly children: readonly DependencyTree[];
  /** The object that blocks this resource, as `Kind/name`. Absent if that object is listed in `children`. */
  readonly blockedBy?: string;
}

/**
 * Builds the tree for `entry`. The first level lists all components and dependencies. Deeper levels list only resources
 * that are not healthy, and each resource is expanded once.
 */
export function buildDependencyTree(
  entry: ResourceEntry,
  entries: readonly ResourceEntry[],
  seen = new Set<ResourceEntry>(),
): DependencyTree {
  const { kind, name, namespace, health } = entry.summary;
  const [state, waitingFor] = [describeState(entry.summary), findProblemMessage(entry.summary)];
  const node = { kind, name, health, state, waitingFor, exists: true };
  if (seen.has(entry)) return { ...node, repeated: true, children: [] };
  const isRoot = seen.size === 0;
  seen.add(entry);
  const refs = isRoot || health !== 'done' ? [...listComponents(entry, entries), ...listDependencyRefs(entry)] : [];
  const children = refs.flatMap((ref): DependencyTree[] => {
    const found = findEntry(entries, namespace, ref);
    if (found === undefined) return [{ ...ref, exists: false, children: [] }];
    return isRoot || found.summary.health !== 'done' ? [{ ...ref, ...buildDependencyTree(found, entries, seen) }] : [];
  });
  const blocker = getBlockingObject(entry.summary);
  const isListed = blocker === undefined || children.some((child) => isSameSubject(child, blocker));
  return { ...node, children, ...(!isListed && { blockedBy: nameOf(blocker) }) };
}

/** Returns a resource's child custom resources in reconcile order, each with its step. */
function listComponents(owner: ResourceEntry, entries: readonly ResourceEntry[]) {
  const components = entries.filter(({ cr }) => isControlledBy(cr, owner.cr));
  return groupOwnedResourcesByStep(owner.kind, owner.cr, components).flatMap(({ step, members }) =>
    members.map(({ kind, name }) => ({ kind, name, step })),
  );
}
