import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ApiError } from '../../src/kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../src/kube/object.ts';
import { kinds, openStackControlPlane } from '../../src/machines/index.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { mergePatch } from '../../src/tools/sandbox/json.ts';
import { admitCustomResource } from '../../src/tools/sandbox/schema/custom-resource.ts';
import { findCelRule } from '../support/cel-rules.ts';
import { buildLargeInventory, largeControlPlaneSections } from '../support/large-site.ts';
import { byTier } from '../support/tier.ts';
import { allowImages } from './allowed-images.ts';
import { kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';
import {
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
  type AcceptedResourceCase,
  type RejectedResourceCase,
} from './validation-cases.ts';
import { listFieldConstraints, getCrdSchema } from './validation/schema-constraints.ts';
import { Annotation, MANAGED_BY, ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';

const namespace = `refusals-${randomUUID().slice(0, 8)}`;
let client: HttpKubeClient;

const sectionPath = new RegExp(`^spec\\.(${Object.keys(controlPlaneSectionKinds).join('|')})\\b`);

// The invalid resources to send to the real API server. Except in the on-demand tier, only the first case is sent for
// each validation rule, because most cases repeat a rule with another kind or value. `npm test` runs all cases against the
// sandbox.
const selectedCases = byTier({
  gate: [...new Map(rejectedResourceCases.toReversed().map((row) => [ruleOf(row), row])).values()],
  onDemand: rejectedResourceCases,
});

/**
 * Returns a key for the validation rule that a test case violates. A rule has the same key in all kinds and control
 * plane sections.
 */
function ruleOf({ kind, field, expectedError }: RejectedResourceCase): string {
  const check =
    typeof expectedError === 'string'
      ? expectedError
      : findCelRule(getCelRulesForField(kind, field), expectedError.rule).expression;
  return `${field.replace(sectionPath, 'spec')} ${check}`;
}

beforeAll(async () => {
  const kubeconfig = testClusterEnv('KUBECONFIG');
  client = new HttpKubeClient(await loadKubeConfig({ clock: systemClock, kubeconfig }), {
    fieldManager: MANAGED_BY,
    clock: systemClock,
  });
  await client.create(Builtin.Namespace, {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: namespace, labels: { [ENABLED_LABEL]: 'true' } },
  });
  // Allow the registries that the test cases use. The image allowlist would otherwise interfere with the image format
  // tests.
  await allowImages(client, namespace, 'quay.io', 'docker.io', 'registry.example.com:5000');
});

afterAll(async () => {
  for (const { type } of [openStackControlPlane, getKindDefinition({ kind: 'Nova' })])
    for (const { metadata } of (await client.list(type, { namespace })).items) {
      const annotations = { [Annotation.allowDeletion]: metadata.uid };
      await client.mergePatch(type, { namespace, name: metadata.name }, { metadata: { annotations } });
    }
  kubectl('apply', '-f', 'config/admission/images.yaml');
  await vi.waitFor(() => client.delete(Builtin.Namespace, { name: namespace }), { timeout: 60_000 });
  await client.close();
});

it.each(selectedCases)('$kind › rejects $description with the same message as the sandbox', async (row) => {
  const object = buildCustomResource(row, { namespace });
  const outcome = await captureRejection(() => client.create(getKindDefinition(row).type, object, { dryRun: true }));
  expect(outcome.causes).toContainEqual(expectedValidationCause(row));
  expect(outcome).toEqual(await captureRejection(() => validateInSandbox(object)));
});

it.each([
  { kind: 'Nova', path: 'spec', spec: { virtType: 'xen', cellName: 'Cell_1', image: 'my image', replicas: -1 } },
  { kind: 'OpenStackControlPlane', path: 'spec.nova', spec: { virtType: 'xen', cellName: 'Cell_1', replicas: -1 } },
])('$kind › reports the other invalid fields together with an invalid enum value', async ({ kind, path, spec }) => {
  const object = buildCustomResource({ kind, spec: path === 'spec' ? spec : { nova: spec } }, { namespace });
  const outcome = await captureRejection(() => client.create(getKindDefinition(object).type, object, { dryRun: true }));
  const fields = Object.keys(spec).map((name) => `${path}.${name}`);
  expect(outcome.causes.map(({ field }) => field)).toEqual(expect.arrayContaining(fields));
  expect(outcome).toEqual(await captureRejection(() => validateInSandbox(object)));
});

it.each(rejectedUpdateCases)(
  '$kind › rejects $description with the same message as the sandbox',
  async ({ patch, ...row }) => {
    const { old, update } = await prepareUpdate(row, patch);
    const outcome = await captureRejection(update);
    expect(outcome.causes).toContainEqual(expectedValidationCause(row));
    expect(outcome).toEqual(
      await captureRejection(() => validateInSandbox(mergePatch(old, { spec: patch }) as KubeObject, old)),
    );
  },
);

const correctableCases = rejectedUpdateCases.flatMap(({ kind, field, expectedError, ...row }) => {
  const rule =
    typeof expectedError === 'string' ? undefined : findCelRule(getCelRulesForField(kind, field), expectedError.rule);
  const path = /'([\w.]+)' in oldSelf\.status\.correctableFields/.exec(rule?.expression ?? '')?.[1];
  return path === undefined ? [] : { ...row, kind, path };
});

it.each([...new Map(correctableCases.map((row) => [`${row.kind} ${row.path}`, row])).values()])(
  '$kind › accepts $description only if the status lists $path',
  async ({ patch, path, ...row }) => {
    const { old, update } = await prepareUpdate(row, patch);
    const list = (correctableFields: string[]) =>
      client.mergePatch(
        getKindDefinition(row).type,
        refOf(old),
        { status: { correctableFields } },
        { subresource: 'status' },
      );
    await list(['other']);
    await expect(update()).rejects.toMatchObject({ reason: 'Invalid' });
    await list([path]);
    expect((await update()).metadata.generation).toBe(2);
  },
);

it.each(acceptedResourceCases)(
  '$kind › accepts $description, stores the same spec as the sandbox, and the operator parses it',
  async (row) => {
    const object = buildCustomResource(row, { namespace });
    const { spec } = await client.create(getKindDefinition(row).type, object, { dryRun: true });
    expect(spec).toEqual(validateInSandbox(object)['spec']);
    expect(getKindDefinition(row).declaration.spec.parse(spec)).toEqual(spec);
  },
);

it.each([
  { kind: 'OpenStackControlPlane', spec: { ovnNetwork: {}, ...largeControlPlaneSections } },
  { kind: 'OpenStackInventory', spec: buildLargeInventory(1024, 4) },
])('$kind › accepts a site with 1,000 compute nodes within the runtime budget of the rules', async (row) => {
  const object = buildCustomResource(row, { namespace });
  const { spec } = await client.create(getKindDefinition(row).type, object, { dryRun: true });
  expect(spec).toMatchObject(row.spec);
});

it.each(acceptedUpdateCases)(
  '$kind › accepts $description and applies the rest of the patch',
  async ({ patch, ...row }) => {
    const { update } = await prepareUpdate(row, patch);
    expect((await update())['spec']).toMatchObject(patch);
  },
);

describe.each(kinds.map((kind) => kind.type))('$kind', ({ kind, plural, group }) => {
  it('stores the CRD schema unchanged and applies the same defaults as the operator', async () => {
    const name = `${plural}.${group}`;
    const stored = JSON.parse(kubectl('get', 'crd', name, '-o', 'json')) as KubeObject;
    expect(getCrdSchema(stored)).toEqual(getCrdSchema(getCrdForKind(kind)));
    const { minimalSpec } = getKindDefinition({ kind }).declaration;
    const object = buildCustomResource(
      { kind, ...(minimalSpec === undefined ? {} : { spec: minimalSpec }) },
      { namespace },
    );
    const { spec } = await client.create(getKindDefinition({ kind }).type, object, { dryRun: true });
    expect(spec).toEqual(getKindDefinition({ kind }).declaration.spec.parse(minimalSpec ?? {}));
  });

  it('supports kubectl explain for its most deeply nested field', () => {
    const depth = (path: string): number => path.split('.').length;
    const paths = listFieldConstraints(getCrdForKind(kind)).flatMap(({ path, isValueField }) =>
      isValueField ? [path] : [],
    );
    const [deepest = 'spec'] = paths.filter((path) => !path.includes('*')).toSorted((a, b) => depth(b) - depth(a));
    const fieldPath = deepest.replaceAll('[]', '');
    expect(kubectl('explain', `${plural}.${fieldPath}`)).toContain(`FIELD: ${fieldPath.split('.').at(-1)} <`);
  });
});

/** Creates the resource of a test case. Returns it with a function that sends the update. */
async function prepareUpdate(
  row: Omit<AcceptedResourceCase, 'description'>,
  patch: object,
): Promise<{ old: KubeObject; update: () => Promise<KubeObject> }> {
  const { type } = getKindDefinition(row);
  const name = `cr-${randomUUID().slice(0, 8)}`;
  const old = await client.create(type, buildCustomResource(row, { namespace, name }));
  return { old, update: () => client.mergePatch(type, { namespace, name }, { spec: patch }) };
}

function validateInSandbox(object: KubeObject, old?: KubeObject): KubeObject {
  const { type } = getKindDefinition(object);
  return admitCustomResource(getCrdForKind(object.kind), type, object, old, { fieldValidation: 'Strict' }).object;
}

interface Rejection {
  readonly reason: string;
  /** The sorted words of the message, because the API server validates fields in no fixed order. */
  readonly words: readonly string[];
  readonly causes: readonly { readonly field: string; readonly message: string }[];
}

async function captureRejection(request: () => unknown): Promise<Rejection> {
  try {
    await request();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // Keep only the API server's message. The client prefixes it with a description of the request.
    const message = error.message.replace(/^(create|mergePatch) \S+ \S+: /, '');
    return { reason: error.reason, words: message.split(/[ ,[\]]+/).toSorted(), causes: causesOf(error) };
  }
  throw new Error('the request was accepted');
}

/** Returns the causes sorted by field. Unknown fields appear only in the message, so they are parsed from it. */
function causesOf({ causes, message }: ApiError): Rejection['causes'] {
  const unknown = [...message.matchAll(/unknown field "(.+?)"/g)].map(([match, field = '']) => ({
    field,
    message: match,
  }));
  const all = causes.length > 0 ? causes.map(({ field, message }) => ({ field, message })) : unknown;
  return all.toSorted((a, b) => (`${a.field} ${a.message}` < `${b.field} ${b.message}` ? -1 : 1));
}
