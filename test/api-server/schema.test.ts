import { type ChildProcess, spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ApiError } from '../../src/kube/errors.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import { StatusError } from '../../src/tools/sandbox/status-errors.ts';
import { admitCustomResource } from '../../src/tools/sandbox/schema/custom-resource.ts';
import { getCompiledCrdSchema } from '../../src/tools/sandbox/schema/crd-schema.ts';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { firstSeed } from '../support/tier.ts';
import { testClusterEnv } from './operator.ts';
import { permissiveSchema, type SchemaSample, generateSchemaSample } from './random-schemas.ts';

/**
 * The custom resource type whose CRD holds the random schemas. The sandbox must validate each object of this type
 * exactly as a real API server does.
 */
const type: ResourceType = {
  group: 'samples.example.com',
  version: 'v1',
  kind: 'Sample',
  plural: 'samples',
  namespaced: true,
};
const crdsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const objectsPath = '/apis/samples.example.com/v1/namespaces/default/samples';
const samples = generateSamples(40);
const strictCrd = buildCrd(samples.map(({ schema }) => schema));
let proxy: ChildProcess;
let address = '';

beforeAll(async () => {
  proxy = spawn(testClusterEnv('KUBECTL'), ['--kubeconfig', testClusterEnv('KUBECONFIG'), 'proxy', '--port=0']);
  address = await new Promise((resolve, reject) => {
    proxy.stdout?.on('data', (chunk: Buffer) => {
      const found = /127\.0\.0\.1:\d+/.exec(chunk.toString())?.[0];
      if (found !== undefined) resolve(`http://${found}`);
    });
    proxy.once('exit', (code) => reject(new Error(`kubectl proxy exited (${code})`)));
  });
  const created = await send('POST', crdsPath, strictCrd);
  if (created.code !== 201) throw new Error(created.body.message);
  await waitForSchema('Strict');
});

afterAll(async () => {
  await send('DELETE', `${crdsPath}/${strictCrd.metadata.name}`);
  proxy.kill();
});

it('validates new objects like a real API server', async () => {
  for (const [object, schema] of buildObjects('new', ([first]) => first)) {
    for (const fieldValidation of ['Strict', 'Ignore'] as const) {
      const realResponse = await send('POST', `${objectsPath}?dryRun=All&fieldValidation=${fieldValidation}`, object);
      const sandboxOutcome = outcomeOfSandbox(
        () => admitCustomResource(strictCrd, type, object, undefined, { fieldValidation }).object,
      );
      expect(sandboxOutcome, JSON.stringify({ schema, object })).toEqual(outcomeOfResponse(realResponse));
    }
  }
});

it('validates updates of objects stored under an earlier schema like a real API server', async () => {
  await replaceCrd(buildCrd(samples.map(() => permissiveSchema)), 'Lax');
  const first = buildObjects('old', ([before]) => before);
  const updated = buildObjects('old', ([, after]) => after);
  for (const [object] of first) await send('POST', objectsPath, object);
  await replaceCrd(strictCrd, 'Strict');
  for (const [{ metadata, spec }, schema] of updated) {
    const old = (await send('GET', `${objectsPath}/${metadata.name}`)).body as unknown as KubeObject;
    const next = { ...old, spec };
    const realResponse = await send('PUT', `${objectsPath}/${metadata.name}?dryRun=All&fieldValidation=Ignore`, next);
    const sandboxOutcome = outcomeOfSandbox(
      () => admitCustomResource(strictCrd, type, next, old, { fieldValidation: 'Ignore' }).object,
    );
    expect(sandboxOutcome, JSON.stringify({ schema, old: old['spec'], spec })).toEqual(outcomeOfResponse(realResponse));
  }
});

/** Generates `count` random schemas with values. Schemas that the sandbox rejects as unsupported are skipped. */
function generateSamples(count: number): SchemaSample[] {
  const random = seededRandom(firstSeed);
  const supported: SchemaSample[] = [];
  while (supported.length < count) {
    const sample = generateSchemaSample(random, 8);
    try {
      getCompiledCrdSchema(buildCrd([sample.schema]), type.version);
      supported.push(sample);
    } catch (error) {
      if (!(error instanceof ApiError) || error.reason !== 'Unsupported') throw error;
    }
  }
  return supported;
}

