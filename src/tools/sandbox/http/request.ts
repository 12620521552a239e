import type { IncomingMessage } from 'node:http';
import { StatusError } from '../status-errors.ts';
import { decodeProtobufObject, PROTOBUF_MEDIA_TYPE } from './body/protobuf.ts';

/** The parsed parts of a resource URL. Parsing does not check that the resource type or the object exists. */
export interface ResourcePath {
  readonly group: string;
  readonly version: string;
  readonly namespace: string | undefined;
  readonly plural: string;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** Parses a resource URL path. Returns undefined for other paths, such as discovery paths. */
export function parseResourcePath(path: string): ResourcePath | undefined {
  const parts = path.split('/').slice(1).map(decodeURIComponent);
  const [root] = parts;
  if (root !== 'api' && root !== 'apis') return undefined;
  const [group = '', version = ''] = root === 'api' ? ['', parts[1]] : [parts[1], parts[2]];
  const rest = parts.slice(root === 'api' ? 2 : 3);
  if (rest.length === 0 || rest[0] === '') return undefined;
  // `namespaces/a/pods/b` refers to a Pod. `namespaces/a` and `namespaces/a/status` refer to the Namespace itself.
  const isNamespaced = rest[0] === 'namespaces' && rest.length > 2 && !NAMESPACE_SUBRESOURCES.has(rest[2] ?? '');
  const [plural = '', name, subresource] = isNamespaced ? rest.slice(2) : rest;
  return { group, version, namespace: isNamespaced ? rest[1] : undefined, plural, name, subresource };
}

export interface RequestBody {
  readonly contentType: string | undefined;
  readonly text: string;
}

const NAMESPACE_SUBRESOURCES = new Set(['status', 'finalize']);
const MAX_BODY_BYTES = 3 * 1024 * 1024;

/**
 * Reads the request body and converts protobuf to JSON. Throws a 413 error above the real API server's limit of 3 MiB.
 */
export async function readRequestBody(request: IncomingMessage): Promise<RequestBody> {
  const bytes = await readBodyBytes(request);
  const contentType = request.headers['content-type'];
  const object = mediaTypeOf(contentType) === PROTOBUF_MEDIA_TYPE ? decodeProtobufObject(bytes) : undefined;
  if (object !== undefined) return { contentType: 'application/json', text: JSON.stringify(object) };
  return { contentType, text: bytes.toString('utf8') };
}

async function readBodyBytes(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > MAX_BODY_BYTES) {
      const message = `Request entity is too large: limit is ${MAX_BODY_BYTES}`;
      throw new StatusError('BadRequest', message, 413, undefined, 'RequestEntityTooLarge');
    }
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

export function mediaTypeOf(header: string | undefined): string {
  return (header ?? '').split(';')[0]?.trim().toLowerCase() ?? '';
}
