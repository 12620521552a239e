import { omitUndefined } from '../../kube/object.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { getNeed } from '../../machines/engine/status/dependencies.ts';
import { isSameSubject, type Problem } from '../../machines/engine/status/problem.ts';
import { buildSuggestedAction, type SuggestedAction } from '../diagnosis/advice.ts';
import type { RootCause } from '../diagnosis/problems.ts';
import { describeChain, getBlockingObject, type BlockingChain, type ResourceRef } from '../diagnosis/root-cause.ts';
import { nameOf } from '../diagnosis/history/activity.ts';
import { findSuspectedChange, type SuspectedChange } from '../diagnosis/history/suspect.ts';
import { describeState, findProblemMessage, getStatusMessage, type ResourceSummary } from '../diagnosis/summary.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { isControlledBy, groupOwnedResourcesByStep } from '../diagnosis/owned.ts';
import type { ResourceEntry } from './resource-entries.ts';
import { getOperatorNamespace } from './operator-health.ts';
import type { PodReport } from './pod-report.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';

/** Explains one root cause. */
export interface CauseDiagnosis {
  /** The custom resource that the root cause concerns, as `Kind/name`. */
  readonly resource: string;
  readonly problem: Problem;
  /** The capabilities that are missing because of the problem. */
  readonly capabilities: readonly string[];
  /** The problem in the form of `status.cause`. */
  readonly root: NonNullable<ResourceSummary['cause']>;
  /** The chain of custom resources that leads to the problem. Absent if the diagnosed resource has it. */
  readonly cause?: BlockingChain;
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
export interface ResourceDiagnosis
  extends Partial<CauseDiagnosis>, Pick<ResourceSummary, (typeof copiedFields)[number]> {
  readonly message: string;
  readonly steps: readonly { readonly name: string; readonly done: boolean; readonly message: string }[];
  /** The object that directly blocks this resource, as `Kind/name`. */
  readonly blockedBy?: string;
  /** Whether and how the running upgrade of the resource, or of its control plane, can be rolled back. */
  readonly rollback?: string;
  /** The less urgent root causes. Only the diagnosis of a named resource has any. */
  readonly otherCauses: readonly CauseDiagnosis[];
}

const copiedFields = [
  'kind',
  'namespace',
  'name',
  'health',
  'state',
  'since',
  'activity',
  'step',
  'workflows',
  'available',
  'failures',
  'retryAt',
  'problems',
] as const;

/** Builds the diagnosis of a resource from those of its root causes. */
export function diagnoseResource(
  summary: ResourceSummary,
  entries: readonly ResourceEntry[],
  [first, ...otherCauses]: readonly CauseDiagnosis[],
): ResourceDiagnosis {
  const entry = getEntry(entries, summary);
  const conditions = readStoredStatus(entry.cr)?.conditions ?? [];
  const blocker = summary.ready === 'True' ? undefined : summary.cause;
  return {
    ...(Object.fromEntries(copiedFields.map((field) => [field, summary[field]])) as Pick<
      ResourceSummary,
      (typeof copiedFields)[number]
    >),
    message: getStatusMessage(summary),
    steps: entry.kind.stepNames.flatMap((step) => {
      const condition = conditions.find(({ type }) => type === step);
      return condition === undefined
        ? []
        : [{ name: step, done: condition.status === 'True', message: condition.message }];
    }),
    ...omitUndefined({ blockedBy: blocker && nameOf(blocker), rollback: findRollback(entry, entries) }),
    ...(first ?? { blocks: [], sameCause: [] }),
    otherCauses,
  };
}

/** Explains a root cause from the point of view of `summary`, which is its resource or an affected one. */
export function diagnoseCause(
  cause: RootCause,
  summary: ResourceSummary,
  entries: readonly ResourceEntry[],
  pod: PodReport | undefined,
): CauseDiagnosis {
  const { problem, resource, reporter, capabilities, reports } = cause;
  const entry = getEntry(entries, resource);
  const { operator } = entry.kind;
  const root = toStatusCause(cause);
  const object = pod !== undefined && root.kind !== 'Node' && { kind: 'Pod', name: pod.name };
  const advice = buildSuggestedAction(
    operator,
    { ...reporter, cause: { ...root, ...object } },
    { container: pod?.container, operator: getOperatorNamespace(operator, entry.cr) },
  );
  const changed = findSuspectedChange(
    getEntry(entries, reporter).cr,
    problem,
    entries.map(({ cr }) => cr),
  );
  const blocked = reports.flatMap(({ chain }) => chain.slice(0, Math.max(0, chain.indexOf(summary))));
  const peers = summary === resource ? cause.affected.filter((each) => !blocked.includes(each)) : [];
  return {
    resource: nameOf(resource),
    problem,
    capabilities,
    root,
    blocks: [...new Set(blocked)].map(nameOf),
    sameCause: peers.map(nameOf),
    isPaused: resource.paused,
    ...omitUndefined({ cause: describeChain(summary, cause), pod, advice, changed }),
  };
}

/** The stored cause adds the gate of a problem. It also names the pause that keeps a change from finishing. */
function toStatusCause({ problem, reporter: { cause, paused } }: RootCause): CauseDiagnosis['root'] {
  const { subject, reason, since, severity } = problem;
  const isStored = isSameSubject(cause, subject) && (cause?.reason === reason || (paused && severity === 'Planned'));
  return { ...subject, reason, ...(isStored && cause), since, needs: getNeed(problem) };
}

function findRollback(entry: ResourceEntry, entries: readonly ResourceEntry[]): string | undefined {
  const { namespace, owner } = entry.summary;
  const { cr } = (owner && findEntry(entries, namespace, owner)) ?? entry;
  const rollback = readStoredStatus(cr)?.['rollback'];
  return typeof rollback === 'string' ? rollback : undefined;
}

const getEntry = (entries: readonly ResourceEntry[], summary: ResourceSummary): ResourceEntry =>
  findEntry(entries, summary.namespace, summary)!;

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
 * that are not healthy, and each resource is expanded once.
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
  const isCollapsed = !isRoot && (seen.has(entry) || entry.summary.health === 'done');
  const { kind, name, namespace, health, ready } = entry.summary;
  const waitingFor = findProblemMessage(entry.summary);
  const state = describeState(entry.summary);
  const isRepeated = seen.has(entry);
  seen.add(entry);
  const children = (isCollapsed ? [] : listComponentsAndDependencies(entry, entries)).flatMap(
    ({ step, ...ref }): DependencyTree[] => {
      const found = findEntry(entries, namespace, ref);
      const stepField = step === undefined ? {} : { step };
      if (found === undefined) return [{ ...ref, ...stepField, exists: false, children: [] }];
      return isRoot || found.summary.health !== 'done' ? [{ ...buildSubtree(found, entries, seen), ...stepField }] : [];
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
