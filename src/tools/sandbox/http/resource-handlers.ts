import { type KubeObject, type ObjectRef, type ResourceType, qualifiedResourceName } from '../../../kube/object.ts';
import type { SandboxApi, SandboxWriteOptions } from '../api/api.ts';
import { assertTypeMatches, NAMESPACE_MISMATCH_MESSAGE } from '../api/identity.ts';
import { recordAt } from '../json.ts';
import {
  badRequestError,
  methodNotAllowedError,
  notFoundError,
  resourceNotServedError,
  notEmulatedError,
} from '../status-errors.ts';
import type { ServedResourceType } from '../store/registry.ts';
import { parseApplyBody, parseDeleteOptionsBody, parseObjectBody } from './body/body.ts';
import { parsePatchRequest } from './body/patches.ts';
import { validateEventFieldSelector, CoreV1EventType, toCoreV1Event, toEventsV1Event } from './events.ts';
import { EVICTION_TYPE, evictPod } from './eviction.ts';
import { simulatedContainerLog } from './logs.ts';
import { type ResponseFormat, negotiateResponseFormat } from './negotiation.ts';
import {
  validateResourceVersion,
  parseDeleteParameters,
  isTrueQueryValue,
  parseListParameters,
  type WriteOptionsKind,
  parseWriteParameters,
  parseSelection,
} from './options.ts';
import { type RequestBody, mediaTypeOf, type ResourcePath } from './request.ts';
import { toScaleObject, getScaleFieldPaths, withReplicasFromScale } from './scale.ts';
import { formatListResponse, formatObjectResponse } from './response-format.ts';
import { streamWatchEvents } from './watch.ts';
import { unsupportedKindError } from './unsupported-kinds.ts';

/** An HTTP request to a resource URL, with its body already read. */
export interface ResourceRequest {
  readonly method: string;
  readonly target: ResourcePath;
  readonly query: URLSearchParams;
  readonly accept: string | undefined;
  readonly userAgent: string | undefined;
  readonly body: RequestBody;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /** Adds a `Warning` header to the response. */
  readonly warn: (warning: string) => void;
}

export interface ResourceResponse {
  readonly code: number;
  readonly body: object;
  /** The event stream of a watch response. If set, it is sent instead of `body`. */
  readonly events?: AsyncIterable<object>;
  /** The plain text of a container log. If set, it is sent instead of `body`. */
  readonly text?: string;
}

/** A resource request and the registered resource type for its URL. */
interface RequestContext {
  readonly api: SandboxApi;
  readonly served: ServedResourceType;
  /**
   * The resource type in the request URL. It differs from `served.type` only for core/v1 Events, which are stored as
   * events.k8s.io Events.
   */
  readonly requestedType: ResourceType;
  readonly call: ResourceRequest;
  readonly form: ResponseFormat;
}

/** Routes a resource request to the handler for its method and subresource. */
export async function handleResourceRequest(api: SandboxApi, call: ResourceRequest): Promise<ResourceResponse> {
  const { target, method } = call;
  const resolved = resolveServedType(api, target);
  if (resolved === undefined) throw unsupportedKindError(target) ?? resourceNotServedError();
  const { name, subresource } = target;
  const isList = name === undefined && !isTrueQueryValue(call.query.get('watch'));
  const form = negotiateResponseFormat(call.accept, isList, resolved.served.custom);
  const context: RequestContext = { api, ...resolved, call, form };
  const ref = refOf(target, name ?? '');
  if (subresource === 'scale') return handleScale(context, ref);
  if (subresource === 'eviction' && resolved.served.type.kind === 'Pod') return handleEviction(context, ref);
  if (subresource === 'status' && !resolved.served.hasStatus) {
    throw resolved.served.custom
      ? notFoundError(qualifiedResourceName(resolved.requestedType), ref.name)
      : resourceNotServedError();
  }
  if (subresource === 'log' && method === 'GET' && resolved.served.type.kind === 'Pod')
    return {
      code: 200,
      body: {},
      text: simulatedContainerLog(api.get(resolved.served.type, ref), call.query),
    };
  if (subresource !== undefined && subresource !== 'status') {
    const hint = STREAMING_SUBRESOURCES.has(subresource)
      ? ', because simulated Pods run no processes. Use `kubectl describe pod` to see the container status'
      : '';
    throw notEmulatedError(`the subresource ${subresource} of ${qualifiedResourceName(resolved.requestedType)}${hint}`);
  }
  if (!isMethodAllowed(context)) throw methodNotAllowedError();
  return dispatchMethod(context);
}

