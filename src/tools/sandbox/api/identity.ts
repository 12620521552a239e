import {
  apiVersionOf,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
  qualifiedResourceName,
} from '../../../kube/object.ts';
import { isRecord } from '../json.ts';
import {
  badRequestError,
  conflictError,
  internalServerError,
  invalidFieldsError,
  type StatusError,
  DecodeError,
} from '../status-errors.ts';
import { fieldErrorsToApiError } from '../schema/field-error.ts';
import type { ServedResourceType } from '../store/registry.ts';

export function storageKeyFor(type: ResourceType, ref: ObjectRef): string {
  return type.namespaced ? `${ref.namespace ?? ''}/${ref.name}` : `/${ref.name}`;
}

export function objectRefOf(type: ResourceType, object: KubeObject): ObjectRef {
  const { name, namespace } = object.metadata;
  if (type.namespaced && !namespace) throw badRequestError(`the namespace of ${type.kind}/${name} is missing`);
  return namespace === undefined ? { name } : { name, namespace };
}

/** Throws if the object's `apiVersion` or `kind` does not match the request. */
export function assertTypeMatches(type: ResourceType, { apiVersion, kind }: KubeObject): void {
  if (apiVersion === apiVersionOf(type) && kind === type.kind) return;
  const [version = ''] = apiVersion.split('/').reverse();
  const targetGroup = type.group === '' ? 'core' : type.group.split('.')[0];
  throw new DecodeError(type, `converting (${version}.${kind}) to (${targetGroup}.${type.kind}): unknown conversion`, {
    kind,
    version: apiVersion,
  });
}

/**
 * Throws if a patch has a stale resourceVersion or changes the object's identity. The identity is the name, namespace,
 * type, UID and deletion timestamp.
 */
export function assertIdentityUnchanged(type: ResourceType, live: KubeObject, patched: KubeObject): void {
  const { name, namespace, uid, resourceVersion, deletionTimestamp } = patched.metadata;
  if (name !== live.metadata.name) {
    throw badRequestError(
      `the name of the object (${name}) does not match the name on the URL (${live.metadata.name})`,
    );
  }
  if (namespace !== live.metadata.namespace) throw badRequestError(NAMESPACE_MISMATCH_MESSAGE);
  assertTypeMatches(type, patched);
  assertResourceVersionMatches(type, live, resourceVersion);
  if (uid !== undefined && uid !== live.metadata.uid) throw immutableMetadataError(type, live, 'uid', uid);
  if (deletionTimestamp !== undefined && deletionTimestamp !== live.metadata.deletionTimestamp) {
    throw immutableMetadataError(type, live, 'deletionTimestamp', deletionTimestamp);
  }
}

/** Throws a Conflict error if `version` is set and differs from the live resourceVersion. */
export function assertResourceVersionMatches(type: ResourceType, live: KubeObject, version: string | undefined): void {
  if (version === undefined || version === '' || version === live.metadata.resourceVersion) return;
  if (!/^\d+$/.test(version))
    throw internalServerError(`strconv.ParseUint: parsing ${JSON.stringify(version)}: invalid syntax`);
  const detail = 'the object has been modified; please apply your changes to the latest version and try again';
  throw conflictError(qualifiedResourceName(type), live.metadata.name, detail);
}

/** Throws if the resource type requires a resourceVersion on updates and the object has none. */
export function assertHasResourceVersion(
  { type, requiresResourceVersion }: ServedResourceType,
  object: KubeObject,
): void {
  if (!requiresResourceVersion || (object.metadata.resourceVersion ?? '') !== '') return;
  const message = 'Invalid value: 0: must be specified for an update';
  // Use the plural resource name rather than the kind in this error, as the real API server does.
  const typeWithPluralAsKind = { ...type, kind: type.plural };
  throw invalidFieldsError(typeWithPluralAsKind, object.metadata.name, [
    { field: 'metadata.resourceVersion', message },
  ]);
}

/**
 * Returns the error for a change to an immutable metadata field. The error lists its cause twice to match the real API
 * server, which validates metadata twice.
 */
export function immutableMetadataError(
  type: ResourceType,
  live: KubeObject,
  field: string,
  value: unknown,
): StatusError {
  const message = `Invalid value: ${JSON.stringify(value)}: field is immutable`;
  const cause = { field: `metadata.${field}`, message, reason: 'FieldValueInvalid' } as const;
  return fieldErrorsToApiError(type, live.metadata.name, [cause, cause]);
}

export function uidConflictError(type: ResourceType, live: KubeObject, uid: string): StatusError {
  const { group, plural } = type;
  const { name, namespace } = live.metadata;
  const key = ['/registry', ...(group.includes('.') ? [group] : []), plural, namespace, name];
  const precondition = `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${live.metadata.uid ?? ''}`;
  const path = key.filter((part) => part !== undefined).join('/');
  const detail = `StorageError: invalid object, Code: 4, Key: ${path}, ResourceVersion: 0, AdditionalErrorMsg: ${precondition}`;
  return conflictError(qualifiedResourceName(type), name, detail);
}

/**
 * Returns the live metadata, updated with the client-writable fields of `candidate`. These fields are labels,
 * annotations, finalizers and owner references.
 */
export function mergeWritableMetadata(live: KubeObject, candidate: KubeObject): KubeObject['metadata'] {
  if (candidate.metadata === live.metadata) return live.metadata;
  const { labels, annotations, finalizers, ownerReferences } = candidate.metadata ?? {};
  const { labels: _1, annotations: _2, finalizers: _3, ownerReferences: _4, ...systemFields } = live.metadata;
  return {
    ...systemFields,
    ...(isEmpty(labels) ? {} : { labels }),
    ...(isEmpty(annotations) ? {} : { annotations }),
    ...(isEmpty(finalizers) ? {} : { finalizers }),
    ...(isEmpty(ownerReferences) ? {} : { ownerReferences }),
  };
}

/**
 * Returns true if a client's `managedFields` value resets field ownership. A reset is an empty list or a list of empty
 * entries.
 */
export function isManagedFieldsReset(managedFields: readonly unknown[]): boolean {
  return managedFields.every((entry) => isRecord(entry) && isEmpty(entry));
}

export function withStatus(object: KubeObject, status: unknown): KubeObject {
  if (object['status'] === status) return object;
  const { status: _, ...rest } = object;
  return (status === undefined ? rest : { ...rest, status }) as KubeObject;
}

/** Returns true if the write increments `metadata.generation`. */
export function shouldIncrementGeneration(
  { custom, hasStatus }: ServedResourceType,
  live: KubeObject,
  next: KubeObject,
): boolean {
  if (!custom && live['spec'] !== undefined) return live['spec'] !== next['spec'];
  return Object.keys({ ...live, ...next }).some(
    (key) => key !== 'metadata' && (key !== 'status' || !hasStatus) && live[key] !== next[key],
  );
}

export const NAMESPACE_MISMATCH_MESSAGE =
  'the namespace of the provided object does not match the namespace sent on the request';

function isEmpty(value: object | undefined): value is undefined {
  return value === undefined || value === null || Object.keys(value).length === 0;
}
