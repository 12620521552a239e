import type { Response } from 'express';
import type { Clock } from '../../kube/clock.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';
import type { Authorizer } from './access/access.ts';
import { matchesFilter, summarizeCurrent, type ResourceFilter, type ResourceSummary } from '../diagnosis/summary.ts';
import { selectVisibleProblems } from './access/visibility.ts';
import { getOwnedCustomKinds } from '../diagnosis/owned.ts';
import { formatResourceKey, parseResourceKey } from '../diagnosis/keys.ts';

export const streamLimits = { maxClients: 200, maxClientsPerUser: 20 } as const;

/** A change to a resource or to one of its owned objects. `summary` is undefined if the resource was deleted. */
export interface ResourceChange {
  readonly seq: number;
  readonly key: string;
  readonly summary: ResourceSummary | undefined;
}

const heartbeatMs = 15_000;
/** A client that reads nothing for this long is disconnected. */
const stallTimeoutMs = 30_000;

export interface ChangeStreamOptions {
  readonly view: OperatorView;
  readonly clock: Clock;
  /**
   * A unique ID of this operator process. Each event ID starts with it, because sequence numbers alone repeat after a
   * restart.
   */
  readonly epoch: string;
  readonly ringSize?: number;
  readonly maxClients?: number;
  /** Limit of open streams for each authenticated user. */
  readonly maxClientsPerUser?: number;
}

/**
 * Sends resource changes to clients as server-sent events. Events are ordered, and a slow client receives only the
 * latest change of each resource.
 */
export class ResourceChangeStream {
  readonly #options: Required<ChangeStreamOptions>;
  readonly #ring: ResourceChange[] = [];
  readonly #clients = new Set<StreamClient>();
  /** The keys of the components in which a resource has found a problem, by the key of that resource. */
  readonly #concerned = new Map<string, readonly string[]>();
  readonly #unsubscribe: () => void;
  #seq = 0;

