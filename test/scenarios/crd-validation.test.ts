import { describe, expect, it } from 'vitest';
import { ApiError } from '../../src/kube/errors.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { mergePatch } from '../../src/tools/sandbox/json.ts';
import { admitCustomResource } from '../../src/tools/sandbox/schema/custom-resource.ts';
import {
  type AcceptedResourceCase,
  acceptedResourceCases,
  acceptedUpdateCases,
  controlPlaneSectionKinds,
  getCrdForKind,
  expectedValidationCause,
  getKindDefinition,
  rejectedResourceCases,
  rejectedUpdateCases,
  buildCustomResource,
  getCelRulesForField,
} from '../api-server/validation-cases.ts';
import {
  matchesSchemaPath,
  listFieldPaths,
  listFieldConstraints,
  getCrdSchema,
} from '../api-server/validation/schema-constraints.ts';
import { findCelRule } from '../support/cel-rules.ts';

/**
 * Runs the validation cases against the sandbox. The tests in test/api-server run the same cases against a real API
 * server.
 */
it.each(kinds.map(({ type }) => type))('$kind › rejects each invalid resource', ({ kind }) => {
  for (const row of rejectedResourceCases.filter((candidate) => candidate.kind === kind))
    expect
      .soft(
        validationErrorsOf(() => admit(row)),
        row.description,
      )
      .toContainEqual(expectedValidationCause(row));
});

it.each(rejectedUpdateCases)('$kind › rejects $description', ({ patch, ...row }) => {
  const old = admit(row);
  expect(validationErrorsOf(() => applyUpdate(old, patch))).toContainEqual(expectedValidationCause(row));
});

it.each(acceptedResourceCases)('$kind › accepts $description, and the operator parses it', (row) => {
  const { spec } = admit(row);
  expect(getKindDefinition(row).declaration.spec.parse(spec)).toEqual(spec);
});

it.each(acceptedUpdateCases)('$kind › accepts $description, and allows other fields to change', ({ patch, ...row }) => {
  expect(applyUpdate(admit(row), patch)['spec']).toMatchObject(patch);
});

it.each([
  { kind: 'Neutron', wrap: (fields: object) => fields },
  { kind: 'OpenStackControlPlane', wrap: (neutron: object) => ({ ovnNetwork: {}, neutron }) },
])('$kind › keeps an existing value that is now rejected', ({ kind, wrap }) => {
  const rejected = wrap({ dnsDomain: 'cloud' });
  const old = mergePatch(admit({ kind, spec: wrap({}) }), { spec: rejected }) as KubeObject;
  expect(applyUpdate(old, wrap({ replicas: 2 }))['spec']).toMatchObject(rejected);
});

describe.each(kinds.map((kind) => kind.type))('$kind', ({ kind }) => {
  const rows = [...rejectedResourceCases, ...rejectedUpdateCases].filter((row) => row.kind === kind);
  const schemaNodes = listFieldConstraints(getCrdForKind(kind));

  it('has a rejected case for every constraint of every field', () => {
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

  it('has a rejected case for every CEL rule', () => {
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

  it('has an accepted case for every field', () => {
    const specifiedPaths = acceptedResourceCases
      .filter((row) => row.kind === kind)
      .flatMap((row) => listFieldPaths(row.spec ?? {}, 'spec'));
    const fields = schemaNodes.filter(({ path, isValueField }) => isValueField && path.startsWith('spec.'));
    const missing = fields
      .filter(({ path }) => !specifiedPaths.some((specifiedPath) => matchesSchemaPath(specifiedPath, path)))
      .map(({ path }) => path);
    expect(missing).toEqual([]);
  });
});

it.each(Object.entries(controlPlaneSectionKinds))(
  'OpenStackControlPlane › validates spec.%s with every rule of %s',
  (name, kind) => {
    const section = getCrdSchema(getCrdForKind('OpenStackControlPlane')).properties?.['spec']?.properties?.[name];
    const sectionRules = (section?.['x-kubernetes-validations'] ?? []).map(({ rule }) => rule);
    const rules = getCrdSchema(getCrdForKind(kind)).properties?.['spec']?.['x-kubernetes-validations'] ?? [];
    const fieldsIn = (rule: string): string[] => [...rule.matchAll(/[sS]elf\.(\w+)/g)].map(([, field = '']) => field);
    const dropped = rules.filter(({ rule }) => !sectionRules.includes(rule));
    // Returns true if the control plane CRD must repeat this CEL rule from a component's CRD. A rule is exempt if the
    // component's section has none of its fields. The control plane has its own rules for clustering, node groups
    // and Ceph, and it computes the public URLs and the metadata of Services.
    const isApplicable = (rule: string): boolean =>
      !/(galera|cluster)Enabled|enableRaft|nodeGroups|self\.(ceph|serviceLabels|(public|dashboard)Endpoint)/.test(
        rule,
      ) && fieldsIn(rule).some((field) => field in (section?.properties ?? {}));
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

/**
 * Returns the validation errors that `run` throws, each with its field. Unknown fields are parsed from the error
 * message, because the error's `causes` list omits them.
 */
function validationErrorsOf(run: () => unknown): readonly { field: string; message: string }[] {
  try {
    run();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.reason === 'Invalid') return error.causes.map(({ field, message }) => ({ field, message }));
    return [...error.message.matchAll(/unknown field "(.+?)"/g)].map(([message, field = '']) => ({ field, message }));
  }
  return [];
}
