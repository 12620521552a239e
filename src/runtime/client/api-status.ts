import { ApiError, type ApiErrorReason } from '../../kube/errors.ts';

/** Describes the request that an API error refers to. */
export interface RequestSubject {
  /** The verb, resource and object, for example `get deployments.apps default/server`. */
  readonly description: string;
  /**
   * True if the request is for a Secret. The server's error message must then be left out of the `ApiError`, because it
   * may quote the Secret's data.
   */
  readonly isSecret: boolean;
}

/** The fields of metav1.Status that the client reads. */
export interface KubeStatus {
  readonly message?: string;
  readonly reason?: string;
  readonly code?: number;
  readonly details?: {
    readonly retryAfterSeconds?: number;
    readonly causes?: readonly { readonly field?: string; readonly message?: string; readonly reason?: string }[];
  };
}

/** Converts the body of a failed request, or the object of an ERROR watch event, to an `ApiError`. */
export function apiErrorFromStatus(
  subject: RequestSubject,
  code: number,
  body: unknown,
  retryAfter?: string,
): ApiError {
  const status: KubeStatus = isKubeStatus(body) ? body : {};
  const seconds = status.details?.retryAfterSeconds ?? Number(retryAfter ?? Number.NaN);
  const causes = (status.details?.causes ?? []).map(({ field, message, reason }) => ({
    field: field ?? '',
    message: subject.isSecret
      ? 'the error details are omitted because they could reveal the contents of a Secret'
      : (message ?? ''),
    // Keep the reason even for a Secret. It is an enum value, so it cannot reveal Secret data.
    ...(reason === undefined ? {} : { reason }),
  }));
  return new ApiError(reasonOf(code, status.reason), messageOf(subject, code, status, causes), {
    code,
    causes,
    ...(seconds >= 0 && { retryAfterMs: seconds * 1_000 }),
  });
}

export function isKubeStatus(body: unknown): body is KubeStatus {
  return typeof body === 'object' && body !== null && 'kind' in body && body.kind === 'Status';
}

/**
 * Matches the name of the rejecting quota, webhook or policy in an error message. The API server generates the matched
 * text, so it contains no object data. The pattern also keeps the command that enables a namespace.
 */
const safeMessagePattern =
  /exceeded quota: [-\w., :=/]+|failed calling webhook "[-\w.]+"|admission webhook "[-\w.]+" denied the request|ValidatingAdmissionPolicy '[-\w.]+' with binding '[-\w.]+' denied request(?:: the namespace is not enabled[\w., ]+: kubectl label [-\w./ ]+=true)?/;

/** Limits the message length, because some errors quote the entire object. */
const MAX_MESSAGE_LENGTH = 2_000;

function messageOf(
  subject: RequestSubject,
  code: number,
  status: KubeStatus,
  causes: readonly { field: string }[],
): string {
  if (subject.isSecret) {
    const fields = causes.map((cause) => cause.field).filter((field) => field !== '');
    const safeParts = [fields.join(', '), safeMessagePattern.exec(status.message ?? '')?.[0] ?? ''].filter(
      (text) => text !== '',
    );
    return `${subject.description}: ${code} ${status.reason ?? ''} ${safeParts.join('; ')}`.trim();
  }
  const message = status.message ?? `the API server returned HTTP status ${code}`;
  return `${subject.description}: ${message.length > MAX_MESSAGE_LENGTH ? `${message.slice(0, MAX_MESSAGE_LENGTH)}…` : message}`;
}

const reasonsByCode: Readonly<Record<number, ApiErrorReason>> = {
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'NotFound',
  405: 'Unsupported',
  406: 'Unsupported',
  408: 'Timeout',
  409: 'Conflict',
  410: 'Expired',
  415: 'Unsupported',
  422: 'Invalid',
  429: 'TooManyRequests',
  501: 'Unsupported',
  504: 'Timeout',
};

function reasonOf(code: number, reason: string | undefined): ApiErrorReason {
  if (code === 409 && reason === 'AlreadyExists') return reason;
  return reasonsByCode[code] ?? (code >= 400 && code < 500 ? 'BadRequest' : 'ServerError');
}
