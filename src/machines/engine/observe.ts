import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import { misread } from './asked.ts';
import { membersOf, type Child, type Due, type Finding, type Foreign, type Note, type Unexplained } from './child.ts';
import { deletionOf } from './deletion.ts';
import { digestIn } from './digest.ts';
import { lookAt, toleratedIn } from './images.ts';
import { reachedBy, type Kind, type Told } from './kind.ts';
import { keyText, learn, outlive, overtake, type Key, type Ledger, type Lesson } from './ledger.ts';
import { Locks } from './locks.ts';
import { fact, fold, type Facts, type Lifecycle, type StepFact } from './machine/facts.ts';
import { selectorFor } from './ownership.ts';
import { completeTransfer, trackPeers } from './recreation.ts';
import type { Resource } from './resource.ts';
import { isGatedRotation, pendingRotation } from './rotation-gate.ts';
import { type Attempts, type Scope, type SecretView } from './scope.ts';
import { peerTrouble, type Serving } from './status/peers.ts';
import { servingOf } from './status/serving.ts';
import type { World } from './world.ts';

/** A resource, its children and what is to be done about each, at one instant. */
export interface View {
  readonly facts: Facts;
  /** By child id; and, while deleting, by deletion step. */
  readonly dues: ReadonlyMap<string, readonly Due[]>;
  readonly ledger: Ledger;
  readonly attempts: Attempts;
  readonly notes: readonly Note[];
  readonly wakeAt: number | undefined;
  readonly foreign: readonly Foreign[];
  readonly unexplained: readonly Unexplained[];
  readonly kindStatus: Readonly<Record<string, unknown>>;
  readonly serving: Serving;
  readonly conditions?: readonly Told[];
  /** What runs by an image that is not allowed, because it did so before. */
  readonly tolerated?: string | undefined;
}

/** A child, or one of several that it stands for, and what was found. */
interface Seen {
  /** The id by which the machine knows it. */
  readonly part: string;
  readonly child: Child<unknown>;
  readonly finding: Finding;
}

/** Pure: reads the world through `lookup` and folds what it sees. */
export function observe(kind: Kind, cr: Resource<unknown>, cluster: World): View {
  const { world, hasMissingPeer } = trackPeers(cr, cluster);
  const lifecycle = lifecycleOf(cr);
  let scope = scopeFor(kind, cr, world, world.ledger);
  for (const rebase of [(first: Scope<unknown>) => rewritten(kind, first), ...(kind.plan.rebase ?? [])]) {
    const lesson = rebase(scope);
    if (lesson !== undefined) scope = scopeFor(kind, cr, world, learn(scope.record, lesson));
  }
  const ledger = scope.record;
  const seen: Seen[] = [];
  const steps: Record<string, StepFact> = {};
  const locks = new Locks(membersOf(kind.children, scope), scope);
  // The API server lets nothing new in, and what is there goes: neither is for us to mend.
  const ending = world.namespaceTerminating && lifecycle !== 'deleting' ? endingOf(scope) : undefined;
  let isOpen = false;
  for (const [name, step] of Object.entries(kind.plan.steps)) {
    const need = unmetNeed(scope, step.needs ?? []);
    const isHeld = need !== undefined || (step.when === 'kept' && isOpen);
    const found = step.apply.flatMap((part) =>
      membersOf([part], scope).map((child) => {
        const observed = completeTransfer(scope, child, lookAt(kind, scope, child));
        const finding = locks.guard(child, withheld(observed, isHeld));
        return { part: part.id, child, finding };
      }),
    );
    seen.push(...found);
    const findings = found.map(withoutGatedRotation).map(({ finding }) => finding);
    const folded: StepFact = inEnding(fold(findings, need), ending);
    isOpen ||= folded.is !== 'done';
    steps[name] = folded;
  }
  const findings = seen.map(({ finding }) => finding);
  const rotation = seen.find(({ child, finding }) => isGatedRotation(child, finding));
  const pending = rotation && pendingRotation(cr, rotation.child, Object.values(steps), world);
  const actionable = pending === undefined ? seen : seen.map(withoutGatedRotation);
  const dues = ending === undefined ? duesOf(actionable, hasMissingPeer()) : new Map<string, readonly Due[]>();
  const deletion = lifecycle === 'deleting' ? deletionOf(kind, scope, world) : undefined;
  for (const [step, due] of Object.entries(deletion?.dues ?? {})) dues.set(step, due);
  const all = [...findings, ...(deletion?.findings ?? [])];
  const learned = learn(
    ledger,
    { owner: cr.metadata.uid },
    deletion?.lesson ?? {},
    ...all.map((finding) => finding.learned ?? {}),
  );
  const conditions: readonly Told[] = [
    ...(kind.plan.conditions?.({ ...scope, record: learned }) ?? []),
    ...findings.flatMap(({ condition }) => condition ?? []),
    ...(pending ? [pending] : []),
  ];
  const wakes = [...all, ...conditions].flatMap(({ wakeAt }) => wakeAt ?? []);
  return {
    facts: { lifecycle, steps, deletion: deletion?.facts ?? untouched },
    dues,
    ledger: learned,
    attempts: attemptsOf(seen, world.attempts),
    notes: [
      ...(world.unproven ?? []),
      ...misread(kind, cr),
      ...takenBack(cr, ledger),
      ...all.flatMap((finding) => finding.notes ?? []),
      ...(deletion?.notes ?? []),
    ],
    wakeAt: wakes.length === 0 ? undefined : Math.min(...wakes),
    unexplained: findings.flatMap((finding) => finding.unexplained ?? []),
    foreign: seen.flatMap(({ child }) => child.foreign?.(scope) ?? []),
    kindStatus: { ...kind.plan.status?.({ ...scope, record: learned }), ...scaleOf(kind, scope) },
    serving: servingOf(kind, scope, findings),
    conditions,
    tolerated: toleratedIn(kind, scope),
  };
}

