import { Builtin, type KubeObject } from '../../kube/object.ts';
import { Annotation, Label } from '../../machines/engine/annotations.ts';
import { membersOf, type Note } from '../../machines/engine/child.ts';
import { parsedSpec, type Kind } from '../../machines/engine/kind.ts';
import { isProven, readLedger, unprovenRecord, type Ledger } from '../../machines/engine/ledger.ts';
import { controllerOf, isAdopted } from '../../machines/engine/ownership.ts';
import { isKnown, proofOf, recordProof } from '../../machines/engine/proof.ts';
import type { Resource } from '../../machines/engine/resource.ts';
import {
  childName,
  type Attempts,
  type Lookup,
  type Scope,
  type UnreadView,
  type SecretView,
} from '../../machines/engine/scope.ts';
import { settledIn } from '../../machines/engine/settled.ts';
import { storedLedger, storedStatus } from '../../machines/engine/status/stored.ts';
import type { Referrer, World } from '../../machines/engine/world.ts';
import { nodeNamesOf } from '../../machines/parts/pods/daemon-set.ts';
import type { Caches } from '../caches/caches.ts';
import { mostSpecBytes } from '../caches/slim.ts';
import type { ReconcileContext } from './context.ts';
import { keyFor } from './keys.ts';

/** What around a resource is being deleted, and it with it. */
export type Ending = Pick<World, 'namespaceTerminating' | 'definitionTerminating' | 'parent'>;

/** What this reconcile knows already and the cluster may not show yet. */
export interface Memory {
  readonly ledger: Ledger;
  readonly attempts: Attempts;
}

/** Where the record of a resource lies besides its status, and whether it may be believed. */
export interface RecordPlace {
  /** Ours; undefined: there is no such Secret, or one that nothing proves ours. */
  readonly secret: KubeObject | undefined;
  /** What it says, where something proves it. */
  readonly durable: string | undefined;
  /** It says something that nothing proves. */
  readonly isDoubtful: boolean;
  /** It has to be written again for its proof alone. */
  readonly lacksProof: boolean;
  readonly prove: (text: string) => string;
}

/**
 * A record is believed that bears its proof, or that lies where the status knows the Secret for its own (the operator's
 * key may have been lost), or where a person has vouched for the Secret.
 */
export function recordOf(
  { caches, hands }: Pick<ReconcileContext, 'caches' | 'hands'>,
  kind: Kind,
  cr: KubeObject,
): RecordPlace {
  const { namespace = '', name } = cr.metadata;
  const prover = { prove: hands.digest, namespace, kind: kind.declaration.kind, name };
  const prove = (text: string): string => recordProof(prover, text);
  const id = kind.plan.recordOn;
  const called = childName(cr.metadata, id ?? '');
  const found = id === undefined ? undefined : caches.get(Builtin.Secret, { namespace, name: called });
  if (id === undefined || found === undefined)
    return { secret: undefined, durable: undefined, isDoubtful: false, lacksProof: false, prove };
  const { annotations = {} } = found.metadata;
  const isVouchedFor = (): boolean => isAdopted(cr, found) || isKnown(storedLedger(cr), id, found);
  const isOurs = annotations[Annotation.proof] === proofOf(prover, 'Secret', called) || isVouchedFor();
  const record = annotations[Annotation.record];
  const isProvenRecord = isProven(record, prove);
  const isBelieved = isOurs && (isProvenRecord || isVouchedFor());
  return {
    secret: isOurs ? found : undefined,
    durable: !isBelieved ? undefined : isProvenRecord ? record : unprovenRecord(record),
    isDoubtful: record !== undefined && !isBelieved,
    lacksProof: record !== undefined && !isProvenRecord,
    prove,
  };
}