function dispatchMethod(context: RequestContext): ResourceResponse | Promise<ResourceResponse> {
  const { target, method } = context.call;
  const { name } = target;
  switch (method) {
    case 'GET':
    case 'HEAD':
      return name === undefined ? handleListOrWatch(context) : handleGet(context, refOf(target, name));
    case 'POST':
      return handleCreate(context);
    case 'PUT':
      return handleReplace(context);
    case 'PATCH':
      return handlePatch(context, refOf(target, name ?? ''));
    default:
      return name === undefined ? handleDeleteCollection(context) : handleDelete(context, refOf(target, name));
  }
}

const STREAMING_SUBRESOURCES = new Set(['attach', 'exec', 'portforward']);

/**
 * Returns true if the method is valid for the URL. As on the real API server, the check is stricter for built-in kinds
 * than for custom resources.
 */
function isMethodAllowed({ call: { method, target }, requestedType, served }: RequestContext): boolean {
  const { name, namespace } = target;
  const isAllNamespaces = requestedType.namespaced && namespace === undefined;
  switch (method) {
    case 'GET':
    case 'HEAD':
      return true;
    case 'POST':
      return (name === undefined || served.custom) && !isAllNamespaces;
    case 'PUT':
      return (name !== undefined || served.custom) && !isAllNamespaces;
    case 'PATCH':
      return name !== undefined && !isAllNamespaces;
    case 'DELETE':
      return name !== undefined || (!isAllNamespaces && requestedType.kind !== 'Namespace');
    default:
      return false;
  }
}

function resolveServedType(
  api: SandboxApi,
  target: ResourcePath,
): Pick<RequestContext, 'served' | 'requestedType'> | undefined {
  const isCoreEvent = target.group === '' && target.plural === CoreV1EventType.plural;
  const served = api.registry
    .all()
    .find(({ type }) =>
      isCoreEvent
        ? type.kind === 'Event'
        : type.group === target.group && type.version === target.version && type.plural === target.plural,
    );
  if (served === undefined) return undefined;
  const requestedType = isCoreEvent ? CoreV1EventType : served.type;
  if (!requestedType.namespaced && target.namespace !== undefined) return undefined;
  return { served, requestedType };
}

function refOf({ namespace }: ResourcePath, name: string): ObjectRef {
  return namespace === undefined ? { name } : { namespace, name };
}

function objectResponse(context: RequestContext, object: KubeObject, code = 200): ResourceResponse {
  const { served, requestedType, form, call, api } = context;
  const converted = requestedType === CoreV1EventType ? toCoreV1Event(object) : object;
  return { code, body: formatObjectResponse(served, converted, form, call.query, api.clock.now()) };
}

function handleGet(context: RequestContext, ref: ObjectRef): ResourceResponse {
  const version = context.call.query.get('resourceVersion');
  if (version !== null && version !== '') validateResourceVersion(version, true);
  return objectResponse(context, context.api.get(context.served.type, ref));
}

function handleListOrWatch(context: RequestContext): ResourceResponse {
  const { api, served, requestedType, call, form } = context;
  const { query, target } = call;
  if (served.type.kind === 'Event') validateEventFieldSelector(requestedType.group, query.get('fieldSelector') ?? '');
  if (isTrueQueryValue(query.get('watch'))) {
    const events = streamWatchEvents({ ...context, query, namespace: target.namespace, signal: call.signal });
    return { code: 200, body: {}, events };
  }
  const { limit, continue: continueToken, resourceVersion, isExact } = parseListParameters(query, false);
  const list = api.list(served.type, {
    ...parseSelection(query, target.namespace),
    limit,
    ...(continueToken === undefined ? {} : { continue: continueToken }),
    ...(isExact && resourceVersion !== undefined ? { exactResourceVersion: resourceVersion } : {}),
  });
  const items = requestedType === CoreV1EventType ? list.items.map(toCoreV1Event) : list.items;
  return {
    code: 200,
    body: formatListResponse(served, requestedType, { ...list, items }, form, query, api.clock.now()),
  };
}

