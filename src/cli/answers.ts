import type { KubeObject } from '../kube/object.ts';
import { readStoredStatus } from '../machines/engine/status/stored.ts';
import { buildSuggestedAction, type SuggestedAction } from '../web/advice.ts';
import {
  findRootCause,
  getBlockingObject,
  followBlockingChain,
  type RootCause,
  type ResourceRef,
} from '../web/cause.ts';
import { findLastSpecWrite, findLastRotationRequest, type FieldManagerWrite } from '../web/past/changes.ts';
import { getStatusMessage, type ResourceSummary } from '../web/instances.ts';
import { formatResourceKey } from '../web/keys.ts';
import { collectUniqueWarnings } from '../web/lacks.ts';
import { isControlledBy, groupOwnedResourcesByStep } from '../web/made.ts';
import type { ResourceEntry } from './cloud.ts';
import { getOperatorNamespace } from './operator.ts';
import type { PodReport } from './pod.ts';

/** Why a resource is where it is, from its status alone: it can be said while the operator is away. */
export interface ResourceDiagnosis {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly health: ResourceSummary['health'];
  readonly state: string;
  readonly since?: string;
  readonly available: ResourceSummary['available'];
  readonly message: string;
  readonly steps: readonly { readonly name: string; readonly done: boolean; readonly message: string }[];
  readonly failures: number;
  readonly retryAt?: string;
  /** The object that decides, as Kind/name; the way to where that ends is `cause`. */
  readonly blockedBy?: string;
  readonly cause?: RootCause;
  /** Where the way ends: what is wrong there, since when, and who has to act. */
  readonly root?: ResourceSummary['cause'];
  /** The Pod where the way ends, as it is now. */
  readonly pod?: PodReport;
  /** Since when that resource is no longer Ready; absent of one that has never been. */
  readonly wasReadyUntil?: string;
  /** The last write of its spec, or when a rotation was asked for; absent where it has been Ready since. */
  readonly changed?: FieldManagerWrite & { readonly what: 'spec' | 'rotation' };
  /** All that wait for it, whether at once or by way of others. */
  readonly blocks: readonly string[];
  /** Others that the same object holds. */
  readonly similar: readonly string[];
  readonly advice?: SuggestedAction;
}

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
  const advice = buildSuggestedAction(withPodCause(rootEntry.summary, pod), {
    container: pod?.container,
    operator: getOperatorNamespace(cr),
  });
  const { namespace, name, health, state, since, available, failures, retryAt } = summary;
  const wasReadyUntil = summary.ready === 'True' ? undefined : findReadyEndTime(rootEntry);
  const changed = findRecentChange(rootEntry, entries);
  return {
    kind: summary.kind,
    namespace,
    name,
    health,
    state,
    ...(since === undefined ? {} : { since }),
    available,
    message: getStatusMessage(summary),
    steps: kind.stepNames.flatMap((step) => {
      const condition = conditions.find(({ type }) => type === step);
      return condition === undefined
        ? []
        : [{ name: step, done: condition.status === 'True', message: condition.message }];
    }),
    failures,
    ...(retryAt === undefined ? {} : { retryAt }),
    ...(blocker === undefined ? {} : { blockedBy: `${blocker.kind}/${blocker.name}` }),
    ...(cause === undefined ? {} : { cause }),
    ...(rootEntry.summary.cause === undefined || summary.ready === 'True' ? {} : { root: rootEntry.summary.cause }),
    ...(pod === undefined ? {} : { pod }),
    ...(wasReadyUntil === undefined ? {} : { wasReadyUntil }),
    ...(changed === undefined ? {} : { changed }),
    blocks: entries.filter((other) => other !== entry && isBlockedBy(other, entry, entries)).map(kindAndName),
    similar: [],
    ...(advice === undefined || summary.ready === 'True' ? {} : { advice }),
  };
}

/** What a cloud cannot do though all of it may be Ready. */
export function listMissingCapabilities(entries: readonly ResourceEntry[]): string[] {
  return collectUniqueWarnings(entries).map(
    ({ resource, message }) => `${resource.kind}/${resource.metadata.name}: ${message}`,
  );
}

