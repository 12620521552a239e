import type { Random } from '../../src/kube/clock.ts';

/** A random CRD schema with random values, most of which are valid. */
export interface SchemaSample {
  readonly schema: Schema;
  /** Pairs of an initial value and an updated value. */
  readonly values: readonly (readonly [first: unknown, second: unknown])[];
}

type Schema = Readonly<Record<string, unknown>>;

export function generateSchemaSample(random: Random, pairCount: number): SchemaSample {
  const picker = createPicker(random);
  const schema = randomSchema(picker, 3, false);
  const values = Array.from({ length: pairCount }, () => {
    const first = randomValue(schema, picker);
    return [first, mutateValue(first, schema, picker)] as const;
  });
  return { schema, values };
}

/** A schema that accepts any value. Tests use it to store objects before a strict schema is installed. */
export const permissiveSchema: Schema = { 'x-kubernetes-preserve-unknown-fields': true };

interface RandomPicker {
  readonly chance: (probability: number) => boolean;
  readonly upTo: (max: number) => number;
  readonly oneOf: <T>(choices: readonly T[]) => T;
}

function createPicker(random: Random): RandomPicker {
  const upTo = (max: number): number => Math.floor(random.fraction() * (max + 1));
  return {
    upTo,
    chance: (probability) => random.fraction() < probability,
    oneOf: (choices) => {
      const choice = choices[upTo(choices.length - 1)];
      if (choice === undefined) throw new Error('the list of choices is empty');
      return choice;
    },
  };
}

const KEYS = ['a', 'b', 'c', 'd'] as const;
const WORDS = [
  '',
  'a',
  'ab',
  'b',
  'c',
  'aaa',
  'größe',
  '漢',
  '\u{1f600}',
  'a b',
  'A',
  '1k',
  '1Ki',
  '1.5Gi',
  '-2m',
  'x"y',
  'a\nb',
  '<&>',
];
const DATES = ['2026-01-02T03:04:05Z', '2026-02-30T00:00:00Z', '2026-01-02t03:04:05.123+01:00', '2026-01-02', 'soon'];
const NUMBERS = [-3, 0, 1, 2, 3, 5, 6, 0.5, 2.5, 1e-7, 3e9, 1e21, 123456789.25];
const RULES = {
  string: [
    'self.size() <= 2',
    "self.matches(r'^[ab]*$')",
    "self.matches('(?i)^a')",
    'self == oldSelf',
    "self != 'b' && self != 'c'",
    "self in ['a', 'ab', 'größe']",
    'isQuantity(self)',
    "quantity(self).compareTo(quantity('1Ki')) < 0",
    "!isQuantity(self) || quantity(self).compareTo(quantity('1k')) >= 0",
  ],
  integer: ['self <= 3', 'self in [1, 2, 5]', 'self >= oldSelf', 'self != 3 || self == 0', '!(self > 2)'],
  number: ['self < 2.5', 'self == oldSelf'],
  boolean: ['self', '!self', 'self == true'],
  texts: ['self.all(x, x.size() <= 2)', "self.exists(x, x == 'a')", 'size(self) != 2', "'a' in self"],
  map: [
    "self.all(k, k.matches('^[abc]$'))",
    "!('b' in self)",
    'self.size() < 3',
    'has(self.a)',
    "self.exists(k, k == 'a')",
  ],
  object: ['has(self.a)', '!has(self.a) || has(self.b)', 'has(self.a) == has(oldSelf.a)'],
} as const;

