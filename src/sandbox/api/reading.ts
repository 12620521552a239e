import type { KubeObject } from '../../kube/object.ts';
import { resourceNotServedError, DecodeError } from '../refusal.ts';
import { validateCustomResource, type FieldValidation, decodeCustomResource } from '../schema/custom.ts';
import { decodeBuiltInObject } from '../store/built-in.ts';
import type { ServedResourceType } from '../store/registry.ts';

/** How a write wants to be told of what is doubtful. */
export interface RequestDecodeOptions {
  /** What becomes of a field that the type does not have; by default it is dropped with a warning. */
  readonly fieldValidation?: FieldValidation | undefined;
  /** Told what is well-formed and yet doubtful, in a sentence each. */
  readonly warn?: ((warning: string) => void) | undefined;
  /** It is what an apply has merged: nulls are not a client's way of leaving something out. */
  readonly isApplied?: boolean;
}

/**
 * An object as the server makes it of what a client sent: unknown fields dropped, and of custom resources the defaults
 * filled in. `Unreadable` where that cannot be. Built-in kinds whose shapes are not known are taken as they are.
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

/** A custom resource that was read, without what the write has no say in; `Invalid` where it breaks the schema. */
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