/** The Pod tells more than its workload; one whose node is lost is another matter than what its status gives. */
function withPodCause(summary: ResourceSummary, pod: PodReport | undefined): ResourceSummary {
  const { cause } = summary;
  if (cause === undefined || pod === undefined) return summary;
  const reason = pod.lostNode === undefined || cause.reason === 'MemberMissing' ? cause.reason : 'PodStuckTerminating';
  return { ...summary, cause: { ...cause, kind: 'Pod', name: pod.name, reason } };
}

/** The resource where the way ends that begins at this one; mostly itself. */
export function findRootCauseEntry(entry: ResourceEntry, entries: readonly ResourceEntry[]): ResourceEntry {
  const rootSummary = followBlockingChain(
    entry.summary,
    (ref) => findEntry(entries, entry.summary.namespace, ref)?.summary,
  ).at(-1);
  return entries.find(({ summary }) => summary === rootSummary) ?? entry;
}

/** What is wrong once is told once: of those that the same object holds, the same lost node or too few of them, the first. */
export function mergeDiagnosesByCause(roots: readonly ResourceDiagnosis[]): ResourceDiagnosis[] {
  const groups = Map.groupBy(roots, ({ namespace, root, pod, kind, name }) => {
    if (pod?.lostNode !== undefined) return `Node/${pod.lostNode.name}`;
    if (root === undefined) return `${namespace}/${kind}/${name}`;
    return root.reason === 'Unschedulable' ? root.reason : `${namespace}/${root.kind}/${root.name}/${root.reason}`;
  });
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const blocks = new Set([first, ...others].flatMap((diagnosis) => diagnosis.blocks));
    return [{ ...first, blocks: [...blocks], similar: others.map(({ kind, name }) => `${kind}/${name}`) }];
  });
}

function isBlockedBy(other: ResourceEntry, entry: ResourceEntry, entries: readonly ResourceEntry[]): boolean {
  if (other.summary.namespace !== entry.summary.namespace) return false;
  return followBlockingChain(
    other.summary,
    (ref) => findEntry(entries, other.summary.namespace, ref)?.summary,
  ).includes(entry.summary);
}

function kindAndName({ summary }: ResourceEntry): string {
  return `${summary.kind}/${summary.name}`;
}

function findReadyEndTime({ cr, summary }: ResourceEntry): string | undefined {
  const status = readStoredStatus(cr);
  if (status === undefined || summary.ready === 'True') return undefined;
  const lastOutage = status.outages?.at(-1);
  if (lastOutage !== undefined && lastOutage.endTime === undefined && lastOutage.startTime !== undefined)
    return lastOutage.startTime;
  const since = status.conditions.find(({ type }) => type === 'Ready')?.lastTransitionTime;
  // One that was made anew over what the last has left is Degraded from its first moment.
  const isNew = Date.parse(since ?? '') - Date.parse(cr.metadata.creationTimestamp ?? '') < 5_000;
  const hasBeenReady = status.state === 'Degraded' || status.machine.history.some(({ to }) => to === 'Ready');
  return hasBeenReady && !isNew ? since : undefined;
}

/** What another resource makes of it is changed by way of that one. */
function findRecentChange(
  { cr, summary }: ResourceEntry,
  entries: readonly ResourceEntry[],
): ResourceDiagnosis['changed'] {
  const [spec, rotation] = [findLastSpecWrite(cr), findLastRotationRequest(cr)];
  const isRotation = rotation !== undefined && (spec === undefined || spec.at < rotation.at);
  const change = isRotation ? { ...rotation, what: 'rotation' as const } : spec && { ...spec, what: 'spec' as const };
  // The server notes seconds.
  if (change === undefined || Date.parse(change.at) <= lastReadyTimeMs(cr)) return undefined;
  const { owner, namespace } = summary;
  if (owner === undefined || isRotation) return change;
  const ownerEntry = findEntry(entries, namespace, owner);
  const by = ownerEntry && findLastSpecWrite(ownerEntry.cr)?.by;
  return { ...change, by: `${by === undefined ? '' : `${by} in `}${owner.kind}/${owner.name}` };
}