/** Everything around a resource that a decision looks at. Reads only. */
export async function worldFor(
  context: Pick<ReconcileContext, 'caches' | 'clock' | 'settings' | 'hands' | 'kinds' | 'redactor' | 'refusals'>,
  kind: Kind,
  cr: Resource<unknown>,
  memory: Memory | undefined,
  ending: Ending,
  signal: AbortSignal,
): Promise<World & Pick<RecordPlace, 'durable'>> {
  const { caches, clock, settings, hands, kinds } = context;
  const namespace = cr.metadata.namespace ?? '';
  const stored = storedStatus(cr)?.machine;
  const place = recordOf(context, kind, cr);
  const speaker = {
    key: keyFor(kind.declaration.kind, cr),
    namespace,
    secrets: () => secretNames(caches, kinds, kind, cr),
  };
  const own = caches
    .ofOwner(Builtin.Pod, namespace, kind.declaration.kind, cr.metadata.name)
    .filter(({ metadata }) => isComponent(kind, metadata.labels?.[Label.component] ?? ''));
  const pods = await context.redactor.clean(own, speaker, signal);
  const lookup: Lookup = {
    get: (type, ref) => caches.get(type, ref),
    isUnread: (type, ref) => caches.isUnread(type, ref),
    isServed: (type) => caches.isServed(type),
    refusal: (uid) => context.refusals.of(uid),
    labelled: (type) => caches.ofOwner(type, namespace, kind.declaration.kind, cr.metadata.name),
    nodesRunning: (peer, component) =>
      nodeNamesOf(
        caches
          .ofOwner(Builtin.Pod, namespace, peer.kind, peer.name)
          .filter(({ metadata }) => metadata.labels?.[Label.component] === component),
      ),
    podsOfDependents: () => podsOfDependents(caches, kinds, cr),
    namespacePods: () => caches.inNamespace(Builtin.Pod, namespace),
    pods: (_, labels) =>
      pods.filter((pod) => Object.entries(labels).every(([name, value]) => pod.metadata.labels?.[name] === value)),
  };
  const sight = { prove: hands.digest, lookup, settings };
  const durable = isSupersededByStatus(kind, cr, place) ? undefined : place.durable;
  return {
    durable: place.durable,
    lookup,
    settings,
    kinds,
    now: clock.now(),
    digest: hands.digest,
    ledger: memory?.ledger ?? readLedger(durable, { ...stored?.checkpoint, completed: settledIn(kind, cr, sight) }),
    stored: storedLedger(cr),
    ran: (object) => {
      const its = kinds.find(({ declaration }) => declaration.kind === object.kind);
      return its === undefined ? [] : Object.values(settledIn(its, object, sight));
    },
    attempts: memory?.attempts ?? stored?.attempts ?? {},
    // Only one that is being deleted waits for others.
    referrer: cr.metadata.deletionTimestamp === undefined ? undefined : referrerOf(caches, kinds, kind, cr),
    dependents: () => dependentsOf(caches, kinds, cr),
    ...ending,
    ...(place.isDoubtful ? { unproven: [unproven(kind, cr)] } : {}),
    peer: (name, peer) => {
      const type = kinds.find((candidate) => candidate.declaration.kind === name)?.type;
      return type === undefined ? undefined : caches.get(type, { namespace, name: peer });
    },
  };
}

/**
 * Returns true if the checkpoint Secret was restored over one that the status already tracks. The restored checkpoint would
 * roll back the recorded release and volumes. A new resource has not tracked the Secret yet, so it needs that checkpoint.
 */
function isSupersededByStatus(kind: Kind, cr: KubeObject, { secret }: RecordPlace): boolean {
  if ((secret as SecretView | undefined)?.hasRestoredCheckpoint !== true) return false;
  const { owner, digests = {} } = storedLedger(cr) ?? {};
  return owner === cr.metadata.uid && Object.keys(digests).some((key) => key.startsWith(`${kind.plan.recordOn}/`));
}

function podsOfDependents(caches: Caches, kinds: readonly Kind[], cr: Resource<unknown>): KubeObject[] {
  const { namespace = '', name } = cr.metadata;
  return kinds.flatMap((kind) => {
    const uses = Object.values(kind.plan.uses ?? {}).filter((use) => use.kind === cr.kind);
    return caches.inNamespace(kind.type, namespace).flatMap((other) => {
      const parsed = parse(kind, other);
      const isDependent = typeof parsed !== 'string' && uses.some((use) => use.ref(parsed.spec) === name);
      return isDependent ? caches.ofOwner(Builtin.Pod, namespace, other.kind, other.metadata.name) : [];
    });
  });
}

function isComponent({ children }: Kind, name: string): boolean {
  return children.some(({ id, members }) => name === id || (members !== undefined && name.startsWith(`${id}-`)));
}

function unproven(kind: Kind, cr: KubeObject): Note {
  const message = `The checkpoint annotation on Secret/${childName(cr.metadata, kind.plan.recordOn ?? '')} is ignored because it has no valid signature from this operator. The annotation records completed Jobs, and the signature proves that the operator wrote it`;
  return { type: 'Warning', reason: 'RecordSignatureInvalid', message };
}

/**
 * Secrets that the resource and those that it uses have or are given, by their names: one that the cache does not show
 * yet is as secret.
 */
