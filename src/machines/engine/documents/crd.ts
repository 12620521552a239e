import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { nameRuleFor } from '../../parts/spec.ts';
import type { Column, Kind } from '../kind.ts';
import { GROUP, VERSION } from '../resource.ts';
import { statusSchema } from './status-schema.ts';

type Schema = Record<string, unknown>;

/**
 * The CustomResourceDefinition of a kind. Throws where the API server would refuse it, or where a leaf of the spec has
 * no bound: a mistake in our declaration.
 */
export function crdFor(kind: Kind): KubeObject {
  const { declaration, type } = kind;
  const { kind: name, plural } = declaration;
  const spec = structural(toSchema(declaration.spec), `${name}.spec`, true);
  const own =
    declaration.status === undefined
      ? {}
      : propertiesOf(structural(toSchema(declaration.status), `${name}.status`, true));
  const rules = declaration.rules ?? [];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${plural}.${GROUP}`,
      annotations: {
        // The group ends in k8s.io: without this a kube-apiserver refuses it.
        'api-approved.kubernetes.io': 'unapproved, an operator outside the Kubernetes project',
      },
      labels: { 'app.kubernetes.io/part-of': 'openstack-operator' },
    },
    spec: {
      group: GROUP,
      scope: 'Namespaced',
      names: {
        kind: name,
        listKind: `${name}List`,
        plural,
        singular: name.toLowerCase(),
        categories: ['openstack'],
        ...(declaration.shortNames === undefined ? {} : { shortNames: declaration.shortNames }),
      },
      versions: [
        {
          name: VERSION,
          served: true,
          storage: true,
          subresources: { status: {}, ...(kind.plan.scales === undefined ? {} : { scale }) },
          additionalPrinterColumns: columnsFor(declaration.columns ?? []),
          schema: {
            openAPIV3Schema: {
              type: 'object',
              description: declaration.about,
              properties: {
                apiVersion: { type: 'string', description: 'API group and version of this resource.' },
                kind: { type: 'string', description: 'Kind of this resource.' },
                // The API server rejects a description on `metadata`, and publishes the standard one.
                metadata: { type: 'object', properties: { name: { type: 'string' } } },
                spec: {
                  ...spec,
                  // Whole, with every inner default: the rules are checked on it before those are filled in.
                  ...(declaration.minimal === undefined ? { default: declaration.spec.parse({}) } : {}),
                  description: `Desired state of the ${type.kind} resource.`,
                  ...validations(rules),
                },
                status: statusSchema({ ...own, ...(kind.plan.scales === undefined ? {} : scaleStatus) }),
              },
              ...(declaration.minimal === undefined ? {} : { required: ['spec'] }),
              'x-kubernetes-validations': [{ ...nameRuleFor(declaration.longestName), fieldPath: '.metadata.name' }],
            },
          },
        },
      ],
    },
  };
}

const scale = {
  specReplicasPath: '.spec.replicas',
  statusReplicasPath: '.status.replicas',
  labelSelectorPath: '.status.selector',
};

const scaleStatus: Record<string, Schema> = {
  replicas: {
    type: 'integer',
    format: 'int32',
    description:
      'Desired number of Pods in the main Deployment or StatefulSet of this custom resource. The scale subresource reports this value.',
  },
  selector: {
    type: 'string',
    maxLength: 1024,
    description:
      'Label selector for the Pods in the main Deployment or StatefulSet of this custom resource. A HorizontalPodAutoscaler reads this selector through the scale subresource.',
  },
};

function columnsFor(extra: readonly Column[]): object[] {
  const text = (name: string, jsonPath: string, priority: 0 | 1 = 0) => ({ name, jsonPath, type: 'string', priority });
  return [
    text('Ready', '.status.conditions[?(@.type=="Ready")].status'),
    text('Available', '.status.conditions[?(@.type=="Available")].status'),
    text('State', '.status.state'),
    text('Waiting-For', '.status.waitingFor'),
    ...extra.map((column) => text(column.name, column.jsonPath, column.priority)),
    { name: 'Age', jsonPath: '.metadata.creationTimestamp', type: 'date', priority: 0 },
  ];
}

/** A rule that speaks of `oldSelf` applies to updates only; the API server sees that by itself. */
function validations(rules: readonly object[] = []): object {
  return rules.length === 0 ? {} : { 'x-kubernetes-validations': rules };
}

function toSchema(schema: z.ZodObject): Schema {
  return z.toJSONSchema(schema, { target: 'openapi-3.0', io: 'input' }) as Schema;
}

/** Makes a schema structural: what Kubernetes does not know is taken out, what it refuses is an error. */
function structural(union: Schema, path: string, bounded: boolean): Schema {
  const schema = asIntOrString(union);
  if ('$ref' in schema || 'oneOf' in schema || 'anyOf' in schema || 'allOf' in schema) {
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
  // What may also be a number is bounded as a text, and by rules.
  switch (out['x-kubernetes-int-or-string'] === true ? 'string' : out['type']) {
    case 'object': {
      if (properties !== undefined) {
        out['properties'] = Object.fromEntries(
          Object.entries(properties as Record<string, Schema>).map(([name, value]) => [
            name,
            structural(value, `${path}.${name}`, bounded),
          ]),
        );
        if (Array.isArray(required) && required.length > 0) out['required'] = required;
      } else if (typeof additionalProperties === 'object' && additionalProperties !== null) {
        out['additionalProperties'] = structural(additionalProperties as Schema, `${path}.*`, bounded);
        if (bounded && out['maxProperties'] === undefined) throw new Error(`${path}: a map must have maxProperties`);
      }
      break;
    }
    case 'array':
      if (bounded && out['maxItems'] === undefined) throw new Error(`${path}: an array must have maxItems`);
      out['items'] = structural(items as Schema, `${path}[]`, bounded);
      break;
    case 'string':
      if (bounded && out['maxLength'] === undefined && out['enum'] === undefined)
        throw new Error(`${path}: a string must have maxLength`);
      break;
    case 'integer':
    case 'number':
      if (bounded && (out['maximum'] === undefined || out['minimum'] === undefined))
        throw new Error(`${path}: a number must have a minimum and a maximum`);
      break;
    case 'boolean':
      break;
    default:
      throw new Error(`${path}: the schema must have a type`);
  }
  return out;
}

/** The one union that a CRD can have: of a whole number and a text. */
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
