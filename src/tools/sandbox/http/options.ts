import type { DeleteOptions, ListOptions } from '../../../kube/client.ts';
import type { JsonObject } from '../json.ts';
import { badRequestError, type StatusCause, internalServerError, invalidOptionsError } from '../status-errors.ts';
import type { FieldValidation } from '../schema/custom-resource.ts';
import { omitUndefined } from '../../../kube/object.ts';

/** The parsed query parameters of a create, update or patch request. */
export interface WriteParameters {
  readonly manager: string | undefined;
  readonly dryRun: boolean;
  readonly force: boolean;
  readonly fieldValidation: FieldValidation;
}

/** Parses and validates the query parameters of a write. `isApply` is true for a server-side apply patch. */
export function parseWriteParameters(
  query: URLSearchParams,
  options: WriteOptionsKind,
  isApply = false,
): WriteParameters {
  const dryRun = query.getAll('dryRun').filter((value) => value !== '');
  const validation = query.get('fieldValidation') ?? '';
  const manager = query.get('fieldManager') ?? '';
  const causes: StatusCause[] = [...dryRunErrors(dryRun)];
  if (isApply && manager === '') {
    causes.push({ field: 'fieldManager', message: 'Required value: is required for apply patch' });
  } else if (!isApply && isTrueQueryValue(query.get('force'))) {
    causes.push({ field: 'force', message: 'Forbidden: may not be specified for non-apply patch' });
  }
  if (Buffer.byteLength(manager) > 128) {
    causes.push({ field: 'fieldManager', message: 'Too long: may not be more than 128 bytes' });
  }
  if (!['', 'Ignore', 'Strict', 'Warn'].includes(validation)) {
    causes.push({ field: 'fieldValidation', message: unsupportedValue(validation, ['', 'Ignore', 'Strict', 'Warn']) });
  }
  if (causes.length > 0) throw invalidOptionsError(options, causes);
  return {
    manager: manager === '' ? undefined : manager,
    dryRun: dryRun.length > 0,
    force: isTrueQueryValue(query.get('force')),
    fieldValidation: validation === '' ? 'Warn' : (validation as FieldValidation),
  };
}

export type WriteOptionsKind = 'CreateOptions' | 'UpdateOptions' | 'PatchOptions';

export interface DeleteParameters extends DeleteOptions {
  readonly graceSeconds?: number;
  readonly dryRun: boolean;
}

/** Parses and validates DeleteOptions from the request body, falling back to the query parameters. */
export function parseDeleteParameters(body: JsonObject, query: URLSearchParams): DeleteParameters {
  const policy = body['propagationPolicy'] ?? query.get('propagationPolicy') ?? undefined;
  const grace = body['gracePeriodSeconds'] ?? parseIntegerParameter(query, 'gracePeriodSeconds');
  const { dryRun = query.getAll('dryRun'), orphanDependents } = body;
  const causes: StatusCause[] = [];
  if (orphanDependents !== undefined && policy !== undefined) {
    const message = `Invalid value: ${JSON.stringify(policy)}: orphanDependents and deletionPropagation cannot be both set`;
    causes.push({ field: 'propagationPolicy', message });
  } else if (policy !== undefined && !PROPAGATION_POLICIES.includes(String(policy))) {
    causes.push({
      field: 'propagationPolicy',
      message: unsupportedValue(String(policy), [...PROPAGATION_POLICIES, 'nil']),
    });
  }
  causes.push(...dryRunErrors(dryRun as string[]));
  if (causes.length > 0) throw invalidOptionsError('DeleteOptions', causes);
  const propagationPolicy = orphanDependents === true ? 'Orphan' : policy;
  return {
    ...(propagationPolicy === undefined ? {} : { propagationPolicy: propagationPolicy as 'Background' }),
    ...(grace === undefined ? {} : { graceSeconds: Number(grace) }),
    ...(body['preconditions'] === undefined ? {} : { preconditions: body['preconditions'] as object }),
    dryRun: (dryRun as string[]).includes('All'),
  };
}

/** The resourceVersion and pagination parameters of a list or watch request. */
export interface ListParameters {
  readonly limit: number;
  readonly continue: string | undefined;
  /** The resourceVersion that the client requested, or undefined for the latest version. */
  readonly resourceVersion: string | undefined;
  /** True if the list must show the state at exactly `resourceVersion`. */
  readonly isExact: boolean;
  readonly sendInitialEvents: boolean | undefined;
}

