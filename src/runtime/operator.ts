import type { Logger } from 'pino';
import type { KubeClient } from '../kube/client.ts';
import { isApiError, isNamespaceEnding, TerminalError } from '../kube/errors.ts';
import type { KubeObject } from '../kube/object.ts';
import { sleep, type Clock, type Random } from '../kube/ports.ts';
import { isAllowed } from '../machines/engine/images.ts';
import type { Kind } from '../machines/engine/kind.ts';
import type { Settings } from '../machines/engine/scope.ts';
import type { Passage } from '../machines/engine/status/stored.ts';
import { Caches } from './caches/caches.ts';
import { comparing, Rewind } from './caches/rewind.ts';
import { isProven, mayBeOurs, slimmer } from './caches/slim.ts';
import { loadDigest } from './digest.ts';
import type { ReconcileContext } from './loop/context.ts';
import { Controller } from './loop/controller.ts';
import { EndingNamespaces } from './loop/endings.ts';
import { keyFor } from './loop/keys.ts';
import { Pace } from './loop/pace.ts';
import { Recorder } from './loop/recorder.ts';
import { Redactor } from './loop/redact.ts';
import { Refusals } from './loop/refusals.ts';
import type { Outcome } from './loop/run.ts';
import { WorkQueue, type QueueHooks } from './queue/queue.ts';
import { createView, type OperatorView } from './serving/view.ts';

export interface OperatorOptions {
  /** For reads, and for what every replica may write. */
  readonly client: KubeClient;
  /** For all other writes; refuses them while this process does not lead. */
  readonly fenced?: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly kinds: readonly Kind[];
  readonly settings: Settings;
  /** Name of this process, unique among replicas. */
  readonly identity: string;
  /** Where the operator's own objects live. */
  readonly ownNamespace: string;
  /** Which namespace it looks after; undefined: all. */
  readonly namespace?: string;
  readonly workers?: number;
  /**
   * How often every resource is looked at though nothing has called for it: a net below changes and times, which are to
   * call for all there is. Without it a call that was missed is seen, as tests want it.
   */
  readonly roundMs?: number;
  readonly log: Logger;
  readonly hooks?: OperatorHooks;
  /** Told of every arrow that a resource followed; by default it is logged. */
  readonly onPassage?: (cr: KubeObject, passage: Passage) => void;
}

/** What happened, for metrics. */
export interface OperatorHooks {
  readonly queue?: QueueHooks;
  readonly outcome?: (kind: string, outcome: Outcome, durationMs: number) => void;
  readonly passage?: (kind: string, from: string, to: string) => void;
  /** The cluster went back in time. */
  readonly wentBack?: () => void;
}

export interface Operator {
  readonly caches: Caches;
  readonly queue: WorkQueue;
  /** What it knows, for those who only look. */
  readonly view: OperatorView;
  /** Whether the cluster went back in time, and is not listed anew. */
  readonly rewind: Rewind;
  /** True once every cache has been filled. */
  isSynced(): boolean;
  /** Begins to work, once the caches are filled; resolves when `stop` has let the last reconcile end. Call it as the leader. */
  lead(): Promise<void>;
  /** Stops taking keys, lets running reconciles end, and stops watching. */
  stop(): Promise<void>;
  /** Drops everything where it stands, as a crash would. */
  kill(): void;
}

