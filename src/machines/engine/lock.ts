/** Orders the work of different custom resources on something that they share, such as a database (ADR 2). */

import { lifecycleOf } from './machine/machine-input.ts';
import type { ActionGate, PendingAction, Wait } from './managed-resource.ts';
import { cachedPerContext, type RenderContext } from './render-context.ts';
import type { LockClaim, StoredResource } from './status/stored-status.ts';

/** A lock with one mode for each type of work. It has one instance for each object of the kind that it protects. */
export interface Lock<Mode extends string = string> {
  /** The kind of the protected object, such as `Database`. */
  readonly kind: string;
  /** The modes, highest priority first. If two modes are claimed, each must wait for the other or neither may. */
  readonly modes: Readonly<Record<Mode, LockMode<NoInfer<Mode>>>>;
}

interface LockMode<Mode extends string> {
  /** The work, as a noun for messages, such as `database dump`. */
  readonly activity: string;
  /** The modes whose holders must finish first. */
  readonly waitsFor: readonly Mode[];
  /** The modes that do not wait for a failed holder of this mode, because they can be its remedy. */
  readonly yieldsTo?: readonly Mode[];
  /** Returns an object that holds the lock of the object `name` without a claim, such as a running Pod. */
  readonly findHolder?: (scope: RenderContext<unknown>, name: string) => LockHolder | undefined;
}

/** An object that holds a lock. */
export interface LockHolder {
  readonly kind: string;
  readonly name: string;
  readonly hasFailed?: boolean;
}

/** The use of a lock by a kind. A workflow state or a reconcile step that declares it as its `lock` claims the lock. */
export interface LockUse<Spec> {
  readonly lock: Lock;
  readonly mode: string;
  /** Returns the name of the protected object. */
  readonly name: (scope: RenderContext<Spec>) => string;
  /** Returns false for an action that needs no lock. By default, every action of the state needs it. */
  readonly isNeededBy?: (pending: PendingAction<Spec>) => boolean;
}

/** The claim to publish in the status, and the reason to wait unless the lock is held. */
export interface LockAttempt {
  readonly claim: LockClaim;
  readonly wait: Wait | undefined;
}

interface Rival extends LockHolder {
  readonly mode: string;
  /** Undefined for a holder without a claim. */
  readonly phase?: LockClaim['phase'];
}

/** The interval at which a waiting resource checks the lock, because the changes of a holder trigger no reconcile. */
const pollIntervalMs = 3000;

/**
 * Returns the next phase of the resource's claim. The claim advances by one phase for each status update:
 *
 * - `Waiting`: another resource holds the lock, or has requested it with a higher priority.
 * - `Requested`: the claim stops others from taking the lock.
 * - `Held`: the stored claim was `Requested`, and no other claim was visible.
 *
 * A resource acts only if its stored claim is `Held`. Of two resources that request the lock at the same time, at least
 * one therefore observes the other before it acts.
 */
export function claimLock<Spec>(scope: RenderContext<Spec>, use: LockUse<Spec>): LockAttempt {
  const [{ mode }, lock] = [use, lockName(scope, use)];
  const { status }: Pick<StoredResource, 'status'> = scope.cr as Pick<StoredResource, 'status'>;
  const stored = status?.locks?.find((claim) => claim.lock === lock && claim.mode === mode)?.phase;
  const rivals = listRivals(scope, use);
  const attempt = (phase: LockClaim['phase'], rival: Rival | undefined): LockAttempt => {
    const claim = { lock, mode, phase };
    const requeueAt = phase === stored ? undefined : scope.now;
    if (rival !== undefined) return { claim, wait: reportRival(scope, use, rival) };
    if (requeueAt === undefined) return { claim, wait: undefined };
    return { claim, wait: { reason: 'Waiting', message: `The operator is acquiring the lock of ${lock}`, requeueAt } };
  };
  // A holder of the same mode that has lost its claim must be able to claim the lock again, whatever its priority.
  const holder = rivals.find((rival) => rival.phase === 'Held' || (rival.phase === undefined && rival.mode === mode));
  if (holder !== undefined) return attempt('Waiting', holder);
  if (stored === 'Held')
    return attempt(
      'Held',
      rivals.find(({ phase }) => phase === undefined),
    );
  // A paused resource would block the others without making progress.
  if (lifecycleOf(scope.operator, scope.cr) !== 'live') return { claim: { lock, mode, phase: 'Waiting' }, wait: {} };
  const modes = Object.keys(use.lock.modes);
  const preferred = rivals.find(
    (rival) =>
      rival.phase === 'Requested' &&
      (modes.indexOf(rival.mode) - modes.indexOf(mode) || rival.name.localeCompare(scope.name, 'en')) < 0,
  );
  if (preferred !== undefined) return attempt('Waiting', preferred);
  return attempt(stored === 'Requested' && rivals.length === 0 ? 'Held' : 'Requested', rivals[0]);
}

