import type { Hands } from '../../effects/ports.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { controllerOf } from '../../machines/engine/ownership.ts';
import type { Caches } from '../caches/caches.ts';
import type { Change } from '../caches/store.ts';
import { Calls } from '../queue/calls.ts';
import type { WorkQueue } from '../queue/queue.ts';
import type { ReconcileContext } from './context.ts';
import { keyFor, ownerKey, refOfKey } from './keys.ts';
import { paceMs } from './pace.ts';
import { reconcile } from './reconcile.ts';
import type { Outcome } from './run.ts';
import { digestsOf, identity, weightOf, weightToOthers, type Weight } from './weight.ts';
import { parse, secretsOf } from './world.ts';

/** A resource that a person has to mend is looked at again this often even if nothing is seen to change. */
const terminalPauseMs = 60_000;

/** The key of a resource, if there is one, and what a change is to it. */
type Concern = readonly [string | undefined, Weight];

/** Turns changes in the cluster into keys, and works on them: never two workers on one key. */
export class Controller {
  readonly #options: ControllerOptions;
  readonly #calls: Calls;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#calls = new Calls(options.queue);
  }

  /** Enqueues what a change concerns: the resource itself, the owner of a child, and those that use a resource. */
  changed(type: ResourceType, change: Change): void {
    const kind = this.#options.kinds.find((candidate) => candidate.type === type);
    const priority = change.origin === 'list' && change.old === undefined ? 'low' : 'normal';
    for (const [key, weight] of kind === undefined ? this.#ofChild(type, change) : this.#ofResource(kind, change)) {
      if (key === undefined || weight === 'none') continue;
      this.#calls.add(key, change.new, { priority, afterMs: weight === 'words' ? paceMs : 0 });
    }
  }

  *#ofChild(type: ResourceType, { old, new: fresh }: Change): Iterable<Concern> {
    const { kinds, caches } = this.#options;
    const weight = weightOf(type, old, fresh, (job) => caches.beside(Builtin.Pod, job));
    for (const object of [old, fresh]) if (object !== undefined) yield [ownerKey(kinds, object), weight];
    if (digestsOf(old) !== digestsOf(fresh)) for (const key of this.#usersOfOwner((fresh ?? old)!)) yield [key, 'news'];
  }

  *#ofResource(kind: Kind, { old, new: fresh }: Change): Iterable<Concern> {
    const object = fresh ?? old;
    if (object === undefined) return;
    yield [keyFor(kind.declaration.kind, object), 'news'];
    const weight = weightToOthers(kind, old, fresh);
    if (weight === 'none') return;
    yield [ownerKey(this.#options.kinds, object), weight];
    for (const key of this.#users(kind, object.metadata.namespace ?? '', object.metadata.name)) yield [key, weight];
    if (identity(old) === identity(fresh)) return;
    for (const key of this.#terminatingChildren(object)) yield [key, 'news'];
    // Who uses a resource matters to it only while it is being deleted: it waits for them.
    for (const one of [old, fresh])
      if (one !== undefined) for (const key of this.#used(kind, one)) if (this.#isGoing(key)) yield [key, 'news'];
  }

  /** Looks at every resource at once, however long it would have waited after failures. */
  lookAnew(): void {
    const { kinds, caches, queue } = this.#options;
    for (const kind of kinds) {
      for (const cr of caches.all(kind.type)) {
        const key = keyFor(kind.declaration.kind, cr);
        queue.forget(key);
        queue.add(key);
      }
    }
  }

  /** Looks at every resource once more, when there is time for it. */
  lookAround(): void {
    const { kinds, caches, queue } = this.#options;
    for (const { declaration, type } of kinds)
      for (const cr of caches.all(type)) queue.add(keyFor(declaration.kind, cr), 'low');
  }

  /** Works until the queue is shut down; resolves when the last reconcile has ended. */
  async run(workers: number, signal: AbortSignal): Promise<void> {
    await Promise.all(Array.from({ length: workers }, () => this.#work(signal)));
  }

  async #work(signal: AbortSignal): Promise<void> {
    const { queue, clock, context, onOutcome, timeoutMs } = this.#options;
    for (let key = await queue.get(); key !== undefined; key = await queue.get()) {
      const kind = this.#kindOf(key);
      if (kind !== undefined && (await this.#options.mayBegin())) {
        const begun = clock.monotonic();
        const outcome = await this.#attempt(kind, key, signal, context, timeoutMs);
        this.#schedule(key, outcome);
        onOutcome(kind, key, outcome, clock.monotonic() - begun);
      }
      queue.done(key);
      // A look that waits for nothing lets nobody else in: neither the renewal of the Lease nor a probe.
      await sleep(clock, 0);
    }
  }

  async #attempt(
    kind: Kind,
    key: string,
    signal: AbortSignal,
    context: ReconcileContext,
    timeoutMs: number,
  ): Promise<Outcome> {
    const limit = new AbortController();
    const stop = () => limit.abort();
    signal.addEventListener('abort', stop, { once: true });
    const cancel = this.#options.clock.after(timeoutMs, stop);
    try {
      return await this.#calls.during(key, (wrote) => {
        const remember: Hands['remember'] = (type, object) => {
          context.hands.remember(type, object);
          wrote(object);
        };
        return reconcile({ ...context, hands: { ...context.hands, remember } }, kind, key, limit.signal);
      });
    } catch (error) {
      return { result: 'failed', error, terminal: false };
    } finally {
      cancel();
      signal.removeEventListener('abort', stop);
    }
  }

  #schedule(key: string, outcome: Outcome): void {
    const { queue } = this.#options;
    switch (outcome.result) {
      case 'settled':
        queue.forget(key);
        if (outcome.againMs !== undefined) queue.addAfter(key, outcome.againMs);
        break;
      case 'again':
        queue.addRateLimited(key);
        break;
      case 'failed': {
        const asked = isApiError(outcome.error) ? outcome.error.retryAfterMs : undefined;
        if (outcome.terminal) queue.addAfter(key, terminalPauseMs);
        else if (asked !== undefined) queue.addAfter(key, asked);
        else queue.addRateLimited(key);
        break;
      }
    }
  }

  /** A Secret of one resource may stand in the configuration of those that use it. */
  *#usersOfOwner(secret: KubeObject): Iterable<string> {
    const key = ownerKey(this.#options.kinds, secret) ?? '';
    const [kind, { namespace, name }] = [this.#kindOf(key), refOfKey(key)];
    if (kind !== undefined) yield* this.#users(kind, namespace, name);
  }

  /** How the deletion of a child proceeds depends on the spec of its parent. */
  *#terminatingChildren({ metadata: { namespace = '', uid } }: KubeObject): Iterable<string> {
    const { kinds, caches } = this.#options;
    for (const { declaration, type } of kinds)
      for (const cr of caches.inNamespace(type, namespace))
        if (cr.metadata.deletionTimestamp !== undefined && controllerOf(cr)?.uid === uid)
          yield keyFor(declaration.kind, cr);
  }

  #isGoing(key: string): boolean {
    const kind = this.#kindOf(key);
    return (
      kind !== undefined && this.#options.caches.get(kind.type, refOfKey(key))?.metadata.deletionTimestamp !== undefined
    );
  }

  #kindOf(key: string): Kind | undefined {
    const name = key.slice(0, key.indexOf('/'));
    return this.#options.kinds.find((candidate) => candidate.declaration.kind === name);
  }

  /** Resources that use the one of this name. */
  *#users(kind: Kind, namespace: string, name: string): Iterable<string> {
    const { kinds, caches } = this.#options;
    for (const user of kinds) {
      for (const use of Object.values(user.plan.uses ?? {})) {
        if (use.kind !== kind.declaration.kind) continue;
        for (const other of caches.inNamespace(user.type, namespace)) {
          const parsed = parse(user, other);
          if (typeof parsed !== 'string' && use.ref(parsed.spec) === name) yield keyFor(user.declaration.kind, other);
        }
      }
    }
  }

  /** Resources that this one uses, or a Secret of theirs: they may be waiting to be used no more. */
  *#used(kind: Kind, object: KubeObject): Iterable<string> {
    const parsed = parse(kind, object);
    if (typeof parsed === 'string') return;
    for (const use of Object.values(kind.plan.uses ?? {})) {
      const name = use.ref(parsed.spec);
      if (name !== undefined) yield `${use.kind}/${object.metadata.namespace ?? ''}/${name}`;
    }
    for (const name of secretsOf(kind, parsed, 'require')) {
      const secret = this.#options.caches.get(Builtin.Secret, { namespace: object.metadata.namespace ?? '', name });
      const owner = secret === undefined ? undefined : ownerKey(this.#options.kinds, secret);
      if (owner !== undefined) yield owner;
    }
  }
}

export interface ControllerOptions {
  readonly kinds: readonly Kind[];
  readonly caches: Caches;
  readonly queue: WorkQueue;
  readonly clock: Clock;
  readonly context: ReconcileContext;
  /** Waits until what is known may be acted on; false: not any more. */
  readonly mayBegin: () => Promise<boolean>;
  /** A reconcile that takes longer is stopped and tried again. */
  readonly timeoutMs: number;
  readonly onOutcome: (kind: Kind, key: string, outcome: Outcome, durationMs: number) => void;
}
