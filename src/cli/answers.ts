import type { KubeObject } from '../kube/object.ts';
import { storedStatus } from '../machines/engine/status/stored.ts';
import { adviceFor, type Advice } from '../web/advice.ts';
import { causeOf, objectOf, wayFrom, type Cause, type Ref } from '../web/cause.ts';
import { lastChange, lastRotation, type Change } from '../web/past/changes.ts';
import { messageOf, type Summary } from '../web/instances.ts';
import { keyFor } from '../web/keys.ts';
import { lacksAmong } from '../web/lacks.ts';
import { isMadeBy, stagesOf } from '../web/made.ts';
import type { Entry } from './cloud.ts';
import { homeOf } from './operator.ts';
import type { PodReport } from './pod.ts';

/** Why a resource is where it is, from its status alone: it can be said while the operator is away. */
export interface Why {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly health: Summary['health'];
  readonly state: string;
  readonly since?: string;
  readonly available: Summary['available'];
  readonly message: string;
  readonly steps: readonly { readonly name: string; readonly done: boolean; readonly message: string }[];
  readonly failures: number;
  readonly retryAt?: string;
  /** The object that decides, as Kind/name; the way to where that ends is `cause`. */
  readonly blockedBy?: string;
  readonly cause?: Cause;
  /** Where the way ends: what is wrong there, since when, and who has to act. */
  readonly root?: Summary['cause'];
  /** The Pod where the way ends, as it is now. */
  readonly pod?: PodReport;
  /** Since when that resource is no longer Ready; absent of one that has never been. */
  readonly wasReadyUntil?: string;
  /** The last write of its spec, or when a rotation was asked for; absent where it has been Ready since. */
  readonly changed?: Change & { readonly what: 'spec' | 'rotation' };
  /** All that wait for it, whether at once or by way of others. */
  readonly blocks: readonly string[];
  /** Others that the same object holds. */
  readonly similar: readonly string[];
  readonly advice?: Advice;
}

export function whyOf(entry: Entry, all: readonly Entry[], pod?: PodReport): Why {
  const { kind, cr, summary } = entry;
  const conditions = storedStatus(cr)?.conditions ?? [];
  const find = (ref: Ref) => beside(all, summary.namespace, ref)?.summary;
  const cause = causeOf(summary, find);
  const end = rootOf(entry, all);
  const object = summary.ready === 'True' ? undefined : summary.cause;
  const advice = adviceFor(withPod(end.summary, pod), { container: pod?.container, operator: homeOf(cr) });
  const { namespace, name, health, state, since, available, failures, retryAt } = summary;
  const wasReadyUntil = summary.ready === 'True' ? undefined : endOfReady(end);
  const changed = changeOf(end, all);
  return {
    kind: summary.kind,
    namespace,
    name,
    health,
    state,
    ...(since === undefined ? {} : { since }),
    available,
    message: messageOf(summary),
    steps: kind.stepNames.flatMap((step) => {
      const condition = conditions.find(({ type }) => type === step);
      return condition === undefined
        ? []
        : [{ name: step, done: condition.status === 'True', message: condition.message }];
    }),
    failures,
    ...(retryAt === undefined ? {} : { retryAt }),
    ...(object === undefined ? {} : { blockedBy: `${object.kind}/${object.name}` }),
    ...(cause === undefined ? {} : { cause }),
    ...(end.summary.cause === undefined || summary.ready === 'True' ? {} : { root: end.summary.cause }),
    ...(pod === undefined ? {} : { pod }),
    ...(wasReadyUntil === undefined ? {} : { wasReadyUntil }),
    ...(changed === undefined ? {} : { changed }),
    blocks: all.filter((other) => other !== entry && isHeldBy(other, entry, all)).map(nameOf),
    similar: [],
    ...(advice === undefined || summary.ready === 'True' ? {} : { advice }),
  };
}

/** What a cloud cannot do though all of it may be Ready. */
export function lacksIn(entries: readonly Entry[]): string[] {
  return lacksAmong(entries).map(({ of, message }) => `${of.kind}/${of.metadata.name}: ${message}`);
}

/** The Pod tells more than its workload; one whose node is lost is another matter than what its status gives. */
function withPod(summary: Summary, pod: PodReport | undefined): Summary {
  const { cause } = summary;
  if (cause === undefined || pod === undefined) return summary;
  const reason = pod.lostNode === undefined || cause.reason === 'MemberMissing' ? cause.reason : 'PodStuckTerminating';
  return { ...summary, cause: { ...cause, kind: 'Pod', name: pod.name, reason } };
}

/** The resource where the way ends that begins at this one; mostly itself. */
export function rootOf(entry: Entry, all: readonly Entry[]): Entry {
  const last = wayFrom(entry.summary, (ref) => beside(all, entry.summary.namespace, ref)?.summary).at(-1);
  return all.find(({ summary }) => summary === last) ?? entry;
}

/** What is wrong once is told once: of those that the same object holds, the same lost node or too few of them, the first. */
export function mergedAlike(roots: readonly Why[]): Why[] {
  const groups = Map.groupBy(roots, ({ namespace, root, pod, kind, name }) => {
    if (pod?.lostNode !== undefined) return `Node/${pod.lostNode.name}`;
    if (root === undefined) return `${namespace}/${kind}/${name}`;
    return root.reason === 'Unschedulable' ? root.reason : `${namespace}/${root.kind}/${root.name}/${root.reason}`;
  });
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const blocks = new Set([first, ...others].flatMap((why) => why.blocks));
    return [{ ...first, blocks: [...blocks], similar: others.map(({ kind, name }) => `${kind}/${name}`) }];
  });
}

