import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { DecodeError } from '../status-errors.ts';
import { NO_OLD_VALUE } from './correlation.ts';
import { pruneAndApplyDefaults } from './decoding.ts';
import { type CompiledCrdSchema, getCompiledCrdSchema } from './crd-schema.ts';
import { type FieldError, invalidValueError, fieldErrorsToApiError } from './field-error.ts';
import { compareByCodePoint } from './go-format.ts';
import { validateListUniqueness } from './lists.ts';
import {
  validateMetadataOnUpdate,
  validateMetadataOnCreate,
  finalizerWarnings,
  findMetadataDecodeError,
} from './metadata.ts';
import { evaluateCelRules } from './rules.ts';
import { validateScaleReplicas } from './scaling.ts';
import { validateStructuralSchema } from './structure.ts';
import { withStatus } from '../api/identity.ts';

/**
 * How unknown fields are handled: `Strict` rejects them, `Warn` drops them with a warning, and `Ignore` drops them
 * silently. The API server defaults to `Warn`.
 */
export type FieldValidation = 'Strict' | 'Warn' | 'Ignore';

export interface AdmissionResult {
  /** The object to store. Unchanged subtrees are shared with `old`. */
  readonly object: KubeObject;
  /** Messages for the response's Warning headers. */
  readonly warnings: readonly string[];
}

/** Decodes and validates a custom resource, as the API server does on every write. */
export function admitCustomResource(
  definition: KubeObject,
  type: ResourceType,
  object: KubeObject,
  old: KubeObject | undefined,
  { subresource, fieldValidation }: { subresource?: 'status'; fieldValidation?: FieldValidation } = {},
): AdmissionResult {
  const decodedValue = decodeCustomResource(definition, type, object, old, fieldValidation);
  const validated = validateCustomResource(definition, type, decodedValue.object, old, subresource);
  return { object: validated.object, warnings: [...decodedValue.warnings, ...validated.warnings] };
}

/**
 * Decodes a custom resource with its CRD schema: prunes unknown fields and applies defaults. `old` must already be
 * decoded.
 * @throws `DecodeError` if the object cannot be decoded.
 */
export function decodeCustomResource(
  definition: KubeObject,
  type: ResourceType,
  object: KubeObject,
  old: KubeObject | undefined,
  fieldValidation: FieldValidation = 'Warn',
  keepsNulls = false,
): AdmissionResult {
  const schema = getCompiledCrdSchema(definition, type.version);
  const decodeError = findMetadataDecodeError(object.metadata);
  if (decodeError !== undefined) throw new DecodeError(type, decodeError);
  const unknownFields: string[] = [];
  const decodedValue = pruneAndApplyDefaults(object, old, schema.root, unknownFields, keepsNulls) as KubeObject;
  const unknownMetadataFields = unknownMetadata(object);
  const messages = [...unknownMetadataFields, ...unknownFields.sort(compareByCodePoint)].map(
    (path) => `unknown field "${path}"`,
  );
  if (fieldValidation === 'Strict' && messages.length > 0) {
    throw new DecodeError(type, `strict decoding error: ${messages.join(', ')}`);
  }
  return {
    object:
      unknownMetadataFields.length === 0
        ? decodedValue
        : { ...decodedValue, metadata: knownMetadata(decodedValue.metadata) },
    warnings: fieldValidation === 'Warn' ? messages : [],
  };
}

/**
 * Validates a decoded custom resource. First resets any field that this write is not allowed to change. `old` is the
 * stored object, or undefined on create.
 * @throws An `Invalid` error if the object violates the schema.
 */