/** An operator with its caches warming; it changes nothing before `lead`. */
export async function createOperator(options: OperatorOptions): Promise<Operator> {
  const { client, clock, random, kinds, settings, identity, log, hooks = {} } = options;
  const writer = options.fenced ?? client;
  const watching = new AbortController();
  const working = new AbortController();
  const digest = await loadDigest(client, options.ownNamespace, random, watching.signal, {
    clock,
    onRetry: (error) => log.warn(saidOf(error), 'A request to the Kubernetes API server failed. Retrying'),
  });
  const onError = (error: unknown): void => {
    // An Event about what goes with its namespace: nobody could read it.
    if (watching.signal.aborted || isNamespaceEnding(error)) return;
    log.warn(saidOf(error), 'Failed to watch objects or to record an Event. Continuing');
  };
  const tell =
    options.onPassage ??
    ((cr: KubeObject, { from, to, why }: Passage): void =>
      log.info({ ...fieldsOf(cr), from, to, cause: why }, `${nameOf(cr)}: ${from} → ${to}: ${why}`));
  const rewind = new Rewind({
    client,
    clock,
    log,
    signal: watching.signal,
    relist: () => caches.doubt(),
    onNoticed: () => hooks.wentBack?.(),
    onMended: () => controller.lookAnew(),
  });
  const caches: Caches = new Caches({
    client,
    clock,
    random,
    kinds,
    namespace: options.namespace,
    transform: slimmer(digest),
    mayBeOurs: mayBeOurs(digest),
    isProven: isProven(digest),
    onError,
    onWentBack: (why, about) => rewind.notice(why, about),
  });
  const { workers = 16 } = options;
  const queue = new WorkQueue({
    clock,
    workers,
    groupOf: (key) => key.split('/')[1] ?? '',
    ...(hooks.queue === undefined ? {} : { hooks: hooks.queue }),
  });
  const recorder = new Recorder({ client: writer, clock, identity, onError });
  const hands = comparing(
    writer,
    (type, ref) => caches.get(type, ref),
    (why, about) => rewind.notice(why, about),
  );
  const context: ReconcileContext = {
    caches,
    clock,
    settings,
    recorder,
    kinds,
    redactor: new Redactor(client, clock, (image) => isAllowed(image, settings)),
    refusals: new Refusals(client, clock),
    pace: new Pace(clock),
    hitches: new Map(),
    operator: options.ownNamespace,
    endings: new EndingNamespaces({
      clock,
      onEnding: (name) => {
        log.info(
          { namespace: name, reason: 'NamespaceTerminating' },
          `Namespace/${name} is being deleted. The operator creates no more objects in it`,
        );
        for (const { declaration, type } of kinds)
          for (const cr of caches.inNamespace(type, name)) queue.add(keyFor(declaration.kind, cr));
      },
    }),
    hands: { client: hands, random, digest, remember: (type, object) => caches.remember(type, object) },
    enqueue: (key) => queue.add(key),
    onKeptOff: (cr, message) => log.warn(fieldsOf(cr), `${nameOf(cr)}: ${message}`),
    onWarning: (cr, { reason, message }) => log.warn({ ...fieldsOf(cr), reason }, `${nameOf(cr)}: ${message}`),
    onPassage: (kind, cr, { at, from, to, why }) => {
      hooks.passage?.(kind.declaration.kind, from, to);
      tell(cr, { at, from, to, why });
    },
  };
  const controller = new Controller({
    kinds,
    caches,
    queue,
    clock,
    mayBegin: () => rewind.settled(),
    timeoutMs: 120_000,
    context,
    onOutcome: (kind, key, outcome, ms) => {
      hooks.outcome?.(kind.declaration.kind, outcome, ms);
      if (outcome.result === 'failed' && !working.signal.aborted)
        log.warn(saidOf(outcome.error), `Failed to reconcile ${key}`);
    },
  });
  const goRounds = async (): Promise<void> => {
    const { roundMs } = options;
    if (roundMs === undefined) return;
    while (!working.signal.aborted) {
      await sleep(clock, roundMs, working.signal);
      controller.lookAround();
    }
  };
  const { view, changed } = createView({ ...context, client });
  caches.start(watching.signal, (type, change) => {
    controller.changed(type, change);
    changed(change);
  });
  let synced = false;
  const filled = caches.synced().then(() => {
    synced = true;
  });
  return {
    caches,
    queue,
    view,
    rewind,
    isSynced: () => synced,
    lead: async () => {
      const newSince = clock.monotonic() - 5_000;
      await filled;
      // Who stood by may have a watch that has been silent for a while, and would begin on what it showed last. What was
      // listed since it leads is new enough, however long the other lists have taken.
      await Promise.race([caches.relisted(clock.monotonic() - newSince), aborted(working.signal)]);
      void goRounds();
      await controller.run(workers, working.signal);
    },
    stop: async () => {
      rewind.end();
      await queue.shutdown();
      await recorder.flush();
      working.abort();
      watching.abort();
      await caches.stopped();
    },
    kill: () => {
      working.abort();
      watching.abort();
      void queue.shutdown();
    },
  };
}

function nameOf({ kind, metadata: { namespace, name } }: KubeObject): string {
  return `${kind} ${namespace}/${name}`;
}

function fieldsOf({ kind, metadata: { namespace, name } }: KubeObject): object {
  return { kind, namespace, name };
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** What the API or a person has to mend is told in its own words; a stack is for what nobody expected. */
export function saidOf(error: unknown): { reason: string } | { err: unknown } {
  return isApiError(error) || error instanceof TerminalError ? { reason: error.message } : { err: error };
}
