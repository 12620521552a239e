import { expect } from 'vitest';
import { createTestCli } from '../support/cli.ts';
import { runCli } from '../../src/cli/run.ts';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, refOf, qualifiedResourceName, type ObjectRef } from '../../src/kube/object.ts';
import { buildCrd } from '../../src/machines/engine/documents/crd.ts';
import { kinds } from '../../src/machines/index.ts';
import { conditionOf, ScenarioContext, type ScenarioHarness } from './bench.ts';

/** As a person who has decided. */
export async function runTeardownCommand(ctx: ScenarioContext, ...scopeArgs: readonly string[]): Promise<void> {
  let output = '';
  let code: number | undefined;
  const print = (text: string): void => void (output += text);
  const { client, clock } = ctx.harness;
  const cli = createTestCli({ client, clock, namespace: ctx.namespace }, print, {
    kubectl: () => Promise.reject(new Error('it asks kubectl for nothing')),
  });
  void runCli(['teardown', ...scopeArgs, '--yes', '--timeout', '2m'], cli).then((result) => (code = result));
  await ctx.waitFor('uninstall has ended', async () => code !== undefined, 150);
  expect(code, output).toBe(0);
}

/** As `kubectl delete -k crds/`. */
export async function deleteOperatorCrds(ctx: ScenarioContext): Promise<void> {
  const { client } = ctx.harness;
  const refs = kinds.map(({ type }) => ({ name: qualifiedResourceName(type) }));
  for (const ref of refs) await client.delete(Builtin.CustomResourceDefinition, ref);
  await ctx.waitFor(
    'no CRD of ours is left',
    async () => (await Promise.all(refs.map((ref) => crdExists(ctx.harness, ref)))).every((exists) => !exists),
    60,
  );
}

/** As `kubectl apply -k crds/`. */
export async function applyOperatorCrds(ctx: ScenarioContext): Promise<void> {
  for (const kind of kinds) await ctx.harness.client.apply(Builtin.CustomResourceDefinition, buildCrd(kind));
  await ctx.waitFor('the CRDs are established', async () => {
    const { items } = await ctx.harness.client.list(Builtin.CustomResourceDefinition);
    return items.every((crd) => conditionOf(crd, 'Established')?.status === 'True');
  });
}

async function crdExists({ client }: ScenarioHarness, ref: ObjectRef): Promise<boolean> {
  return (await undefinedIfNotFound(() => client.get(Builtin.CustomResourceDefinition, ref))) !== undefined;
}

/** Lets go what is ending on a finalizer of ours, so that the CRDs can be had again. */
export async function forceReinstallCrds(harness: ScenarioHarness): Promise<void> {
  const { client } = harness;
  const terminating = (await client.list(Builtin.CustomResourceDefinition)).items.filter(
    ({ metadata }) => metadata.deletionTimestamp !== undefined,
  );
  for (const { type } of kinds.filter(({ type }) =>
    terminating.some(({ metadata }) => metadata.name === qualifiedResourceName(type)),
  ))
    for (const cr of (await undefinedIfNotFound(() => client.list(type)))?.items ?? [])
      await undefinedIfNotFound(() => client.mergePatch(type, refOf(cr), { metadata: { finalizers: null } }));
  const present = await Promise.all(kinds.map(({ type }) => crdExists(harness, { name: qualifiedResourceName(type) })));
  if (terminating.length === 0 && present.every((exists) => exists)) return;
  await harness.waitFor('the CRDs of ours are gone', 'default', async () => {
    const { items } = await client.list(Builtin.CustomResourceDefinition);
    return items.every(({ metadata }) => metadata.deletionTimestamp === undefined);
  });
  await applyOperatorCrds(new ScenarioContext(harness, 'default'));
}

/** Undefined where what is asked for is not there. */
export async function undefinedIfNotFound<T>(request: () => Promise<T>): Promise<T | undefined> {
  try {
    return await request();
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}
