import type { KubeObject, ResourceType } from '../../../../kube/object.ts';
import { isRecord, recordAt, recordsAt } from '../../json.ts';
import { buildMetadataOpenApiSchemas } from './openapi-builtin.ts';
import {
  TYPE_META_PROPERTIES,
  LIST_META_SCHEMA,
  OBJECT_META_SCHEMA,
  type OpenApiSchema,
  type OpenApiSchemasByName,
  groupVersionKindExtension,
} from './openapi-schema.ts';

/** Returns the OpenAPI schemas of custom resources: each CRD's schema plus `apiVersion`, `kind` and `metadata`. */
export async function buildCrdOpenApiSchemas(
  served: readonly { readonly type: ResourceType; readonly definition?: KubeObject }[],
): Promise<OpenApiSchemasByName> {
  const schemas = await buildMetadataOpenApiSchemas();
  for (const { type, definition } of served) {
    const [version] = recordsAt(definition, 'spec', 'versions');
    const schema = toPublishedSchema(recordAt(version, 'schema')['openAPIV3Schema']);
    const properties = { ...recordAt(schema, 'properties'), ...TYPE_META_PROPERTIES, metadata: OBJECT_META_SCHEMA };
    const name = schemaNameOf(type);
    schemas[name] = { ...schema, properties, ...groupVersionKindExtension(type) };
    const items = { type: 'array', items: { $ref: `#/components/schemas/${name}` } };
    schemas[`${name}List`] = {
      description: `A list of ${type.plural}.`,
      type: 'object',
      required: ['items'],
      properties: { ...TYPE_META_PROPERTIES, metadata: LIST_META_SCHEMA, items },
      ...groupVersionKindExtension(type, 'List'),
    };
  }
  return schemas;
}

/**
 * Returns the OpenAPI schema name of a custom resource type. The name consists of the reversed group domain, the
 * version and the kind.
 */
function schemaNameOf({ group, version, kind }: ResourceType): string {
  return [...group.split('.').reverse(), version, kind].join('.');
}

/** Converts one node of a CRD schema for the OpenAPI endpoint. Expands Kubernetes extensions into plain OpenAPI. */
function toPublishedSchema(schema: unknown): OpenApiSchema {
  if (!isRecord(schema)) return {};
  const { properties, items, additionalProperties, ...rest } = schema;
  const fields = Object.entries(recordAt(properties)).map(([name, field]) => [name, toPublishedSchema(field)]);
  return {
    ...rest,
    ...(schema['x-kubernetes-int-or-string'] === true && rest['anyOf'] === undefined ? INT_OR_STRING : {}),
    ...(isRecord(properties) ? { properties: Object.fromEntries(fields) } : {}),
    ...(items === undefined ? {} : { items: toPublishedSchema(items) }),
    ...(isRecord(additionalProperties) ? { additionalProperties: toPublishedSchema(additionalProperties) } : {}),
  };
}

const INT_OR_STRING = { anyOf: [{ type: 'integer' }, { type: 'string' }] };