export function validateCustomResource(
  definition: KubeObject,
  type: ResourceType,
  decodedValue: KubeObject,
  old: KubeObject | undefined,
  subresource?: 'status',
): AdmissionResult {
  const schema = getCompiledCrdSchema(definition, type.version);
  const next = keepWritableFields(decodedValue, old, schema, subresource);
  if (next === old) return { object: next, warnings: [] };
  const { errors, ratcheted } = collectValidationErrors(next, old, schema, subresource);
  if (errors.length > 0) throw fieldErrorsToApiError(type, next.metadata.name, errors);
  const finalizerMessages =
    subresource === undefined ? finalizerWarnings(next.metadata.finalizers, old?.metadata.finalizers) : [];
  return {
    // On create, apply the schema defaults again, because the submitted status was dropped. This restores the default
    // status, as the real API server does on a read.
    object: old === undefined ? (pruneAndApplyDefaults(next, undefined, schema.root, []) as KubeObject) : next,
    warnings: [...finalizerMessages, ...ratcheted.map(({ field, message }) => `${field}: ${message}`)],
  };
}

const METADATA_FIELDS = new Set([
  'name',
  'generateName',
  'namespace',
  'selfLink',
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'labels',
  'annotations',
  'ownerReferences',
  'finalizers',
  'managedFields',
]);

/** Returns the paths of the fields that `ObjectMeta` does not have. */
export function unknownMetadata({ metadata }: KubeObject): string[] {
  return Object.keys(metadata)
    .filter((key) => !METADATA_FIELDS.has(key))
    .map((key) => `metadata.${key}`);
}

function knownMetadata(metadata: KubeObject['metadata']): KubeObject['metadata'] {
  return Object.fromEntries(
    Object.entries(metadata).filter(([key]) => METADATA_FIELDS.has(key)),
  ) as KubeObject['metadata'];
}

/**
 * Keeps only the changes that this write is allowed to make. If the type has a status subresource, only writes to that
 * subresource can change the status. Those writes can change nothing else.
 */
function keepWritableFields(
  object: KubeObject,
  old: KubeObject | undefined,
  { hasStatus }: CompiledCrdSchema,
  subresource: 'status' | undefined,
): KubeObject {
  if (subresource === 'status' && old !== undefined) return withStatus(old, object['status']);
  return hasStatus ? withStatus(object, old?.['status']) : object;
}

function collectValidationErrors(
  next: KubeObject,
  old: KubeObject | undefined,
  { root, rules, scale }: CompiledCrdSchema,
  subresource: 'status' | undefined,
): { errors: FieldError[]; ratcheted: readonly FieldError[] } {
  const before = old ?? NO_OLD_VALUE;
  const errors: FieldError[] = [];
  if (subresource === 'status') {
    const node = root.properties.get('status');
    // Get the old status for validation ratcheting, which ignores errors in unchanged values. `NO_OLD_VALUE` means that
    // there was no status.
    const oldStatus = old !== undefined && Object.hasOwn(old, 'status') ? old['status'] : NO_OLD_VALUE;
    if (node !== undefined && next['status'] !== undefined) {
      errors.push(...validateStructuralSchema(next['status'], oldStatus, node, 'status'));
    }
  } else {
    errors.push(
      ...(old === undefined
        ? validateMetadataOnCreate(next.metadata)
        : validateMetadataOnUpdate(next.metadata, old.metadata)),
    );
    errors.push(...validateStructuralSchema(next, before, root, ''));
  }
  if (scale !== undefined)
    errors.push(...validateScaleReplicas(next, subresource === 'status' ? scale.status : scale.spec));
  const listErrors = validateListUniqueness(next, root, '');
  if (listErrors.length > 0 && (old === undefined || validateListUniqueness(old, root, '').length === 0))
    errors.push(...listErrors);
  if (rules === undefined) return { errors, ratcheted: [] };
  if (errors.some(({ reason }) => BLOCKING_REASONS.has(reason))) {
    return { errors: [...errors, invalidValueError('<nil>', null, RULES_SKIPPED_MESSAGE)], ratcheted: [] };
  }
  const ruleResult = evaluateCelRules(next, before, rules);
  return { errors: [...errors, ...ruleResult.errors], ratcheted: ruleResult.warnings };
}

/**
 * CEL rules are skipped if a validation error has one of these reasons. The rules assume that the value matches the
 * schema.
 */
const BLOCKING_REASONS = new Set<string>([
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid',
]);
const RULES_SKIPPED_MESSAGE =
  'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation';
