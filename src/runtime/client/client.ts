import type { Dispatcher } from 'undici';
import { request } from 'undici/lib/api/index.js';
import {
  FIELD_MANAGER,
  type CallOptions,
  type DeleteOptions,
  type GetOptions,
  type KubeClient,
  type KubeList,
  type ListOptions,
  type WatchEvent,
  type WatchOptions,
  type WriteOptions,
} from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import {
  apiVersionOf,
  refOf,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/ports.ts';
import { apiErrorFromStatus, isKubeStatus, type RequestSubject } from './api-status.ts';
import type { KubeConnectionConfig } from './config.ts';
import { createConnectionPools, drainConnectionPools, type ConnectionPools } from './connections.ts';
import type { ClientTlsOptions } from './credentials.ts';
import { parseJsonLines } from './json-lines.ts';
import { readJsonList } from './json-list.ts';

/**
 * Kubernetes over HTTP/1.1: a bounded number of kept connections for requests, and one more for each watch.
 * Nothing is tried twice here. A request that an abort or a timeout ends may still have been carried out.
 */
export class HttpKubeClient implements KubeClient {
  readonly #access: KubeConnectionConfig;
  readonly #options: HttpKubeClientOptions;
  readonly #server: URL;
  #connections: ConnectionPools | undefined;

  constructor(access: KubeConnectionConfig, options: HttpKubeClientOptions) {
    this.#access = access;
    this.#options = options;
    this.#server = new URL(access.server);
  }

  get<T extends KubeObject>(type: ResourceType, ref: ObjectRef, options: GetOptions = {}): Promise<T> {
    const query = { resourceVersion: options.allowStale === true ? '0' : undefined };
    return this.#requestJson<T>({ verb: 'get', type, ref, query }, options);
  }

  async list<T extends KubeObject>(type: ResourceType, options: ListOptions = {}): Promise<KubeList<T>> {
    const { namespace, labelSelector, fieldSelector, limit, continue: continueToken, transformItem } = options;
    const query = { labelSelector, fieldSelector, limit, continue: continueToken };
    const call: ApiCall = { verb: 'list', type, namespace, query };
    // The server leaves these out of the items of built-in types.
    const kind = { apiVersion: apiVersionOf(type), kind: type.kind };
    const items: T[] = [];
    const onItem = (item: unknown): void => {
      const object = Object.assign(item as T, kind);
      const transformed = transformItem === undefined ? object : transformItem(object);
      if (transformed !== undefined) items.push(transformed as T);
    };
    const { envelope, bytes } = await this.#request(call, options, (body, deadline) =>
      readJsonList(readCooperatively(body, deadline, this.#options.clock), onItem),
    );
    return { ...(envelope as KubeList<T>), items, bytes };
  }

  async *watch<T extends KubeObject>(type: ResourceType, options: WatchOptions): AsyncGenerator<WatchEvent<T>, void> {
    const { namespace, labelSelector, fieldSelector, resourceVersion, timeoutSeconds } = options;
    const query = {
      watch: true,
      allowWatchBookmarks: true,
      labelSelector,
      fieldSelector,
      resourceVersion,
      timeoutSeconds,
    };
    const call: ApiCall = { verb: 'watch', type, namespace, query };
    const deadline = startDeadline(this.#options.clock, this.#timeoutMs, options.signal);
    try {
      const { body } = await this.#send(call, deadline.signal);
      deadline.cancelTimeout();
      for await (const line of parseJsonLines(body)) yield toWatchEvent<T>(call, line as RawEvent<T>);
    } catch (error) {
      if (options.signal?.aborted !== true) throw toApiError(call, error, deadline);
    } finally {
      deadline.dispose();
    }
  }

  create<T extends KubeObject>(type: ResourceType, object: T, options: WriteOptions = {}): Promise<T> {
    const query = { fieldValidation: 'Strict' };
    return this.#write<T>({ verb: 'create', type, ref: refOf(object), query, body: object }, options);
  }

  apply<T extends KubeObject>(type: ResourceType, object: T, options: WriteOptions = {}): Promise<T> {
    const query = { fieldValidation: 'Strict', force: true };
    return this.#write<T>({ verb: 'apply', type, ref: refOf(object), query, body: object }, options);
  }

  replace<T extends KubeObject>(type: ResourceType, object: T, options: WriteOptions = {}): Promise<T> {
    return this.#write<T>({ verb: 'replace', type, ref: refOf(object), body: object }, options);
  }

  mergePatch<T extends KubeObject>(
    type: ResourceType,
    ref: ObjectRef,
    patch: object,
    options: WriteOptions = {},
  ): Promise<T> {
    return this.#write<T>({ verb: 'mergePatch', type, ref, body: patch }, options);
  }

  async delete(type: ResourceType, ref: ObjectRef, options: DeleteOptions = {}): Promise<void> {
    const { propagationPolicy, preconditions } = options;
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy, preconditions };
    await this.#requestJson({ verb: 'delete', type, ref, body }, options);
  }

  /** The same server, asked by who has this token: nothing goes along by which this client is let in. Close it. */
  withToken(token: string): HttpKubeClient {
    return new HttpKubeClient(
      { ...this.#access, credentials: this.#access.credentials.forUser({ token }) },
      this.#options,
    );
  }

  /** Ends the watches and lets the requests under way finish. */
  async close(): Promise<void> {
    await Promise.all([this.#connections?.forRequests.close(), this.#connections?.forWatches.destroy()]);
  }

  get #timeoutMs(): number {
    return this.#options.timeoutMs ?? 30_000;
  }

  #write<R>(call: ApiCall, { subresource, dryRun, ...options }: WriteOptions): Promise<R> {
    const query = { ...call.query, fieldManager: FIELD_MANAGER, dryRun: dryRun === true ? 'All' : undefined };
    return this.#requestJson<R>({ ...call, subresource, query }, options);
  }

  #requestJson<R>(call: ApiCall, options: CallOptions): Promise<R> {
    return this.#request(call, options, async (body) => JSON.parse(await body.text()) as R);
  }

  async #request<R>(
    call: ApiCall,
    options: CallOptions,
    read: (body: Dispatcher.ResponseData['body'], deadline: Deadline) => Promise<R>,
  ): Promise<R> {
    const deadline = startDeadline(this.#options.clock, this.#timeoutMs, options.signal);
    try {
      const { body } = await this.#send(call, deadline.signal);
      return await read(body, deadline).catch((error: unknown) => {
        // The SyntaxError is dropped: it quotes the text.
        throw error instanceof SyntaxError
          ? new ApiError('ServerError', `${subjectOf(call).description}: the response is not valid JSON`)
          : error;
      });
    } catch (error) {
      throw toApiError(call, error, deadline);
    } finally {
      deadline.dispose();
    }
  }

  /** Resolves when the head of a good answer is there; what it throws may be anything. */
  async #send(call: ApiCall, signal: AbortSignal): Promise<Dispatcher.ResponseData> {
    const { clock, onRequest, userAgent } = this.#options;
    const { method, contentType } = VERBS[call.verb];
    const startedAt = clock.monotonic();
    let code = 0;
    try {
      const { headers, tls } = await this.#access.credentials.get();
      const { forRequests, forWatches } = this.#getConnections(tls);
      const response = await request.call(call.verb === 'watch' ? forWatches : forRequests, {
        origin: this.#server.origin,
        path: this.#server.pathname.replace(/\/$/, '') + pathOf(call),
        method,
        headers: {
          ...headers,
          Accept: 'application/json',
          'User-Agent': userAgent ?? `openstack-operator (${process.platform}/${process.arch})`,
          ...(contentType !== undefined && { 'Content-Type': contentType }),
        },
        body: call.body === undefined ? null : JSON.stringify(call.body),
        signal,
      });
      code = response.statusCode;
      if (code < 300) return response;
      if (code === 401) this.#access.credentials.expire();
      const retryAfter = response.headers['retry-after'];
      const text = await response.body.text();
      throw apiErrorFromStatus(subjectOf(call), code, parseOrUndefined(text), retryAfter?.toString());
    } finally {
      const durationMs = clock.monotonic() - startedAt;
      onRequest?.({
        verb: call.verb,
        method,
        host: this.#server.host,
        resource: qualifiedResourceName(call.type),
        code,
        durationMs,
      });
    }
  }

  /** New connections when the certificates have changed; what is under way ends on the old ones. */
  #getConnections(tls: ClientTlsOptions): ConnectionPools {
    if (this.#connections?.tls === tls) return this.#connections;
    if (this.#connections !== undefined) drainConnectionPools(this.#connections);
    this.#connections = createConnectionPools(tls, this.#access.proxy, this.#options.connections ?? 32);
    return this.#connections;
  }
}

export interface HttpKubeClientOptions {
  readonly clock: Clock;
  /** Connections for requests; watches are apart. 32 unless said otherwise. */
  readonly connections?: number;
  /** For a whole request, and for a watch until it has begun. 30 s unless said otherwise. */
  readonly timeoutMs?: number;
  readonly userAgent?: string;
  /** Told once of each request, when the head of the answer is there or nothing will come. */
  readonly onRequest?: (request: ApiRequestInfo) => void;
}

export interface ApiRequestInfo {
  readonly verb: ApiVerb;
  readonly method: string;
  readonly host: string;
  /** `deployments.apps` */
  readonly resource: string;
  /** HTTP status; 0 when no answer came. */
  readonly code: number;
  readonly durationMs: number;
}

export type ApiVerb = keyof typeof VERBS;

/** What is sent; the caller's part of it. */
interface ApiCall {
  readonly verb: ApiVerb;
  readonly type: ResourceType;
  /** Absent: all of them, in `namespace` or everywhere. */
  readonly ref?: ObjectRef;
  readonly namespace?: string | undefined;
  readonly subresource?: string | undefined;
  readonly query?: Query;
  readonly body?: object;
}

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

const VERBS = {
  get: { method: 'GET', contentType: undefined },
  list: { method: 'GET', contentType: undefined },
  watch: { method: 'GET', contentType: undefined },
  create: { method: 'POST', contentType: 'application/json' },
  // JSON is YAML.
  apply: { method: 'PATCH', contentType: 'application/apply-patch+yaml' },
  replace: { method: 'PUT', contentType: 'application/json' },
  mergePatch: { method: 'PATCH', contentType: 'application/merge-patch+json' },
  delete: { method: 'DELETE', contentType: 'application/json' },
} as const;

function pathOf({ verb, type, ref, namespace = ref?.namespace, subresource, query = {} }: ApiCall): string {
  const parts = [type.group === '' ? 'api' : 'apis', ...apiVersionOf(type).split('/')];
  if (type.namespaced && namespace !== undefined) parts.push('namespaces', namespace);
  parts.push(type.plural);
  if (ref !== undefined && verb !== 'create') parts.push(ref.name);
  if (subresource !== undefined) parts.push(subresource);
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) search.set(name, String(value));
  }
  const path = parts.map((part) => `/${encodeURIComponent(part)}`).join('');
  return search.size === 0 ? path : `${path}?${search}`;
}

