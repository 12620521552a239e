import type { KubeObject } from './object.ts';

/** The reasons for which a Kubernetes API request can fail. */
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

/** An entry of `details.causes` in a Kubernetes Status response. */
export interface ApiErrorCause {
  readonly field: string;
  readonly message: string;
  /** The machine-readable type of the cause, such as `FieldValueInvalid` or `NamespaceTerminating`. */
  readonly reason?: string;
}

/**
 * A failed Kubernetes API request. The message never includes a request or response body, because bodies can contain
 * Secrets.
 */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly reason: ApiErrorReason;
  /** The HTTP status code, or 0 if no response was received. */
  readonly code: number;
  /** The value of the Retry-After header, in milliseconds. */
  readonly retryAfterMs: number | undefined;
  /** The `details.causes` of the Status response, which list the invalid fields. */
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

/** Returns true if `error` is an `ApiError` with one of the given reasons, or with any reason if none is given. */
export function isApiError(error: unknown, ...reasons: ApiErrorReason[]): error is ApiError {
  return error instanceof ApiError && (reasons.length === 0 || reasons.includes(error.reason));
}

/** Resolves to the result of `request`, or to undefined if it fails with one of the given reasons. */
export async function ignoreApiError<T>(
  request: Promise<T>,
  ...reasons: [ApiErrorReason, ...ApiErrorReason[]]
): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isApiError(error, ...reasons)) return undefined;
    throw error;
  }
}

/** Returns true if a request was rejected because its namespace is terminating. Retrying cannot succeed. */
export function isNamespaceTerminatingError(error: unknown): boolean {
  return isApiError(error, 'Forbidden') && error.causes.some(({ reason }) => reason === 'NamespaceTerminating');
}

/** An error that retrying cannot fix. The message describes the change that the user must make. */
export class TerminalError extends Error {
  override readonly name = 'TerminalError';
}

/**
 * Thrown when the operator cannot create an object, because a foreign object has the same name. The message identifies
 * that object's owner and explains how to resolve the conflict.
 */
export class NameConflictError extends TerminalError {
  readonly object: KubeObject;

  constructor(message: string, object: KubeObject, options?: { cause?: unknown }) {
    super(message, options);
    this.object = object;
  }
}

/**
 * Determines how the reconcile loop handles a failure. A `transient` error is retried with backoff. A `conflict` means
 * that the cache was stale, and is retried immediately. A `terminal` error is reported in the status and is not retried
 * until something changes.
 */
export type ErrorClass = 'transient' | 'conflict' | 'terminal';

/** Classifies an error for the reconcile loop. Unknown errors are transient. */
export function classifyError(error: unknown): ErrorClass {
  if (error instanceof TerminalError) return 'terminal';
  if (isApiError(error, 'Conflict', 'AlreadyExists', 'NotFound')) return 'conflict';
  return isApiError(error, 'Invalid', 'BadRequest', 'Unsupported') ? 'terminal' : 'transient';
}
