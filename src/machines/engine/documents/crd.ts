import { z } from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import { nameRuleFor } from '../../parts/spec.ts';
import { OF_ANOTHER, type Column, type Kind } from '../kind.ts';
import { GROUP, VERSION } from '../resource.ts';
import { needs } from '../status/needs.ts';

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
                apiVersion: { type: 'string' },
                kind: { type: 'string' },
                metadata: { type: 'object', properties: { name: { type: 'string' } } },
                spec: {
                  ...spec,
                  // Whole, with every inner default: the rules are checked on it before those are filled in.
                  ...(declaration.minimal === undefined ? { default: declaration.spec.parse({}) } : {}),
                  description: `What is wanted of this ${type.kind}.`,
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
  replicas: { type: 'integer', format: 'int32', description: 'How many Pods its main workload is to have now.' },
  selector: {
    type: 'string',
    maxLength: 1024,
    description: 'The labels of those Pods, for who scales by what they use.',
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
    throw new Error(`${path}: a CRD cannot have this union or recursion; write one object and rules`);
  }
  const { properties, items, additionalProperties, required, propertyNames: _, ...rest } = schema;
  const out: Schema = { ...rest, ...validations(rest['x-kubernetes-validations'] as readonly object[]) };
  delete out['$schema'];
  if (typeof out['pattern'] === 'string' && /\(\?[=!<]/.test(out['pattern'])) {
    throw new Error(`${path}: the pattern has a look-around, which RE2 does not know`);
  }
  // What may also be a number is bounded as a text, and by rules.
  switch (out['x-kubernetes-int-or-string'] === true ? 'string' : out['type']) {
    case 'object': {
      if (properties !== undefined) {
        const isOfAnother = out[OF_ANOTHER] === true;
        delete out[OF_ANOTHER];
        out['properties'] = Object.fromEntries(
          Object.entries(properties as Record<string, Schema>).map(([name, value]) => {
            const inner = structural(value, `${path}.${name}`, bounded);
            return [name, isOfAnother ? { ...descriptionOf(inner), ...terse(inner) } : inner];
          }),
        );
        if (Array.isArray(required) && required.length > 0) out['required'] = required;
      } else if (typeof additionalProperties === 'object' && additionalProperties !== null) {
        out['additionalProperties'] = structural(additionalProperties as Schema, `${path}.*`, bounded);
        if (bounded && out['maxProperties'] === undefined) throw new Error(`${path}: a map needs maxProperties`);
      }
      break;
    }
    case 'array':
      if (bounded && out['maxItems'] === undefined) throw new Error(`${path}: a list needs maxItems`);
      out['items'] = structural(items as Schema, `${path}[]`, bounded);
      break;
    case 'string':
      if (bounded && out['maxLength'] === undefined && out['enum'] === undefined)
        throw new Error(`${path}: a text needs maxLength`);
      break;
    case 'integer':
    case 'number':
      if (bounded && (out['maximum'] === undefined || out['minimum'] === undefined))
        throw new Error(`${path}: a number needs bounds`);
      break;
    case 'boolean':
      break;
    default:
      throw new Error(`${path}: no type`);
  }
  return out;
}

/** Longest `pattern` that a section of the control plane repeats. The equivalent CEL rule still enforces a longer one. */
const MAX_SECTION_PATTERN_LENGTH = 48;

function descriptionOf({ description }: Schema): Schema {
  return description === undefined ? {} : { description };
}

/** Omits descriptions and long patterns, because `kubectl apply` stores the whole CRD in an annotation of limited size. */
function terse({ description: _, ...schema }: Schema): Schema {
  if (typeof schema['pattern'] === 'string' && schema['pattern'].length > MAX_SECTION_PATTERN_LENGTH)
    delete schema['pattern'];
  const inside = ['items', 'additionalProperties'].filter((name) => typeof schema[name] === 'object');
  const parts = Object.entries((schema['properties'] ?? {}) as Record<string, Schema>);
  return {
    ...schema,
    ...Object.fromEntries(inside.map((name) => [name, terse(schema[name] as Schema)])),
    ...(parts.length === 0 ? {} : { properties: Object.fromEntries(parts.map(([name, part]) => [name, terse(part)])) }),
  };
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

/**
 * The part of the status that every kind has. Each bound is far above what an operator writes: they are for who may write
 * a status and is none.
 */
function statusSchema(own: Record<string, Schema>): Schema {
  const text = (maxLength: number, description?: string) => ({
    type: 'string',
    maxLength,
    ...(description === undefined ? {} : { description }),
  });
  const map = (of: Schema) => ({ type: 'object', maxProperties: 256, additionalProperties: of });
  const [name, sentence] = [text(1024), text(32768)];
  // A term of a key may be a list of nodes.
  const key = text(65536);
  const condition = {
    type: 'object',
    required: ['lastTransitionTime', 'message', 'reason', 'status', 'type'],
    properties: {
      type: { type: 'string', maxLength: 316 },
      status: { type: 'string', enum: ['True', 'False', 'Unknown'] },
      reason: { type: 'string', minLength: 1, maxLength: 1024 },
      message: { type: 'string', maxLength: 32768 },
      lastTransitionTime: { type: 'string', format: 'date-time', maxLength: 64 },
      observedGeneration: { type: 'integer', format: 'int64', minimum: 0 },
    },
  };
  const outage = {
    type: 'object',
    properties: {
      startTime: text(64, 'Absent where nobody saw it begin.'),
      endTime: text(64),
      kind: text(1024, 'Of the object that decided.'),
      name,
      reason: name,
      message: sentence,
      count: { type: 'integer', format: 'int32', description: 'How often, where it came again within minutes.' },
      remainedAvailable: { type: 'boolean', description: 'All the while it did its work.' },
    },
  };
  const passage = {
    type: 'object',
    properties: { at: name, from: name, to: name, why: sentence },
  };
  return {
    type: 'object',
    description: 'What was observed; written by the operator only.',
    // Tools that wait for a resource take one without a status for done.
    default: { observedGeneration: -1 },
    properties: {
      conditions: {
        type: 'array',
        maxItems: 32,
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': ['type'],
        items: condition,
      },
      observedGeneration: {
        type: 'integer',
        format: 'int64',
        description: 'The generation of the spec that was looked at last.',
      },
      state: text(1024, 'Where the machine is.'),
      waitingFor: text(32768, 'The first thing between this resource and Ready.'),
      cause: {
        type: 'object',
        description: 'The same as data.',
        properties: {
          kind: text(1024, 'Of the object that decides.'),
          name,
          reason: name,
          since: text(64, 'Since when it is so.'),
          needs: { type: 'string', enum: [...needs], description: 'Who or what has to act before it goes on.' },
        },
      },
      outages: {
        type: 'array',
        maxItems: 20,
        description:
          'When it was not Ready though it had been, the oldest first; the last one goes on if it has no `endTime`.',
        items: outage,
      },
      ...own,
      machine: {
        type: 'object',
        description: 'What the state machine needs to go on from here. Taken away, it is found again.',
        properties: {
          version: { type: 'integer', format: 'int32' },
          state: name,
          since: name,
          servingSince: name,
          retryAt: name,
          attempts: map({ type: 'object', properties: { key, failures: { type: 'integer', format: 'int32' } } }),
          checkpoint: {
            type: 'object',
            properties: {
              owner: name,
              dataID: name,
              release: name,
              jobs: map(map(key)),
              completed: map(name),
              digests: map(name),
              volumes: map(name),
              jobOutputs: map(sentence),
              handledRequests: map(sentence),
            },
          },
          signature: name,
          history: { type: 'array', maxItems: 20, items: passage },
        },
      },
    },
  };
}
