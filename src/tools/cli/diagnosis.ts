import { omitUndefined, type KubeObject } from '../../kube/object.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { ifOpen, isIncident, listRuns, type Change } from '../../machines/engine/status/run.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { buildSuggestedAction, type SuggestedAction } from '../diagnosis/advice.ts';
import {
  findRootCause,
  getBlockingObject,
  followBlockingChain,
  type RootCause,
  type ResourceRef,
} from '../diagnosis/root-cause.ts';
import { nameOf, RunIndex } from '../diagnosis/history/activity.ts';
import { describeState, getStatusMessage, type ResourceSummary } from '../diagnosis/summary.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { collectUniqueWarnings } from '../diagnosis/warnings.ts';
import { isControlledBy, groupOwnedResourcesByStep } from '../diagnosis/owned.ts';
import type { ResourceEntry } from './resource-entries.ts';
import { getOperatorNamespace } from './operator-health.ts';
import type { PodReport } from './pod-report.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';

/**
 * Explains the current state of a custom resource. This is the JSON output of `kubectl openstack why`. It is derived
 * from the stored status, so it is available while the operator is down.
 */
export interface ResourceDiagnosis {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly health: ResourceSummary['health'];
  readonly state: string;
  /** The change in progress, such as `Upgrading`. Undefined if there is none, or if something has failed. */
  readonly activity?: ResourceSummary['activity'];
  readonly step?: ResourceSummary['step'];
  readonly workflows?: ResourceSummary['workflows'];
  readonly since?: string;
  readonly available: ResourceSummary['available'];
  readonly message: string;
  readonly steps: readonly { readonly name: string; readonly done: boolean; readonly message: string }[];
  readonly failures: number;
  readonly retryAt?: string;
  /** The object that directly blocks this resource, as `Kind/name`. `cause` holds the chain to the root cause. */
  readonly blockedBy?: string;
  readonly cause?: RootCause;
  /** The root cause: the affected object, the reason, the start time and the required action. */
  readonly root?: ResourceSummary['cause'];
  /** The live state of the Pod that causes the problem, if a Pod does. */
  readonly pod?: PodReport;
  /** Why the root-cause resource is unavailable, if `root` is only a refused edit. */
  readonly outage?: string;
  /** When the root-cause resource stopped being Ready. Absent if it has never been Ready. */
  readonly wasReadyUntil?: string;
  /** The last recorded edit that reached the root-cause resource. `resource` is the edited resource, as `Kind/name`. */
  readonly changed?: Change & { readonly resource: string };
  /** The resources that this resource blocks, directly or transitively, as `Kind/name`. */
  readonly blocks: readonly string[];
  /** Other resources with the same root cause, as `Kind/name`. */
  readonly sameCause: readonly string[];
  readonly advice?: SuggestedAction;
  /** Whether and how the running upgrade of the resource, or of its control plane, can be rolled back. */
  readonly rollback?: string;
}

/** Builds the diagnosis of `entry`. `entries` is used to follow blocked dependencies to the root cause. */
export function diagnoseResource(
  entry: ResourceEntry,
  entries: readonly ResourceEntry[],
  pod?: PodReport,
): ResourceDiagnosis {
  const { kind, cr, summary } = entry;
  const conditions = readStoredStatus(cr)?.conditions ?? [];
  const find = (ref: ResourceRef) => findEntry(entries, summary.namespace, ref)?.summary;
  const cause = findRootCause(summary, find);
  const rootEntry = findRootCauseEntry(entry, entries);
  const blocker = summary.ready === 'True' ? undefined : summary.cause;
  const advice = buildSuggestedAction(kind.operator, withPodCause(rootEntry.summary, pod), {
    container: pod?.container,
    operator: getOperatorNamespace(kind.operator, cr),
  });
  const { namespace, name, health, state, activity, workflows, since, available, failures, retryAt } = summary;
  const wasReadyUntil = summary.ready === 'True' ? undefined : findReadyEndTime(rootEntry);
  const root = summary.ready === 'True' ? undefined : rootEntry.summary.cause;
  const changed = findLastChange(rootEntry, entries);
  return {
    kind: summary.kind,
    namespace,
    name,
    health,
    state,
    ...omitUndefined({ since, activity, step: summary.step, workflows, rollback: findRollback(entry, entries) }),
    available,
    message: getStatusMessage(summary),
    steps: kind.stepNames.flatMap((step) => {
      const condition = conditions.find(({ type }) => type === step);
      return condition === undefined
        ? []
        : [{ name: step, done: condition.status === 'True', message: condition.message }];
    }),
    failures,
    ...omitUndefined({ retryAt, blockedBy: blocker && nameOf(blocker), cause, root, pod, wasReadyUntil, changed }),
    ...omitUndefined({ outage: findOutageDuringRefusal(rootEntry) }),
    blocks: entries
      .filter((other) => other !== entry && listBlockingChain(other, entries).includes(summary))
      .map((other) => nameOf(other.summary)),
    sameCause: [],
    ...(advice === undefined || summary.ready === 'True' ? {} : { advice }),
  };
}