function randomSchema(picker: RandomPicker, depth: number, isPlain: boolean): Schema {
  const kinds = [
    'string',
    'string',
    'integer',
    'number',
    'boolean',
    ...(depth > 0 ? ['object', 'object', 'array', 'map', 'listMap', 'any'] : []),
  ];
  const kind = picker.oneOf(isPlain ? ['string', 'integer'] : kinds);
  const nullable = !isPlain && picker.chance(0.08) ? { nullable: true } : {};
  const rules = (type: keyof typeof RULES): object => ('nullable' in nullable ? {} : randomRules(type, picker));
  switch (kind) {
    case 'string': {
      if (!isPlain && picker.chance(0.1)) return { type: 'string', format: 'date-time', ...nullable };
      if (!isPlain && picker.chance(0.1)) return { 'x-kubernetes-int-or-string': true, ...nullable };
      return {
        type: 'string',
        maxLength: picker.oneOf([1, 2, 5, 20]),
        ...maybe(picker, 0.2, () => ({ minLength: 1 })),
        ...maybe(picker, 0.3, () => ({
          pattern: picker.oneOf(['^[ab]*$', '^[^\\r\\n\\x00]*$', '(?i)^A', '^\\w+\\.?\\d*$', 'a|b']),
        })),
        ...maybe(picker, 0.2, () => ({ enum: ['a', 'ab', ''] })),
        ...maybeDefault(picker, isPlain, 'a'),
        ...nullable,
        ...rules('string'),
      };
    }
    case 'integer':
      return {
        type: 'integer',
        ...maybe(picker, 0.5, () => ({
          minimum: picker.upTo(2),
          ...maybe(picker, 0.4, () => ({ exclusiveMinimum: true })),
        })),
        ...maybe(picker, 0.5, () => ({
          maximum: 2 + picker.upTo(4),
          ...maybe(picker, 0.4, () => ({ exclusiveMaximum: true })),
        })),
        ...maybe(picker, 0.2, () => ({ multipleOf: 2 })),
        ...maybe(picker, 0.2, () => ({ enum: [1, 2, 5] })),
        ...maybe(picker, 0.3, () => ({ format: picker.oneOf(['int32', 'int64', 'unheard-of']) })),
        ...nullable,
        ...rules('integer'),
      };
    case 'number':
      return {
        type: 'number',
        ...maybe(picker, 0.4, () => ({ minimum: 0.25 })),
        ...maybe(picker, 0.4, () => ({ maximum: 2.75, exclusiveMaximum: true })),
        ...maybe(picker, 0.3, () => ({ multipleOf: picker.oneOf([0.5, 2]) })),
        ...maybe(picker, 0.2, () => ({ format: picker.oneOf(['float', 'double']) })),
        ...nullable,
        ...rules('number'),
      };
    case 'boolean':
      return { type: 'boolean', ...nullable, ...rules('boolean') };
    case 'array': {
      const hasStringItems = picker.chance(0.5);
      const items = hasStringItems ? { type: 'string', maxLength: 5 } : randomSchema(picker, depth - 1, false);
      const isSet = hasStringItems && picker.chance(0.4);
      return {
        type: 'array',
        maxItems: 1 + picker.upTo(3),
        ...maybe(picker, 0.3, () => ({ minItems: 1 })),
        items,
        ...(isSet ? { 'x-kubernetes-list-type': 'set' } : {}),
        ...nullable,
        ...(hasStringItems ? rules('texts') : {}),
      };
    }
    case 'map':
      return {
        type: 'object',
        maxProperties: 1 + picker.upTo(3),
        ...maybe(picker, 0.2, () => ({ minProperties: 1 })),
        additionalProperties: randomSchema(picker, depth - 1, picker.chance(0.6)),
        ...nullable,
        ...rules('map'),
      };
    case 'listMap': {
      const keys = picker.oneOf([['a'], ['a', 'b']]);
      const properties = Object.fromEntries(['a', 'b', 'c'].map((key) => [key, randomSchema(picker, 0, key !== 'c')]));
      return {
        type: 'array',
        maxItems: 4,
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': keys,
        items: { type: 'object', required: keys, properties },
        ...nullable,
      };
    }
    case 'any':
      return picker.chance(0.5)
        ? permissiveSchema
        : { type: 'object', ...permissiveSchema, properties: { a: { type: 'integer' } } };
    default: {
      const names = KEYS.slice(0, 1 + picker.upTo(3));
      const properties = Object.fromEntries(names.map((name) => [name, randomSchema(picker, depth - 1, false)]));
      const supportsRules = ['a', 'b'].every((name) => name in properties && hasSingleType(properties[name]));
      return {
        type: 'object',
        properties,
        ...maybe(picker, 0.3, () => ({ required: [picker.oneOf(names)] })),
        ...maybe(picker, 0.2, () => ({ maxProperties: 2 })),
        ...nullable,
        ...(supportsRules ? rules('object') : {}),
      };
    }
  }
}