  constructor(options: ChangeStreamOptions) {
    this.#options = {
      ringSize: 5_000,
      ...streamLimits,
      ...options,
    };
    this.#unsubscribe = options.view.subscribe((key) => this.#onResourceChanged(key));
  }

  /**
   * The ID of the latest change, as `epoch-seq` (a unique ID of this process, then a sequence number). It changes
   * whenever any resource changes.
   */
  get version(): string {
    return `${this.#options.epoch}-${this.#seq}`;
  }

  get clients(): number {
    return this.#clients.size;
  }

  /** Number of bytes buffered for slow clients. */
  get queuedBytes(): number {
    return [...this.#clients].reduce((sum, client) => sum + client.queuedBytes, 0);
  }

  /**
   * Starts streaming to the response. Returns false without sending anything if the total or per-user client limit is
   * reached.
   */
  open(
    response: Response,
    authorizer: Authorizer,
    filter: ResourceFilter & { name?: string | undefined },
    lastEventId: string | undefined,
  ): boolean {
    const { maxClients, maxClientsPerUser } = this.#options;
    const userClients =
      authorizer.name === undefined ? [] : [...this.#clients].filter((client) => client.username === authorizer.name);
    if (this.#clients.size >= maxClients || userClients.length >= maxClientsPerUser) return false;
    response.writeHead(200, {
      'Content-Type': 'text/event-stream; charset=utf-8',
      'Cache-Control': 'no-store',
      'X-Accel-Buffering': 'no',
      Connection: 'keep-alive',
    });
    const client = new StreamClient(response, this.#options, authorizer, filter, () => this.#clients.delete(client));
    this.#clients.add(client);
    const missed = this.#changesSince(lastEventId);
    if (missed === undefined) client.reset(this.version);
    else for (const change of missed) client.enqueue(change, this.#options.epoch);
    return true;
  }

  close(): void {
    this.#unsubscribe();
    for (const client of this.#clients) client.close();
  }

  #onResourceChanged(key: string): void {
    const { view } = this.#options;
    const { kind: name, ...ref } = parseResourceKey(key);
    const kind = view.kinds.find((candidate) => candidate.declaration.kind === name);
    if (kind === undefined) return;
    const cr = view.find(kind, ref);
    const change = {
      seq: ++this.#seq,
      key,
      summary: cr === undefined ? undefined : summarizeCurrent(kind, cr, view),
    };
    this.#ring.push(change);
    if (this.#ring.length > this.#options.ringSize) this.#ring.shift();
    for (const client of this.#clients) client.enqueue(change, this.#options.epoch);
    // The summary of a component includes the problems that its owner has found in it.
    const subjects = (change.summary?.problems ?? []).flatMap(({ subject, cause, resource }) =>
      (cause ?? resource) === undefined && getOwnedCustomKinds(kind).includes(subject.kind)
        ? formatResourceKey({ ...ref, ...subject })
        : [],
    );
    const components = new Set([...subjects, ...(this.#concerned.get(key) ?? [])]);
    if (subjects.length === 0) this.#concerned.delete(key);
    else this.#concerned.set(key, subjects);
    for (const component of components) this.#onResourceChanged(component);
  }

  /** Returns the changes that a reconnecting client missed. Returns undefined if the ring buffer cannot supply them. */
  #changesSince(lastEventId: string | undefined): readonly ResourceChange[] | undefined {
    const [, epoch, digits] = /^(.+)-(\d+)$/.exec(lastEventId ?? '') ?? [];
    if (epoch !== this.#options.epoch || digits === undefined) return undefined;
    const seq = Number(digits);
    const oldest = this.#ring[0]?.seq ?? this.#seq + 1;
    if (seq > this.#seq || seq + 1 < oldest) return undefined;
    return this.#ring.filter((change) => change.seq > seq);
  }
}

/** One stream connection. It queues at most one unsent event per resource, and a newer event replaces an older one. */
class StreamClient {
  readonly #response: Response;
  readonly #authorizer: Authorizer;
  readonly #filter: ResourceFilter & { name?: string | undefined };
  readonly #pending = new Map<string, string>();
  readonly #clock: Clock;
  readonly #view: OperatorView;
  #isBlocked = false;
  #cancelHeartbeat = (): void => {};
  #cancelStallTimer = (): void => {};
  #isFlushScheduled = false;

  constructor(
    response: Response,
    { clock, view }: Required<ChangeStreamOptions>,
    authorizer: Authorizer,
    filter: ResourceFilter & { name?: string | undefined },
    onClose: () => void,
  ) {
    this.#response = response;
    this.#authorizer = authorizer;
    this.#filter = filter;
    this.#clock = clock;
    this.#view = view;
    const cancelExpiry =
      authorizer.validForMs === undefined ? () => {} : clock.after(authorizer.validForMs, () => response.end());
    response.on('close', () => {
      cancelExpiry();
      this.#cancelHeartbeat();
      this.#cancelStallTimer();
      this.#pending.clear();
      onClose();
    });
    response.on('drain', () => {
      this.#isBlocked = false;
      this.#cancelStallTimer();
      this.#flush();
    });
    const sendHeartbeat = (): void => {
      if (!this.#isBlocked) this.#write(': keep-alive\n\n');
      this.#cancelHeartbeat = clock.after(heartbeatMs, sendHeartbeat);
    };
    this.#cancelHeartbeat = clock.after(heartbeatMs, sendHeartbeat);
    this.#write('retry: 1000\n\n');
  }

  /** Name of the authenticated user, if any. */
  get username(): string | undefined {
    return this.#authorizer.name;
  }

  get queuedBytes(): number {
    const pendingBytes = [...this.#pending.values()].reduce((sum, text) => sum + text.length, 0);
    return pendingBytes + this.#response.writableLength;
  }

  reset(version: string): void {
    this.#write(`id: ${version}\nevent: reset\ndata: {}\n\n`);
  }

  enqueue({ seq, key, summary: unfiltered }: ResourceChange, epoch: string): void {
    const { kind, namespace, name } = parseResourceKey(key);
    if (!this.#authorizer.canView(kind, namespace)) return;
    const { name: nameFilter, ...filter } = this.#filter;
    if (nameFilter !== undefined && name !== nameFilter) return;
    const summary = unfiltered && selectVisibleProblems(this.#view, this.#authorizer, unfiltered);
    // A deleted resource has no summary, so it can be matched only by kind and namespace.
    if (!matchesFilter({ kind, namespace } as ResourceSummary, { kind: filter.kind, namespace: filter.namespace }))
      return;
    const isShown = summary === undefined || matchesFilter(summary, filter);
    const data = JSON.stringify({ key, summary: isShown ? summary : undefined, isShown });
    // Delete the older event first so that the new one moves to the end of the queue. This keeps event IDs increasing.
    this.#pending.delete(key);
    this.#pending.set(key, `id: ${epoch}-${seq}\nevent: resource\ndata: ${data}\n\n`);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  close(): void {
    this.#response.end();
  }

  #flush(): void {
    for (const [key, text] of this.#pending) {
      if (this.#isBlocked) return;
      this.#pending.delete(key);
      this.#write(text);
    }
  }

  #write(text: string): void {
    if (this.#response.writableEnded || this.#response.destroyed) return;
    if (this.#response.write(text)) return;
    this.#isBlocked = true;
    this.#cancelStallTimer();
    this.#cancelStallTimer = this.#clock.after(stallTimeoutMs, () => this.#response.destroy());
  }
}
