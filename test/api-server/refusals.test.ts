import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ApiError } from '../../src/kube/errors.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/config.ts';
import { systemClock } from '../../src/runtime/system.ts';
import { mergePatch } from '../../src/sandbox/json.ts';
import { admitCustom } from '../../src/sandbox/schema/custom.ts';
import { findRule } from '../support/cel-rules.ts';
import { byTier } from '../support/tier.ts';
import { allowImages } from './allowed-images.ts';
import { kubectl } from './kubectl.ts';
import { place } from './operator.ts';
import {
  admissions,
  admittedChanges,
  blocks,
  definitionOf,
  expectedCause,
  kindOf,
  refusals,
  refusedChanges,
  resourceOf,
  rulesAt,
  type Admission,
  type Refusal,
} from './refusals.ts';
import { placesOf, schemaOf } from './refusals/places.ts';

const namespace = `refusals-${randomUUID().slice(0, 8)}`;
let client: HttpKubeClient;

const sectionPath = new RegExp(`^spec\\.(${Object.keys(blocks).join('|')})\\b`);

// Most rows repeat a rule for another kind or another invalid value, and the sandbox validates all of them in
// `npm test`. The gate sends only the first row of each rule to the API server.
const selectedRefusals = byTier({
  gate: [...new Map(refusals.toReversed().map((row) => [ruleOf(row), row])).values()],
  nightly: refusals,
});

/** Identifies the rule that a row violates, regardless of the kind or control plane section that contains it. */
function ruleOf({ kind, field, says }: Refusal): string {
  const check = typeof says === 'string' ? says : findRule(rulesAt(kind, field), says.rule).expression;
  return `${field.replace(sectionPath, 'spec')} ${check}`;
}

beforeAll(async () => {
  const kubeconfig = place('KUBECONFIG');
  client = new HttpKubeClient(await loadKubeConfig({ clock: systemClock, kubeconfig }), { clock: systemClock });
  await client.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  // What an image looks like is asked here, not which may run.
  await allowImages(client, namespace, 'quay.io', 'docker.io', 'registry.example.com:5000');
});

afterAll(async () => {
  kubectl('apply', '-f', 'config/admission/images.yaml');
  await client.delete(Builtin.Namespace, { name: namespace });
  await client.close();
});

it.each(selectedRefusals)('$kind › refuses $what, in the words of the sandbox', async (row) => {
  const object = resourceOf(row, { namespace });
  const said = await outcomeOf(() => client.create(kindOf(row).type, object, { dryRun: true }));
  expect(said.faults).toContainEqual(expectedCause(row));
  expect(said).toEqual(await outcomeOf(() => ofSandbox(object)));
});

it.each([
  { kind: 'Nova', path: 'spec', spec: { virtType: 'xen', cellName: 'Cell_1', image: 'my image', replicas: -1 } },
  { kind: 'OpenStackControlPlane', path: 'spec.nova', spec: { virtType: 'xen', cellName: 'Cell_1', replicas: -1 } },
])('$kind › reports the other invalid fields together with an invalid enum value', async ({ kind, path, spec }) => {
  const object = resourceOf({ kind, spec: path === 'spec' ? spec : { nova: spec } }, { namespace });
  const outcome = await outcomeOf(() => client.create(kindOf(object).type, object, { dryRun: true }));
  const fields = Object.keys(spec).map((name) => `${path}.${name}`);
  expect(outcome.faults.map(({ field }) => field)).toEqual(expect.arrayContaining(fields));
  expect(outcome).toEqual(await outcomeOf(() => ofSandbox(object)));
});

it.each(refusedChanges)('$kind › refuses $what, in the words of the sandbox', async ({ patch, ...row }) => {
  const { old, change } = await changed(row, patch);
  const said = await outcomeOf(change);
  expect(said.faults).toContainEqual(expectedCause(row));
  expect(said).toEqual(await outcomeOf(() => ofSandbox(mergePatch(old, { spec: patch }) as KubeObject, old)));
});