function findOutageDuringRefusal({ cr }: ResourceEntry): string | undefined {
  const { run, incident } = readStoredStatus(cr) ?? {};
  if (ifOpen(run)?.outcome !== 'Refused') return undefined;
  return incident?.disruptions.find(({ available, endTime }) => !available && endTime === undefined)?.cause.message;
}

function findRollback(entry: ResourceEntry, entries: readonly ResourceEntry[]): string | undefined {
  const { namespace, owner } = entry.summary;
  const { cr } = (owner && findEntry(entries, namespace, owner)) ?? entry;
  const rollback = readStoredStatus(cr)?.['rollback'];
  return typeof rollback === 'string' ? rollback : undefined;
}

/**
 * Returns one warning for each capability that the control plane lacks. A capability can be missing even when all
 * resources are Ready.
 */
export function listMissingCapabilities(entries: readonly ResourceEntry<KindOutline>[]): string[] {
  return collectUniqueWarnings(entries).map(
    ({ resource, message }) => `${resource.kind}/${resource.metadata.name}: ${message}`,
  );
}

/**
 * Returns a summary that names the failing Pod as the cause, rather than its workload. This allows more specific
 * advice. If the node is unreachable, the Pod's status is stale, so the reason is replaced too.
 */
function withPodCause(summary: ResourceSummary, pod: PodReport | undefined): ResourceSummary {
  const { cause } = summary;
  if (cause === undefined || pod === undefined) return summary;
  const reason =
    pod.unreachableNode === undefined || cause.reason === 'MemberMissing' ? cause.reason : 'PodStuckTerminating';
  return { ...summary, cause: { ...cause, kind: 'Pod', name: pod.name, reason } };
}

/** Follows the chain of blocking resources from `entry` and returns the last one. This is often `entry` itself. */
export function findRootCauseEntry(entry: ResourceEntry, entries: readonly ResourceEntry[]): ResourceEntry {
  const rootSummary = listBlockingChain(entry, entries).at(-1);
  return entries.find(({ summary }) => summary === rootSummary) ?? entry;
}

/**
 * Merges diagnoses that share a cause: the same blocking object, the same unreachable node, or unschedulable Pods. The
 * first diagnosis of each group is kept and lists the others in `sameCause`.
 */
export function mergeDiagnosesByCause(roots: readonly ResourceDiagnosis[]): ResourceDiagnosis[] {
  const groups = Map.groupBy(roots, ({ namespace, root, pod, kind, name }) => {
    if (pod?.unreachableNode !== undefined) return `Node/${pod.unreachableNode.name}`;
    if (root === undefined) return `${namespace}/${kind}/${name}`;
    return root.reason === 'Unschedulable' ? root.reason : `${namespace}/${root.kind}/${root.name}/${root.reason}`;
  });
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const blocks = new Set([first, ...others].flatMap((diagnosis) => diagnosis.blocks));
    return [{ ...first, blocks: [...blocks], sameCause: others.map(({ kind, name }) => `${kind}/${name}`) }];
  });
}

function listBlockingChain({ summary }: ResourceEntry, entries: readonly ResourceEntry[]): ResourceSummary[] {
  return followBlockingChain(summary, (ref) => findEntry(entries, summary.namespace, ref)?.summary);
}

/** Returns the start of the runs that have followed or overlapped each other since the resource was last Ready. */
function findReadyEndTime({ cr, summary }: ResourceEntry): string | undefined {
  const runs = listRuns(cr);
  let first = runs.find(ifOpen);
  if (summary.ready === 'True' || first === undefined || isStoppedByRestore(cr)) return undefined;
  for (const run of runs.toReversed()) {
    const { endTime = '', outcome } = run;
    const isContinued = endTime > first.startTime || (endTime === first.startTime && outcome !== 'Completed');
    if (run.id < first.id && isContinued) first = run;
  }
  return first.id === 1 ? undefined : first.startTime;
}

function isStoppedByRestore(cr: KubeObject): boolean {
  return ifOpen(listRuns(cr).findLast((run) => !isIncident(run)))?.type === 'Restore';
}

