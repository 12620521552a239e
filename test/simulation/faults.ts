import { ApiError } from '../../src/kube/errors.ts';
import type { ResourceType } from '../../src/kube/object.ts';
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

/** A fault that can be injected into one API request. */
export type RequestFault =
  /** The connection fails, so the request never reaches the server. */
  | 'unsent'
  /**
   * The faults from `conflict` to `unavailable` make the server return an error response. The request has no effect.
   */
  | 'conflict'
  | 'expired'
  | 'forbidden'
  | 'invalid'
  | 'throttled'
  | 'broken'
  | 'unavailable'
  /** The request takes effect, but the response is lost. */
  | 'unanswered'
  /**
   * The connection resets (`late`) or times out after 30 s (`very late`). The server processes the request afterwards.
   */
  | 'late'
  | 'very late'
  /** The request takes effect immediately, but the response takes 5 s. */
  | 'slow'
  /**
   * The process crashes during a request. With `crash before`, the request is never sent. With `crash after`, the
   * request takes effect but the response never arrives.
   */
  | 'crash before'
  | 'crash after'
  /** The process pauses for longer than its lease, either before the request leaves or before the response arrives. */
  | 'pause before'
  | 'pause after';

/**
 * A fault that can be injected when a watch event is delivered. A watch never reorders events, and it loses them only
 * by closing.
 */
export type WatchEventFault =
  /** The connection resets. The watch can resume from its last resourceVersion. */
  | 'cut'
  /** The watch closes and the server compacts its history. Resuming fails with HTTP 410, which forces a relist. */
  | 'lost'
  /** This event and all later events arrive 3 s late. */
  | 'delayed'
  | 'duplicated'
  /** The connection stays open but delivers no more events until the client aborts it. */
  | 'silent'
  | 'crash';

export const watchEventFaults: readonly WatchEventFault[] = ['cut', 'lost', 'delayed', 'duplicated', 'silent', 'crash'];

/** Returns the faults that apply to the request's verb. A real API server or network can produce each of them. */
export function requestFaultsFor({ verb }: Pick<SimulatedRequest, 'verb'>): readonly RequestFault[] {
  const commonFaults: readonly RequestFault[] = [
    'unsent',
    'forbidden',
    'throttled',
    'broken',
    'unavailable',
    'crash before',
  ];
  switch (verb) {
    case 'watch':
      return [...commonFaults, 'expired'];
    case 'list':
      return [...commonFaults, 'expired', 'slow', 'crash after'];
    case 'get':
      return [...commonFaults, 'slow', 'crash after'];
    case 'create':
    case 'apply':
    case 'replace':
    case 'mergePatch':
    case 'delete':
      return [...commonFaults, 'conflict', 'invalid', 'slow', 'unanswered', 'late', 'very late', 'crash after'];
  }
}

/**
 * The faults that pause the operator process. They are useful only in runs with a standby process, which can become the
 * leader during the pause.
 */
export const processPauseFaults: readonly RequestFault[] = ['pause before', 'pause after'];

/** A request fault that returns an error and has no effect on the server. */
export type RejectionFault =
  'unsent' | 'conflict' | 'expired' | 'forbidden' | 'invalid' | 'throttled' | 'broken' | 'unavailable';

export function apiErrorForFault(fault: RejectionFault, description: string): ApiError {
  switch (fault) {
    case 'unsent':
      return new ApiError('Network', `${description}: the connection was refused`);
    case 'conflict':
      return new ApiError('Conflict', `${description}: the object has been modified`, { code: 409 });
    case 'expired':
      return new ApiError('Expired', `${description}: the version is too old`, { code: 410 });
    case 'forbidden':
      return new ApiError('Forbidden', `${description}: not allowed at the moment`, { code: 403 });
    case 'invalid':
      return new ApiError('Invalid', `${description}: an admission webhook denied the request`, { code: 422 });
    case 'throttled':
      return new ApiError('TooManyRequests', `${description}: too many requests`, { code: 429, retryAfterMs: 1000 });
    case 'broken':
      return new ApiError('ServerError', `${description}: internal error`, { code: 500 });
    case 'unavailable':
      return new ApiError('ServerError', `${description}: the server is not ready`, { code: 503 });
  }
}
