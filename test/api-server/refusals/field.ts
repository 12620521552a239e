/** Part of a message of Kubernetes, or one of the field's CEL rules, identified by part of its expression. */
export type ExpectedValidationError = string | { readonly rule: string | RegExp };

export const celRuleMatching = (part: string | RegExp): ExpectedValidationError => ({ rule: part });

/** The rule that checks the format of a string. */
export const stringFormatRule = celRuleMatching(/^self\.matches\(/);

/** A spec that must be rejected, with the field path and the check that must reject it. */
export interface InvalidSpecCase {
  /** Ends the sentence "<kind> refuses …". */
  readonly description: string;
  readonly metadata?: object;
  /** Left out: so is the spec. */
  readonly spec?: object | null;
  readonly field: string;
  readonly expectedError: ExpectedValidationError;
}

/** A change that must be refused: `spec` is created, `patch` merged into it. */
export interface InvalidUpdateCase extends InvalidSpecCase {
  readonly spec: object;
  readonly patch: object;
}

/** Something that must be admitted. */
export interface ValidSpecCase {
  readonly description: string;
  readonly spec: object;
}

/** What is known of a field: mistakes in it, and values that it takes. */
export interface FieldValidationCases {
  readonly invalid: readonly InvalidSpecCase[];
  readonly invalidUpdates?: readonly InvalidUpdateCase[];
  /** An ordinary value, where this version takes one. */
  readonly typical?: unknown;
  /** A value that meets every bound. */
  readonly boundary?: unknown;
  /** Specs that are admitted besides. */
  readonly valid?: readonly ValidSpecCase[];
  /** Changes that are admitted. */
  readonly validUpdates?: readonly (ValidSpecCase & { readonly patch: object })[];
  /** Paths for which this version takes no value. */
  readonly unsupportedPaths?: readonly string[];
}

/** Where a field is, and a spec that gives it a value. */
interface FieldLocation {
  readonly path: string;
  readonly toSpec: (value: unknown) => object;
}

/** By its path alone, where nothing else has to be given; with one, where something has. */
type FieldLocator = string | FieldLocation;

export const oversizedString = 'a'.repeat(65_536);

/** One mistake: a value at a place. */
export function invalidValueCase(
  locator: FieldLocator,
  value: unknown,
  expectedError: ExpectedValidationError,
  overrides: Partial<InvalidSpecCase> = {},
): InvalidSpecCase {
  const { path, toSpec } = resolveLocator(locator);
  return {
    description: `${path}: ${formatValue(value)}`,
    spec: toSpec(value),
    field: `spec.${path}`,
    expectedError,
    ...overrides,
  };
}

/** A value that this version does not take, whatever the form: the spec as a whole is refused. */
export function unsupportedValueCase(
  locator: FieldLocator,
  value: unknown,
  expectedError: ExpectedValidationError,
): InvalidSpecCase {
  return invalidValueCase(locator, value, expectedError, { field: 'spec' });
}

export function integerFieldCases(locator: FieldLocator, max: number, min = 0): FieldValidationCases {
  return {
    invalid: [
      invalidValueCase(locator, min - 1, `greater than or equal to ${min}`),
      invalidValueCase(locator, max + 1, `less than or equal to ${max}`),
      invalidValueCase(locator, String(min), 'must be of type integer: "string"'),
      invalidValueCase(locator, min + 0.5, 'must be of type integer: "number"'),
    ],
    typical: min,
    boundary: max,
  };
}

/** A string of at most `most` characters. The values in `bad` have the wrong format. */
export function stringFieldCases(
  locator: FieldLocator,
  max: number,
  invalidValues: readonly string[],
  { typical, boundary }: Pick<FieldValidationCases, 'typical' | 'boundary'>,
): FieldValidationCases {
  return {
    invalid: [
      ...invalidValues.map((value) => invalidValueCase(locator, value, stringFormatRule)),
      invalidValueCase(locator, 'a'.repeat(max + 1), `may not be more than ${max}`),
      invalidValueCase(locator, 2025.1, 'must be of type string: "number"'),
      invalidValueCase(locator, ['a'], 'must be of type string: "array"'),
    ],
    typical,
    boundary,
  };
}

/** A quantity, as a text or a whole number. A CEL rule rejects the values in `bad`. */
export function quantityFieldCases(
  path: string,
  invalidValues: readonly (string | number)[],
  {
    typical,
    boundary,
    valid,
  }: Pick<FieldValidationCases, 'typical' | 'boundary'> & { readonly valid: readonly (string | number)[] },
): FieldValidationCases {
  const field: FieldValidationCases = {
    invalid: [
      ...invalidValues.map((value) => invalidValueCase(path, value, celRuleMatching('isQuantity('))),
      invalidValueCase(path, '1'.repeat(33), 'may not be more than 32'),
      invalidValueCase(path, 0.5, 'must be of type integer,string: "number"'),
      invalidValueCase(path, ['1'], 'must be of type integer,string: "array"'),
    ],
    typical,
    boundary,
  };
  return withValidValues(field, path, ...valid);
}

export function enumFieldCases(
  locator: FieldLocator,
  values: readonly string[],
  typical = values[0],
): FieldValidationCases {
  const supported = `supported values: ${values.map((value) => `"${value}"`).join(', ')}`;
  return {
    invalid: [
      invalidValueCase(locator, 'other', supported),
      invalidValueCase(locator, '', supported),
      invalidValueCase(locator, 1, 'must be of type string: "integer"'),
    ],
    typical,
    boundary: typical,
  };
}

/** What this version does not do when it is asked for. */
export function unsupportedFlagCases(path: string): FieldValidationCases {
  return {
    invalid: [
      unsupportedValueCase(path, true, celRuleMatching(`!self.${path}`)),
      invalidValueCase(path, 'yes', 'must be of type boolean: "string"'),
    ],
    typical: false,
    boundary: false,
  };
}

/** A field of this version's that takes no value, whatever its form. */
export function unsupportedFieldCases(
  field: FieldValidationCases,
  path: string,
  wellFormedValue: string,
): FieldValidationCases {
  return {
    invalid: [...field.invalid, unsupportedValueCase(path, wellFormedValue, celRuleMatching(`!has(self.${path})`))],
    unsupportedPaths: [path],
  };
}

/** An object of fields, made with their whole paths. */
export function objectFieldCases(
  path: string,
  fields: Readonly<Record<string, FieldValidationCases>>,
  extraInvalid: readonly InvalidSpecCase[] = [],
): FieldValidationCases {
  const all = mergeFieldCases(fields);
  return {
    ...all,
    invalid: [
      unknownFieldCase(path),
      invalidValueCase(path, [], 'must be of type object: "array"'),
      ...all.invalid,
      ...extraInvalid,
    ],
  };
}

/** All that is known of several fields, their values under their names. */
export function mergeFieldCases(
  fields: Readonly<Record<string, FieldValidationCases>>,
): Required<FieldValidationCases> {
  const all = Object.values(fields);
  const values = (key: 'full' | 'edge'): object =>
    Object.fromEntries(Object.entries(fields).flatMap(([name, field]) => (key in field ? [[name, field[key]]] : [])));
  return {
    invalid: all.flatMap((field) => field.invalid),
    invalidUpdates: all.flatMap((field) => field.invalidUpdates ?? []),
    typical: values('full'),
    boundary: values('edge'),
    valid: all.flatMap((field) => field.valid ?? []),
    validUpdates: all.flatMap((field) => field.validUpdates ?? []),
    unsupportedPaths: all.flatMap((field) => field.unsupportedPaths ?? []),
  };
}

export function unknownFieldCase(locator: FieldLocator): InvalidSpecCase {
  const { path, toSpec } = resolveLocator(locator);
  return {
    description: `a field of ${path} that there is not`,
    spec: toSpec({ misspelt: 1 }),
    field: `spec.${path}.misspelt`,
    expectedError: 'unknown field',
  };
}

/** The same field with more to be said of it. */
export function withInvalidCases(
  field: FieldValidationCases,
  ...invalid: readonly InvalidSpecCase[]
): FieldValidationCases {
  return { ...field, invalid: [...field.invalid, ...invalid] };
}

/** The same field with more values that it takes. */
export function withValidValues(
  field: FieldValidationCases,
  path: string,
  ...values: readonly unknown[]
): FieldValidationCases {
  return {
    ...field,
    valid: values.map((value) => ({ description: `${path}: ${formatValue(value)}`, spec: nestAtPath(path, value) })),
  };
}

function resolveLocator(locator: FieldLocator): FieldLocation {
  return typeof locator === 'string' ? { path: locator, toSpec: (value) => nestAtPath(locator, value) } : locator;
}

/** `{ a: { b: value } }` for `a.b`. */
export function nestAtPath(path: string, value: unknown): object {
  const [name = '', ...rest] = path.split('.');
  return { [name]: rest.length === 0 ? value : nestAtPath(rest.join('.'), value) };
}

function formatValue(value: unknown): string {
  const json = JSON.stringify(value);
  return json.length <= 60 ? json : `${json.slice(0, 50)}… of ${json.length} characters`;
}
