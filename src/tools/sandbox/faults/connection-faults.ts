/**
 * The faults between the operator and the API server. Each one affects a single request or watch event, so it needs no
 * repair. The sandbox's HTTP server and the simulation's network apply the `effect`.
 */

import { ApiError, type ApiErrorReason } from '../../../kube/errors.ts';

export type RequestType = 'get' | 'list' | 'watch' | 'write';

/** An error of the API server or, without a `code`, of the connection. */
export interface RequestFailure {
  readonly reason: ApiErrorReason;
  readonly message: string;
  readonly code?: number;
  readonly retryAfterMs?: number;
}

export type RequestEffect =
  /** The request has no effect, and the operator receives the failure. */
  | { readonly type: 'reject'; readonly failure: RequestFailure }
  /** The request takes effect, by default at the usual time, but the operator receives the failure. */
  | { readonly type: 'lose response'; readonly failure: RequestFailure; readonly executesAfterMs?: number }
  | { readonly type: 'delay response'; readonly ms: number }
  /** The process crashes, or pauses for longer than its lease, before the request leaves or after it has left. */
  | { readonly type: 'crash' | 'pause'; readonly when: 'before' | 'after' };

/** A watch never reorders events, and it loses them only by closing. */
export type WatchEventEffect =
  | { readonly type: 'disconnect' | 'expire' | 'silence' | 'repeat' | 'crash' }
  | { readonly type: 'delay'; readonly ms: number };

export interface RequestFault {
  readonly appliesTo: 'request';
  /** The requests for which a real API server or network can produce the fault. */
  readonly requests: readonly RequestType[];
  readonly description: string;
  readonly effect: RequestEffect;
}

export interface WatchEventFault {
  readonly appliesTo: 'watch event';
  readonly description: string;
  readonly effect: WatchEventEffect;
}

const allRequests: readonly RequestType[] = ['get', 'list', 'watch', 'write'];
const exceptWatches: readonly RequestType[] = ['get', 'list', 'write'];

/** The failures that also occur without a fault, or in several faults. */
export const requestFailures = {
  refused: { reason: 'Network', message: 'the connection was refused' },
  reset: { reason: 'Network', message: 'the connection was reset' },
  timeout: { reason: 'Timeout', message: 'the request timed out' },
  forbidden: { reason: 'Forbidden', code: 403, message: 'not allowed at the moment' },
  expired: { reason: 'Expired', code: 410, message: 'the version is too old' },
} as const satisfies Record<string, RequestFailure>;

const { refused, reset, timeout, forbidden, expired } = requestFailures;

export function toApiError({ reason, message, ...options }: RequestFailure, request: string): ApiError {
  return new ApiError(reason, `${request}: ${message}`, options);
}

function requestFault(requests: readonly RequestType[], description: string, effect: RequestEffect): RequestFault {
  return { appliesTo: 'request', requests, description, effect };
}

function rejection(requests: readonly RequestType[], description: string, failure: RequestFailure): RequestFault {
  return requestFault(requests, description, { type: 'reject', failure });
}

function watchFault(description: string, effect: WatchEventEffect): WatchEventFault {
  return { appliesTo: 'watch event', description, effect };
}

export const requestFaults = {
  'api-refused': rejection(allRequests, 'A request of the operator never reaches the API server', refused),
  'api-403': rejection(allRequests, 'A request of the operator fails with 403 Forbidden', forbidden),
  'api-409': rejection(['write'], 'A write of the operator fails with 409 Conflict', {
    reason: 'Conflict',
    code: 409,
    message: 'the object has been modified',
  }),
  'api-expired': rejection(['list', 'watch'], 'A list or watch of the operator fails with 410 Gone', expired),
  'api-422': rejection(['write'], 'A write of the operator fails with 422 Unprocessable Entity', {
    reason: 'Invalid',
    code: 422,
    message: 'an admission webhook denied the request',
  }),
  'api-429': rejection(allRequests, 'A request of the operator fails with 429 Too Many Requests', {
    reason: 'TooManyRequests',
    code: 429,
    message: 'too many requests',
    retryAfterMs: 1000,
  }),
  'api-500': rejection(allRequests, 'A request of the operator fails with 500 Internal Server Error', {
    reason: 'ServerError',
    code: 500,
    message: 'internal error',
  }),
  'api-503': rejection(allRequests, 'A request of the operator fails with 503 Service Unavailable', {
    reason: 'ServerError',
    code: 503,
    message: 'the server is not ready',
  }),
  'api-timeout-before': rejection(allRequests, 'A request of the operator times out without taking effect', timeout),
  'api-timeout-after': requestFault(exceptWatches, 'A request of the operator takes effect but gets no response', {
    type: 'lose response',
    failure: timeout,
  }),
  'api-timeout-late': requestFault(['write'], 'A write of the operator times out, and takes effect 3 seconds later', {
    type: 'lose response',
    failure: timeout,
    executesAfterMs: 33_000,
  }),
  'api-reset-after': requestFault(['write'], 'A write of the operator takes effect, and then its connection resets', {
    type: 'lose response',
    failure: reset,
  }),
  'api-reset-late': requestFault(['write'], 'The connection of a write resets, and it takes effect 2 seconds later', {
    type: 'lose response',
    failure: reset,
    executesAfterMs: 2_000,
  }),
  'api-slow': requestFault(exceptWatches, 'A request takes effect immediately, but its response takes 5 seconds', {
    type: 'delay response',
    ms: 5_000,
  }),
  'operator-crash-before': requestFault(allRequests, 'The operator crashes before it sends a request', {
    type: 'crash',
    when: 'before',
  }),
  'operator-crash-after': requestFault(exceptWatches, 'A request takes effect, and then the operator crashes', {
    type: 'crash',
    when: 'after',
  }),
  'operator-pause-before': requestFault(allRequests, 'The operator loses its lease before a request leaves', {
    type: 'pause',
    when: 'before',
  }),
  'operator-pause-after': requestFault(allRequests, 'The operator loses its lease before a response arrives', {
    type: 'pause',
    when: 'after',
  }),
};

export const watchEventFaults = {
  'watch-drop': watchFault('A watch of the operator is disconnected, and can resume', { type: 'disconnect' }),
  'watch-expire': watchFault('A watch of the operator closes, and cannot resume without a new list', {
    type: 'expire',
  }),
  'watch-delay': watchFault('An event and all later events arrive 3 seconds late', { type: 'delay', ms: 3_000 }),
  'watch-repeat': watchFault('A watch of the operator delivers an event twice', { type: 'repeat' }),
  'watch-stop': watchFault('A watch of the operator stays open but delivers no more events', { type: 'silence' }),
  'operator-crash-on-event': watchFault('The operator crashes when an event arrives', { type: 'crash' }),
};

export type RequestFaultName = keyof typeof requestFaults;
export type WatchEventFaultName = keyof typeof watchEventFaults;