function handleCreate(context: RequestContext): ResourceResponse {
  const { api, served } = context;
  const write = buildWriteOptions(context, 'CreateOptions');
  const object = decodeRequestObject(context, write);
  return objectResponse(context, api.create(served.type, object, write), 201);
}

function handleReplace(context: RequestContext): ResourceResponse {
  const { api, served, call } = context;
  const write = buildWriteOptions(context, 'UpdateOptions');
  const object = decodeRequestObject(context, write);
  const bodyName = object.metadata.name as string | undefined;
  const name = call.target.name ?? '';
  if (bodyName === undefined || bodyName === '' || name === '') throw badRequestError('name must be provided');
  if (bodyName !== name) {
    throw badRequestError(`the name of the object (${bodyName}) does not match the name on the URL (${name})`);
  }
  return objectResponse(context, api.replace(served.type, object, write));
}

function handlePatch(context: RequestContext, ref: ObjectRef): ResourceResponse {
  const { api, served, call } = context;
  const mediaType = mediaTypeOf(call.body.contentType);
  const isApply = mediaType === 'application/apply-patch+yaml';
  const write = buildWriteOptions(context, 'PatchOptions', isApply);
  if (!isApply) {
    const change = parsePatchRequest(mediaType, call.body.text, served);
    return objectResponse(context, api.patch(served.type, ref, change, write));
  }
  const config = parseApplyBody(call.body, context.requestedType, write.fieldValidation === 'Strict');
  const { managedFields, name, namespace } = config.metadata;
  if (managedFields !== undefined) throw badRequestError('metadata.managedFields must be nil');
  if ((name as string | undefined) === undefined || name === '') {
    throw badRequestError(
      `the name of the object (${ref.name} based on URL) was undeterminable: name must be provided`,
    );
  }
  if (name !== ref.name) {
    throw badRequestError(`the name of the object (${name}) does not match the name on the URL (${ref.name})`);
  }
  if (namespace !== undefined && namespace !== '' && namespace !== ref.namespace)
    throw badRequestError(NAMESPACE_MISMATCH_MESSAGE);
  const object = context.requestedType === CoreV1EventType ? toEventsV1Event(config) : config;
  const existed = api.find(served.type, ref) !== undefined;
  const applied = api.apply(served.type, object, write, ref);
  return objectResponse(context, applied, existed ? 200 : 201);
}

async function handleDelete(context: RequestContext, ref: ObjectRef): Promise<ResourceResponse> {
  const { api, served, requestedType } = context;
  const options = parseDeleteParameters(parseDeleteOptionsBody(context.call.body), context.call.query);
  const before = api.get(served.type, ref);
  if (!options.dryRun) api.delete(served.type, ref, options);
  const remaining = api.find(served.type, ref);
  if (remaining !== undefined && remaining.metadata.uid === before.metadata.uid && !options.dryRun) {
    return objectResponse(context, remaining);
  }
  if (KINDS_RETURNED_ON_DELETE.has(served.type.kind)) {
    // Return the object's last state with the resourceVersion of the deletion.
    const resourceVersion = options.dryRun ? before.metadata.resourceVersion : String(api.store.version);
    return objectResponse(context, { ...before, metadata: { ...before.metadata, resourceVersion } } as KubeObject);
  }
  return {
    code: 200,
    body: {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Success',
      details: {
        name: ref.name,
        ...(requestedType.group === '' ? {} : { group: requestedType.group }),
        kind: requestedType.plural,
        uid: before.metadata.uid,
      },
    },
  };
}

/** For these kinds, a delete request returns the object instead of a Status. */
const KINDS_RETURNED_ON_DELETE = new Set(['Pod', 'Service', 'ServiceAccount', 'PersistentVolumeClaim']);

