import { StatusError } from '../status-errors.ts';

/** The representation that a client requests: the full object, a Table, or PartialObjectMetadata. */
export type ResponseFormat = 'full' | 'table' | 'metadata';

/** Returns the first supported format in the Accept header. Throws a 406 error if there is none. */
export function negotiateResponseFormat(
  accept: string | undefined,
  isList: boolean,
  isCustom: boolean,
): ResponseFormat {
  const mediaRanges = accept === undefined || accept.trim() === '' ? ['*/*'] : accept.split(',');
  let isKnownType = false;
  for (const entry of mediaRanges) {
    const [type = '', ...parameters] = entry.split(';').map((part) => part.trim());
    if (!JSON_TYPES.has(type)) continue;
    isKnownType = true;
    const as = parameters.find((parameter) => parameter.startsWith('as='))?.slice(3);
    if (as === undefined) return 'full';
    if (as === 'Table') return 'table';
    if (as === (isList ? 'PartialObjectMetadataList' : 'PartialObjectMetadata')) return 'metadata';
  }
  throw isKnownType || isCustom ? notAcceptable() : builtInNotAcceptable(isList);
}

function notAcceptable(): StatusError {
  const message = `only the following media types are accepted: ${ADVERTISED_MEDIA_TYPES}`;
  return new StatusError('Unsupported', message, 406, undefined, 'NotAcceptable');
}

/**
 * Returns the 406 error for an unsupported Accept header. This message applies only to built-in kinds. The real API
 * server uses another message for custom resources.
 */
function builtInNotAcceptable(isList: boolean): StatusError {
  const streams = isList ? ', application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch' : '';
  const message = `406: Not Acceptable\n\nAvailable representations: ${ADVERTISED_MEDIA_TYPES}${streams}`;
  return new StatusError('Unsupported', message, 406, {}, 'NotAcceptable');
}

/** The media types that the real API server lists in its errors. The sandbox responds only with JSON. */
const ADVERTISED_MEDIA_TYPES = 'application/json, application/yaml, application/vnd.kubernetes.protobuf';
const JSON_TYPES = new Set(['application/json', '*/*', 'application/*']);
