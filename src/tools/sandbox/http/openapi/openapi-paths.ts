import type { ServedResourceType } from '../../store/registry.ts';
import { subresourcesOf } from '../discovery-resource.ts';

type Paths = Record<string, object>;

/** Returns the OpenAPI paths of a type, with their operations and supported query parameters. */
export function buildOpenApiPaths(served: ServedResourceType): Paths {
  const { type } = served;
  const { group, version, kind, plural, namespaced } = type;
  const root = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  const collectionPath = namespaced ? `${root}/namespaces/{namespace}/${plural}` : `${root}/${plural}`;
  const objectPath = `${collectionPath}/{name}`;
  const operation = (action: string, parameters: readonly Parameter[], body = false): object => ({
    'x-kubernetes-action': action,
    'x-kubernetes-group-version-kind': { group, version, kind },
    parameters: parameters.map(([name, valueType]) => parameter(name, 'query', valueType)),
    ...(body ? { requestBody: requestBody(action) } : {}),
    responses: { 200: { description: 'OK' } },
  });
  const scopeParameters = namespaced ? ['namespace'] : [];
  const objectOperations = {
    get: operation('get', [['resourceVersion', 'string']]),
    put: operation('put', WRITE_PARAMETERS, true),
    patch: operation('patch', [...WRITE_PARAMETERS, ['force', 'boolean']], true),
  };
  const paths: Paths = {
    ...(namespaced ? { [`${root}/${plural}`]: { get: operation('list', LIST_PARAMETERS) } } : {}),
    [collectionPath]: {
      get: operation('list', LIST_PARAMETERS),
      post: operation('post', WRITE_PARAMETERS, true),
      // Namespaces do not support deletecollection.
      ...(kind === 'Namespace' && group === '' ? {} : { delete: operation('deletecollection', LIST_PARAMETERS) }),
      parameters: pathParameters(scopeParameters),
    },
    [objectPath]: {
      ...objectOperations,
      delete: operation('delete', DELETE_PARAMETERS),
      parameters: pathParameters(['name', ...scopeParameters]),
    },
  };
  for (const subresource of subresourcesOf(served)) {
    const verbs = subresource === 'eviction' ? { post: operation('post', WRITE_PARAMETERS, true) } : objectOperations;
    paths[`${objectPath}/${subresource}`] = { ...verbs, parameters: pathParameters(['name', ...scopeParameters]) };
  }
  return paths;
}

type Parameter = readonly [name: string, type: 'string' | 'boolean' | 'integer'];

/**
 * The advertised query parameters of write operations. Because the list includes `fieldValidation`, kubectl lets the
 * server check for unknown fields.
 */
const WRITE_PARAMETERS: readonly Parameter[] = [
  ['dryRun', 'string'],
  ['fieldManager', 'string'],
  ['fieldValidation', 'string'],
];
const LIST_PARAMETERS: readonly Parameter[] = [
  ['allowWatchBookmarks', 'boolean'],
  ['continue', 'string'],
  ['fieldSelector', 'string'],
  ['labelSelector', 'string'],
  ['limit', 'integer'],
  ['resourceVersion', 'string'],
  ['resourceVersionMatch', 'string'],
  ['sendInitialEvents', 'boolean'],
  ['timeoutSeconds', 'integer'],
  ['watch', 'boolean'],
];
const DELETE_PARAMETERS: readonly Parameter[] = [
  ['dryRun', 'string'],
  ['gracePeriodSeconds', 'integer'],
  ['orphanDependents', 'boolean'],
  ['propagationPolicy', 'string'],
];

function parameter(name: string, location: 'query' | 'path', type: string): object {
  return { name, in: location, ...(location === 'path' ? { required: true } : {}), schema: { type } };
}

function pathParameters(names: readonly string[]): object[] {
  return names.map((name) => parameter(name, 'path', 'string'));
}

// The patch types in the OpenAPI document. The list deliberately omits strategic merge patch, although the sandbox
// supports it. The omission makes kubectl use its built-in merge keys, because it would find none in the sandbox's
// schemas.
const PATCH_MEDIA_TYPES = [
  'application/apply-patch+yaml',
  'application/json-patch+json',
  'application/merge-patch+json',
];

function requestBody(action: string): object {
  const types = action === 'patch' ? PATCH_MEDIA_TYPES : ['application/json', 'application/yaml'];
  const schema = { type: 'object' };
  return { content: Object.fromEntries(types.map((type) => [type, { schema }])), required: true };
}
