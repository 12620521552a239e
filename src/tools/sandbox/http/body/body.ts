import { apiVersionOf, type KubeObject, type ResourceType } from '../../../../kube/object.ts';
import { parseValue } from '../../../manifests/documents.ts';
import { ManifestSyntaxError } from '../../../manifests/errors.ts';
import { isRecord, type JsonObject } from '../../json.ts';
import { badRequestError, invalidFieldsError, StatusError, DecodeError } from '../../status-errors.ts';
import type { ServedResourceType } from '../../store/registry.ts';
import { type RequestBody, mediaTypeOf } from '../request.ts';
import { findDuplicateJsonKeys, parseJsonObjectWithGoErrors } from './go-json.ts';

/**
 * Parses the body of a create or replace request. For built-in kinds, a missing `apiVersion` or `kind` defaults to the
 * type in the URL.
 */
export function parseObjectBody(
  body: RequestBody,
  requestedType: ResourceType,
  served: ServedResourceType,
  warn: WarningHandler,
  isStrict: boolean,
): KubeObject {
  const value = parseBodyRecord(body, requestedType);
  const duplicatePaths = mediaTypeOf(body.contentType) === 'application/yaml' ? [] : findDuplicateJsonKeys(body.text);
  const warnings = duplicatePaths.map((path) => `duplicate field "${path}"`);
  if (isStrict && warnings.length > 0)
    throw new DecodeError(requestedType, `strict decoding error: ${warnings.join(', ')}`);
  warnings.forEach(warn);
  if (served.custom) checkCustomType(value, requestedType, body.text);
  const metadata = isRecord(value['metadata']) ? value['metadata'] : {};
  return {
    ...value,
    apiVersion: value['apiVersion'] ?? apiVersionOf(requestedType),
    kind: value['kind'] ?? requestedType.kind,
    metadata: { ...metadata },
  } as unknown as KubeObject;
}

/** Parses the body of a server-side apply request as YAML, which also accepts JSON. */
export function parseApplyBody({ text }: RequestBody, requestedType: ResourceType, isStrict: boolean): KubeObject {
  let value: unknown;
  try {
    value = parseValue(text, 'body', { uniqueKeys: isStrict });
  } catch (error) {
    if (!(error instanceof ManifestSyntaxError)) throw error;
    throw badRequestError(formatYamlError(error, text));
  }
  if (value !== null && !isRecord(value)) {
    const jsonType = Array.isArray(value) ? 'array' : typeof value;
    const detail = `json: cannot unmarshal ${jsonType} into Go value of type map[string]interface {}`;
    throw badRequestError(`error decoding YAML: error unmarshaling JSON: while decoding JSON: ${detail}`);
  }
  const config = (value ?? {}) as Partial<KubeObject>;
  const { apiVersion = '', kind = '' } = config;
  if (apiVersion !== apiVersionOf(requestedType) || kind !== requestedType.kind) {
    const version = apiVersion.includes('/') ? apiVersion : `/${apiVersion}`;
    throw badRequestError(`invalid object type: ${version}, Kind=${kind}`);
  }
  return { ...config, metadata: isRecord(config.metadata) ? config.metadata : {} } as KubeObject;
}

/** Parses the DeleteOptions in a request body. An empty body yields empty options. */
export function parseDeleteOptionsBody({ contentType, text }: RequestBody): JsonObject {
  if (text.trim() === '') return {};
  checkMediaType(contentType);
  let options: JsonObject;
  try {
    options = parseByMediaType(contentType, text);
  } catch (error) {
    throw badRequestError(`couldn't get version/kind; json parse error: ${messageOf(error)}`);
  }
  const { kind = 'DeleteOptions', apiVersion = 'v1' } = options as { kind?: string; apiVersion?: string };
  if (kind === 'DeleteOptions') return options;
  throw badRequestError(
    `no kind "${kind}" is registered for version "${apiVersion}" in scheme "pkg/runtime/scheme.go:111"`,
  );
}

