import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { mentioning, messageThrownBy } from '../../../test/support/messages.ts';
import { kinds, openStackControlPlane, services } from '../../machines/index.ts';
import { defineKind, type CrdDefinition } from '../../machines/engine/kind.ts';
import { buildCrd } from './crd.ts';
import { cachedCrdFor } from '../../../test/support/test-cluster.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { defineOpenStackService } from '../../machines/openstack/service/define-service.ts';
import { imageTagRequiredRules } from '../../machines/openstack/pods/images.ts';
import { castellanRestrictedOptions } from '../../machines/openstack/config/forbidden-options.ts';
import { defineControlPlane } from '../../machines/openstack/kinds/control-plane/index.ts';

interface Schema {
  type?: string;
  description?: string;
  pattern?: string;
  default?: unknown;
  enum?: unknown[];
  maxLength?: number;
  maxItems?: number;
  maxProperties?: number;
  minimum?: number;
  maximum?: number;
  required?: string[];
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  'x-kubernetes-int-or-string'?: boolean;
  'x-kubernetes-validations'?: { rule: string; message?: string; messageExpression?: string }[];
}

interface Version {
  schema: { openAPIV3Schema: Schema };
  subresources: object;
  additionalPrinterColumns: { name: string; jsonPath: string; type: string; priority: number }[];
}

interface Crd {
  metadata: { name: string; annotations: Record<string, string> };
  spec: { group: string; names: Record<string, unknown>; scope: string; versions: [Version] };
}

const crdOf = (kind: (typeof kinds)[number]) => cachedCrdFor(kind) as unknown as Crd;

function* walkSchema(schema: Schema, path: string): Generator<[string, Schema]> {
  yield [path, schema];
  for (const [name, inner] of Object.entries(schema.properties ?? {})) yield* walkSchema(inner, `${path}.${name}`);
  if (schema.items !== undefined) yield* walkSchema(schema.items, `${path}[]`);
  if (typeof schema.additionalProperties === 'object') yield* walkSchema(schema.additionalProperties, `${path}.*`);
}

/**
 * Returns the regular expressions in a field's CEL `matches` rules. If the field also has an OpenAPI `pattern`, asserts
 * that it equals one of them. For a field without rules, returns its `pattern`.
 */
function patternsIn(schema: Schema): string[] {
  const rules = schema['x-kubernetes-validations'] ?? [];
  if (rules.length === 0 && schema.pattern !== undefined) return [schema.pattern];
  const patterns = rules.flatMap(({ rule }) => {
    const forbiddenCharacters = /^!self\.matches\('\[([^\]]+)\]'\)$/.exec(rule)?.[1];
    if (forbiddenCharacters !== undefined) return `^[^${forbiddenCharacters}]*$`;
    return /^self\.matches\(r'(.+)'\)$/s.exec(rule)?.[1] ?? [];
  });
  expect([undefined, ...patterns]).toContain(schema.pattern);
  return patterns;
}

function isBounded(schema: Schema): boolean {
  switch (schema['x-kubernetes-int-or-string'] === true ? 'string' : (schema.type ?? 'none')) {
    case 'string':
      return schema.maxLength !== undefined || schema.enum !== undefined;
    case 'integer':
    case 'number':
      return schema.minimum !== undefined && schema.maximum !== undefined && schema.maximum <= 1_000_000;
    case 'array':
      return schema.maxItems !== undefined;
    case 'object':
      return schema.properties !== undefined || schema.maxProperties !== undefined;
    case 'boolean':
      return true;
    default:
      return false;
  }
}

const hasRule = (schema: Schema, part: string): boolean =>
  JSON.stringify(schema['x-kubernetes-validations'] ?? []).includes(part);
const fieldNames = ({ properties = {} }: Schema): string[] => Object.keys(properties);