function buildCrd(schemas: readonly object[]): KubeObject {
  const properties = Object.fromEntries(schemas.map((schema, i) => [`s${i}`, schema]));
  const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${type.plural}.${type.group}` },
    spec: {
      group: type.group,
      scope: 'Namespaced',
      names: { kind: type.kind, plural: type.plural, singular: 'sample', listKind: 'SampleList' },
      versions: [
        { name: 'v1', served: true, storage: true, subresources: { status: {} }, schema: { openAPIV3Schema } },
      ],
    },
  };
}

function buildObjects(
  prefix: string,
  selectValue: (pair: SchemaSample['values'][number]) => unknown,
): (readonly [KubeObject, SchemaSample['schema']])[] {
  return samples.flatMap(({ schema, values }, i) =>
    values.map((pair, j) => {
      const metadata = { namespace: 'default', name: `${prefix}-${i}-${j}` };
      return [
        { apiVersion: 'samples.example.com/v1', kind: 'Sample', metadata, spec: { [`s${i}`]: selectValue(pair) } },
        schema,
      ];
    }),
  );
}

interface ApiResponse {
  readonly code: number;
  readonly body: { readonly message: string; readonly details?: { readonly causes?: readonly object[] } };
}

async function send(method: string, path: string, body?: unknown): Promise<ApiResponse> {
  const response = await fetch(address + path, {
    method,
    headers: { 'Content-Type': 'application/json' },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  return {
    code: response.status,
    body: (text.startsWith('{') ? JSON.parse(text) : { message: text }) as ApiResponse['body'],
  };
}

async function replaceCrd(next: KubeObject, schema: 'Strict' | 'Lax'): Promise<void> {
  const path = `${crdsPath}/${next.metadata.name}`;
  const { metadata } = (await send('GET', path)).body as unknown as KubeObject;
  const { code, body } = await send('PUT', path, { ...next, metadata });
  if (code !== 200) throw new Error(body.message);
  await waitForSchema(schema);
}

/**
 * Waits until the API server enforces the given schema, because CRD updates take effect with a delay. Each poll is a
 * dry run that sets a string field to `[]`. Only the lax schema allows that value.
 */
async function waitForSchema(schema: 'Strict' | 'Lax'): Promise<void> {
  const index = samples.findIndex((sample) => sample.schema['type'] === 'string');
  const object = {
    apiVersion: 'samples.example.com/v1',
    kind: 'Sample',
    metadata: { name: 'probe' },
    spec: { [`s${index}`]: [] },
  };
  const expectedCode = schema === 'Strict' ? 422 : 201;
  while ((await send('POST', `${objectsPath}?dryRun=All`, object)).code !== expectedCode) {
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

interface Outcome {
  readonly code: number;
  /**
   * The stored spec on success, or the parts of the error message on failure. The parts are sorted because fields are
   * validated in no fixed order.
   */
  readonly content: unknown;
  readonly causes?: unknown;
}

function outcomeOfResponse({ code, body }: ApiResponse): Outcome {
  if (code < 300) return { code: 200, content: (body as unknown as KubeObject)['spec'] };
  return {
    code,
    content: sortedMessageParts(body.message),
    causes: (body.details?.causes ?? []).map(causeText).toSorted(),
  };
}

function outcomeOfSandbox(run: () => KubeObject): Outcome {
  try {
    return { code: 200, content: run()['spec'] };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const causes = (error.details?.causes ?? []).map(causeText).toSorted();
    return { code: error.code, content: sortedMessageParts(error.message), causes };
  }
}

function causeText(cause: { reason?: string; field?: string; message?: string }): string {
  return JSON.stringify([cause.reason, cause.field, cause.message]);
}

function sortedMessageParts(message: string): readonly string[] {
  return message.split(/, |: \[|\]$/).toSorted();
}
