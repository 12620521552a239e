import { applyPatch, type Operation, Pointer } from 'rfc6902';
import type { KubeObject } from '../../../../kube/object.ts';
import { cloneJson, isRecord, mergePatch } from '../../json.ts';
import { badRequestError, StatusError } from '../../status-errors.ts';
import type { ServedResourceType } from '../../store/registry.ts';
import { parseJsonWithGoErrors, parseJsonObjectWithGoErrors } from './go-json.ts';
import { applyStrategicMergePatch } from './strategic-merge.ts';

/**
 * Parses a JSON, merge or strategic merge patch and returns a function that applies it to an object. Server-side apply
 * is handled separately.
 */
export function parsePatchRequest(
  mediaType: string,
  text: string,
  served: ServedResourceType,
): (live: KubeObject) => unknown {
  switch (mediaType) {
    case 'application/json-patch+json': {
      const operations = parseOrBadRequest(() => parseJsonWithGoErrors(text));
      if (!Array.isArray(operations)) {
        const jsonType = isRecord(operations) ? 'object' : typeof operations;
        const goType = 'Go value of type []handlers.jsonPatchOp';
        throw badRequestError(`error decoding patch: json: cannot unmarshal ${jsonType} into ${goType}`);
      }
      return (live) => applyJsonPatch(live, operations as Operation[]);
    }
    case 'application/merge-patch+json': {
      const patch = parseOrBadRequest(() => parseJsonObjectWithGoErrors(text, 'map[string]interface {}'));
      return (live) => mergePatch(live, patch);
    }
    case 'application/strategic-merge-patch+json': {
      if (served.custom) throw unsupportedCustomResourcePatch();
      const patch = parseOrBadRequest(() => parseJsonObjectWithGoErrors(text, 'map[string]interface {}'));
      return (live) => applyStrategicMergePatch(live, patch, served.topology);
    }
    default:
      if (served.custom) throw unsupportedCustomResourcePatch();
      throw new StatusError('Unsupported', '415: Unsupported Media Type', 415, {}, 'UnsupportedMediaType');
  }
}

function unsupportedCustomResourcePatch(): StatusError {
  const accepted = 'application/json-patch+json, application/merge-patch+json, application/apply-patch+yaml';
  const message = `the body of the request was in an unknown format - accepted media types include: ${accepted}`;
  return new StatusError('Unsupported', message, 415, undefined, 'UnsupportedMediaType');
}

function parseOrBadRequest<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw badRequestError(`error decoding patch: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function applyJsonPatch(live: KubeObject, operations: readonly Operation[]): unknown {
  const patched = cloneJson(live);
  for (const operation of operations) {
    const [problem] = applyPatch(patched, [replaceMissingAsAdd(patched, operation)]);
    if (problem !== null) {
      throw new StatusError('Invalid', 'the server rejected our request due to an error in our request', 422, {});
    }
  }
  return patched;
}

/** Converts a `replace` operation on a missing path to `add`, because the real API server accepts such a `replace`. */
function replaceMissingAsAdd(target: KubeObject, operation: Operation): Operation {
  if (operation.op !== 'replace') return operation;
  return Pointer.fromJSON(operation.path).get(target) === undefined ? { ...operation, op: 'add' } : operation;
}