/** A rotation that has not started must not make its resource unready, because it waits for that resource to be Ready. */
function withoutGatedRotation(seen: Seen): Seen {
  const { due: _, ...finding } = seen.finding;
  return isGatedRotation(seen.child, seen.finding) ? { ...seen, finding } : seen;
}

/** For the subresource `scale`. */
function scaleOf(kind: Kind, scope: Scope<unknown>): { replicas?: number; selector?: string } {
  const workload = kind.children.find(({ id }) => id === kind.plan.scales);
  if (workload === undefined) return {};
  const live = scope.lookup.get(workload.type, { namespace: scope.namespace, name: workload.nameIn(scope) });
  const labels = Object.entries(selectorFor(scope, workload.id));
  return {
    replicas: (live?.['spec'] as { replicas?: number } | undefined)?.replicas ?? 0,
    selector: labels.map(([name, value]) => `${name}=${value}`).join(','),
  };
}

const untouched: Facts['deletion'] = {
  Unreferenced: fact('todo'),
  Stopped: fact('todo'),
  CleanedUp: fact('todo'),
  Removed: fact('todo'),
};

function lifecycleOf(cr: KubeObject): Lifecycle {
  if (cr.metadata.deletionTimestamp !== undefined) return 'deleting';
  return cr.metadata.annotations?.[Annotation.paused] === 'true' ? 'paused' : 'live';
}

export function scopeFor(kind: Kind, cr: Resource<unknown>, world: World, record: Ledger): Scope<unknown> {
  return {
    kind: kind.declaration.kind,
    cr,
    name: cr.metadata.name,
    namespace: cr.metadata.namespace ?? '',
    settings: world.settings,
    now: world.now,
    lookup: world.lookup,
    record,
    stored: world.stored,
    ran: world.ran,
    attempts: world.attempts,
    digest: digestIn(world.digest, cr.metadata.namespace ?? ''),
    prove: world.digest,
    namespaceTerminating: world.namespaceTerminating,
    asked: (name) => {
      const value = cr.metadata.annotations?.[Annotation[name]];
      return value === undefined || record.handledRequests[name] === value ? undefined : value;
    },
    reached: reachedBy(kind, world.kinds),
    resource: world.peer,
    uses: (use) => kind.plan.uses?.[use]?.ref(cr.spec) !== undefined,
    peer: (use) => {
      const wanted = kind.plan.uses?.[use];
      if (wanted === undefined) throw new Error(`${kind.declaration.kind} does not declare the dependency '${use}'`);
      const name = wanted.ref(cr.spec);
      if (name === undefined)
        throw new Error(
          `${kind.declaration.kind}/${cr.metadata.name} has no reference for the optional dependency '${use}'`,
        );
      return { kind: wanted.kind, name, object: world.peer(wanted.kind, name) };
    },
  };
}

const workloads: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

/**
 * What is to be done, by child. What runs in Pods is begun or changed when its Secrets are as wanted: a Pod that started on
 * an older password would count as one with the new. While nobody can say what a configuration should be, nobody can say
 * whether Pods have another one: they stay as they are.
 */
