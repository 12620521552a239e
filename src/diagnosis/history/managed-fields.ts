import type { KubeObject } from '../../kube/object.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';

/** A write that the API server recorded in `metadata.managedFields`. */
export interface FieldManagerWrite {
  /** Time of the write, in RFC 3339 format. */
  readonly at: string;
  /** The field manager, such as `kubectl-edit`. */
  readonly by: string;
}

/**
 * Returns the latest write to the spec. Returns undefined for cached objects, because the cache strips `managedFields`.
 */
export function findLastSpecWrite(cr: KubeObject): FieldManagerWrite | undefined {
  return findLastWrite(cr, (fields) => 'f:spec' in fields);
}

/**
 * Returns the write that set the `rotate` annotation. Users set that annotation to request a password or key rotation.
 *
 * The API server records one time for all fields of a manager, so a later pause, retry or restore also advances it. The
 * time that `kubectl openstack rotate` puts into the request therefore takes precedence.
 */
export function findLastRotationRequest(operator: OperatorDefinition, cr: KubeObject): FieldManagerWrite | undefined {
  const write = findLastWrite(
    cr,
    (fields) => `f:${operator.annotations.rotate}` in (fields['f:metadata']?.['f:annotations'] ?? {}),
  );
  const [, time] =
    /=([\d-]{10}T[\d:]{8})\.\d{3}Z/.exec(cr.metadata.annotations?.[operator.annotations.rotate] ?? '') ?? [];
  const at = `${time}Z`;
  return write !== undefined && Date.parse(at) < Date.parse(write.at) ? { ...write, at } : write;
}

function findLastWrite(
  { metadata }: KubeObject,
  matchesFields: (fields: FieldsV1) => boolean,
): FieldManagerWrite | undefined {
  const writes = metadata.managedFields ?? [];
  const found = writes.flatMap(({ fieldsV1 = {}, manager = 'an unknown client', time, subresource = '' }) =>
    matchesFields(fieldsV1) && subresource === '' && time !== undefined ? [{ at: time, by: manager }] : [],
  );
  return found.sort((a, b) => (a.at < b.at ? 1 : -1))[0];
}

interface FieldsV1 {
  readonly 'f:metadata'?: { readonly 'f:annotations'?: object };
}