export function secretNames(caches: Caches, kinds: readonly Kind[], kind: Kind, cr: Resource<unknown>): string[] {
  const { namespace = '' } = cr.metadata;
  const used = Object.values(kind.plan.uses ?? {}).flatMap((use) => {
    const other = kinds.find(({ declaration }) => declaration.kind === use.kind);
    const name = use.ref(cr.spec);
    const found = other && name !== undefined ? caches.get(other.type, { namespace, name }) : undefined;
    const parsed = found && other ? parse(other, found) : undefined;
    return other === undefined || parsed === undefined || typeof parsed === 'string' ? [] : secretsOf(other, parsed);
  });
  return [...new Set([...secretsOf(kind, cr), ...used])];
}

/**
 * Those that it makes or names; not what merely bears its labels. `generate`: only what it makes and keeps; `require`: only
 * what a person named.
 */
export function secretsOf(kind: Kind, cr: Resource<unknown>, verb?: 'generate' | 'require'): string[] {
  const lookup = { labelled: () => [] } as Partial<Lookup>;
  const scope = { name: cr.metadata.name, cr, lookup } as unknown as Scope<unknown>;
  const secrets = kind.children.filter((child) => child.type === Builtin.Secret && child.verb === (verb ?? child.verb));
  return membersOf(secrets, scope)
    .map((child) => child.nameIn(scope))
    .filter((name) => name !== '');
}

/** Returns the custom resources whose spec refers to `cr`. */
function dependentsOf(caches: Caches, kinds: readonly Kind[], cr: KubeObject): KubeObject[] {
  const { namespace = '', name } = cr.metadata;
  return kinds.flatMap((kind) => {
    const uses = Object.values(kind.plan.uses ?? {}).filter((use) => use.kind === cr.kind);
    if (uses.length === 0) return [];
    return caches.inNamespace(kind.type, namespace).filter((other) => {
      const parsed = parse(kind, other);
      return typeof parsed !== 'string' && uses.some((use) => use.ref(parsed.spec) === name);
    });
  });
}

/** Returns a resource that refers to this one, or to a Secret that is deleted with it. Prefers one that is not terminating. */
function referrerOf(caches: Caches, kinds: readonly Kind[], kind: Kind, cr: Resource<unknown>): Referrer | undefined {
  let terminating: Referrer | undefined;
  const isKept = (cr.spec as { deletionPolicy?: string }).deletionPolicy !== 'Delete';
  const going = isKept ? [] : secretsOf(kind, cr, 'generate');
  for (const user of kinds) {
    const uses = Object.values(user.plan.uses ?? {}).filter((use) => use.kind === kind.declaration.kind);
    if (uses.length === 0 && going.length === 0) continue;
    for (const other of caches.inNamespace(user.type, cr.metadata.namespace ?? '')) {
      const parsed = parse(user, other);
      // What it has made itself goes with it.
      const isOwn = [other.metadata.uid, controllerOf(other)?.uid].includes(cr.metadata.uid);
      if (typeof parsed === 'string' || isOwn) continue;
      const isNamed = uses.some((use) => use.ref(parsed.spec) === cr.metadata.name);
      if (!isNamed && !(going.length > 0 && secretsOf(user, parsed, 'require').some((name) => going.includes(name))))
        continue;
      const parent = parentRefOf(kinds, other);
      const isTerminating = [other, parent && caches.get(parent.type, parent.ref)].some(
        (one) => one?.metadata.deletionTimestamp !== undefined,
      );
      const referrer = { kind: other.kind, name: other.metadata.name, isTerminating };
      if (!isTerminating) return referrer;
      terminating ??= referrer;
    }
  }
  return terminating;
}

/** Returns the type and name of the custom resource that controls `cr`, if there is one. */
export function parentRefOf(kinds: readonly Kind[], cr: KubeObject) {
  const owner = controllerOf(cr);
  const type = kinds.find(({ declaration }) => declaration.kind === owner?.kind)?.type;
  return owner && type && { type, uid: owner.uid, ref: { namespace: cr.metadata.namespace ?? '', name: owner.name } };
}

function tooLarge({ unreadBytes }: Partial<UnreadView>): string | undefined {
  if (unreadBytes === undefined) return undefined;
  const [is, most] = [unreadBytes, mostSpecBytes].map((bytes) => Math.ceil(bytes / 1024));
  return `The spec is too large (${is} KiB, but the limit is ${most} KiB). Remove options from extraConfig`;
}

/** The resource with its spec checked and defaulted, or what is wrong with it. */
export function parse(kind: Kind, cr: KubeObject): Resource<unknown> | string {
  const spec = tooLarge(cr) ?? parsedSpec(kind, cr['spec'] ?? {});
  return typeof spec === 'string' ? spec : ({ ...cr, spec } as Resource<unknown>);
}