/**
 * Returns true if the schema allows exactly one type. The sandbox's API server evaluates CEL rules only on such fields.
 */
function hasSingleType(schema: Schema | undefined): boolean {
  return (
    schema?.['type'] !== undefined &&
    schema['nullable'] !== true &&
    schema['format'] !== 'date-time' &&
    !('x-kubernetes-preserve-unknown-fields' in schema) &&
    (schema['type'] !== 'array' || hasSingleType(schema['items'] as Schema))
  );
}

function maybe(picker: RandomPicker, probability: number, part: () => object): object {
  return picker.chance(probability) ? part() : {};
}

function maybeDefault(picker: RandomPicker, isPlain: boolean, value: unknown): object {
  return !isPlain && picker.chance(0.2) ? { default: value } : {};
}

function randomRules(type: keyof typeof RULES, picker: RandomPicker): object {
  if (!picker.chance(0.45)) return {};
  const rule = picker.oneOf<string>(RULES[type]);
  const reason = picker.oneOf([
    'FieldValueInvalid',
    'FieldValueForbidden',
    'FieldValueRequired',
    'FieldValueDuplicate',
  ]);
  const withReason = picker.chance(0.2) ? { reason } : {};
  return {
    'x-kubernetes-validations': [
      { rule, ...maybe(picker, 0.6, () => ({ message: `mind ${rule.length} things` })), ...withReason },
    ],
  };
}

function randomValue(schema: Schema, picker: RandomPicker): unknown {
  if (picker.chance(0.04)) return null;
  if (picker.chance(0.05)) return picker.oneOf<unknown>(['text', 7, 1.5, true, [], {}, { a: 1 }, [1], [{ a: 1 }]]);
  switch (schema['type']) {
    case 'string':
      return picker.oneOf(schema['format'] === undefined ? WORDS : DATES);
    case 'integer':
      return picker.chance(0.9) ? picker.upTo(6) : picker.oneOf(NUMBERS);
    case 'number':
      return picker.oneOf(NUMBERS);
    case 'boolean':
      return picker.chance(0.5);
    case 'array':
      return Array.from({ length: picker.upTo(4) }, () => randomValue(schema['items'] as Schema, picker));
    case 'object': {
      const properties = schema['properties'] as Record<string, Schema> | undefined;
      const values = schema['additionalProperties'] as Schema | undefined;
      const keys = KEYS.filter(() => picker.chance(properties === undefined ? 0.4 : 0.7));
      const unknown = { type: 'string' };
      const presentKeys = keys.filter((key) => properties === undefined || key in properties || picker.chance(0.15));
      return Object.fromEntries(
        presentKeys.map((key) => [key, randomValue(properties?.[key] ?? values ?? unknown, picker)]),
      );
    }
    case undefined:
      return schema['x-kubernetes-int-or-string'] === true
        ? picker.oneOf<unknown>([1, 'a', 1.5])
        : picker.oneOf<unknown>([1, 'a', { x: { y: 1 } }, [1, { z: 2 }]]);
    default:
      throw new Error(`no value of type ${String(schema['type'])}`);
  }
}

/** Returns a copy of the value with a few random changes. */
function mutateValue(value: unknown, schema: Schema, picker: RandomPicker): unknown {
  if (picker.chance(0.15)) return randomValue(schema, picker);
  if (Array.isArray(value)) {
    const items = (schema['items'] ?? {}) as Schema;
    const kept = value.filter(() => picker.chance(0.9)).map((item: unknown) => mutateValue(item, items, picker));
    return picker.chance(0.3) ? kept.toReversed() : kept;
  }
  if (typeof value !== 'object' || value === null) return value;
  const properties = (schema['properties'] ?? {}) as Record<string, Schema>;
  const values = (schema['additionalProperties'] ?? {}) as Schema;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mutateValue(item, properties[key] ?? values, picker)]),
  );
}
