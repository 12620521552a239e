import type { KubeObject } from '../../../kube/object.ts';

/**
 * Returns the time of the latest write to the spec, in RFC 3339 format. Returns undefined for cached objects, because
 * the cache strips `managedFields`.
 */
export function findLastSpecWriteTime({ metadata: { managedFields = [] } }: KubeObject): string | undefined {
  return managedFields
    .flatMap(({ fieldsV1 = {}, time, subresource = '' }) =>
      'f:spec' in fieldsV1 && subresource === '' ? (time ?? []) : [],
    )
    .sort()
    .at(-1);
}