/** When it was last found Ready; its machine passes through that state on its way to Degraded, too. */
function lastReadyTimeMs(cr: KubeObject): number {
  const { machine, conditions = [] } = readStoredStatus(cr) ?? {};
  const ready = conditions.find(({ type }) => type === 'Ready');
  const readyUntilMs = ready?.status === 'False' ? Date.parse(ready.lastTransitionTime) : Infinity;
  return Date.parse(
    machine?.history.findLast(({ to, at }) => to === 'Ready' && Date.parse(at) <= readyUntilMs)?.at ?? '',
  );
}

/** The resource of that name in a namespace. */
function findEntry(
  entries: readonly ResourceEntry[],
  namespace: string,
  { kind, name }: ResourceRef,
): ResourceEntry | undefined {
  const entriesByKey =
    entryIndexCache.get(entries) ?? new Map(entries.map((entry) => [formatResourceKey(entry.summary), entry]));
  entryIndexCache.set(entries, entriesByKey);
  return entriesByKey.get(formatResourceKey({ kind, namespace, name }));
}

/** Each is looked for many times in the same cloud. */
const entryIndexCache = new WeakMap<readonly ResourceEntry[], ReadonlyMap<string, ResourceEntry>>();

/** A resource, and what it is made of and built on, down to what holds it. */
export interface DependencyTree {
  readonly kind: string;
  readonly name: string;
  /** Of the resource above, that makes it. */
  readonly step?: string;
  readonly health?: string;
  readonly state?: string;
  readonly waitingFor?: string;
  /** False: something refers to it, and it is not there. */
  readonly exists: boolean;
  /** It stands further above with all that is below it. */
  readonly again?: boolean;
  readonly uses: readonly DependencyTree[];
  /** Where no resource below it holds it: the object that does, as Kind/name. */
  readonly blockedBy?: string;
}

/** All that the resource itself is made of and built on; further below only what is not Ready, and each once. */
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
  const { kind, name, namespace, health, state, waitingFor, ready } = entry.summary;
  const isRepeated = seen.has(entry);
  seen.add(entry);
  const uses = (isCollapsed ? [] : listComponentsAndDependencies(entry, entries)).flatMap(
    ({ step, ...ref }): DependencyTree[] => {
      const found = findEntry(entries, namespace, ref);
      const stepField = step === undefined ? {} : { step };
      if (found === undefined) return [{ ...ref, ...stepField, exists: false, uses: [] }];
      return isRoot || found.summary.ready !== 'True' ? [{ ...buildSubtree(found, entries, seen), ...stepField }] : [];
    },
  );
  const blocker = isRepeated || ready === 'True' ? undefined : getBlockingObject(entry.summary);
  const isBlockerInTree =
    blocker !== undefined &&
    uses.some((dependency) => dependency.kind === blocker.kind && dependency.name === blocker.name);
  return {
    kind,
    name,
    health,
    state,
    ...(waitingFor === undefined ? {} : { waitingFor }),
    exists: true,
    ...(isRepeated ? { again: true } : {}),
    uses,
    ...(blocker === undefined || isBlockerInTree ? {} : { blockedBy: `${blocker.kind}/${blocker.name}` }),
  };
}

/** What it is made of, step by step, and what it is built on. */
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

/** The resources of its namespace that it is built on, there or not. */
export function listDependencyRefs({ kind, cr }: ResourceEntry): ResourceRef[] {
  const parsed = kind.declaration.spec.safeParse(cr['spec'] ?? {});
  if (!parsed.success) return [];
  return Object.values(kind.plan.dependencies ?? {}).flatMap((dependency) => {
    const name = dependency.ref(parsed.data);
    return name === undefined ? [] : [{ kind: dependency.kind, name }];
  });
}
