import { ApiError } from '../../src/kube/errors.ts';
import type { Clock } from '../../src/kube/ports.ts';
import type { ObjectStore } from '../../src/sandbox/store/store.ts';
import { apiErrorForFault, type WatchEventFault, type SimulatedRequest, type RequestFault } from './faults.ts';
import type { DelayedRequests } from './workload.ts';

/** What happens on the way between operators and their API server. */
export interface FaultProfile {
  request(request: SimulatedRequest): RequestFault | undefined;
  event(number: number, process: string): WatchEventFault | undefined;
  /** From sending to the effect. */
  latencyMs(): number;
  /** From a change to its event. */
  lagMs(): number;
}

/** Told of everything that goes over the wire, as the wire sees it. */
export interface RequestObserver {
  /** A request leaves its process. */
  onRequestSent(request: SimulatedRequest): void;
  /** Its process has an answer, or waits no more. */
  onRequestSettled(request: SimulatedRequest): void;
  /** It took effect, or was refused, at the server. */
  onRequestProcessed(request: SimulatedRequest, changed: boolean, error: unknown): void;
}

/** Longer than a lease, so that another process leads when a paused one goes on. */
const pauseMs = 25_000;

export class SimulatedNetwork {
  readonly #clock: Clock;
  readonly #store: ObjectStore;
  readonly #observer: RequestObserver;
  /** May be exchanged at any time; undefined: nothing goes wrong. */
  faultProfile: FaultProfile | undefined;
  /** Faults happen, and are counted, only while this holds. */
  areFaultsEnabled = false;
  /** The operator whose request is taking effect at this moment. */
  currentRequest: SimulatedRequest | undefined;
  requests = 0;
  events = 0;
  /** Requests sent and not yet done. */
  pending = 0;
  readonly faults: { readonly at: string; readonly fault: RequestFault | WatchEventFault }[] = [];
  readonly log: SimulatedRequest[] = [];
  steps = 0;
  /** How often the server was put back to a copy: what it remembered before says nothing of what it does now. */
  epoch = 0;

  #delay: { readonly matches: (request: SimulatedRequest) => boolean; readonly deliveries: (() => void)[] } | undefined;

  constructor(clock: Clock, store: ObjectStore, observer: RequestObserver) {
    this.#clock = clock;
    this.#store = store;
    this.#observer = observer;
  }

  /** Numbers a request and tells what happens to it. */
  send(request: Omit<SimulatedRequest, 'number'>): { request: SimulatedRequest; fault: RequestFault | undefined } {
    this.steps += 1;
    const numbered: SimulatedRequest = { ...request, number: this.areFaultsEnabled ? ++this.requests : 0 };
    if (this.areFaultsEnabled) this.log.push(numbered);
    this.#observer.onRequestSent(numbered);
    const fault = this.areFaultsEnabled ? this.faultProfile?.request(numbered) : undefined;
    if (fault !== undefined) this.faults.push({ at: describeRequest(numbered), fault });
    return { request: numbered, fault };
  }

  /** The same for an event. */
  deliver(identity: string, description: string): WatchEventFault | undefined {
    this.steps += 1;
    if (!this.areFaultsEnabled) return undefined;
    this.events += 1;
    const fault = this.faultProfile?.event(this.events, identity);
    if (fault !== undefined) this.faults.push({ at: `event ${this.events} (${description})`, fault });
    return fault;
  }

  /** See `Stage.operator.delay`. */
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

  /** Carries one request out as its fault says. Whoever gives up waiting hears so at once; the request goes its way. */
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
    fault: RequestFault | undefined,
    run: () => Promise<T>,
  ): Promise<T> {
    const { process } = request;
    const description = describeRequest(request);
    const latency = this.faultProfile?.latencyMs() ?? 1;
    if (fault === undefined && this.#delay?.matches(request) === true) {
      this.faults.push({ at: description, fault: 'late' });
      this.#delay.deliveries.push(() => void this.#processAfter(0, request, run).catch(() => undefined));
      return process.receive(this.#after(latency, () => Promise.reject(apiErrorForFault('unsent', description))));
    }
    switch (fault) {
      case 'unsent':
      case 'conflict':
      case 'expired':
      case 'forbidden':
      case 'invalid':
      case 'throttled':
      case 'broken':
      case 'unavailable':
        return process.receive(this.#after(latency, () => Promise.reject(apiErrorForFault(fault, description))));
      case 'unanswered':
        await this.#processAfter(latency, request, run).catch(() => undefined);
        return process.receive(Promise.reject(new ApiError('Network', `${description}: the connection was reset`)));
      case 'late':
        void this.#processAfter(2_000, request, run).catch(() => undefined);
        return process.receive(Promise.reject(new ApiError('Network', `${description}: the connection was reset`)));
      case 'very late':
        void this.#processAfter(33_000, request, run).catch(() => undefined);
        return process.receive(
          this.#after(30_000, () => Promise.reject(new ApiError('Timeout', `${description}: no answer in time`))),
        );
      case 'slow': {
        const response = this.#processAfter(latency, request, run);
        response.catch(() => undefined);
        return process.receive(this.#after(5_000, () => response));
      }
      case 'crash before':
        process.kill();
        return process.receive(Promise.reject(new Error('it is dead')));
      case 'crash after': {
        const response = this.#processAfter(latency, request, run);
        const die = (): void => process.kill();
        response.then(die, die);
        return process.receive(response);
      }
      case 'pause before': {
        process.pause(pauseMs);
        return process.receive(this.#processAfter(pauseMs + latency, request, run));
      }
      case 'pause after':
        process.pause(pauseMs);
        return process.receive(this.#processAfter(latency, request, run));
      case undefined:
        return process.receive(this.#processAfter(latency, request, run));
    }
  }

  /** The server takes it after `ms`: the effect is there at that instant, whoever still waits for the answer. */
  #processAfter<T>(ms: number, request: SimulatedRequest, run: () => Promise<T>): Promise<T> {
    this.pending += 1;
    const { epoch } = this;
    return this.#after(ms, () => {
      this.pending -= 1;
      if (this.epoch !== epoch) {
        return Promise.reject(new ApiError('Network', `${describeRequest(request)}: the server was started anew`));
      }
      const before = this.#store.version;
      this.currentRequest = request;
      // The sandbox does all of it before it returns its promise.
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
