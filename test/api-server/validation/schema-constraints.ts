import type { KubeObject } from '../../../src/kube/object.ts';
import type { CelRule } from '../../support/cel-rules.ts';
import { memoizeRecent } from '../../../src/kube/memoize.ts';

export interface OpenApiSchema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly maxProperties?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, OpenApiSchema>>;
  readonly items?: OpenApiSchema;
  readonly additionalProperties?: OpenApiSchema;
  readonly 'x-kubernetes-validations'?: readonly {
    readonly rule: string;
    readonly message?: string;
    readonly messageExpression?: string;
    readonly fieldPath?: string;
  }[];
}

/** A field in the schema of a kind, with all the checks that apply to its value. */
export interface FieldConstraints {
  /** A path such as `spec.tolerations[].key`. `*` matches any key of a map. */
  readonly path: string;
  /** True for a scalar, a list or a map. False for an object with fixed properties. */
  readonly isValueField: boolean;
  /** Fragments of the API server's error messages, one for each OpenAPI constraint on the field. */
  readonly errorMessages: readonly string[];
  readonly rules: readonly CelRule[];
}

/** Lists every field of a CRD at which validation can fail. */
export function listFieldConstraints(crd: KubeObject): FieldConstraints[] {
  const root = getCrdSchema(crd);
  const onRoot = (root['x-kubernetes-validations'] ?? []).map(({ rule, fieldPath = '', ...messages }) => ({
    path: fieldPath.slice(1),
    isValueField: false,
    errorMessages: [],
    // The test cases name a field relative to the object that reports the error.
    rules: [
      { expression: fieldPath.startsWith('.spec') ? rule.replaceAll(`elf${fieldPath}.`, 'elf.') : rule, ...messages },
    ],
  }));
  return [...onRoot, ...walk(root.properties?.['spec'] ?? {}, 'spec')];
}

export function getCrdSchema(crd: KubeObject): OpenApiSchema {
  const { spec } = crd as unknown as { spec: { versions: [{ schema: { openAPIV3Schema: OpenApiSchema } }] } };
  return spec.versions[0].schema.openAPIV3Schema;
}

function walk(schema: OpenApiSchema, path: string): FieldConstraints[] {
  const { properties, items, additionalProperties, required } = schema;
  const constraints = {
    path,
    isValueField: properties === undefined,
    errorMessages: errorMessagesOf(schema),
    rules: (schema['x-kubernetes-validations'] ?? []).map(({ rule, ...messages }) => ({
      expression: rule,
      ...messages,
    })),
  };
  const unknown = { ...NO_CONSTRAINTS, path: `${path}.*`, errorMessages: ['unknown field'] };
  const missing = (required ?? []).map((name) => ({
    ...NO_CONSTRAINTS,
    path: `${path}.${name}`,
    errorMessages: ['Required value'],
  }));
  return [
    constraints,
    ...(properties === undefined ? [] : [unknown]),
    ...missing,
    ...Object.entries(properties ?? {}).flatMap(([name, value]) => walk(value, `${path}.${name}`)),
    ...(items === undefined ? [] : walk(items, `${path}[]`)),
    ...(additionalProperties === undefined ? [] : walk(additionalProperties, `${path}.*`)),
  ];
}

const NO_CONSTRAINTS = { isValueField: false, rules: [] };

/**
 * Returns a fragment of the API server's error message for each OpenAPI constraint. Omits a `pattern` that has an
 * equivalent CEL rule.
 */
function errorMessagesOf(schema: OpenApiSchema): string[] {
  const { type, minimum, maximum, maxLength, maxItems, maxProperties } = schema;
  const all: readonly (readonly [unknown, string])[] = [
    [type, `of type ${type}`],
    [minimum, `greater than or equal to ${minimum}`],
    [maximum, `less than or equal to ${maximum}`],
    [schema['x-kubernetes-validations'] ? undefined : schema.pattern, 'should match'],
    [maxLength, `may not be more than ${maxLength}`],
    [maxItems ?? maxProperties, `at most ${maxItems ?? maxProperties} items`],
    [schema.enum, `supported values: ${schema.enum?.map((value) => `"${value}"`).join(', ')}`],
  ];
  return all.filter(([bound]) => bound !== undefined).map(([, message]) => message);
}

/** Returns the paths of all values in a spec, including those of the lists and maps themselves. */
export function listFieldPaths(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return [path, ...value.flatMap((item) => listFieldPaths(item, `${path}[]`))];
  if (typeof value !== 'object' || value === null) return [path];
  return [
    path,
    ...Object.entries(value).flatMap(([name, inner]) => listFieldPaths(inner, `${path}.${name.replaceAll('.', '_')}`)),
  ];
}

/**
 * Returns true if a field path from an API error matches a schema path. For example, `spec.tolerations[0].key` matches
 * `spec.tolerations[].key`. Errors from CEL rules have map keys in brackets.
 */
export function matchesSchemaPath(field: string, path: string): boolean {
  const names = splitFieldPath(field);
  const patternNames = splitFieldPath(path);
  return (
    names.length === patternNames.length &&
    patternNames.every(
      (name, index) => name === names[index] || (name.startsWith('*') && name === names[index]?.replace(/^[^[]*/, '*')),
    )
  );
}

/** The result is cached, because the coverage tests compare each field with each path. */
const splitFieldPath = memoizeRecent(Infinity, (field) =>
  field
    .replaceAll(/\[\d+\]/g, '[]')
    .replaceAll(/\[([^[\]]+)\]/g, '.$1')
    .split('.'),
);
