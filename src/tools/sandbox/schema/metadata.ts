import type { KubeObject } from '../../../kube/object.ts';
import { isRecord } from '../json.ts';
import { type FieldError, invalidValueError } from './field-error.ts';

/**
 * Validates the metadata of a new custom resource, except for its namespace. The sandbox checks the namespace
 * separately.
 */
export function validateMetadataOnCreate(metadata: KubeObject['metadata']): FieldError[] {
  const { name, generateName } = metadata as KubeObject['metadata'] & { generateName?: string };
  return [
    ...(generateName ? subdomainErrors(generateName.replace(/-$/, 'a')) : []).map((problem) =>
      invalidValueError('metadata.generateName', generateName, problem),
    ),
    ...subdomainErrors(name).map((problem) => invalidValueError('metadata.name', name, problem)),
    ...checkCommon(metadata),
    ...checkFinalizers(metadata),
  ];
}

/**
 * Validates the metadata of a built-in object. Finalizers must have standard or fully qualified names. An update
 * deliberately repeats errors, because the real API server validates the metadata several times.
 */
export function validateBuiltInMetadata(metadata: KubeObject['metadata'], old?: KubeObject['metadata']): FieldError[] {
  if (metadata === old) return [];
  const detail = 'name is neither a standard finalizer name nor is it fully qualified';
  const finalizers = (metadata.finalizers ?? []).flatMap((text, i) =>
    text.includes('/') || STANDARD_FINALIZERS.has(text)
      ? []
      : invalidValueError(`metadata.finalizers[${i}]`, text, detail),
  );
  const common = checkCommon(metadata);
  if (old === undefined) {
    const names = subdomainErrors(metadata.name).map((problem) =>
      invalidValueError('metadata.name', metadata.name, problem),
    );
    return [...names, ...common, ...finalizers];
  }
  return [...common, ...finalizers, ...common, ...common, ...common, ...finalizers];
}

/** Validates the metadata of an updated custom resource. */
export function validateMetadataOnUpdate(metadata: KubeObject['metadata'], old: KubeObject['metadata']): FieldError[] {
  if (metadata === old) return [];
  const common = checkCommon(metadata);
  // Repeat the `common` errors on purpose. The real API server runs those checks three times and reports the errors
  // each time.
  return [...common, ...checkFinalizers(metadata), ...common, ...common];
}

function checkFinalizers({ finalizers = [] }: KubeObject['metadata']): FieldError[] {
  return finalizers.flatMap((text) =>
    qualifiedNameErrors(text).map((problem) => invalidValueError('metadata.finalizers', text, problem)),
  );
}

/** Returns the API server's decoding error if a label or annotation value is not a string. */
export function findMetadataDecodeError({ labels, annotations }: KubeObject['metadata']): string | undefined {
  for (const [field, map] of Object.entries({ labels, annotations })) {
    for (const value of Object.values((map ?? {}) as Record<string, unknown>)) {
      if (typeof value === 'string' || value === null) continue;
      const jsonType = Array.isArray(value) ? 'array' : typeof value === 'boolean' ? 'bool' : typeof value;
      return `json: cannot unmarshal ${jsonType} into Go struct field ObjectMeta.${field} of type string`;
    }
  }
  return undefined;
}

/** Returns the API server's warnings about the names of new finalizers. A warning does not block the write. */
export function finalizerWarnings(current: readonly string[] = [], previous: readonly string[] = []): string[] {
  const added = [...new Set(current)].filter((text) => !previous.includes(text)).sort();
  return added.flatMap((text) => {
    const warn = (detail: string): string => `metadata.finalizers: "${text}": ${detail}`;
    const problems = qualifiedNameErrors(text).map(warn);
    if (text.includes('/') || STANDARD_FINALIZERS.has(text)) return problems;
    const including = text.includes('.') ? ' including a path (/)' : '';
    const advice = `prefer a domain-qualified finalizer name${including} to avoid accidental conflicts with other finalizer writers`;
    return [...problems, warn(advice)];
  });
}

const STANDARD_FINALIZERS = new Set(['orphan', 'foregroundDeletion', 'kubernetes']);

