import { createHash } from 'node:crypto';
import type { ServedResourceType } from '../../store/registry.ts';
import { listApiGroups, filterByGroupVersion, listGroupVersions, withCoreEvents } from '../groups.ts';
import { buildBuiltInOpenApiSchemas } from './openapi-builtin.ts';
import { buildCrdOpenApiSchemas } from './openapi-custom.ts';
import { buildOpenApiPaths } from './openapi-paths.ts';

const OPENAPI_V3_PATH = '/openapi/v3';

/**
 * Returns the OpenAPI index at `/openapi/v3`, or the document of one group version below that path. Returns undefined
 * for other paths. The documents contain only what kubectl needs: the fields of each kind and the parameters of each
 * verb.
 */
export async function getOpenApiDocument(
  path: string,
  served: readonly ServedResourceType[],
): Promise<object | undefined> {
  if (path !== OPENAPI_V3_PATH && !path.startsWith(`${OPENAPI_V3_PATH}/`)) return undefined;
  const types = withCoreEvents(served);
  return path === OPENAPI_V3_PATH ? buildIndex(types) : documentAt(path.slice(OPENAPI_V3_PATH.length + 1), types);
}

/**
 * Lists the URL of each group version's document. The URL includes a content hash, because clients cache documents by
 * URL.
 */
async function buildIndex(types: readonly ServedResourceType[]): Promise<object> {
  const paths: Record<string, object> = {};
  for (const group of ['', ...listApiGroups(types)]) {
    for (const version of listGroupVersions(types, group)) {
      const { hash } = await documentFor(group, version, filterByGroupVersion(types, group, version));
      const path = group === '' ? `api/${version}` : `apis/${group}/${version}`;
      paths[path] = { serverRelativeURL: `${OPENAPI_V3_PATH}/${path}?hash=${hash}` };
    }
  }
  return { paths };
}

async function documentAt(path: string, types: readonly ServedResourceType[]): Promise<object | undefined> {
  const [, coreVersion, group = '', groupVersion] = /^(?:api\/([^/]+)|apis\/([^/]+)\/([^/]+))$/.exec(path) ?? [];
  const version = coreVersion ?? groupVersion;
  if (version === undefined) return undefined;
  const groupTypes = filterByGroupVersion(types, group, version);
  return groupTypes.length === 0 ? undefined : (await documentFor(group, version, groupTypes)).body;
}

interface CachedDocument {
  readonly types: readonly ServedResourceType[];
  readonly body: object;
  readonly hash: string;
}

// Caches the OpenAPI document of each group version. A document is rebuilt when one of its CRDs changes.
const DOCUMENT_CACHE = new Map<string, CachedDocument>();

async function documentFor(
  group: string,
  version: string,
  groupTypes: readonly ServedResourceType[],
): Promise<CachedDocument> {
  const key = `${group}/${version}`;
  const cached = DOCUMENT_CACHE.get(key);
  if (
    cached?.types.length === groupTypes.length &&
    groupTypes.every((served, i) => isSameServedType(served, cached.types[i]))
  )
    return cached;
  const custom = groupTypes.filter((served) => served.custom);
  const schemas = {
    ...(await buildBuiltInOpenApiSchemas(groupTypes.filter((served) => !served.custom).map(({ type }) => type))),
    ...(custom.length === 0 ? {} : await buildCrdOpenApiSchemas(custom)),
  };
  const body = {
    openapi: '3.0.0',
    info: { title: 'Sandbox', version: '1.36' },
    paths: Object.assign({}, ...groupTypes.map(buildOpenApiPaths)) as object,
    components: { schemas },
  };
  const hash = createHash('sha256').update(JSON.stringify(body)).digest('hex').toUpperCase();
  const document = { types: groupTypes, body, hash };
  DOCUMENT_CACHE.set(key, document);
  return document;
}

function isSameServedType(a: ServedResourceType, b: ServedResourceType | undefined): boolean {
  return a.type === b?.type && a.definition === b.definition;
}
