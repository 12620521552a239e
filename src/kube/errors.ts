import type { KubeObject } from './object.ts';

/**
 * What an API request can fail with, as one class with a closed set of reasons.
 * The message never holds a request or response body: bodies can hold Secrets.
 */
export type ApiErrorReason =
  | 'NotFound'
  | 'AlreadyExists'
  | 'Conflict'
  | 'Expired'
  | 'Invalid'
  | 'BadRequest'
  | 'Forbidden'
  | 'Unauthorized'
  | 'TooManyRequests'
  | 'ServerError'
  | 'Timeout'
  | 'Network'
  | 'Unsupported';

/** One of `details.causes` of a Status. */
export interface ApiErrorCause {
  readonly field: string;
  readonly message: string;
  /** `FieldValueInvalid`, `NamespaceTerminating`… */
  readonly reason?: string;
}

export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly reason: ApiErrorReason;
  /** HTTP status; 0 where no answer came. */
  readonly code: number;
  /** From Retry-After, in milliseconds. */
  readonly retryAfterMs: number | undefined;
  /** `details.causes` of the Status: which field is wrong and why. */
  readonly causes: readonly ApiErrorCause[];

  constructor(
    reason: ApiErrorReason,
    message: string,
    options: {
      code?: number;
      retryAfterMs?: number;
      causes?: readonly ApiErrorCause[];
      cause?: unknown;
    } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.reason = reason;
    this.code = options.code ?? 0;
    this.retryAfterMs = options.retryAfterMs;
    this.causes = options.causes ?? [];
  }
}

export function isApiError(error: unknown, ...reasons: ApiErrorReason[]): error is ApiError {
  return error instanceof ApiError && (reasons.length === 0 || reasons.includes(error.reason));
}

/** Refused because the namespace is being deleted: nothing new is let into it, whoever asks and however often. */
export function isNamespaceTerminatingError(error: unknown): boolean {
  return isApiError(error, 'Forbidden') && error.causes.some(({ reason }) => reason === 'NamespaceTerminating');
}

/** Trying again cannot help until somebody changes something; the message says what. */
export class TerminalError extends Error {
  override readonly name = 'TerminalError';
}

/** An object of somebody else's has the name; the message says whose, and what to do. */
export class NameConflictError extends TerminalError {
  readonly object: KubeObject;

  constructor(message: string, object: KubeObject, options?: { cause?: unknown }) {
    super(message, options);
    this.object = object;
  }
}

/**
 * How the reconcile loop treats a failure:
 * transient: back off and try again; conflict: look again at once, our view was old;
 * terminal: say so in the status and wait for a change; dependency: wait for the watch.
 */
export type ErrorClass = 'transient' | 'conflict' | 'terminal';

export function classifyError(error: unknown): ErrorClass {
  if (error instanceof TerminalError) return 'terminal';
  if (!(error instanceof ApiError)) return 'transient';
  switch (error.reason) {
    case 'Conflict':
    case 'AlreadyExists':
    case 'NotFound':
      return 'conflict';
    case 'Invalid':
    case 'BadRequest':
    case 'Unsupported':
      return 'terminal';
    case 'Expired':
    case 'Forbidden':
    case 'Unauthorized':
    case 'TooManyRequests':
    case 'ServerError':
    case 'Timeout':
    case 'Network':
      return 'transient';
  }
}
