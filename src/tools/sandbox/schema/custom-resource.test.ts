import { describe, expect, it } from 'vitest';
import { ApiError } from '../../../kube/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { admitCustomResource } from './custom-resource.ts';

const type: ResourceType = { group: 'example.com', version: 'v1', kind: 'Widget', plural: 'widgets', namespaced: true };
const shortString = { type: 'string', maxLength: 5 };
const RULES_SKIPPED_MESSAGE =
  'Invalid value: null: some validation rules were not checked because the object was invalid; correct the existing errors to complete validation';

type AdmitOptions = NonNullable<Parameters<typeof admitCustomResource>[4]>;

function definition(spec: object, extraProperties: object = {}): KubeObject {
  const openAPIV3Schema = { type: 'object', properties: { spec, ...extraProperties } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.com' },
    spec: { versions: [{ name: 'v1', subresources: { status: {} }, schema: { openAPIV3Schema } }] },
  };
}

function widget(spec: unknown, rest: object = {}): KubeObject {
  return { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w', namespace: 'default' }, spec, ...rest };
}

function admit(schema: object, spec: unknown, options: AdmitOptions = {}, old?: KubeObject): KubeObject {
  return admitCustomResource(definition(schema), type, widget(spec), old, options).object;
}

function rejectionMessage(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    if (error instanceof ApiError) return error.message;
    throw error;
  }
  throw new Error('expected the object to be rejected');
}

describe('decoding', () => {
  const schema = {
    type: 'object',
    properties: { a: shortString, b: { ...shortString, default: 'x' }, c: { ...shortString, nullable: true } },
  };

  it('drops unknown fields with a warning, and rejects them with strict field validation', () => {
    const input = widget({ z: 1, a: 'a', y: { z: 2 } });
    const { object, warnings } = admitCustomResource(definition(schema), type, input, undefined);
    expect(object['spec']).toEqual({ a: 'a', b: 'x' });
    expect(warnings).toEqual(['unknown field "spec.y"', 'unknown field "spec.z"']);
    expect(rejectionMessage(() => admit(schema, { z: 1 }, { fieldValidation: 'Strict' }))).toBe(
      'Widget in version "v1" cannot be handled as a Widget: strict decoding error: unknown field "spec.z"',
    );
  });

  it('drops a non-nullable null, or replaces it with the default', () => {
    expect(admit(schema, { a: null, b: null, c: null })['spec']).toEqual({ b: 'x', c: null });
  });

  it('treats `__proto__` like any other field', () => {
    const spec: unknown = JSON.parse('{"__proto__":{"a":1}}');
    expect(rejectionMessage(() => admit(schema, spec, { fieldValidation: 'Strict' }))).toContain(
      'unknown field "spec.__proto__"',
    );
  });
});

describe('schema validation', () => {
  it.each([
    {
      schema: { type: 'integer', maximum: 3 },
      spec: 9,
      expected: 'spec: Invalid value: 9: spec in body should be less than or equal to 3',
    },
    { schema: shortString, spec: '漢字漢字漢字', expected: 'spec: Too long: may not be more than 5 bytes' },
    {
      schema: { type: 'string', enum: ['a', 'b'] },
      spec: 'c',
      expected: 'spec: Unsupported value: "c": supported values: "a", "b"',
    },
    {
      schema: { type: 'string', format: 'date-time' },
      spec: 'soon',
      expected: 'spec: Invalid value: "soon": spec in body must be of type date-time: "soon"',
    },
    {
      schema: { type: 'number', maximum: 1 },
      spec: 123456789.25,
      expected: 'spec: Invalid value: 1.2345678925e+08: spec in body should be less than or equal to 1',
    },
    {
      schema: { type: 'array', items: shortString, 'x-kubernetes-list-type': 'set' },
      spec: ['a', 'a', 'a'],
      expected: 'spec[1]: Duplicate value: "a"',
    },
    {
      schema: { type: 'object', required: ['a'], properties: { a: shortString } },
      spec: {},
      expected: 'spec.a: Required value',
    },
  ])('$expected', ({ schema, spec, expected }) => {
    expect(rejectionMessage(() => admit(schema, spec))).toBe(`Widget.example.com "w" is invalid: ${expected}`);
  });

  it('skips CEL rules if the object violates the schema', () => {
    const failingRules = [{ rule: 'has(self.b)' }];
    const schema = {
      type: 'object',
      properties: { a: shortString, b: shortString },
      'x-kubernetes-validations': failingRules,
    };
    expect(rejectionMessage(() => admit(schema, { a: 1 }))).toBe(
      `Widget.example.com "w" is invalid: [spec.a: Invalid value: "integer": spec.a in body must be of type string: "integer", <nil>: ${RULES_SKIPPED_MESSAGE}]`,
    );
  });
});

