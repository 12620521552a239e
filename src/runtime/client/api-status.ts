import { ApiError, type ApiErrorReason } from '../../kube/errors.ts';

/** What an error is about. */
export interface RequestSubject {
  /** `get deployments.apps openstack/keystone-api`. */
  readonly description: string;
  /** Of a Secret: nothing that the server says about the contents may be repeated. */
  readonly isSecret: boolean;
}

/** metav1.Status, as far as we read it. */
export interface KubeStatus {
  readonly message?: string;
  readonly reason?: string;
  readonly code?: number;
  readonly details?: {
    readonly retryAfterSeconds?: number;
    readonly causes?: readonly { readonly field?: string; readonly message?: string; readonly reason?: string }[];
  };
}

/** Turns the body of a failed request, or the object of an ERROR event, into the error that it means. */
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
    message: subject.isSecret ? 'details are omitted because the object is a Secret' : (message ?? ''),
    // A word of a fixed set: it tells nothing of the contents.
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

/** Who did not let it in: this much of a sentence is the server's own, and tells nothing of the object's contents. */
const safeMessagePattern =
  /exceeded quota: [-\w., :=/]+|failed calling webhook "[-\w.]+"|admission webhook "[-\w.]+" denied the request|ValidatingAdmissionPolicy '[-\w.]+' with binding '[-\w.]+' denied request/;

/** Some servers answer with the whole object in words. */
const MAX_MESSAGE_LENGTH = 1_000;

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

function reasonOf(code: number, reason: string | undefined): ApiErrorReason {
  switch (code) {
    case 401:
      return 'Unauthorized';
    case 403:
      return 'Forbidden';
    case 404:
      return 'NotFound';
    case 405:
    case 406:
    case 415:
    case 501:
      return 'Unsupported';
    case 409:
      return reason === 'AlreadyExists' ? 'AlreadyExists' : 'Conflict';
    case 410:
      return 'Expired';
    case 422:
      return 'Invalid';
    case 429:
      return 'TooManyRequests';
    case 408:
    case 504:
      return 'Timeout';
    default:
      return code >= 400 && code < 500 ? 'BadRequest' : 'ServerError';
  }
}