function isHeldBy(other: Entry, entry: Entry, all: readonly Entry[]): boolean {
  if (other.summary.namespace !== entry.summary.namespace) return false;
  return wayFrom(other.summary, (ref) => beside(all, other.summary.namespace, ref)?.summary).includes(entry.summary);
}

function nameOf({ summary }: Entry): string {
  return `${summary.kind}/${summary.name}`;
}

function endOfReady({ cr, summary }: Entry): string | undefined {
  const status = storedStatus(cr);
  if (status === undefined || summary.ready === 'True') return undefined;
  const last = status.outages?.at(-1);
  if (last !== undefined && last.endTime === undefined && last.startTime !== undefined) return last.startTime;
  const since = status.conditions.find(({ type }) => type === 'Ready')?.lastTransitionTime;
  // One that was made anew over what the last has left is Degraded from its first moment.
  const isNew = Date.parse(since ?? '') - Date.parse(cr.metadata.creationTimestamp ?? '') < 5_000;
  const hasBeen = status.state === 'Degraded' || status.machine.history.some(({ to }) => to === 'Ready');
  return hasBeen && !isNew ? since : undefined;
}

/** What another resource makes of it is changed by way of that one. */
function changeOf({ cr, summary }: Entry, all: readonly Entry[]): Why['changed'] {
  const [spec, rotation] = [lastChange(cr), lastRotation(cr)];
  const isRotation = rotation !== undefined && (spec === undefined || spec.at < rotation.at);
  const change = isRotation ? { ...rotation, what: 'rotation' as const } : spec && { ...spec, what: 'spec' as const };
  // The server notes seconds.
  if (change === undefined || Date.parse(change.at) <= lastReady(cr)) return undefined;
  const { owner, namespace } = summary;
  if (owner === undefined || isRotation) return change;
  const maker = beside(all, namespace, owner);
  const by = maker && lastChange(maker.cr)?.by;
  return { ...change, by: `${by === undefined ? '' : `${by} in `}${owner.kind}/${owner.name}` };
}

/** When it was last found Ready; its machine passes through that state on its way to Degraded, too. */
function lastReady(cr: KubeObject): number {
  const { machine, conditions = [] } = storedStatus(cr) ?? {};
  const ready = conditions.find(({ type }) => type === 'Ready');
  const end = ready?.status === 'False' ? Date.parse(ready.lastTransitionTime) : Infinity;
  return Date.parse(machine?.history.findLast(({ to, at }) => to === 'Ready' && Date.parse(at) <= end)?.at ?? '');
}

/** The resource of that name in a namespace. */
function beside(all: readonly Entry[], namespace: string, { kind, name }: Ref): Entry | undefined {
  const known = places.get(all) ?? new Map(all.map((entry) => [keyFor(entry.summary), entry]));
  places.set(all, known);
  return known.get(keyFor({ kind, namespace, name }));
}

/** Each is looked for many times in the same cloud. */
const places = new WeakMap<readonly Entry[], ReadonlyMap<string, Entry>>();

/** A resource, and what it is made of and built on, down to what holds it. */
export interface Trace {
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
  readonly uses: readonly Trace[];
  /** Where no resource below it holds it: the object that does, as Kind/name. */
  readonly blockedBy?: string;
}

/** All that the resource itself is made of and built on; further below only what is not Ready, and each once. */
export function traceOf(entry: Entry, all: readonly Entry[]): Trace {
  return traced(entry, all, new Set());
}

function traced(entry: Entry, all: readonly Entry[], seen: Set<Entry>): Trace {
  const isFirst = seen.size === 0;
  const isShut = !isFirst && (seen.has(entry) || entry.summary.ready === 'True');
  const { kind, name, namespace, health, state, waitingFor, ready } = entry.summary;
  const isAgain = seen.has(entry);
  seen.add(entry);
  const uses = (isShut ? [] : belowOf(entry, all)).flatMap(({ step, ...ref }): Trace[] => {
    const found = beside(all, namespace, ref);
    const under = step === undefined ? {} : { step };
    if (found === undefined) return [{ ...ref, ...under, exists: false, uses: [] }];
    return isFirst || found.summary.ready !== 'True' ? [{ ...traced(found, all, seen), ...under }] : [];
  });
  const object = isAgain || ready === 'True' ? undefined : objectOf(entry.summary);
  const isBelow = object !== undefined && uses.some((used) => used.kind === object.kind && used.name === object.name);
  return {
    kind,
    name,
    health,
    state,
    ...(waitingFor === undefined ? {} : { waitingFor }),
    exists: true,
    ...(isAgain ? { again: true } : {}),
    uses,
    ...(object === undefined || isBelow ? {} : { blockedBy: `${object.kind}/${object.name}` }),
  };
}

/** What it is made of, step by step, and what it is built on. */
function belowOf(entry: Entry, all: readonly Entry[]): (Ref & { readonly step?: string })[] {
  const { kind, cr } = entry;
  const made = all.filter((other) => isMadeBy(other.cr, cr));
  return [
    ...stagesOf(kind, cr, made).flatMap(({ step, members }) =>
      members.map(({ kind: of, name }) => ({ kind: of, name, step })),
    ),
    ...usesOf(entry),
  ];
}

/** The resources of its namespace that it is built on, there or not. */
export function usesOf({ kind, cr }: Entry): Ref[] {
  const parsed = kind.declaration.spec.safeParse(cr['spec'] ?? {});
  if (!parsed.success) return [];
  return Object.values(kind.plan.uses ?? {}).flatMap((use) => {
    const name = use.ref(parsed.data);
    return name === undefined ? [] : [{ kind: use.kind, name }];
  });
}