/** The rules of docs/contributing/api-conventions.md. Each function returns true if a field violates its rule. */
const conventions: Record<string, (name: string, schema: Schema) => boolean> = {
  'put the unit in the value': (name, { type, description = '' }) =>
    /(Ms|Seconds|Minutes|Hours|Days|Bytes|[KMGT]i?B)$/.test(name) ||
    (type === 'integer' && /\b(in|Number of) ((milli)?seconds|minutes|hours|days|bytes|[KMGT]i?B)\b/.test(description)),
  'use secretNameField': (name, schema) =>
    /secret/i.test(name) && !(/(^s|S)ecretName$/.test(name) && hasRule(schema, 'a Secret in this namespace')),
  'use durationField': (name, schema) =>
    (/(duration|timeout|timer|deadline|interval|period|retention|maxAge)$/i.test(name) ||
      /^(Idle time|Time) /.test(schema.description ?? '')) &&
    !hasRule(schema, 'duration(self)'),
  'use sizeField': (name, schema) => /size$/i.test(name) && !hasRule(schema, 'isQuantity('),
  'use labelSelectorField': (name, schema) =>
    /selector$/i.test(name) && fieldNames(schema).join() !== 'matchLabels,matchExpressions',
  'name the credentials of a server secretName': (name, schema) =>
    (name === 'external' ||
      fieldNames(schema).some((field) => /^(host|urls?|publicURL|endpoint|issuer)$/.test(field))) &&
    fieldNames(schema)
      .filter((field) => /secret/i.test(field) && field !== 'caSecretName')
      .join() !== 'secretName',
  'add suspend to a scheduled kind': (name, { properties = {} }) =>
    name === 'spec' && 'schedule' in properties && properties['suspend']?.type !== 'boolean',
};
const exemptFields = new Set(['nodeSelector', 'tolerationSeconds', 'fernetKeyRotationInterval', 'mtu', 'tunnelMTU']);