function handleDeleteCollection(context: RequestContext): ResourceResponse {
  const { api, served, requestedType, call } = context;
  const options = parseDeleteParameters(parseDeleteOptionsBody(call.body), call.query);
  const list = api.list(served.type, parseSelection(call.query, call.target.namespace));
  // Delete the listed objects. The response shows them as they were before the deletion, as on the real API server.
  if (!options.dryRun) for (const { metadata } of list.items) api.delete(served.type, metadata, options);
  return {
    code: 200,
    body: formatListResponse(served, requestedType, list, context.form, call.query, api.clock.now()),
  };
}

function handleScale(context: RequestContext, ref: ObjectRef): ResourceResponse {
  const { api, served, call } = context;
  const live = api.get(served.type, ref);
  const scaling = getScaleFieldPaths(served);
  if (scaling === undefined) throw notFoundError(qualifiedResourceName(served.type), ref.name);
  const scaleResponse = (object: KubeObject): ResourceResponse => ({ code: 200, body: toScaleObject(object, scaling) });
  if (call.method === 'GET') return scaleResponse(live);
  const write = { ...buildWriteOptions(context, 'UpdateOptions'), subresource: 'scale' } as const;
  if (call.method !== 'PUT' && call.method !== 'PATCH') throw methodNotAllowedError();
  const change =
    call.method === 'PUT'
      ? () => parseObjectBody(call.body, SCALE_TYPE, served, () => {}, false)
      : parsePatchRequest(mediaTypeOf(call.body.contentType), call.body.text, served);
  const scale = recordAt(change(toScaleObject(live, scaling)));
  return scaleResponse(api.patch(served.type, ref, (object) => withReplicasFromScale(object, scale, scaling), write));
}

function handleEviction(context: RequestContext, ref: ObjectRef): ResourceResponse {
  const { api, call } = context;
  if (call.method !== 'POST') throw methodNotAllowedError();
  const evictionObject = decodeRequestObject(
    { ...context, requestedType: EVICTION_TYPE },
    buildWriteOptions(context, 'CreateOptions'),
  );
  assertTypeMatches(EVICTION_TYPE, evictionObject);
  if (evictionObject.metadata.name !== ref.name)
    throw badRequestError('name in URL does not match name in Eviction object');
  evictPod(api, ref, parseDeleteParameters(recordAt(evictionObject, 'deleteOptions'), call.query));
  return { code: 201, body: { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 } };
}

const SCALE_TYPE: ResourceType = {
  group: 'autoscaling',
  version: 'v1',
  kind: 'Scale',
  plural: 'scale',
  namespaced: true,
};

/** Decodes the body of a create or replace request and converts it to the stored type. */
function decodeRequestObject(
  { requestedType, served, call }: RequestContext,
  { fieldValidation, warn }: SandboxWriteOptions,
): KubeObject {
  const reportWarning = fieldValidation === 'Warn' && warn !== undefined ? warn : () => {};
  const object = parseObjectBody(call.body, requestedType, served, reportWarning, fieldValidation === 'Strict');
  const { namespace } = call.target;
  if (served.type.namespaced) {
    const bodyNamespace = object.metadata.namespace;
    if (bodyNamespace !== undefined && bodyNamespace !== '' && bodyNamespace !== namespace)
      throw badRequestError(NAMESPACE_MISMATCH_MESSAGE);
    if (namespace !== undefined) object.metadata.namespace = namespace;
  }
  return requestedType === CoreV1EventType ? toEventsV1Event(object) : object;
}

function buildWriteOptions(
  { call }: RequestContext,
  options: WriteOptionsKind,
  isApply = false,
): SandboxWriteOptions & { fieldValidation: string } {
  const { manager, ...parameters } = parseWriteParameters(call.query, options, isApply);
  return {
    ...parameters,
    manager: manager ?? managerFromUserAgent(call.userAgent),
    subresource: call.target.subresource === 'status' ? ('status' as const) : undefined,
    warn: call.warn,
  };
}

/** Derives the field manager from the User-Agent, as the API server does when `fieldManager` is not set. */
function managerFromUserAgent(userAgent: string | undefined): string {
  const [name = ''] = (userAgent ?? '').split('/');
  return name === '' ? 'unknown' : name;
}