function subjectOf({ verb, type, ref, namespace = ref?.namespace }: ApiCall): RequestSubject {
  const target = [namespace, ref?.name].filter((part) => part !== undefined).join('/');
  return {
    description: `${verb} ${qualifiedResourceName(type)} ${target}`.trim(),
    isSecret: type.group === '' && type.kind === 'Secret',
  };
}

interface RawEvent<T> {
  readonly type: string;
  readonly object: T;
}

function toWatchEvent<T extends KubeObject>(call: ApiCall, { type, object }: RawEvent<T>): WatchEvent<T> {
  switch (type) {
    case 'ADDED':
    case 'MODIFIED':
    case 'DELETED':
      return { type, object };
    case 'BOOKMARK':
      return { type, resourceVersion: object.metadata.resourceVersion ?? '0' };
    case 'ERROR': {
      const status: unknown = object;
      throw apiErrorFromStatus(subjectOf(call), isKubeStatus(status) ? (status.code ?? 500) : 500, status);
    }
    default:
      throw new ApiError(
        'ServerError',
        `${subjectOf(call).description}: received a watch event of unknown type ${type}`,
      );
  }
}

/** Drops the SyntaxError: it quotes the text. */
function parseOrUndefined(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

interface Deadline {
  readonly signal: AbortSignal;
  hasPassed(): boolean;
  /** Something came: the time begins anew. */
  extend(): void;
  /** Time does not matter any more; the outer signal still does. */
  cancelTimeout(): void;
  /** Lets go of the outer signal too. */
  dispose(): void;
}

/** A signal that aborts with the outer one, or when `ms` have passed. */
function startDeadline(clock: Clock, ms: number, outer: AbortSignal | undefined): Deadline {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  let hasPassed = false;
  const startTimer = (): (() => void) =>
    clock.after(ms, () => {
      hasPassed = true;
      abort();
    });
  let cancel = startTimer();
  if (outer?.aborted === true) abort();
  outer?.addEventListener('abort', abort, { once: true });
  return {
    signal: controller.signal,
    hasPassed: () => hasPassed,
    extend: () => {
      cancel();
      cancel = startTimer();
    },
    cancelTimeout: () => cancel(),
    dispose: () => {
      cancel();
      outer?.removeEventListener('abort', abort);
    },
  };
}

/** Of a list, so much is read before others have a turn: some milliseconds' worth. */
const yieldAfterBytes = 32_768;

/**
 * A list may be long: what counts is that more of it comes. Where it comes faster than it is read, a megabyte of it would be
 * read in one turn of the event loop, while the Lease and the probes wait.
 */
async function* readCooperatively(
  chunks: AsyncIterable<Uint8Array>,
  deadline: Deadline,
  clock: Clock,
): AsyncGenerator<Uint8Array, void> {
  let bytes = 0;
  for await (const chunk of chunks) {
    deadline.extend();
    yield chunk;
    bytes += chunk.length;
    if (bytes < yieldAfterBytes) continue;
    bytes = 0;
    await sleep(clock, 0);
  }
}

/** Everything that is not an answer of the server becomes Timeout or Network. */
function toApiError(call: ApiCall, error: unknown, deadline: Deadline): ApiError {
  if (error instanceof ApiError) return error;
  const { description } = subjectOf(call);
  if (deadline.hasPassed()) return new ApiError('Timeout', `${description}: the request timed out`);
  if (deadline.signal.aborted) return new ApiError('Network', `${description}: the request was canceled`);
  if (error instanceof SyntaxError)
    return new ApiError('Network', `${description}: the watch stream ended in the middle of an event`);
  const { code, message } = error as NodeJS.ErrnoException;
  return new ApiError('Network', `${description}: ${message || code}`, { cause: error });
}