describe.each(kinds.map((kind) => ({ name: kind.declaration.kind, kind })))('the CRD of $name', ({ name, kind }) => {
  const crd = crdOf(kind);
  const [version] = crd.spec.versions;
  const rootSchema = version.schema.openAPIV3Schema;
  const spec = rootSchema.properties?.['spec'] ?? {};
  const specFields = [...walkSchema(spec, 'spec')];

  it('follows the API conventions', () => {
    const violations = specFields.flatMap(([path, schema]) => {
      const field = path.split('.').at(-1) ?? '';
      return Object.entries(conventions)
        .filter(([, isViolated]) => !exemptFields.has(field) && isViolated(field, schema))
        .map(([rule]) => `${path}: ${rule}`);
    });
    expect(violations).toEqual([]);
  });

  it('bounds every spec field and preserves unknown fields only in the state value', () => {
    expect(specFields.length).toBeGreaterThan(10);
    expect(specFields.filter(([, schema]) => !isBounded(schema)).map(([path]) => path)).toEqual([]);
    const preserving = [...walkSchema(rootSchema, '')].filter(
      ([, schema]) => 'x-kubernetes-preserve-unknown-fields' in schema,
    );
    expect(preserving.map(([path]) => path)).toEqual(['.status.machine.value.*']);
  });

  it('bounds every string, list and map in the status, because other clients may write it', () => {
    const status = [...walkSchema(rootSchema.properties?.['status'] ?? {}, 'status')];
    const isNumber = ({ type }: Schema) => type === 'integer';
    // A field without a type must be bounded for every type.
    const hasLimits = (schema: Schema) =>
      (schema.type === undefined ? ['string', 'array', 'object'] : [schema.type]).every((type) =>
        isBounded({ ...schema, type }),
      );
    expect(status.filter(([, schema]) => !isNumber(schema) && !hasLimits(schema)).map(([path]) => path)).toEqual([]);
  });

  it('uses only anchored patterns that RE2 supports', () => {
    const patterns = specFields.flatMap(([path, schema]) =>
      patternsIn(schema).map((pattern) => [path, pattern.replace(/^\(\?i\)/, '')] as const),
    );
    expect(patterns.length).toBeGreaterThan(2);
    for (const [path, pattern] of patterns) {
      expect(pattern, path).toMatch(/^\^.*\$$/s);
      // RE2 does not support lookaround, backreferences, Unicode escapes or repetition counts above 1000.
      expect(pattern, path).not.toMatch(/\(\?(?!:)|\\[1-9ku]|\{(\d{4,}|\d*,\d{4,})/);
    }
  });

  it('gives every rule a one-line message or a message expression', () => {
    const rules = [...specFields, ['', rootSchema] as const].flatMap(
      ([, schema]) => schema['x-kubernetes-validations'] ?? [],
    );
    expect(rules.length).toBeGreaterThan(0);
    for (const { rule, message, messageExpression = '' } of rules) {
      if (message === undefined) expect(messageExpression.length, rule).toBeGreaterThan(20);
      if (message === undefined) continue;
      expect(rule.length).toBeLessThan(2048);
      expect(message.length, rule).toBeGreaterThan(20);
      expect(message).not.toMatch(/[\r\n]/);
    }
  });

  it('rejects names that would give a managed resource an invalid name', () => {
    const [rule] = rootSchema['x-kubernetes-validations'] ?? [];
    const maxLength = kind.declaration.maxNameLength ?? 32;
    expect(rule?.message).toEqual(mentioning('metadata.name', maxLength));
    const pattern = new RegExp(/matches\('(.+)'\)/.exec(rule?.rule ?? '')?.[1] ?? 'none');
    expect(rule?.rule).toContain(`size() <= ${maxLength}`);
    const isAdmitted = (candidate: string) => candidate.length <= maxLength && pattern.test(candidate);
    expect(['keystone', 'a', 'a-1', 'a'.repeat(maxLength)].filter(isAdmitted)).toHaveLength(4);
    expect(['', '1a', '-a', 'a-', 'A', 'a.b', 'a_b', 'a'.repeat(maxLength + 1)].filter(isAdmitted)).toEqual([]);
    const longest = kind.managedResources.map(
      (managed) => maxLength + 1 + managed.id.length + '-0'.length + 'data-'.length,
    );
    expect(Math.max(...longest)).toBeLessThanOrEqual(63);
  });

  it('applies all defaults, including for an omitted optional spec', () => {
    const { minimalSpec } = kind.declaration;
    expect(spec.default).toEqual(minimalSpec === undefined ? kind.declaration.spec.parse({}) : undefined);
    expect(rootSchema.required ?? []).toEqual(minimalSpec === undefined ? [] : ['spec']);
    const nested = specFields.filter(([path, schema]) => path !== 'spec' && schema.default !== undefined);
    for (const [path, schema] of nested) {
      if (schema.enum !== undefined) expect(schema.enum, path).toContain(schema.default);
      for (const pattern of patternsIn(schema)) expect(String(schema.default), path).toMatch(new RegExp(pattern));
    }
    expect(Object.keys(minimalSpec ?? {})).toEqual(expect.arrayContaining([...(spec.required ?? [])]));
  });

  it('has the api-approved annotation that kube-apiserver requires for its group', () => {
    expect(crd.metadata.annotations['api-approved.kubernetes.io']).toMatch(/^unapproved\b/);
    expect(crd.metadata.name).toBe(`${kind.type.plural}.openstack.k8s.io`);
    expect(crd.spec.names).toMatchObject({ kind: name, categories: ['openstack'] });
  });

  it('makes Argo CD use server-side apply', () => {
    expect(crd.metadata.annotations['argocd.argoproj.io/sync-options']).toBe('ServerSideApply=true');
  });

  it('fits into one etcd request', () => {
    // Go's JSON encoding escapes each <, > and & as six characters. The default request limit of etcd is 1.5 MiB.
    const stored = JSON.stringify(crd).replaceAll(/[<>&]/g, '\\u0000');
    expect(Buffer.byteLength(stored)).toBeLessThan(1024 * 1024);
  });

  it('has printer columns for readiness, state, blocker, kind-specific fields and age', () => {
    const shown = version.additionalPrinterColumns.filter((column) => column.priority === 0);
    const kindColumns = (kind.declaration.columns ?? []).filter((column) => column.priority !== 1);
    const names = [
      'Ready',
      'Available',
      'State',
      'Step',
      'Waiting-For',
      ...kindColumns.map((column) => column.name),
      'Age',
    ];
    expect(shown.map((column) => column.name)).toEqual(names);
  });

  it('has a scale subresource if the spec has a replicas field', () => {
    const { replicas } = kind.declaration.spec.shape;
    expect(Object.keys(version.subresources)).toEqual(replicas === undefined ? ['status'] : ['status', 'scale']);
  });

  it('describes every property at every level', () => {
    const { metadata: _, ...described } = rootSchema.properties ?? {};
    const missing = [...walkSchema({ properties: described }, name)].flatMap(([path, { properties = {} }]) =>
      Object.entries(properties).flatMap(([field, { description = '' }]) =>
        /^[A-Z].+\.$/.test(description) ? [] : [`${path}.${field}`],
      ),
    );
    expect(missing).toEqual([]);
  });

  it('marks every field of status.machine as internal', () => {
    const machine = [...walkSchema(rootSchema.properties?.['status']?.properties?.['machine'] ?? {}, 'machine')];
    expect(machine.filter(([, { description }]) => description?.startsWith('Internal. ') === false)).toEqual([]);
  });

  it('states a requirement in every validation message', () => {
    const rules = [...walkSchema(rootSchema, name)].flatMap(([, schema]) => schema['x-kubernetes-validations'] ?? []);
    const messages = rules.map(({ message, messageExpression }) => message ?? messageExpression ?? '');
    expect(messages.filter((message) => !message.includes(' must '))).toEqual([]);
  });
});

describe('the CRD of the control plane', () => {
  /** Returns a service that has a worker, and every standard field that such a service can have. */
  const defineLargeService = (name: string) =>
    defineOpenStackService({
      kind: name.replace(/^./, (first) => first.toUpperCase()),
      description: 'For tests.',
      image: `${name}-api`,
      uid: 42499,
      catalog: { type: name },
      crd: { rules: imageTagRequiredRules(`${name}-api`) },
      messaging: {},
      api: { port: 8642, wsgi: `${name}.wsgi:application`, healthPath: '/' },
      workers: { engine: { command: [`${name}-engine`], image: `${name}-engine`, scaling: 'replicated' } },
      database: { sync: [`${name}-manage`], rollback: 'unsupported' },
      housekeeping: ({ days }) => [[`${name}-manage`, 'purge', days]],
      config: { [`/etc/${name}/${name}.conf`]: () => ({}) },
      restrictedOptions: [castellanRestrictedOptions],
    });

  it.each([0, 5])('stays within its size limits with %i more services', (count) => {
    const all = [...services, ...Array.from({ length: count }, (_, index) => defineLargeService(`service${index}`))];
    const crd = crdOf(count === 0 ? openStackControlPlane : defineControlPlane(all));
    const spec = crd.spec.versions[0].schema.openAPIV3Schema.properties?.['spec'] ?? {};
    // Count the fields that hold values, and not those that only group other fields.
    const fields = [...walkSchema(spec, 'spec')]
      .flatMap(([, { properties = {} }]) => Object.values(properties))
      .filter((field) => [...walkSchema(field, '')].every(([, { properties }]) => properties === undefined));
    expect(fields.length).toBeGreaterThan(400);
    const advice = 'A setting for several components belongs in spec.overrides';
    // Placement has only the standard fields, which every service repeats.
    expect(fieldNames(spec.properties?.['placement'] ?? {}).length, advice).toBeLessThanOrEqual(14);
    const added = all.length - 12;
    expect(fields.length, advice).toBeLessThanOrEqual(730 + 32 * added);
    expect(JSON.stringify(crd).length, advice).toBeLessThanOrEqual((441 + 24 * added) * 1024);
    // By default, etcd rejects a request of more than 1.5 MiB.
    expect(JSON.stringify(crd).length).toBeLessThanOrEqual(768 * 1024);
  });
});

describe('buildCrd', () => {
  const kindWith = (shape: z.ZodRawShape, overrides: Partial<CrdDefinition<z.ZodObject>> = {}) =>
    defineKind(
      {
        operator: openStackOperator,
        kind: 'Test',
        plural: 'tests',
        description: 'For tests.',
        spec: z.strictObject(shape),
        ...overrides,
      },
      { version: 1, steps: {} },
    );

  it.each([
    { description: 'string without a bound', shape: { a: z.string().default('') }, data: ['Test.spec.a', 'maxLength'] },
    {
      description: 'list without a bound',
      shape: { a: z.array(z.boolean()).default([]) },
      data: ['Test.spec.a', 'maxItems'],
    },
    { description: 'number without a bound', shape: { a: z.number().default(1) }, data: ['Test.spec.a'] },
    {
      description: 'map without a bound',
      shape: { a: z.record(z.string().max(3), z.boolean()).default({}) },
      data: ['Test.spec.a', 'maxProperties'],
    },
    {
      description: 'string without a bound in a list',
      shape: { a: z.array(z.string()).max(2).default([]) },
      data: ['Test.spec.a[]', 'maxLength'],
    },
    {
      description: 'union',
      shape: { a: z.union([z.boolean(), z.string().max(2)]).default(true) },
      data: ['Test.spec.a'],
    },
    {
      description: 'look-ahead',
      shape: {
        a: z
          .string()
          .max(9)
          .regex(/^(?!x)/)
          .default(''),
      },
      data: ['Test.spec.a', 'RE2'],
    },
    {
      description: 'look-behind',
      shape: {
        a: z
          .string()
          .max(9)
          .regex(/(?<!x)$/)
          .default(''),
      },
      data: ['Test.spec.a', 'RE2'],
    },
  ])('throws for a $description', ({ shape, data }) => {
    expect(messageThrownBy(() => buildCrd(kindWith(shape)))).toEqual(mentioning(...data));
  });

  it('throws for an unbounded kind-specific status field', () => {
    expect(() => buildCrd(kindWith({}, { status: z.object({ a: z.string().optional() }) }))).toThrow('Test.status.a');
  });
});
