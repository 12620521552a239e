import { describe, expect, it } from 'vitest';
import { ApiError } from '../../src/kube/errors.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { mergePatch } from '../../src/sandbox/json.ts';
import { admitCustomResource } from '../../src/sandbox/schema/custom.ts';
import {
  type AcceptedResourceCase,
  acceptedResourceCases,
  acceptedUpdateCases,
  controlPlaneSectionKinds,
  getCrdForKind,
  expectedValidationCause,
  getKindDefinition,
  unsupportedSpecFields,
  rejectedResourceCases,
  rejectedUpdateCases,
  buildCustomResource,
  getCelRulesForField,
} from '../api-server/refusals.ts';
import {
  matchesSchemaPath,
  listFieldPaths,
  listFieldConstraints,
  getCrdSchema,
} from '../api-server/refusals/places.ts';
import { findCelRule } from '../support/cel-rules.ts';

/** The rows that a real API server is asked in test/api-server, asked of the sandbox. */
// detects-mutation: mariadb-replicas-without-galera
// detects-mutation: ovn-replicas-without-raft
it.each(rejectedResourceCases)('$kind › refuses $what', (row) => {
  expect(validationErrorsOf(() => admit(row))).toContainEqual(expectedValidationCause(row));
});

it.each(rejectedUpdateCases)('$kind › refuses $what', ({ patch, ...row }) => {
  const old = admit(row);
  expect(validationErrorsOf(() => applyUpdate(old, patch))).toContainEqual(expectedValidationCause(row));
});

it.each(acceptedResourceCases)('$kind › admits $what, and the operator reads it', (row) => {
  const { spec } = admit(row);
  expect(getKindDefinition(row).declaration.spec.parse(spec)).toEqual(spec);
});

it.each(acceptedUpdateCases)('$kind › admits $what, and lets other fields change', ({ patch, ...row }) => {
  expect(applyUpdate(admit(row), patch)['spec']).toMatchObject(patch);
});

it.each([
  { kind: 'Neutron', wrap: (fields: object) => fields },
  { kind: 'OpenStackControlPlane', wrap: (neutron: object) => ({ ovnNetwork: {}, neutron }) },
])('$kind › keeps a bridge that it was given before its name was refused', ({ kind, wrap }) => {
  const bridge = wrap({ externalBridge: 'cni0' });
  const old = mergePatch(admit({ kind, spec: wrap({}) }), { spec: bridge }) as KubeObject;
  expect(applyUpdate(old, wrap({ replicas: 2 }))['spec']).toMatchObject(bridge);
});

describe.each(kinds.map((kind) => kind.type))('$kind', ({ kind }) => {
  const rows = [...rejectedResourceCases, ...rejectedUpdateCases].filter((row) => row.kind === kind);
  const schemaNodes = listFieldConstraints(getCrdForKind(kind));

  it('has a refused resource for every bound of every field', () => {
    const isCovered = (path: string, violation: string): boolean =>
      rows.some(
        (row) =>
          typeof row.expectedError === 'string' &&
          row.expectedError.includes(violation) &&
          matchesSchemaPath(row.field, path),
      );
    const missing = schemaNodes.flatMap(({ path, errorMessages }) =>
      errorMessages.filter((violation) => !isCovered(path, violation)).map((violation) => `${path}: ${violation}`),
    );
    expect(missing).toEqual([]);
  });

  it('has a refused resource for every rule', () => {
    const tested = rows.flatMap(({ field, expectedError }) =>
      typeof expectedError === 'string'
        ? []
        : [{ field, rule: findCelRule(getCelRulesForField(kind, field), expectedError.rule) }],
    );
    const isTested = (path: string, expression: string): boolean =>
      tested.some(({ field, rule }) => rule.expression === expression && matchesSchemaPath(field, path));
    const missing = schemaNodes.flatMap(({ path, rules }) =>
      rules.filter(({ expression }) => !isTested(path, expression)).map(({ expression }) => `${path}: ${expression}`),
    );
    expect(missing).toEqual([]);
  });

  it('has an admitted resource for every field, but for those that this version takes no value for', () => {
    const specifiedPaths = acceptedResourceCases
      .filter((row) => row.kind === kind)
      .flatMap((row) => listFieldPaths(row.spec ?? {}, 'spec'));
    const fields = schemaNodes.filter(({ path, isValueField }) => isValueField && path.startsWith('spec.'));
    const missing = fields
      .filter(({ path }) => !specifiedPaths.some((specifiedPath) => matchesSchemaPath(specifiedPath, path)))
      .map(({ path }) => path);
    const exempt = unsupportedSpecFields.filter((entry) => entry.kind === kind).map(({ path }) => path);
    expect(missing.toSorted()).toEqual(exempt.toSorted());
  });
});

it.each(Object.entries(controlPlaneSectionKinds))(
  'OpenStackControlPlane › holds its block %s to every rule of a %s',
  (name, kind) => {
    const section = getCrdSchema(getCrdForKind('OpenStackControlPlane')).properties?.['spec']?.properties?.[name];
    const sectionRules = (section?.['x-kubernetes-validations'] ?? []).map(({ rule }) => rule);
    const rules = getCrdSchema(getCrdForKind(kind)).properties?.['spec']?.['x-kubernetes-validations'] ?? [];
    const fieldsIn = (rule: string): string[] => [...rule.matchAll(/[sS]elf\.(\w+)/g)].map(([, field = '']) => field);
    const dropped = rules.filter(({ rule }) => !sectionRules.includes(rule));
    // One that speaks only of what the control plane decides has nothing left to say; of clusters it has rules of its own.
    const isApplicable = (rule: string): boolean =>
      !/(galera|cluster)Enabled|enableRaft/.test(rule) &&
      fieldsIn(rule).some((field) => field in (section?.properties ?? {}));
    expect(dropped.filter(({ rule }) => isApplicable(rule))).toEqual([]);
  },
);

function admit(row: Omit<AcceptedResourceCase, 'description'>): KubeObject {
  const { type } = getKindDefinition(row);
  return admitCustomResource(getCrdForKind(row.kind), type, buildCustomResource(row), undefined, {
    fieldValidation: 'Strict',
  }).object;
}

function applyUpdate(old: KubeObject, spec: object): KubeObject {
  const { type } = getKindDefinition(old);
  return admitCustomResource(getCrdForKind(old.kind), type, mergePatch(old, { spec }) as KubeObject, old).object;
}

/** Field by field; a field that is unknown is named in the message alone. */
function validationErrorsOf(run: () => unknown): readonly { field: string; message: string }[] {
  try {
    run();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.reason === 'Invalid') return error.causes.map(({ field, message }) => ({ field, message }));
    return [...error.message.matchAll(/unknown field "(.+?)"/g)].map(([message, field = '']) => ({ field, message }));
  }
  return expect.unreachable('it was admitted');
}
