import type { ResourceType } from '../../../../kube/object.ts';

/** An OpenAPI schema object, for a built-in or a custom kind. */

export type OpenApiSchema = Record<string, unknown>;
export type OpenApiSchemasByName = Record<string, OpenApiSchema>;

export function openApiSchemaRef(name: string): OpenApiSchema {
  return { allOf: [{ $ref: `#/components/schemas/${name}` }] };
}

/** Returns the `x-kubernetes-group-version-kind` extension, which kubectl uses to find the schema of a kind. */
export function groupVersionKindExtension({ group, version, kind }: ResourceType, suffix = ''): OpenApiSchema {
  return { 'x-kubernetes-group-version-kind': [{ group, version, kind: kind + suffix }] };
}

const META_V1_PREFIX = 'io.k8s.apimachinery.pkg.apis.meta.v1';

/** Returns the full schema name of a meta/v1 type such as ObjectMeta, or undefined for any other type. */
export function metaV1SchemaName(name: string): string | undefined {
  return META_NAMES.has(name) ? `${META_V1_PREFIX}.${name}` : undefined;
}

const META_NAMES = new Set(['ObjectMeta', 'ListMeta', 'OwnerReference', 'ManagedFieldsEntry', 'LabelSelector']);

/** The `apiVersion` and `kind` properties that every object has. */
export const TYPE_META_PROPERTIES = {
  apiVersion: { description: 'API group and version of the object.', type: 'string' },
  kind: { description: 'Kind of the object.', type: 'string' },
};

export const OBJECT_META_SCHEMA = {
  description: 'Standard object metadata, such as the name and labels.',
  ...openApiSchemaRef(`${META_V1_PREFIX}.ObjectMeta`),
};

export const LIST_META_SCHEMA = {
  description: 'Standard list metadata.',
  ...openApiSchemaRef(`${META_V1_PREFIX}.ListMeta`),
};

/** Schema names of the apimachinery types that have a custom JSON encoding. */
export const SCALAR_SCHEMA_NAMES = {
  FieldsV1: 'io.k8s.apimachinery.pkg.apis.meta.v1.FieldsV1',
  IntOrString: 'io.k8s.apimachinery.pkg.util.intstr.IntOrString',
  Quantity: 'io.k8s.apimachinery.pkg.api.resource.Quantity',
} as const;

export const SCALAR_SCHEMAS: OpenApiSchemasByName = {
  [SCALAR_SCHEMA_NAMES.FieldsV1]: {
    description: 'Fields that a field manager owns, as a tree of field names.',
    type: 'object',
  },
  [SCALAR_SCHEMA_NAMES.IntOrString]: {
    description: 'An integer, or a string such as a name or a percentage.',
    format: 'int-or-string',
    oneOf: [{ type: 'integer' }, { type: 'string' }],
  },
  [SCALAR_SCHEMA_NAMES.Quantity]: {
    description: 'A number with a unit, such as 500m or 2Gi.',
    oneOf: [{ type: 'string' }, { type: 'number' }],
  },
};