it.each(admissions)('$kind › admits $what, stores what the sandbox does, and the operator reads it', async (row) => {
  const object = resourceOf(row, { namespace });
  const { spec } = await client.create(kindOf(row).type, object, { dryRun: true });
  expect(spec).toEqual(ofSandbox(object)['spec']);
  expect(kindOf(row).declaration.spec.parse(spec)).toEqual(spec);
});

it.each(admittedChanges)('$kind › admits $what, and lets other fields change', async ({ patch, ...row }) => {
  const { change } = await changed(row, patch);
  expect((await change())['spec']).toMatchObject(patch);
});

describe.each(kinds.map((kind) => kind.type))('$kind', ({ kind, plural, group }) => {
  it('is defined as it is written, and what is left out is what the operator takes it for', async () => {
    const name = `${plural}.${group}`;
    const stored = JSON.parse(kubectl('get', 'crd', name, '-o', 'json')) as KubeObject;
    expect(schemaOf(stored)).toEqual(schemaOf(definitionOf(kind)));
    const { minimal } = kindOf({ kind }).declaration;
    const object = resourceOf({ kind, ...(minimal === undefined ? {} : { spec: minimal }) }, { namespace });
    const { spec } = await client.create(kindOf({ kind }).type, object, { dryRun: true });
    expect(spec).toEqual(kindOf({ kind }).declaration.spec.parse(minimal ?? {}));
  });

  it('explains its deepest field', () => {
    const depth = (path: string): number => path.split('.').length;
    const paths = placesOf(definitionOf(kind)).flatMap(({ path, isGiven }) => (isGiven ? [path] : []));
    const [deepest = 'spec'] = paths.filter((path) => !path.includes('*')).toSorted((a, b) => depth(b) - depth(a));
    const asked = deepest.replaceAll('[]', '');
    expect(kubectl('explain', `${plural}.${asked}`)).toContain(`FIELD: ${asked.split('.').at(-1)} <`);
  });
});

/** What the row gives, created, and the change of it that is to be tried. */
async function changed(
  row: Omit<Admission, 'what'>,
  patch: object,
): Promise<{ old: KubeObject; change: () => Promise<KubeObject> }> {
  const { type } = kindOf(row);
  const name = `cr-${randomUUID().slice(0, 8)}`;
  const old = await client.create(type, resourceOf(row, { namespace, name }));
  return { old, change: () => client.mergePatch(type, { namespace, name }, { spec: patch }) };
}

function ofSandbox(object: KubeObject, old?: KubeObject): KubeObject {
  const { type } = kindOf(object);
  return admitCustom(definitionOf(object.kind), type, object, old, { fieldValidation: 'Strict' }).object;
}

interface Outcome {
  readonly reason: string;
  /** The words of the message; the fields of an object are looked at in no certain order. */
  readonly words: readonly string[];
  readonly faults: readonly { readonly field: string; readonly message: string }[];
}

async function outcomeOf(ask: () => unknown): Promise<Outcome> {
  try {
    await ask();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // The client says before them what was asked.
    const said = error.message.replace(/^(create|mergePatch) \S+ \S+: /, '');
    return { reason: error.reason, words: said.split(/[ ,[\]]+/).toSorted(), faults: faultsIn(error) };
  }
  throw new Error('it was admitted');
}

/** Field by field, in order; a field that is unknown is named in the message alone. */
function faultsIn({ causes, message }: ApiError): Outcome['faults'] {
  const unknown = [...message.matchAll(/unknown field "(.+?)"/g)].map(([said, field = '']) => ({
    field,
    message: said,
  }));
  const faults = causes.length > 0 ? causes.map(({ field, message }) => ({ field, message })) : unknown;
  return faults.toSorted((a, b) => (`${a.field} ${a.message}` < `${b.field} ${b.message}` ? -1 : 1));
}