describe('CEL rules', () => {
  const quantity = {
    ...shortString,
    'x-kubernetes-validations': [{ rule: "quantity(self).compareTo(quantity('1Ki')) >= 0", message: 'too small' }],
  };

  it('reports a failed rule and a rule that cannot be evaluated', () => {
    expect(rejectionMessage(() => admit(quantity, '1k'))).toContain('spec: Invalid value: "1k": too small');
    expect(rejectionMessage(() => admit(quantity, '1e'))).toContain(
      `spec: Invalid value: "string": unable to parse quantity's suffix evaluating rule: too small`,
    );
  });

  it('supports indexing into lists and maps', () => {
    const schema = {
      type: 'object',
      properties: {
        list: { type: 'array', items: shortString },
        map: { type: 'object', additionalProperties: shortString },
      },
      'x-kubernetes-validations': [{ rule: "self.list[1] == self.map['b']", message: 'differs' }],
    };
    admit(schema, { list: ['a', 'x'], map: { b: 'x' } });
    expect(rejectionMessage(() => admit(schema, { list: ['x', 'a'], map: { b: 'x' } }))).toContain('differs');
    expect(rejectionMessage(() => admit(schema, { list: ['x'], map: { b: 'x' } }))).toContain('index out of bounds: 1');
    expect(rejectionMessage(() => admit(schema, { list: ['a', 'x'], map: {} }))).toContain('no such key: b');
  });

  it.each([
    { messageExpression: "' ' + self + ' is bad '", expected: 'a\tb is bad' },
    { messageExpression: "''", expected: 'bad' },
    { messageExpression: "self + '\\n'  + self", expected: 'bad' },
  ])(
    'uses the result of $messageExpression, or falls back to message if the result is unusable',
    ({ messageExpression, expected }) => {
      const schema = {
        ...shortString,
        'x-kubernetes-validations': [{ rule: 'false', message: 'bad', messageExpression }],
      };
      expect(rejectionMessage(() => admit(schema, 'a\tb'))).toMatch(
        new RegExp(`: Invalid value: "a\\\\tb": ${expected}$`),
      );
    },
  );

  it('evaluates an int-or-string value as either an integer or a string', () => {
    const rule = "quantity(string(self)).compareTo(quantity('1k')) >= 0";
    const intOrString = {
      'x-kubernetes-int-or-string': true,
      'x-kubernetes-validations': [{ rule, message: 'too small' }],
    };
    expect([1000, '1k'].map((value) => admit(intOrString, value)['spec'])).toEqual([1000, '1k']);
    expect(rejectionMessage(() => admit(intOrString, 999))).toContain('spec: Invalid value: 999: too small');
    expect(rejectionMessage(() => admit(intOrString, 0.5))).toContain('must be of type integer,string: "number"');
  });

  it('evaluates a rule with oldSelf only if there is an old value', () => {
    const immutable = { ...shortString, 'x-kubernetes-validations': [{ rule: 'self == oldSelf' }] };
    const old = admit(immutable, 'a');
    expect(rejectionMessage(() => admit(immutable, 'b', {}, old))).toContain('failed rule: self == oldSelf');
  });

  it.each([
    "self.startsWith('a')",
    'self.size() + 1 == 2',
    'self.foo',
    "self.matches('(?=a)')",
    "self.matches('[[:alpha:]]')",
  ])('refuses the definition for %s', (rule) => {
    const schema = { ...shortString, 'x-kubernetes-validations': [{ rule }] };
    expect(() => admit(schema, 'a')).toThrow(expect.objectContaining({ code: 501 }));
  });
});

describe('validation ratcheting', () => {
  const strict = {
    type: 'object',
    properties: {
      a: { ...shortString, 'x-kubernetes-validations': [{ rule: "self != 'b'" }] },
      n: { type: 'integer', maximum: 3 },
    },
  };

  it('allows an unchanged invalid value, warns about a failed rule, and rejects a new invalid value', () => {
    const old = widget({ a: 'b', n: 9 });
    const next = widget({ a: 'b', n: 9 }, { metadata: { ...old.metadata, labels: { x: 'y' } } });
    expect(admitCustomResource(definition(strict), type, next, old).warnings).toEqual([
      `spec.a: Invalid value: "b": failed rule: self != 'b'`,
    ]);
    expect(rejectionMessage(() => admit(strict, { a: 'b', n: 8 }, {}, old))).toContain('spec.n: Invalid value: 8');
  });
});

describe('the status subresource', () => {
  const status = { type: 'object', default: { n: 1 }, properties: { n: { type: 'integer' } } };
  const crd = definition(shortString, { status });

  it('is ignored on create and set to its default', () => {
    const created = admitCustomResource(crd, type, widget('a', { status: { n: 7 } }), undefined).object;
    expect(created['status']).toEqual({ n: 1 });
  });

  it('changes only the status, and reports errors with paths relative to it', () => {
    const old = admitCustomResource(crd, type, widget('a'), undefined).object;
    const options: AdmitOptions = { subresource: 'status' };
    expect(admitCustomResource(crd, type, widget('b', { status: { n: 2 } }), old, options).object).toMatchObject({
      spec: 'a',
      status: { n: 2 },
    });
    expect(
      rejectionMessage(() => admitCustomResource(crd, type, widget('a', { status: { n: 'x' } }), old, options)),
    ).toBe(
      'Widget.example.com "w" is invalid: status.n: Invalid value: "string": n in body must be of type integer: "string"',
    );
  });
});