/** Returns the last edit of a resource or of a Secret that it reads. If its owner passed on an edit, returns that edit. */
function findLastChange({ cr }: ResourceEntry, entries: readonly ResourceEntry[]): ResourceDiagnosis['changed'] {
  const parentUID = getControllerRef(cr)?.uid;
  const index = new RunIndex([cr, ...entries.flatMap((each) => (each.cr.metadata.uid === parentUID ? each.cr : []))]);
  const own = index.listRuns(cr).findLast(({ changes }) => changes.length > 0);
  const last = own?.changes.at(-1);
  if (own === undefined || last === undefined || isStoppedByRestore(cr)) return undefined;
  const { run, edit } = index.findRootEdit(own, last);
  // While the owner is first deployed, it completes the specs of its children without an edit of a user.
  return edit === last && index.find(own, edit.origin)?.id === 1 ? undefined : { ...edit, resource: nameOf(run) };
}

/** Returns the entry with the given namespace, kind and name. */
function findEntry(
  entries: readonly ResourceEntry[],
  namespace: string,
  { kind, name }: ResourceRef,
): ResourceEntry | undefined {
  return indexEntries(entries).get(formatResourceKey({ kind, namespace, name }));
}

/** The index is cached, because one command searches the same list many times. */
const indexEntries = memoizeByIdentity(
  (entries: readonly ResourceEntry[]) => new Map(entries.map((entry) => [formatResourceKey(entry.summary), entry])),
);

/** A custom resource with its components and dependencies. This is the JSON output of `kubectl openstack trace`. */
export interface DependencyTree {
  readonly kind: string;
  readonly name: string;
  /** The name of the parent's reconcile step that creates this resource. */
  readonly step?: string;
  readonly health?: string;
  readonly state?: string;
  readonly waitingFor?: string;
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
 * that are not Ready, and each resource is expanded once.
 */
export function buildDependencyTree(entry: ResourceEntry, entries: readonly ResourceEntry[]): DependencyTree {
  return buildSubtree(entry, entries, new Set());
}

function buildSubtree(
  entry: ResourceEntry,
  entries: readonly ResourceEntry[],
  seen: Set<ResourceEntry>,
): DependencyTree {
  const isRoot = seen.size === 0;
  const isCollapsed = !isRoot && (seen.has(entry) || entry.summary.ready === 'True');
  const { kind, name, namespace, health, waitingFor, ready } = entry.summary;
  const state = describeState(entry.summary);
  const isRepeated = seen.has(entry);
  seen.add(entry);
  const children = (isCollapsed ? [] : listComponentsAndDependencies(entry, entries)).flatMap(
    ({ step, ...ref }): DependencyTree[] => {
      const found = findEntry(entries, namespace, ref);
      const stepField = step === undefined ? {} : { step };
      if (found === undefined) return [{ ...ref, ...stepField, exists: false, children: [] }];
      return isRoot || found.summary.ready !== 'True' ? [{ ...buildSubtree(found, entries, seen), ...stepField }] : [];
    },
  );
  const blocker = isRepeated || ready === 'True' ? undefined : getBlockingObject(entry.summary);
  const isBlockerInTree =
    blocker !== undefined &&
    children.some((dependency) => dependency.kind === blocker.kind && dependency.name === blocker.name);
  return {
    kind,
    name,
    health,
    state,
    ...(waitingFor === undefined ? {} : { waitingFor }),
    exists: true,
    ...(isRepeated ? { repeated: true } : {}),
    children,
    ...(blocker === undefined || isBlockerInTree ? {} : { blockedBy: `${blocker.kind}/${blocker.name}` }),
  };
}

/** Returns a resource's child custom resources in reconcile order, followed by its dependencies. */
function listComponentsAndDependencies(
  entry: ResourceEntry,
  entries: readonly ResourceEntry[],
): (ResourceRef & { readonly step?: string })[] {
  const { kind, cr } = entry;
  const components = entries.filter((other) => isControlledBy(other.cr, cr));
  return [
    ...groupOwnedResourcesByStep(kind, cr, components).flatMap(({ step, members }) =>
      members.map(({ kind: memberKind, name }) => ({ kind: memberKind, name, step })),
    ),
    ...listDependencyRefs(entry),
  ];
}

/**
 * Returns references to the dependencies in the spec, whether or not they exist. They are in the resource's namespace.
 */
export function listDependencyRefs({ kind, cr }: ResourceEntry): ResourceRef[] {
  const parsed = kind.declaration.spec.safeParse(cr['spec'] ?? {});
  if (!parsed.success) return [];
  return Object.values(kind.plan.dependencies ?? {}).flatMap((dependency) => {
    const name = dependency.ref(parsed.data);
    return name === undefined ? [] : [{ kind: dependency.kind, name }];
  });
}