/**
 * Returns the gate that makes single actions wait for the lock. They make no claim. To make others wait for their
 * result, such as a Job's Pod, set `findHolder` on the mode.
 */
export function lockGate<Spec>(use: LockUse<Spec>): ActionGate<Spec> {
  return toGate(use, (scope) => checkLock(scope, use));
}

/** Returns the reason why work without a claim must wait for the lock, or undefined if it can run. */
export function checkLock<Spec>(scope: RenderContext<Spec>, use: LockUse<Spec>): Wait | undefined {
  const [rival] = listRivals(scope, use);
  return rival && reportRival(scope, use, rival);
}

/** Returns the gate that makes the actions of a step or a state wait until the custom resource holds its lock. */
export function claimedLockGate<Spec>(use: LockUse<Spec>): ActionGate<Spec> {
  return toGate(use, (scope) => claimLock(scope, use).wait);
}

function toGate<Spec>(
  use: LockUse<Spec>,
  findWait: (scope: RenderContext<Spec>) => Wait | undefined,
): ActionGate<Spec> {
  const until: ActionGate<Spec>['until'] = (pending) => {
    const wait = use.isNeededBy?.(pending) === false ? undefined : findWait(pending.scope);
    return wait && { health: 'progressing', ...wait };
  };
  return { name: 'lock', until };
}

function lockName<Spec>(scope: RenderContext<Spec>, { lock, name }: LockUse<Spec>): string {
  return `${lock.kind}/${name(scope)}`;
}

function reportRival<Spec>(scope: RenderContext<Spec>, use: LockUse<Spec>, { kind, name, mode }: Rival): Wait {
  const [own, other] = [use.mode, mode].map((each) => use.lock.modes[each]?.activity);
  const message = `The ${own} is waiting for the ${other} by ${kind}/${name}, which has locked ${lockName(scope, use)}`;
  return { reason: 'Waiting', message, involvedObject: { kind, name }, requeueAt: scope.now + pollIntervalMs };
}

/** Returns the claims of other resources and the holders without a claim that `use` must wait for. */
function listRivals<Spec>(scope: RenderContext<Spec>, use: LockUse<Spec>): Rival[] {
  const { modes } = use.lock;
  const waitsFor = modes[use.mode]?.waitsFor ?? [];
  const lock = lockName(scope, use);
  const claims = listOtherClaims(scope).filter((claim) => claim.lock === lock && waitsFor.includes(claim.mode));
  const holders = waitsFor.flatMap((mode) => {
    const holder = modes[mode]?.findHolder?.(scope, use.name(scope));
    return holder === undefined || (holder.kind === scope.kind && holder.name === scope.name)
      ? []
      : { ...holder, mode };
  });
  return [...claims, ...holders].filter(
    ({ mode, hasFailed }) => !(hasFailed === true && modes[mode]?.yieldsTo?.includes(use.mode) === true),
  );
}

const listOtherClaims = cachedPerContext(({ lookup, cr }: RenderContext<unknown>) =>
  lookup.namespaceResources().flatMap(({ kind, metadata: { name, uid }, status }) => {
    if (uid === cr.metadata.uid || !Array.isArray(status?.locks)) return [];
    const { state = '', cause } = status;
    const hasFailed = ['Degraded', 'Paused'].includes(state) || ['Retry', 'UserAction'].includes(cause?.needs ?? '');
    return status.locks.flatMap((claim: LockClaim) =>
      claim.phase === 'Waiting' ? [] : { ...claim, kind, name, hasFailed },
    );
  }),
);
