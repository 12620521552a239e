import { ApiError } from '../../src/kube/errors.ts';
import { admitCustomResource } from '../../src/tools/sandbox/schema/custom-resource.ts';
import { getCrdForKind, getKindDefinition, buildCustomResource } from './validation-cases.ts';
import { type OpenApiSchema, getCrdSchema } from './validation/schema-constraints.ts';
import { withCephIfUsed } from '../support/ceph.ts';
import { testDirectory } from '../support/identity.ts';

type Spec = Readonly<Record<string, unknown>>;

/** One value of one field. A `0` in the path selects the first item of a list. */
interface Assignment {
  readonly path: readonly (string | 0)[];
  readonly value: unknown;
}

/**
 * Test values for quantity fields. The API server normalizes most of them: it changes the unit, rounds up to 1m, or
 * caps the value at 2^63-1.
 */
const QUANTITIES = [0, 2, '0.5', '1500m', '1e3', '0.0001', 1_073_741_824, '1024Mi', '1.1Gi', '1.0001Mi', '1e9', '16Ei'];

const RESOURCE_NAMES = ['cpu', 'memory', 'ephemeral-storage'];

/** Test values for integer fields. Small replica counts test the rounding of percentages and quorums. */
const SMALL_INTEGERS = [1, 2, 3, 4, 5];

/** Initial values, by field name, for nested spec fields that must not be empty. Test values are set on top of them. */
const INITIAL_VALUES: Readonly<Record<string, (schema: OpenApiSchema) => unknown>> = {
  tls: () => ({ caSecretName: 'ca' }),
  public: () => ({ domains: ['cloud.example.org'] }),
  gateway: () => ({ name: 'public' }),
  tolerations: () => [{ key: 'dedicated', effect: 'NoExecute' }],
  extraConfig: ({ items }) => [
    { file: items?.properties?.['file']?.enum?.[0], section: 'custom', key: 'option', value: 'true' },
  ],
  nodeGroups: ({ items }) => [
    {
      name: 'rack',
      selector: {
        matchLabels: { role: 'compute' },
        matchExpressions: [{ key: 'rack', operator: 'In', values: ['1'] }],
      },
      ...(items?.properties?.['networkMappings'] !== undefined && {
        networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }],
      }),
    },
  ],
  ldap: () => [{ ...testDirectory, options: [{ key: 'page_size', value: '1' }] }],
  disabled: () => ({ attribute: 'userAccountControl' }),
  external: ({ properties = {} }) =>
    'host' in properties
      ? { host: 'db.example.org', user: 'admin', secretName: 'external', caSecretName: 'external' }
      : { secretName: 'external' },
  notifications: ({ properties = {} }) => ('exchanges' in properties ? { exchanges: ['nova'] } : {}),
  s3: () => ({ endpoint: 'https://s3.example.org', bucket: 'images', secretName: 'external' }),
  objectStore: () => ({ publicURL: 'https://rgw.example.org', secretName: 'external' }),
  instance: () => ({ image: 'cirros', flavor: 'tiny' }),
  providerNetworks: () => [{ name: 'physnet1' }],
  vlanRanges: () => [{ start: 1, end: 4094 }],
};

/**
 * Returns a few valid specs for a kind. Together they cover every test value of every numeric, quantity, duration,
 * Boolean and enum field. Values that the CRD rejects are omitted.
 *
 * @throws If the CRD rejects all test values of a field.
 */
export function specsCoveringAllFields(kind: string): Spec[] {
  const schema = getCrdSchema(getCrdForKind(kind)).properties?.['spec'] ?? {};
  const all = assignmentsIn(schema, []);
  const covered = new Set<Assignment>();
  const specs: Spec[] = [];
  for (;;) {
    let spec = (getKindDefinition({ kind }).declaration.minimalSpec ?? {}) as Spec;
    const assignedFields = new Set<string>();
    const assignAll = (candidates: readonly Assignment[]): void => {
      for (const assignment of candidates) {
        if (assignedFields.has(fieldOf(assignment))) continue;
        const next = withCephIfUsed(withValue(spec, schema, assignment) as Spec);
        if (!isValid(kind, next)) continue;
        spec = next;
        assignedFields.add(fieldOf(assignment));
        covered.add(assignment);
      }
    };
    const remaining = () => all.filter((assignment) => !covered.has(assignment));
    const coveredBefore = covered.size;
    assignAll(remaining());
    // Set the values that enable features, and then retry the remaining values. For example, 3 replicas are valid only
    // with clustering, and a port only with a Service.
    assignAll(all.filter(({ value }) => value === true || value === 'HA' || value === 'fake' || value === 'NodePort'));
    assignAll(remaining());
    if (covered.size === coveredBefore) break;
    specs.push(spec);
  }
  const coveredFields = new Set([...covered].map(fieldOf));
  const missing = new Set(all.map(fieldOf).filter((field) => !coveredFields.has(field)));
  if (missing.size > 0)
    throw new Error(`${kind} rejects all test values of ${[...missing].join(', ')}. Extend INITIAL_VALUES.`);
  return specs;
}

function fieldOf({ path }: Assignment): string {
  return path.join('.');
}

function assignmentsIn(schema: OpenApiSchema, path: Assignment['path']): Assignment[] {
  // The names of the LDAP options change only the content of a Secret, and each one would need its own spec.
  if (path.join('.').endsWith('ldap.0.options')) return [];
  if (schema.items !== undefined) return assignmentsIn(schema.items, [...path, 0]);
  if ('x-kubernetes-int-or-string' in (schema.additionalProperties ?? {}))
    return RESOURCE_NAMES.flatMap((name) => QUANTITIES.map((value) => ({ path: [...path, name], value })));
  if (schema.properties === undefined) return valuesOf(schema).map((value) => ({ path, value }));
  return Object.entries(schema.properties).flatMap(([name, property]) => assignmentsIn(property, [...path, name]));
}

function valuesOf(schema: OpenApiSchema): readonly unknown[] {
  if ('x-kubernetes-int-or-string' in schema) return QUANTITIES;
  const durationBounds = /a duration from (\w+) to (\w+)/.exec(schema['x-kubernetes-validations']?.[0]?.message ?? '');
  if (durationBounds !== null) return durationBounds.slice(1);
  if (schema.type === 'boolean') return [false, true];
  const { minimum, maximum } = schema;
  if (minimum === undefined || maximum === undefined) return schema.enum ?? [];
  return [minimum, ...SMALL_INTEGERS.filter((value) => minimum < value && value < maximum), maximum];
}

function withValue(current: unknown, schema: OpenApiSchema, { path: [name, ...path], value }: Assignment): unknown {
  if (name === undefined) return value;
  if (name === 0) return [withValue((current as unknown[] | undefined)?.[0], schema.items ?? {}, { path, value })];
  const property = schema.properties?.[name] ?? {};
  const inner = (current as Spec | undefined)?.[name] ?? INITIAL_VALUES[name]?.(property);
  return { ...(current as Spec | undefined), [name]: withValue(inner, property, { path, value }) };
}

function isValid(kind: string, spec: Spec): boolean {
  try {
    admitCustomResource(
      getCrdForKind(kind),
      getKindDefinition({ kind }).type,
      buildCustomResource({ kind, spec }),
      undefined,
    );
    return true;
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'Invalid') return false;
    throw error;
  }
}
