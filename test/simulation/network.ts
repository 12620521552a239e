import { ApiError } from '../../src/kube/errors.ts';
import type { Clock } from '../../src/kube/clock.ts';
import type { ResourceType } from '../../src/kube/object.ts';
import {
  requestFailures,
  toApiError,
  type RequestFailure,
  type RequestFaultName,
  type WatchEventFaultName,
} from '../../src/tools/sandbox/faults/connection-faults.ts';
import type { ObjectStore } from '../../src/tools/sandbox/store/store.ts';
import { faultCatalog } from '../faults/catalog.ts';
import type { SimulatedProcess } from './process.ts';

export type RequestVerb = 'get' | 'list' | 'watch' | 'create' | 'apply' | 'replace' | 'mergePatch' | 'delete';

/**
 * An API request from an operator process. `number` is its sequence number, which starts at 1 when fault injection
 * begins. Earlier requests have the number 0.
 */
export interface SimulatedRequest {
  readonly number: number;
  readonly process: SimulatedProcess;
  readonly verb: RequestVerb;
  readonly type: ResourceType;
  readonly namespace: string;
  readonly name: string;
  readonly body: unknown;
}

/** API requests that are held until the test scenario delivers them to the server. */
export interface DelayedRequests {
  count(): number;
  /** Delivers the delayed requests to the server and stops delaying new ones. */
  deliver(): void;
}

/** Determines the faults and delays between the operator processes and the API server. */
export interface FaultProfile {
  request(request: SimulatedRequest): RequestFaultName | undefined;
  event(number: number, process: string): WatchEventFaultName | undefined;
  /** Returns the time between sending a request and its effect on the server. */
  latencyMs(): number;
  /** Returns the time between a change and the delivery of its watch event. */
  lagMs(): number;
}

/** Receives a callback at each stage of every API request. */
export interface RequestObserver {
  /** Called when a process sends the request. */
  onRequestSent(request: SimulatedRequest): void;
  /** Called when the process receives the response or stops waiting for it. */
  onRequestSettled(request: SimulatedRequest): void;
  /** Called when the server has executed or rejected the request. */
  onRequestProcessed(request: SimulatedRequest, changed: boolean, error: unknown): void;
}

/**
 * The duration of an injected process pause. It exceeds the lease duration, so another process becomes the leader
 * during the pause.
 */
const pauseMs = 25_000;
/** The time after which the operator stops waiting for a response. */
const requestTimeoutMs = 30_000;

/** Carries API requests on virtual time, numbers them, and injects the faults of a `FaultProfile`. */
export class SimulatedNetwork {
  readonly #clock: Clock;
  readonly #store: ObjectStore;
  readonly #observer: RequestObserver;
  /**
   * Selects the faults and delays to inject. It can be replaced at any time. If it is undefined, no faults are
   * injected.
   */
  faultProfile: FaultProfile | undefined;
  /** Faults are injected, and requests and events are numbered, only while this is true. */
  areFaultsEnabled = false;
  /** The operator request that the server is currently executing. */
  currentRequest: SimulatedRequest | undefined;
  requests = 0;
  events = 0;
  /** Number of requests that were sent but have not reached the server yet. */
  pending = 0;
  readonly faults: { readonly at: string; readonly fault: RequestFaultName | WatchEventFaultName }[] = [];
  readonly log: SimulatedRequest[] = [];
  steps = 0;
  /** The number of etcd restores so far. Requests and resourceVersions from before the latest restore are invalid. */
  epoch = 0;

  #delay: { readonly matches: (request: SimulatedRequest) => boolean; readonly deliveries: (() => void)[] } | undefined;

  constructor(clock: Clock, store: ObjectStore, observer: RequestObserver) {
    this.#clock = clock;
    this.#store = store;
    this.#observer = observer;
  }

  /** Assigns a number to a request and selects its fault, if any. */
  send(request: Omit<SimulatedRequest, 'number'>): { request: SimulatedRequest; fault: RequestFaultName | undefined } {
    this.steps += 1;
    const numbered: SimulatedRequest = { ...request, number: this.areFaultsEnabled ? ++this.requests : 0 };
    if (this.areFaultsEnabled) this.log.push(numbered);
    this.#observer.onRequestSent(numbered);
    const fault = this.areFaultsEnabled ? this.faultProfile?.request(numbered) : undefined;
    if (fault !== undefined) this.faults.push({ at: describeRequest(numbered), fault });
    return { request: numbered, fault };
  }