function duesOf(seen: readonly Seen[], hasMissingPeer: boolean): Map<string, readonly Due[]> {
  const secrets = seen.filter(({ child }) => child.type.kind === 'Secret');
  const isDue = secrets.some(({ finding: { due } }) => due !== undefined && due.verb !== 'reclaim');
  // The configuration has the only copy of the key that was there before.
  const isInvalid = secrets.some(
    ({ child, finding }) => child.verb === 'generate' && finding.reason === 'SecretInvalid',
  );
  const isReplaced = isInvalid || seen.some(({ finding }) => finding.reason === 'KeyReplaced');
  const isUnknown =
    isReplaced || secrets.some(({ child, finding }) => child.verb === 'apply' && finding.is === 'blocked');
  // A volume that is being deleted goes when its Pod ends: whoever is to save what is on it needs that Pod.
  const isGoing = seen.some(({ finding }) => finding.reason === 'VolumeTerminating');
  const mayBe = ({ type }: Child<unknown>, { verb }: Due): boolean => {
    const isWorkload = workloads.includes(type.kind);
    if (isReplaced && type.kind === 'Secret' && verb === 'apply') return false;
    if (isGoing && isWorkload && verb !== 'create') return false;
    const waits = ((isDue || isInvalid) && type.kind === 'Job') || ((isDue || isUnknown) && isWorkload);
    return !(waits && (verb === 'create' || verb === 'apply'));
  };
  const dues = new Map<string, readonly Due[]>();
  for (const { part, child, finding } of seen) {
    const { due } = finding;
    if (hasMissingPeer && due?.verb === 'apply' && due.cause === 'desiredState') continue;
    if (due !== undefined && mayBe(child, due)) dues.set(part, [...(dues.get(part) ?? []), due]);
  }
  return dues;
}

/** Nothing new is begun before its time; what exists is still repaired. */
function withheld(finding: Finding, isHeld: boolean): Finding {
  const { due, ...rest } = finding;
  const begins = due !== undefined && ['create', 'generate'].includes(due.verb);
  return isHeld && begins ? rest : finding;
}

function endingOf({ namespace }: Scope<unknown>): StepFact {
  const message = `Namespace/${namespace} is being deleted`;
  const by = { kind: 'Namespace', name: namespace };
  return { is: 'blocked', healthy: false, reason: 'NamespaceTerminating', message, by };
}

/** What was done is still so, and does not count as lost while it is taken away. */
function inEnding(step: StepFact, ending: StepFact | undefined): StepFact {
  return ending === undefined ? step : { ...ending, is: step.is === 'done' ? 'done' : 'blocked' };
}

function unmetNeed(scope: Scope<unknown>, needs: readonly string[]): StepFact | undefined {
  for (const need of needs) {
    if (!scope.uses(need)) continue;
    const found = peerTrouble(scope.peer(need));
    if (found !== undefined) return found;
  }
  return undefined;
}

function attemptsOf(seen: readonly Seen[], before: Attempts): Attempts {
  const next: Record<string, Attempts[string]> = {};
  for (const { child, finding } of seen) {
    const { settled, key, failures } = finding;
    if (settled || key === undefined) continue;
    const known = before[child.id];
    if (failures !== undefined) next[child.id] = { key, failures };
    else if (known?.key === key) next[child.id] = known;
  }
  return next;
}

/**
 * Somebody has put Secrets back, from a backup of before a rotation or a deletion, for instance. The record lies beside the
 * passwords and is as old: whoever takes it over has every Job run once more, for every time it happens. A resource that
 * was there all the while has its status, which knows better what was asked for and done: its passwords alone are set
 * again, and nothing where the record says the same.
 */
function rewritten(kind: Kind, scope: Scope<unknown>): Lesson | undefined {
  const { cr, namespace, lookup, record, stored } = scope;
  const writes = membersOf(kind.children, scope).flatMap((child) => {
    if (child.verb !== 'generate') return [];
    const name = child.nameIn(scope);
    const found = lookup.get(child.type, { namespace, name }) as SecretView | undefined;
    return found?.rewritten === undefined ? [] : [`${child.id} ${found.rewritten}`];
  });
  const noted = record.handledRequests['rewritten']?.split(', ') ?? [];
  if (writes.every((write) => noted.includes(write))) return undefined;
  const isSame = record.owner === undefined || record.owner === cr.metadata.uid;
  const rewrites = { rewritten: writes.join(', ') };
  if (!isSame) {
    const again = Object.entries(record.jobs).map(([id, key]) => [id, outlive(key)] as const);
    return { jobs: Object.fromEntries(again), handledRequests: rewrites };
  }
  const jobs = Object.entries(record.jobs).filter(([, key]) =>
    Object.keys(key).some((term) => term.endsWith('password')),
  );
  const known = { jobOutputs: stored?.jobOutputs ?? {}, handledRequests: { ...stored?.handledRequests, ...rewrites } };
  const isInStatus = ([id, key]: readonly [string, Key]): boolean => keyText(stored?.jobs[id] ?? key) === keyText(key);
  return jobs.every(isInStatus)
    ? known
    : { ...known, jobs: Object.fromEntries(jobs.map(([id, key]) => [id, overtake(key)])) };
}

function takenBack(cr: KubeObject, ledger: Ledger): readonly Note[] {
  if (ledger.owner === undefined || ledger.owner === cr.metadata.uid) return [];
  const message = 'Re-adopted the retained data of a deleted custom resource with the same name';
  return [{ type: 'Normal', reason: 'DataReadopted', message }];
}
