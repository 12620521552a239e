import { ApiError, type ApiErrorReason } from '../../kube/errors.ts';
import type { ResourceType } from '../../kube/object.ts';

/** An entry of `details.causes` in a Kubernetes Status. */
export interface StatusCause {
  readonly field: string;
  readonly message: string;
  /** The machine-readable reason, such as `FieldValueInvalid`. If omitted, it is derived from the message. */
  readonly reason?: string;
}

/** The `details` field of a Kubernetes Status. */
export interface StatusDetails {
  readonly name?: string;
  readonly group?: string;
  readonly kind?: string;
  readonly uid?: string;
  /** The individual causes of the error. A cause that does not refer to a field has no `field`. */
  readonly causes?: readonly (StatusCause | Omit<StatusCause, 'field'>)[];
  readonly retryAfterSeconds?: number;
}

/** An API server error that carries the fields needed to build a Kubernetes Status response. */
export class StatusError extends ApiError {
  readonly details: StatusDetails | undefined;
  /** Overrides the `reason` in the Status response. By default, the response derives it from this error's `reason`. */
  readonly statusReason: string | undefined;

  constructor(reason: ApiErrorReason, message: string, code: number, details?: StatusDetails, statusReason?: string) {
    super(reason, message, {
      code,
      causes: (details?.causes ?? []).map((cause) => ({ field: '', ...cause })),
      ...(details?.retryAfterSeconds === undefined ? {} : { retryAfterMs: details.retryAfterSeconds * 1000 }),
    });
    this.details = details;
    this.statusReason = statusReason;
  }
}

/**
 * The error for a request body that cannot be decoded. Either a value has the wrong type, or strict validation found an
 * unknown field.
 */
export class DecodeError extends StatusError {
  /** The description of the decoding problem alone. The full error message adds a prefix that names the kind. */
  readonly detail: string;

  constructor({ kind, version }: ResourceType, detail: string, received = { kind, version }) {
    super(
      'BadRequest',
      `${received.kind} in version "${received.version}" cannot be handled as a ${kind}: ${detail}`,
      400,
    );
    this.detail = detail;
  }
}

/**
 * Returns a 422 error for one invalid field. `message` starts with the API server's prefix, such as `Required value:`
 * or `Invalid value:`.
 */
export function invalidFieldError(type: ResourceType, name: string, field: string, message: string): StatusError {
  return invalidFieldsError(type, name, [{ field, message }]);
}

/**
 * Returns a 422 error for several invalid fields. The Status details list all `causes`. The message lists only the
 * causes in `inMessage`.
 */
export function invalidFieldsError(
  type: ResourceType,
  name: string,
  causes: readonly StatusCause[],
  inMessage = causes,
): StatusError {
  const messages = inMessage.map(({ field, message }) => `${field}: ${message}`);
  const summary = messages.length === 1 ? messages[0] : `[${messages.join(', ')}]`;
  const groupKind = type.group === '' ? type.kind : `${type.kind}.${type.group}`;
  const causesWithReason = causes.map((cause) => ({ reason: causeReason(cause.message), ...cause }));
  return new StatusError('Invalid', `${groupKind} "${name}" is invalid: ${summary}`, 422, {
    ...(name === '' ? {} : { name }),
    ...groupField(type.group),
    ...(type.kind === '' ? {} : { kind: type.kind }),
    causes: causesWithReason,
  });
}

export function notFoundError(resource: string, name: string): StatusError {
  return new StatusError('NotFound', `${resource} "${name}" not found`, 404, detailsOf(resource, name));
}

/** Returns the 404 error for an unknown resource type or subresource. */
export function resourceNotServedError(): StatusError {
  return new StatusError('NotFound', 'the server could not find the requested resource', 404, {});
}

export function alreadyExistsError(resource: string, name: string, isDeleting: boolean): StatusError {
  const prefix = isDeleting ? 'object is being deleted: ' : '';
  return new StatusError(
    'AlreadyExists',
    `${prefix}${resource} "${name}" already exists`,
    409,
    detailsOf(resource, name),
  );
}