  /** Assigns a number to a watch event and returns its fault, if any. */
  deliver(identity: string, description: string): WatchEventFaultName | undefined {
    this.steps += 1;
    if (!this.areFaultsEnabled) return undefined;
    this.events += 1;
    const fault = this.faultProfile?.event(this.events, identity);
    if (fault !== undefined) this.faults.push({ at: `event ${this.events} (${description})`, fault });
    return fault;
  }

  /**
   * Makes matching requests fail for the sender, and holds them until the test delivers them to the server. Implements
   * `ScenarioContext.operator.delayRequests`.
   */
  delay(matches: (request: SimulatedRequest) => boolean): DelayedRequests {
    const deliveries: (() => void)[] = [];
    this.#delay = { matches, deliveries };
    return {
      count: () => deliveries.length,
      deliver: () => {
        this.#delay = undefined;
        for (const deliver of deliveries.splice(0)) deliver();
      },
    };
  }

  /**
   * Executes a request and injects the fault that the fault profile selects for it. If the caller aborts, the promise
   * rejects immediately, but the request reaches the server anyway.
   */
  async execute<T>(
    unnumbered: Omit<SimulatedRequest, 'number'>,
    run: () => Promise<T>,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const { request, fault } = this.send(unnumbered);
    try {
      return await unlessAborted(this.#executeWithFault(request, fault, run), signal);
    } finally {
      this.#observer.onRequestSettled(request);
    }
  }

  async #executeWithFault<T>(
    request: SimulatedRequest,
    fault: RequestFaultName | undefined,
    run: () => Promise<T>,
  ): Promise<T> {
    const { process } = request;
    const description = describeRequest(request);
    const latency = this.faultProfile?.latencyMs() ?? 1;
    const execute = (afterMs = latency): Promise<T> => this.#processAfter(afterMs, request, run);
    const fail = (failure: RequestFailure, afterMs?: number): Promise<T> => {
      const reject = (): Promise<T> => Promise.reject(toApiError(failure, description));
      const waitMs = failure.reason === 'Timeout' ? requestTimeoutMs : afterMs;
      return process.receive(waitMs === undefined ? reject() : this.#after(waitMs, reject));
    };
    if (fault === undefined) {
      if (this.#delay?.matches(request) !== true) return process.receive(execute());
      this.faults.push({ at: description, fault: 'api-reset-late' });
      this.#delay.deliveries.push(() => void execute(0).catch(() => undefined));
      return fail(requestFailures.refused, latency);
    }
    const { effect } = faultCatalog[fault];
    switch (effect.type) {
      case 'reject':
        return fail(effect.failure, latency);
      case 'lose response': {
        const execution = execute(effect.executesAfterMs).catch(() => undefined);
        if (effect.executesAfterMs === undefined) await execution;
        return fail(effect.failure);
      }
      case 'delay response': {
        const response = execute();
        response.catch(() => undefined);
        return process.receive(this.#after(effect.ms, () => response));
      }
      case 'crash': {
        const die = (): void => process.kill();
        if (effect.when === 'before') {
          die();
          return process.receive(Promise.reject(new Error('the process has crashed')));
        }
        const response = execute();
        response.then(die, die);
        return process.receive(response);
      }
      case 'pause':
        process.pause(pauseMs);
        return process.receive(execute(effect.when === 'before' ? pauseMs + latency : latency));
    }
  }

  /** Executes the request on the server after `ms`, even if the sender has stopped waiting for the response. */
  #processAfter<T>(ms: number, request: SimulatedRequest, run: () => Promise<T>): Promise<T> {
    this.pending += 1;
    const { epoch } = this;
    return this.#after(ms, () => {
      this.pending -= 1;
      if (this.epoch !== epoch) {
        return Promise.reject(new ApiError('Network', `${describeRequest(request)}: the server was restarted`));
      }
      const before = this.#store.version;
      this.currentRequest = request;
      // Clears `currentRequest` without awaiting the response. This is safe because the simulated API server applies
      // the write synchronously inside `run`.
      const response = run();
      this.currentRequest = undefined;
      const changed = this.#store.version !== before;
      response.then(
        () => this.#observer.onRequestProcessed(request, changed, undefined),
        (error: unknown) => this.#observer.onRequestProcessed(request, changed, error),
      );
      return response;
    });
  }

  #after<T>(ms: number, run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#clock.after(ms, () => void run().then(resolve, reject));
    });
  }
}

export function describeRequest({ number, verb, type, name, process }: SimulatedRequest): string {
  return `request ${number} (${process.identity}: ${verb} ${type.kind}${name === '' ? '' : `/${name}`})`;
}

function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new ApiError('Network', 'the request was aborted', { cause: signal.reason }));
    const removeListener = (): void => signal.removeEventListener('abort', abort);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    promise.then(resolve, reject).finally(removeListener);
  });
}
