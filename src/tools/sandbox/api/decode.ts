import type { KubeObject } from '../../../kube/object.ts';
import { resourceNotServedError, DecodeError } from '../status-errors.ts';
import { validateCustomResource, type FieldValidation, decodeCustomResource } from '../schema/custom-resource.ts';
import { decodeBuiltInObject } from '../store/built-in-decoder.ts';
import type { ServedResourceType } from '../store/registry.ts';

/** Options that control how a request body is decoded and how warnings are reported. */
export interface RequestDecodeOptions {
  /** How unknown fields are handled. By default they are dropped with a warning. */
  readonly fieldValidation?: FieldValidation | undefined;
  /** Receives each warning about input that is valid but questionable. */
  readonly warn?: ((warning: string) => void) | undefined;
  /** True if the object results from a server-side apply. Its null values then count as present, not as omitted. */
  readonly isApplied?: boolean;
}

/**
 * Decodes a client's object as the API server does. Unknown fields are dropped, and custom resources get their schema
 * defaults. Built-in kinds without a known schema are returned unchanged.
 * @throws DecodeError if the object cannot be decoded.
 */
export function decodeRequestObject(
  { type, definition, shape }: ServedResourceType,
  object: KubeObject,
  old: KubeObject | undefined,
  { fieldValidation = 'Warn', warn = ignore, isApplied = false }: RequestDecodeOptions,
): KubeObject {
  if (definition !== undefined) {
    const decoded = decodeCustomResource(definition, type, object, old, fieldValidation, isApplied);
    decoded.warnings.forEach(warn);
    return decoded.object;
  }
  if (shape === undefined) return object;
  const decoded = decodeBuiltInObject(type, object, old, shape);
  const warnings = decoded.unknownFields.map((path) => `unknown field "${path}"`);
  if (fieldValidation === 'Strict' && warnings.length > 0) {
    throw new DecodeError(type, `strict decoding error: ${warnings.join(', ')}`);
  }
  if (fieldValidation === 'Warn') warnings.forEach(warn);
  return decoded.object;
}

/**
 * Validates a decoded custom resource, and discards changes to fields that the request may not write.
 * @throws StatusError with reason `Invalid` if the object violates its schema.
 */
export function validateDecodedCustomResource(
  { type, definition }: ServedResourceType,
  decoded: KubeObject,
  old: KubeObject | undefined,
  subresource: 'status' | undefined,
  { warn = ignore }: RequestDecodeOptions,
): KubeObject {
  if (definition === undefined) throw resourceNotServedError();
  const checked = validateCustomResource(definition, type, decoded, old, subresource);
  checked.warnings.forEach(warn);
  return checked.object;
}

function ignore(): void {}