function checkCommon({ labels = {}, annotations = {}, ownerReferences = [] }: KubeObject['metadata']): FieldError[] {
  const toFieldErrors = (field: string, value: string, problems: readonly string[]): FieldError[] =>
    problems.map((problem) => invalidValueError(`metadata.${field}`, value, problem));
  return [
    ...Object.entries(labels).flatMap(([key, value]) => [
      ...toFieldErrors('labels', key, qualifiedNameErrors(key)),
      ...toFieldErrors('labels', value, labelValueErrors(value)),
    ]),
    ...Object.keys(annotations).flatMap((key) =>
      toFieldErrors('annotations', key, qualifiedNameErrors(key.toLowerCase())),
    ),
    ...multipleControllerErrors(ownerReferences),
    ...(ownerReferences as readonly unknown[]).flatMap((owner) =>
      (['apiVersion', 'kind', 'name', 'uid'] as const).flatMap((field) => {
        const value = isRecord(owner) ? owner[field] : undefined;
        const problem = field === 'apiVersion' ? 'version must not be empty' : 'must not be empty';
        const isEmpty = value === undefined || value === null || value === '';
        return isEmpty ? [invalidValueError(`metadata.ownerReferences.${field}`, '', problem)] : [];
      }),
    ),
  ];
}

function multipleControllerErrors(owners: NonNullable<KubeObject['metadata']['ownerReferences']>): FieldError[] {
  const [first, second] = owners.filter(({ controller }) => controller === true);
  if (first === undefined || second === undefined) return [];
  const [a, b] = [first, second].map(({ kind, name }) => `${kind}/${name}`);
  const detail = `Only one reference can have Controller set to true. Found "true" in references for ${a} and ${b}`;
  // Reorder the keys of each owner reference to match Go's OwnerReference struct. The error message then matches the
  // real API server's.
  const reportedValue = owners.map(({ apiVersion, kind, name, uid, controller, blockOwnerDeletion }) => {
    return { apiVersion, kind, name, uid, controller, blockOwnerDeletion };
  });
  const message = `Invalid value: ${JSON.stringify(reportedValue)}: ${detail}`;
  return [{ field: 'metadata.ownerReferences', message, reason: 'FieldValueInvalid' }];
}

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const SUBDOMAIN = `${LABEL}(\\.${LABEL})*`;
const NAME = '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]';
const SUBDOMAIN_REGEX = new RegExp(`^${SUBDOMAIN}$`);
const NAME_REGEX = new RegExp(`^${NAME}$`);

function subdomainErrors(text: string): string[] {
  const description =
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character";
  return [
    ...(Buffer.byteLength(text) > 253 ? ['must be no more than 253 bytes'] : []),
    ...(SUBDOMAIN_REGEX.test(text)
      ? []
      : [`${description} (e.g. 'example.com', regex used for validation is '${SUBDOMAIN}')`]),
  ];
}

/** Validates a name that must be a single DNS label. A Service name must also start with a letter (DNS-1035). */
export function validateDnsLabelName(name: string, isService: boolean): FieldError[] {
  const pattern = isService ? '[a-z]([-a-z0-9]*[a-z0-9])?' : LABEL;
  const description = isService
    ? "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is"
    : "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is";
  const problems = [
    ...(Buffer.byteLength(name) > 63 ? ['must be no more than 63 bytes'] : []),
    ...(new RegExp(`^${pattern}$`).test(name) ? [] : [`${description} '${pattern}')`]),
  ];
  return problems.map((problem) => invalidValueError('metadata.name', name, problem));
}

function qualifiedNameErrors(text: string): string[] {
  const parts = text.split('/');
  const characters = `must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '${NAME}')`;
  if (parts.length > 2) {
    return [
      `a valid label key ${characters} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`,
    ];
  }
  const name = parts.at(-1) ?? '';
  const prefix = parts.length === 2 ? parts[0] : undefined;
  return [
    ...(prefix === undefined ? [] : prefix === '' ? ['must be non-empty'] : subdomainErrors(prefix)).map(
      (problem) => `prefix part ${problem}`,
    ),
    ...(name === '' ? ['name part must be non-empty'] : []),
    ...(Buffer.byteLength(name) > 63 ? ['name part must be no more than 63 bytes'] : []),
    ...(NAME_REGEX.test(name) ? [] : [`name part ${characters}`]),
  ];
}

function labelValueErrors(text: string): string[] {
  const description = `a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(${NAME})?')`;
  return [
    ...(Buffer.byteLength(text) > 63 ? ['must be no more than 63 bytes'] : []),
    ...(text === '' || NAME_REGEX.test(text) ? [] : [description]),
  ];
}
