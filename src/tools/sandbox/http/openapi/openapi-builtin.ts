import type { ResourceType } from '../../../../kube/object.ts';
import {
  findClientModelName,
  type KubernetesClientModels,
  loadKubernetesClientModels,
  QUANTITY_FIELD_NAMES,
} from './models.ts';
import {
  TYPE_META_PROPERTIES,
  OBJECT_META_SCHEMA,
  openApiSchemaRef,
  SCALAR_SCHEMAS,
  SCALAR_SCHEMA_NAMES,
  type OpenApiSchema,
  type OpenApiSchemasByName,
  metaV1SchemaName,
  groupVersionKindExtension,
} from './openapi-schema.ts';

/**
 * Returns the schemas of the given kinds, their lists and all nested types, keyed by schema name. The schemas come from
 * the client library's model classes. Those classes provide field names and types, but no descriptions or required
 * fields.
 */
export async function buildBuiltInOpenApiSchemas(types: readonly ResourceType[]): Promise<OpenApiSchemasByName> {
  const models = await loadKubernetesClientModels();
  const schemas: OpenApiSchemasByName = {};
  for (const type of types) {
    const name = findClientModelName(type, models);
    if (name === undefined) continue;
    const schema = collectSchema(name, models, schemas);
    const description = DESCRIPTIONS[type.kind];
    Object.assign(schema, description === undefined ? {} : { description }, groupVersionKindExtension(type));
    Object.assign(schema['properties'] as OpenApiSchema, TYPE_META_PROPERTIES, { metadata: OBJECT_META_SCHEMA });
    Object.assign(collectSchema(`${name}List`, models, schemas), groupVersionKindExtension(type, 'List'));
  }
  return schemas;
}

/** Returns the schemas of ObjectMeta and ListMeta, and of the types that they reference. */
export async function buildMetadataOpenApiSchemas(): Promise<OpenApiSchemasByName> {
  const models = await loadKubernetesClientModels();
  const schemas: OpenApiSchemasByName = {};
  for (const name of ['V1ObjectMeta', 'V1ListMeta']) collectSchema(name, models, schemas);
  return schemas;
}

function schemaNameOf(model: string): string {
  const [, group = '', version = '', name = ''] = /^([A-Z][a-z]+)?(V\d[a-z0-9]*)(.*)$/.exec(model) ?? [];
  return (
    metaV1SchemaName(name) ?? ['io.k8s.api', group.toLowerCase(), version.toLowerCase(), name].filter(Boolean).join('.')
  );
}

/** Adds the schema of a model, and of every model that it references, to `schemas`. */
function collectSchema(model: string, models: KubernetesClientModels, schemas: OpenApiSchemasByName): OpenApiSchema {
  const name = schemaNameOf(model);
  const existing = schemas[name];
  if (existing !== undefined) return existing;
  const properties: OpenApiSchema = {};
  const schema: OpenApiSchema = { type: 'object', properties };
  schemas[name] = schema;
  const modelRef = (type: string): OpenApiSchema => {
    if (!models.has(type)) return { type: 'object' };
    collectSchema(type, models, schemas);
    return openApiSchemaRef(schemaNameOf(type));
  };
  const scalarRef = (shape: keyof typeof SCALAR_SCHEMA_NAMES): OpenApiSchema => {
    schemas[SCALAR_SCHEMA_NAMES[shape]] ??= SCALAR_SCHEMAS[SCALAR_SCHEMA_NAMES[shape]] ?? {};
    return openApiSchemaRef(SCALAR_SCHEMA_NAMES[shape]);
  };
  for (const { baseName, type, format } of models.get(model)?.getAttributeTypeMap() ?? []) {
    const stringSchema = (): OpenApiSchema =>
      QUANTITY_FIELD_NAMES.has(baseName) ? scalarRef('Quantity') : { type: 'string' };
    properties[baseName] =
      baseName === 'fieldsV1' ? scalarRef('FieldsV1') : schemaFor(type, format, { modelRef, scalarRef, stringSchema });
  }
  return schema;
}

interface SchemaFactories {
  readonly modelRef: (type: string) => OpenApiSchema;
  readonly scalarRef: (shape: keyof typeof SCALAR_SCHEMA_NAMES) => OpenApiSchema;
  readonly stringSchema: () => OpenApiSchema;
}

/** Converts a type string of the client library, such as `Array<V1Container>`, to a schema. */
function schemaFor(type: string, format: string, factories: SchemaFactories): OpenApiSchema {
  const list = /^Array<(.*)>$/.exec(type)?.[1];
  if (list !== undefined) return { type: 'array', items: schemaFor(list, format, factories) };
  const values = /^\{ \[key: string\]: (.*); \}$/.exec(type)?.[1];
  if (values !== undefined) return { type: 'object', additionalProperties: schemaFor(values, format, factories) };
  switch (type) {
    case 'string':
      return format === '' ? factories.stringSchema() : { type, format };
    case 'boolean':
      return { type };
    case 'number':
      return format.startsWith('int') ? { type: 'integer', format } : { type };
    case 'Date':
    case 'V1MicroTime':
      return { type: 'string', format: 'date-time' };
    case 'IntOrString':
      return factories.scalarRef('IntOrString');
    default:
      return factories.modelRef(type);
  }
}

const DESCRIPTIONS: Readonly<Record<string, string>> = {
  ConfigMap: 'Configuration data that Pods read as files or environment variables.',
  CustomResourceDefinition: 'Adds a custom resource type to the API.',
  DaemonSet: 'Runs one Pod on each selected node.',
  Deployment: 'Runs a set of identical Pods and performs a rolling update when their template changes.',
  EndpointSlice: 'Addresses and ports behind a Service.',
  Event: 'A report of something that happened to an object. Events are retained for a limited time.',
  Ingress: 'Routes external HTTP requests to Services by host and path.',
  Job: 'Runs Pods until enough of them have succeeded.',
  Lease: 'A lock that records its holder and when it was acquired.',
  Namespace: 'A scope for object names.',
  NetworkPolicy: 'Specifies which network traffic is allowed for the selected Pods.',
  Node: 'A machine that Pods run on.',
  PersistentVolumeClaim: 'A request for persistent storage.',
  Pod: 'Containers that run together on one node.',
  ReplicaSet: 'Runs a specified number of identical Pods.',
  Role: 'A set of permissions in one namespace. The sandbox does not enforce them.',
  RoleBinding: 'Grants the permissions of a Role to users or ServiceAccounts.',
  Secret: 'Sensitive data, such as passwords and keys.',
  Service: 'A stable DNS name and IP address for a set of Pods.',
  ServiceAccount: 'The identity that Pods use to access the API.',
  StatefulSet: 'Runs Pods that each have a stable name and dedicated storage.',
  StorageClass: 'Specifies how volumes are provisioned for PersistentVolumeClaims.',
};
