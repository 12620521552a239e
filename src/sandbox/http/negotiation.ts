import { StatusError } from '../refusal.ts';

/** What form of an object, a list or an event a client asks for. */
export type ResponseFormat = 'whole' | 'table' | 'metadata';

/** The first form in the Accept header that we have; a refusal where there is none. */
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
    if (as === undefined) return 'whole';
    if (as === 'Table') return 'table';
    if (as === (isList ? 'PartialObjectMetadataList' : 'PartialObjectMetadata')) return 'metadata';
  }
  throw isKnownType || isCustom ? notAcceptable() : builtInNotAcceptable(isList);
}

function notAcceptable(): StatusError {
  const message = `only the following media types are accepted: ${ADVERTISED_MEDIA_TYPES}`;
  return new StatusError('Unsupported', message, 406, undefined, 'NotAcceptable');
}

/** The same from the router of built-in kinds, which looks first. */
function builtInNotAcceptable(isList: boolean): StatusError {
  const streams = isList ? ', application/json;stream=watch, application/vnd.kubernetes.protobuf;stream=watch' : '';
  const message = `406: Not Acceptable\n\nAvailable representations: ${ADVERTISED_MEDIA_TYPES}${streams}`;
  return new StatusError('Unsupported', message, 406, {}, 'NotAcceptable');
}

/** Those of the real server; the sandbox speaks JSON only. */
const ADVERTISED_MEDIA_TYPES = 'application/json, application/yaml, application/vnd.kubernetes.protobuf';
const JSON_TYPES = new Set(['application/json', '*/*', 'application/*']);
