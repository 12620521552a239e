import { createHash } from 'node:crypto';
import type { ServedResourceType } from '../../store/registry.ts';
import { listApiGroups, filterByGroupVersion, listGroupVersions, withCoreEvents } from '../groups.ts';
import { buildBuiltInOpenApiSchemas } from './openapi-builtin.ts';
import { buildCrdOpenApiSchemas } from './openapi-custom.ts';
import { buildOpenApiPaths } from './openapi-paths.ts';

const OPENAPI_V3_PATH = '/openapi/v3';

/**
 * The OpenAPI documents: at `/openapi/v3` which there are, below it one for each group and version. They say what
 * kubectl asks of them: the fields of every kind, and which parameters a verb understands. Undefined for other paths.
 */
export async function getOpenApiDocument(
  path: string,
  served: readonly ServedResourceType[],
): Promise<object | undefined> {
  if (path !== OPENAPI_V3_PATH && !path.startsWith(`${OPENAPI_V3_PATH}/`)) return undefined;
  const types = withCoreEvents(served);
  return path === OPENAPI_V3_PATH ? buildIndex(types) : documentAt(path.slice(OPENAPI_V3_PATH.length + 1), types);
}

/** Where the document of each group and version is. The address changes with the content: clients keep what they read. */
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

// One for each address; a definition that changes makes a new one.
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
