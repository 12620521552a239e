import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';

/** The last write of a spec, as the API server noted it. */
export interface FieldManagerWrite {
  /** RFC 3339. */
  readonly at: string;
  /** The program that wrote it, such as `kubectl-edit`. */
  readonly by: string;
}

/** Undefined where nobody noted it: a cache keeps no managed fields. */
export function findLastSpecWrite(cr: KubeObject): FieldManagerWrite | undefined {
  return findLastWrite(cr, (fields) => 'f:spec' in fields);
}

/** When other passwords or keys were asked for. */
export function findLastRotationRequest(cr: KubeObject): FieldManagerWrite | undefined {
  return findLastWrite(cr, (fields) => `f:${Annotation.rotate}` in (fields['f:metadata']?.['f:annotations'] ?? {}));
}

function findLastWrite(
  { metadata }: KubeObject,
  matchesFields: (fields: FieldsV1) => boolean,
): FieldManagerWrite | undefined {
  const writes = (metadata.managedFields ?? []) as readonly Partial<ManagedFieldsEntry>[];
  const found = writes.flatMap(({ fieldsV1 = {}, manager = 'an unknown client', time, subresource = '' }) =>
    matchesFields(fieldsV1) && subresource === '' && time !== undefined ? [{ at: time, by: manager }] : [],
  );
  return found.sort((a, b) => (a.at < b.at ? 1 : -1))[0];
}

interface ManagedFieldsEntry {
  readonly manager: string;
  readonly time: string;
  readonly subresource: string;
  readonly fieldsV1: FieldsV1;
}

interface FieldsV1 {
  readonly 'f:metadata'?: { readonly 'f:annotations'?: object };
}