export function conflictError(resource: string, name: string, detail: string): StatusError {
  const message = `Operation cannot be fulfilled on ${resource} "${name}": ${detail}`;
  return new StatusError('Conflict', message, 409, detailsOf(resource, name));
}

export function forbiddenError(resource: string, name: string, detail: string): StatusError {
  return new StatusError('Forbidden', `${resource} "${name}" is forbidden: ${detail}`, 403, detailsOf(resource, name));
}

/**
 * Returns a 422 error for invalid request parameters. `options` is the options kind, such as `CreateOptions` or
 * `ListOptions`.
 */
export function invalidOptionsError(options: string, causes: readonly StatusCause[]): StatusError {
  return invalidFieldsError({ ...OPTIONS_TYPE, kind: options }, '', causes);
}

const OPTIONS_TYPE: ResourceType = { group: 'meta.k8s.io', version: 'v1', kind: '', plural: '', namespaced: false };

/** Returns the 422 error for a patch whose result cannot be decoded. */
export function invalidPatchError(patched: unknown, { detail }: DecodeError): StatusError {
  const message = `Invalid value: ${JSON.stringify(JSON.stringify(patched))}: ${detail}`;
  return invalidFieldsError({ ...OPTIONS_TYPE, group: '' }, '', [{ field: 'patch', message }]);
}

export function methodNotAllowedError(
  message = 'the server does not allow this method on the requested resource',
): StatusError {
  return new StatusError('Unsupported', message, 405, {}, 'MethodNotAllowed');
}

/** Returns a 500 error with only a message, which is how the real API server reports unexpected errors. */
export function internalServerError(message: string): StatusError {
  return new StatusError('ServerError', message, 500, undefined, '');
}

/** Returns the error for creating an object in a terminating namespace. */
export function namespaceTerminatingError(resource: string, name: string, namespace: string): StatusError {
  const detail = `unable to create new content in namespace ${namespace} because it is being terminated`;
  const cause = {
    reason: 'NamespaceTerminating',
    message: `namespace ${namespace} is being terminated`,
    field: 'metadata.namespace',
  };
  const { message, details } = forbiddenError(resource, name, detail);
  return new StatusError('Forbidden', message, 403, { ...details, causes: [cause] });
}

export function badRequestError(message: string): StatusError {
  return new StatusError('BadRequest', message, 400);
}

/** Returns the 410 error for a compacted resource version. Watches and paginated lists can fail with this error. */
export function resourceVersionExpiredError(version: number, oldest: number): StatusError {
  return new StatusError('Expired', `too old resource version: ${version} (${oldest})`, 410);
}

/** Returns a 501 error for a feature that a real cluster supports but the sandbox does not emulate. */
export function notEmulatedError(feature: string): StatusError {
  return new StatusError('Unsupported', `the sandbox does not emulate ${feature}`, 501, undefined, 'NotImplemented');
}

/** Builds Status details from a qualified resource name such as `deployments.apps`. */
function detailsOf(resource: string, name: string): StatusDetails {
  const dot = resource.indexOf('.');
  if (dot < 0) return { name, kind: resource };
  return { name, ...groupField(resource.slice(dot + 1)), kind: resource.slice(0, dot) };
}

function groupField(group: string): { group?: string } {
  return group === '' ? {} : { group };
}

const CAUSE_REASONS: readonly (readonly [RegExp, string])[] = [
  [/^Required value/, 'FieldValueRequired'],
  [/^Forbidden/, 'FieldValueForbidden'],
  [/^Unsupported value/, 'FieldValueNotSupported'],
  [/^Duplicate value/, 'FieldValueDuplicate'],
  [/^Too long/, 'FieldValueTooLong'],
  [/^Too many/, 'FieldValueTooMany'],
  [/^Not found/, 'FieldValueNotFound'],
  [/^Invalid value: ".*": .* must be of type /, 'FieldValueTypeInvalid'],
];

function causeReason(message: string): string {
  return CAUSE_REASONS.find(([pattern]) => pattern.test(message))?.[1] ?? 'FieldValueInvalid';
}
