import type { KubeList } from '../../../kube/client.ts';
import { apiVersionOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { ServedResourceType } from '../store/registry.ts';
import type { ResponseFormat } from './negotiation.ts';
import { type IncludeObject, buildKubectlTable } from './tables/table.ts';

/** Converts an object to the format that the client requested. */
export function formatObjectResponse(
  served: ServedResourceType,
  object: KubeObject,
  format: ResponseFormat,
  query: URLSearchParams,
  now: number,
  withoutColumns = false,
): object {
  const { resourceVersion = '' } = object.metadata;
  if (format === 'table') {
    const includeObject = parseIncludeObject(query);
    return buildKubectlTable(served, [object], { includeObject, now, metadata: { resourceVersion }, withoutColumns });
  }
  return format === 'metadata' ? toPartialObjectMetadata(object) : object;
}

/**
 * Converts a list to the format that the client requested. Like the real API server, it omits `kind` and `apiVersion`
 * from items of built-in types.
 */
export function formatListResponse(
  served: ServedResourceType,
  requestedType: ResourceType,
  list: KubeList,
  format: ResponseFormat,
  query: URLSearchParams,
  now: number,
): object {
  const { metadata, items } = list;
  if (format === 'table')
    return buildKubectlTable(served, items, { includeObject: parseIncludeObject(query), now, metadata });
  if (format === 'metadata') {
    const kind = 'PartialObjectMetadataList';
    return { kind, apiVersion: 'meta.k8s.io/v1', metadata, items: items.map(toPartialObjectMetadata) };
  }
  return {
    kind: `${requestedType.kind}List`,
    apiVersion: apiVersionOf(requestedType),
    metadata: served.custom ? { continue: '', ...metadata } : metadata,
    items: served.custom ? items : items.map(({ kind: _1, apiVersion: _2, ...rest }) => rest),
  };
}

function toPartialObjectMetadata({ metadata }: KubeObject): object {
  return { kind: 'PartialObjectMetadata', apiVersion: 'meta.k8s.io/v1', metadata };
}

function parseIncludeObject(query: URLSearchParams): IncludeObject {
  const requested = query.get('includeObject');
  return requested === 'Object' || requested === 'None' ? requested : 'Metadata';
}
