import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from '../../machines/engine/annotations.ts';

/** The last write of a spec, as the API server noted it. */
export interface Change {
  /** RFC 3339. */
  readonly at: string;
  /** The program that wrote it, such as `kubectl-edit`. */
  readonly by: string;
}

/** Undefined where nobody noted it: a cache keeps no managed fields. */
export function lastChange(cr: KubeObject): Change | undefined {
  return lastWrite(cr, (fields) => 'f:spec' in fields);
}

/** When other passwords or keys were asked for. */
export function lastRotation(cr: KubeObject): Change | undefined {
  return lastWrite(cr, (fields) => `f:${Annotation.rotate}` in (fields['f:metadata']?.['f:annotations'] ?? {}));
}

function lastWrite({ metadata }: KubeObject, has: (fields: Fields) => boolean): Change | undefined {
  const writes = (metadata.managedFields ?? []) as readonly Partial<Write>[];
  const found = writes.flatMap(({ fieldsV1 = {}, manager = 'an unknown client', time, subresource = '' }) =>
    has(fieldsV1) && subresource === '' && time !== undefined ? [{ at: time, by: manager }] : [],
  );
  return found.sort((a, b) => (a.at < b.at ? 1 : -1))[0];
}

interface Write {
  readonly manager: string;
  readonly time: string;
  readonly subresource: string;
  readonly fieldsV1: Fields;
}

interface Fields {
  readonly 'f:metadata'?: { readonly 'f:annotations'?: object };
}
