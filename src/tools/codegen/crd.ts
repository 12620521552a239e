import * as z from 'zod';
import type { V1JSONSchemaProps } from '@kubernetes/client-node';
import { memoizeByIdentity } from '../../kube/memoize.ts';
import type { KubeObject, Wire } from '../../kube/object.ts';
import type { PrinterColumn, KindDefinition, CelValidationRule } from '../../machines/engine/kind.ts';
import { capabilitiesField } from '../../machines/engine/status/capability.ts';
import { buildStatusSchema } from './status-schema.ts';
import { correctableFieldsField, toObjectRule } from '../../machines/engine/protected-field.ts';

type Schema = Record<string, unknown>;

export const defaultMaxNameLength = 32;

/**
 * Builds the CustomResourceDefinition of a kind.
 *
 * @throws Error if the API server would reject the schema, or if a field has no size or range limit. Both are
 * programming errors.
 */
export function buildCrd(kind: KindDefinition): KubeObject {
  return JSON.parse(
    JSON.stringify(buildLazyCrd(kind, () => ({ openAPIV3Schema: buildCrdSchema(kind) }))),
  ) as KubeObject;
}

/** Builds a CRD whose `schema` is an accessor, so that a reader of the names does not pay for the schema. */
export function buildLazyCrd(kind: KindDefinition, getSchema: () => object): KubeObject {
  const { operator, declaration } = kind;
  const { kind: name, plural } = declaration;
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${plural}.${operator.group}`,
      annotations: {
        // kube-apiserver rejects a CRD in a reserved group that lacks this annotation.
        ...(/(^|\.)(k8s|kubernetes)\.io$/.test(operator.group) && {
          'api-approved.kubernetes.io': 'unapproved, an operator outside the Kubernetes project',
        }),
        // Make Argo CD use server-side apply. A client-side apply would copy the whole CRD into an annotation, and
        // annotations are limited to 256 KiB.
        'argocd.argoproj.io/sync-options': 'ServerSideApply=true',
      },
      labels: { 'app.kubernetes.io/part-of': operator.name },
    },
    spec: {
      group: operator.group,
      scope: 'Namespaced',
      names: {
        kind: name,
        listKind: `${name}List`,
        plural,
        singular: name.toLowerCase(),
        categories: [operator.application.toLowerCase()],
        ...(declaration.shortNames === undefined ? {} : { shortNames: declaration.shortNames }),
      },
      versions: [
        {
          name: operator.version,
          served: true,
          storage: true,
          subresources: { status: {}, ...(kind.plan.scaleTarget === undefined ? {} : { scale: scaleSubresource }) },
          additionalPrinterColumns: printerColumns(declaration.columns ?? []),
          get schema() {
            return getSchema();
          },
        },
      ],
    },
  };
}

function buildRootSchema(kind: KindDefinition): Schema {
  const { operator, declaration, type } = kind;
  const { kind: name } = declaration;
  const { protectedFields = [] } = kind.plan;
  const spec = toStructuralSchema(toSchema(declaration.spec), `${name}.spec`);
  const status = z.object({
    ...declaration.status?.shape,
    ...(kind.plan.capabilities && { capabilities: capabilitiesField }),
    ...(protectedFields.length > 0 && { correctableFields: correctableFieldsField }),
  });
  const kindStatusFields = propertiesOf(toStructuralSchema(toSchema(status), `${name}.status`));
  const rules = declaration.rules ?? [];
  const defaultSpec = declaration.minimalSpec === undefined ? declaration.spec.safeParse({}).data : undefined;
  return {
    type: 'object',
    description: declaration.description,
    properties: {
      apiVersion: { type: 'string', description: 'API group and version of this custom resource.' },
      kind: { type: 'string', description: 'Kind of this custom resource.' },
      // `metadata` has no description, because the API server rejects one there and publishes its standard
      // text instead.
      metadata: { type: 'object', properties: { name: { type: 'string' } } },
      spec: {
        ...spec,
        // Set a default for `spec` that includes all nested defaults. The API server runs the CEL rules on a
        // default before it fills in nested defaults.
        ...(defaultSpec && { default: defaultSpec }),
        description: `Desired state of the ${type.kind} resource.`,
        ...validations(rules),
      },
      status: buildStatusSchema(operator.application, {
        ...kindStatusFields,
        ...(kind.plan.scaleTarget === undefined ? {} : scaleStatus),
      }),
    },
    ...(defaultSpec === undefined && { required: ['spec'] }),
    'x-kubernetes-validations': [
      { ...metadataNameRule(declaration.maxNameLength), fieldPath: '.metadata.name' },
      ...(declaration.objectRules ?? []).map((rule) => ({ ...rule, fieldPath: '.spec' })),
      ...protectedFields.map(toObjectRule),
    ],
  };
}

const scaleSubresource = {
  specReplicasPath: '.spec.replicas',
  statusReplicasPath: '.status.replicas',
  labelSelectorPath: '.status.selector',
};

const scaleStatus: Record<string, Schema> = {
  replicas: {
    type: 'integer',
    format: 'int32',
    description:
      'Observed number of Pods, including unready ones, as reported to kubectl scale and HorizontalPodAutoscalers through the scale subresource.',
  },
  selector: {
    type: 'string',
    maxLength: 1024,
    description:
      'Label selector for the Pods that spec.replicas controls. A HorizontalPodAutoscaler uses this selector to find the Pods.',
  },
};

function printerColumns(extra: readonly PrinterColumn[]): object[] {
  const text = (name: string, jsonPath: string, priority: 0 | 1 = 0) => ({ name, jsonPath, type: 'string', priority });
  return [
    text('Ready', '.status.conditions[?(@.type=="Ready")].status'),
    text('Available', '.status.conditions[?(@.type=="Available")].status'),
    text('State', '.status.state'),
    text('Step', '.status.step'),
    text('Waiting-For', '.status.waitingFor'),
    ...extra.map((column) => text(column.name, column.jsonPath, column.priority)),
    { name: 'Age', jsonPath: '.metadata.creationTimestamp', type: 'date', priority: 0 },
  ];
}

/**
 * Returns the schema property that holds the CEL validation rules. Rules that refer to `oldSelf` need no special
 * handling, because the API server applies them only to updates.
 */
function validations(rules: readonly object[] = []): object {
  return rules.length === 0 ? {} : { 'x-kubernetes-validations': rules };
}

function toSchema(schema: z.ZodObject): Schema {
  return z.toJSONSchema(schema, { target: 'openapi-3.0', io: 'input' }) as Schema;
}

/**
 * Converts a JSON schema to a Kubernetes structural schema. It drops unknown keywords and throws on unsupported
 * constructs.
 */
function toStructuralSchema(input: Schema, path: string): Schema {
  const schema = asIntOrString(input);
  if (['$ref', 'oneOf', 'anyOf', 'allOf'].some((keyword) => keyword in schema)) {
    throw new Error(
      `${path}: a CRD schema must not contain this union or recursion. Use a single object with validation rules`,
    );
  }
  const { properties, items, additionalProperties, required, propertyNames: _, ...rest } = schema;
  const out: Schema = { ...rest, ...validations(rest['x-kubernetes-validations'] as readonly object[]) };
  delete out['$schema'];
  if (typeof out['pattern'] === 'string' && /\(\?[=!<]/.test(out['pattern'])) {
    throw new Error(`${path}: the pattern must not use lookaround, which RE2 does not support`);
  }
  // Treat an int-or-string field as a string when checking its size limit. CEL rules limit the range of its integer
  // form.
  switch (out['x-kubernetes-int-or-string'] === true ? 'string' : out['type']) {
    case 'object': {
      if (properties !== undefined) {
        out['properties'] = Object.fromEntries(
          Object.entries(properties as Record<string, Schema>).map(([name, value]) => [
            name,
            toStructuralSchema(value, `${path}.${name}`),
          ]),
        );
        if (Array.isArray(required) && required.length > 0) out['required'] = required;
      } else if (additionalProperties instanceof Object) {
        out['additionalProperties'] = toStructuralSchema(additionalProperties as Schema, `${path}.*`);
        if (out['maxProperties'] === undefined) throw new Error(`${path}: a map must have maxProperties`);
      }
      break;
    }
    case 'array':
      if (out['maxItems'] === undefined) throw new Error(`${path}: an array must have maxItems`);
      out['items'] = toStructuralSchema(items as Schema, `${path}[]`);
      break;
    case 'string':
      if ((out['maxLength'] ?? out['enum']) === undefined) throw new Error(`${path}: a string must have maxLength`);
      break;
    case 'integer':
    case 'number':
      if (out['maximum'] === undefined || out['minimum'] === undefined)
        throw new Error(`${path}: a number must have a minimum and a maximum`);
      break;
    case 'boolean':
      break;
    default:
      throw new Error(`${path}: the schema must have a type`);
  }
  return out;
}

/** Converts a union of an integer and a string to `x-kubernetes-int-or-string`. CRDs support no other union. */
function asIntOrString(schema: Schema): Schema {
  const { anyOf, ...rest } = schema;
  const [number, text, ...others] = (anyOf ?? []) as readonly Schema[];
  if (number?.['type'] !== 'integer' || text?.['type'] !== 'string' || others.length > 0) return schema;
  const { type: _, ...bounds } = text;
  return { ...rest, ...bounds, 'x-kubernetes-int-or-string': true };
}

function propertiesOf(schema: Schema): Record<string, Schema> {
  return (schema['properties'] ?? {}) as Record<string, Schema>;
}

/**
 * Returns the CEL rule for `metadata.name`. The length limit leaves room for the suffixes in the names of managed
 * resources.
 */
export function metadataNameRule(max = defaultMaxNameLength): CelValidationRule {
  return {
    rule: `self.metadata.name.size() <= ${max} && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')`,
    message: `metadata.name must start with a lowercase letter, end with a letter or digit, contain only a-z, 0-9 and hyphens, and have at most ${max} characters`,
  };
}

/** Returns the OpenAPI schema of a kind's CRD. */
export const buildCrdSchema: (kind: KindDefinition) => Wire<V1JSONSchemaProps> = memoizeByIdentity(buildRootSchema);