export function parseListParameters(query: URLSearchParams, isWatch: boolean): ListParameters {
  const queryValue = (name: string): string | undefined => query.get(name) || undefined;
  const resourceVersion = queryValue('resourceVersion');
  const match = queryValue('resourceVersionMatch');
  const continueToken = queryValue('continue');
  const initialEvents = queryValue('sendInitialEvents');
  const limit = parseIntegerParameter(query, 'limit') ?? 0;
  const messages = isWatch
    ? watchOptionErrors({ match, continueToken, initialEvents })
    : initialEvents !== undefined
      ? ['sendInitialEvents is forbidden for list'].map((reason) => `Forbidden: ${reason}`)
      : versionMatchErrors({ match, continueToken, resourceVersion });
  if (messages.length > 0) {
    throw invalidOptionsError(
      'ListOptions',
      messages.map((message) => ({ field: 'resourceVersionMatch', message })),
    );
  }
  if (resourceVersion !== undefined) {
    if (!isWatch && continueToken !== undefined && resourceVersion !== '0') {
      throw badRequestError('specifying resource version is not allowed when using continue');
    }
    validateResourceVersion(resourceVersion, isWatch);
  }
  return {
    limit: Math.max(limit, 0),
    continue: continueToken,
    resourceVersion,
    isExact: match === 'Exact',
    sendInitialEvents: initialEvents === undefined ? undefined : isTrueQueryValue(initialEvents),
  };
}

/**
 * Throws if the resourceVersion is not an unsigned integer. The error is a 500 if `isInternalError` is true (for get
 * and watch), and a 400 otherwise (for list).
 */
export function validateResourceVersion(version: string, isInternalError: boolean): void {
  if (/^\d+$/.test(version)) return;
  const quoted = JSON.stringify(version);
  const reason = `resourceVersion: Invalid value: ${quoted}: strconv.ParseUint: parsing ${quoted}: invalid syntax`;
  throw isInternalError ? internalServerError(reason) : badRequestError(`invalid resource version: ${reason}`);
}

export function isTrueQueryValue(value: string | null): boolean {
  return value === 'true' || value === '1';
}

interface ListQuery {
  readonly match: string | undefined;
  readonly continueToken: string | undefined;
}

function watchOptionErrors({
  match,
  continueToken,
  initialEvents,
}: ListQuery & { readonly initialEvents: string | undefined }): string[] {
  if (continueToken !== undefined) return ['Forbidden: resourceVersionMatch is forbidden when continue is provided'];
  if (initialEvents === undefined) {
    const reason = 'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided';
    return match === undefined ? [] : [`Forbidden: ${reason}`];
  }
  if (match === 'NotOlderThan') return [];
  const requirement = 'Forbidden: sendInitialEvents requires setting resourceVersionMatch to NotOlderThan';
  return match === undefined ? [requirement] : [requirement, unsupportedValue(match, ['NotOlderThan'])];
}

function versionMatchErrors(listQuery: ListQuery & { readonly resourceVersion: string | undefined }): string[] {
  const { match, continueToken, resourceVersion } = listQuery;
  if (match === undefined) return [];
  const errors: string[] = [];
  if (continueToken !== undefined)
    errors.push('Forbidden: resourceVersionMatch is forbidden when continue is provided');
  if (resourceVersion === undefined) {
    errors.push('Forbidden: resourceVersionMatch is forbidden unless resourceVersion is provided');
  }
  if (!['Exact', 'NotOlderThan'].includes(match)) {
    errors.push(unsupportedValue(match, ['Exact', 'NotOlderThan', '']));
  } else if (match === 'Exact' && resourceVersion === '0') {
    errors.push('Forbidden: resourceVersionMatch "exact" is forbidden for resourceVersion "0"');
  }
  return errors;
}

const PROPAGATION_POLICIES = ['Foreground', 'Background', 'Orphan'];

function dryRunErrors(values: readonly string[]): StatusCause[] {
  if (values.every((value) => value === 'All')) return [];
  return [{ field: 'dryRun', message: `Unsupported value: ${JSON.stringify(values)}: supported values: "All"` }];
}

function unsupportedValue(value: string, supported: readonly string[]): string {
  const list = supported.map((item) => JSON.stringify(item)).join(', ');
  return `Unsupported value: ${JSON.stringify(value)}: supported values: ${list}`;
}

function parseIntegerParameter(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null || text === '') return undefined;
  if (!/^[-+]?\d+$/.test(text))
    throw badRequestError(`strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`);
  return Number(text);
}

/** Returns the namespace and the selectors of a list or watch request. */
export function parseSelection(query: URLSearchParams, namespace: string | undefined): ListOptions {
  return omitUndefined({
    namespace,
    labelSelector: query.get('labelSelector') || undefined,
    fieldSelector: query.get('fieldSelector') || undefined,
  });
}