type WarningHandler = (warning: string) => void;

const GO_TYPE_META_STRUCT = `struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }`;

function parseBodyRecord({ contentType, text }: RequestBody, { kind }: ResourceType): JsonObject {
  checkMediaType(contentType);
  try {
    return parseByMediaType(contentType, text);
  } catch (error) {
    const detail = `couldn't get version/kind; json parse error: ${messageOf(error)} (${excerpt(text)})`;
    throw badRequestError(`the object provided is unrecognized (must be of type ${kind}): ${detail}`);
  }
}

function checkMediaType(contentType: string | undefined): void {
  const mediaType = mediaTypeOf(contentType);
  if (['', 'application/json', 'application/yaml'].includes(mediaType)) return;
  if (mediaType.startsWith('application/vnd.kubernetes.protobuf') || mediaType.startsWith('application/cbor')) {
    const detail = `the sandbox does not support the content type ${mediaType} for this request. Save the object to a file and use kubectl apply -f`;
    throw new StatusError('Unsupported', detail, 415, undefined, 'UnsupportedMediaType');
  }
  const accepted = 'application/json, application/yaml, application/vnd.kubernetes.protobuf';
  const detail = `the body of the request was in an unknown format - accepted media types include: ${accepted}`;
  throw new StatusError('Unsupported', detail, 415, undefined, 'UnsupportedMediaType');
}

/** Checks the request body of a custom resource. Throws unless its `kind` and `apiVersion` match the request URL. */
function checkCustomType(value: JsonObject, requestedType: ResourceType, text: string): void {
  const { kind, apiVersion, metadata } = value as Partial<KubeObject>;
  if (kind === undefined || kind === '') {
    const detail = `Object 'Kind' is missing in '${text}' (${excerpt(text)})`;
    throw badRequestError(`the object provided is unrecognized (must be of type ${requestedType.kind}): ${detail}`);
  }
  const expected = apiVersionOf(requestedType);
  if (apiVersion !== expected) {
    throw badRequestError(
      `the API version in the data (${apiVersion ?? ''}) does not match the expected API version (${expected})`,
    );
  }
  if (kind === requestedType.kind) return;
  const message = `Invalid value: ${JSON.stringify(kind)}: must be ${requestedType.kind}`;
  throw invalidFieldsError({ ...requestedType, kind }, metadata?.name ?? '', [{ field: 'kind', message }]);
}

function parseByMediaType(contentType: string | undefined, text: string): JsonObject {
  if (mediaTypeOf(contentType) !== 'application/yaml') return parseJsonObjectWithGoErrors(text, GO_TYPE_META_STRUCT);
  const value = parseValue(text, 'body');
  if (value === null) return {};
  if (!isRecord(value)) throw new SyntaxError('the body is not an object');
  return value;
}

/**
 * Returns the start of a request body for an error message. Like the API server, it shows a JSON object as text and any
 * other body as hex.
 */
function excerpt(text: string): string {
  if (text === '') return '<empty>';
  return text.startsWith('{') ? text.slice(0, 1024) : Buffer.from(text).toString('hex').slice(0, 2048);
}

/** Formats a YAML parse error. Uses the API server's wording where that wording is known. */
function formatYamlError({ code, line, detail }: ManifestSyntaxError, text: string): string {
  const prefix = 'error converting YAML to JSON: yaml:';
  if (code === 'DUPLICATE_KEY') {
    const key = text.split('\n')[line - 1]?.split(':')[0]?.trim() ?? '';
    return `error strict decoding YAML: ${prefix} unmarshal errors:\n  line ${line}: key "${key}" already set in map`;
  }
  if (code === 'BLOCK_AS_IMPLICIT_KEY') {
    return `error decoding YAML: ${prefix} mapping values are not allowed in this context`;
  }
  return `error decoding YAML: ${prefix} line ${line}: ${code === 'MISSING_CHAR' ? 'did not find expected node content' : detail}`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
