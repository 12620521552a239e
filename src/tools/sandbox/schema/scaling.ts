import { isRecord, type JsonObject, recordAt } from '../json.ts';
import { type FieldError, invalidValueError } from './field-error.ts';
import { goTypeOf } from './go-format.ts';

/** The paths of a custom resource's desired (`spec`) and current (`status`) replica counts. */
export interface CrdScalePaths {
  readonly spec: string;
  readonly status: string;
}

/** Returns the scale paths of a CRD version, or undefined if it has no scale subresource. */
export function getCrdScalePaths(version: JsonObject): CrdScalePaths | undefined {
  const scale = recordAt(version, 'subresources')['scale'];
  if (!isRecord(scale)) return undefined;
  return { spec: String(scale['specReplicasPath']), status: String(scale['statusReplicasPath']) };
}

/** Validates the replica count at `path`, such as `.spec.replicas`. */
export function validateScaleReplicas(object: JsonObject, path: string): FieldError[] {
  const steps = path.split('.').slice(1);
  let value: unknown = object;
  for (const [i, step] of steps.entries()) {
    const next: unknown = isRecord(value) ? value[step] : undefined;
    if (next === undefined || next === null) return [];
    const isLast = i === steps.length - 1;
    if (!isLast && !isRecord(next)) return [accessorError(path, next, 'map[string]interface{}')];
    value = next;
  }
  if (typeof value !== 'number' || !Number.isInteger(value)) return [accessorError(path, value, 'int64')];
  if (value < 0) return [invalidValueError(path, value, 'should be a non-negative integer')];
  return value > MAX_REPLICAS
    ? [invalidValueError(path, value, `should be less than or equal to ${MAX_REPLICAS}`)]
    : [];
}

const MAX_REPLICAS = 2 ** 31 - 1;

function accessorError(path: string, value: unknown, expectedType: string): FieldError {
  const formatted = Array.isArray(value) ? `[${value.join(' ')}]` : String(value);
  const detail = `${path} accessor error: ${formatted} is of the type ${goTypeOf(value)}, expected ${expectedType}`;
  return invalidValueError(path, 0, detail);
}
