import type { Response } from 'express';
import type { Clock } from '../kube/ports.ts';
import type { OperatorView } from '../runtime/serving/view.ts';
import type { Authorizer } from './access/access.ts';
import { matchesFilter, summarizeResource, type ResourceFilter, type ResourceSummary } from './instances.ts';
import { parseResourceKey } from './keys.ts';

/** A resource that changed, or one of whose children did; without a summary: it is gone. */
export interface ResourceChange {
  readonly seq: number;
  readonly key: string;
  readonly summary: ResourceSummary | undefined;
}

export interface ChangeStreamOptions {
  readonly view: OperatorView;
  readonly clock: Clock;
  /** Tells this process from its successors: a place in the stream is one of this process. */
  readonly epoch: string;
  readonly ringSize?: number;
  readonly heartbeatMs?: number;
  /** A client that takes nothing for so long is cut off. */
  readonly stallTimeoutMs?: number;
  readonly maxClients?: number;
  /** Of one reader that has a name. */
  readonly maxClientsPerUser?: number;
}

/** The live stream: every client gets the latest of each resource, in order, as fast as it reads. */
export class ResourceChangeStream {
  readonly #options: Required<ChangeStreamOptions>;
  readonly #ring: ResourceChange[] = [];
  readonly #clients = new Set<StreamClient>();
  readonly #unsubscribe: () => void;
  #seq = 0;

  constructor(options: ChangeStreamOptions) {
    this.#options = {
      ringSize: 5_000,
      heartbeatMs: 15_000,
      stallTimeoutMs: 30_000,
      maxClients: 200,
      maxClientsPerUser: 20,
      ...options,
    };
    this.#unsubscribe = options.view.subscribe((key) => this.#onResourceChanged(key));
  }

  /** Where the world is: `epoch-seq`. Two equal ones mean that nothing changed between. */
  get version(): string {
    return `${this.#options.epoch}-${this.#seq}`;
  }

  get clients(): number {
    return this.#clients.size;
  }

  /** Bytes that wait for clients that do not read. */
  get queuedBytes(): number {
    return [...this.#clients].reduce((sum, client) => sum + client.queuedBytes, 0);
  }

  /** False: there are too many already, in all or of this reader, and nothing was sent. */
  open(
    response: Response,
    authorizer: Authorizer,
    filter: ResourceFilter & { name?: string },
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
    const change = { seq: ++this.#seq, key, summary: cr === undefined ? undefined : summarizeResource(kind, cr) };
    this.#ring.push(change);
    if (this.#ring.length > this.#options.ringSize) this.#ring.shift();
    for (const client of this.#clients) client.enqueue(change, this.#options.epoch);
  }

  /** What a client that was here before has missed; undefined where that is not known. */
  #changesSince(lastEventId: string | undefined): readonly ResourceChange[] | undefined {
    const [, epoch, digits] = /^(.+)-(\d+)$/.exec(lastEventId ?? '') ?? [];
    if (epoch !== this.#options.epoch || digits === undefined) return undefined;
    const seq = Number(digits);
    const oldest = this.#ring[0]?.seq ?? this.#seq + 1;
    if (seq > this.#seq || seq + 1 < oldest) return undefined;
    return this.#ring.filter((change) => change.seq > seq);
  }
}

/** One connection. What it has not read yet is kept once for each resource: the latest wins. */
class StreamClient {
  readonly #response: Response;
  readonly #authorizer: Authorizer;
  readonly #filter: ResourceFilter & { name?: string };
  readonly #pending = new Map<string, string>();
  readonly #clock: Clock;
  readonly #stallTimeoutMs: number;
  #isBlocked = false;
  #cancelHeartbeat = (): void => {};
  #cancelStallTimer = (): void => {};
  #isFlushScheduled = false;

  constructor(
    response: Response,
    { clock, heartbeatMs, stallTimeoutMs }: Required<ChangeStreamOptions>,
    authorizer: Authorizer,
    filter: ResourceFilter & { name?: string },
    onClose: () => void,
  ) {
    this.#response = response;
    this.#authorizer = authorizer;
    this.#filter = filter;
    this.#clock = clock;
    this.#stallTimeoutMs = stallTimeoutMs;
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

  /** Whose it is. */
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

  enqueue({ seq, key, summary }: ResourceChange, epoch: string): void {
    const { kind, namespace, name } = parseResourceKey(key);
    if (!this.#authorizer.canView(kind, namespace)) return;
    const { name: nameFilter, ...filter } = this.#filter;
    if (nameFilter !== undefined && name !== nameFilter) return;
    // Whether one that is gone would be shown is known by its kind and namespace only.
    const scopeFilter = {
      ...(filter.kind === undefined ? {} : { kind: filter.kind }),
      ...(filter.namespace === undefined ? {} : { namespace: filter.namespace }),
    };
    const isShown =
      summary === undefined
        ? matchesFilter({ kind, namespace } as ResourceSummary, scopeFilter)
        : matchesFilter(summary, filter);
    const data = JSON.stringify({ key, summary: isShown ? summary : undefined, isShown });
    if (!isShown && !matchesFilter({ kind, namespace } as ResourceSummary, scopeFilter)) return;
    // A newer word takes the place of an older one, at the end of the row: ids only ever grow.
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
    this.#cancelStallTimer = this.#clock.after(this.#stallTimeoutMs, () => this.#response.destroy());
  }
}
