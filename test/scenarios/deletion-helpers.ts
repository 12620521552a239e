import { expect } from 'vitest';
import { createTestCli } from '../support/cli.ts';
import { runCli } from '../../src/tools/cli/run.ts';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, refOf, qualifiedResourceName, type ObjectRef } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { ScenarioContext, type ScenarioHarness } from './harness.ts';
import { cachedCrdFor, conditionOf } from '../support/test-cluster.ts';

/** Runs `kubectl openstack teardown --yes` and expects it to succeed. */
export async function runTeardownCommand(ctx: ScenarioContext, ...scopeArgs: readonly string[]): Promise<void> {
  let output = '';
  let code: number | undefined;
  const print = (text: string): void => void (output += text);
  const { client, clock } = ctx.harness;
  const cli = createTestCli({ client, clock, namespace: ctx.namespace }, print, {
    captureKubectl: () => Promise.reject(new Error('teardown must not call kubectl')),
  });
  void runCli(['teardown', ...scopeArgs, '--yes', '--timeout', '2m'], cli).then((result) => (code = result));
  await ctx.waitFor('teardown has exited', async () => code !== undefined, 150);
  expect(code, output).toBe(0);
}

/** Deletes the operator's CRDs, like `kubectl delete -k crds/`, and waits until they no longer exist. */
export async function deleteOperatorCrds(ctx: ScenarioContext): Promise<void> {
  const { client } = ctx.harness;
  const refs = kinds.map(({ type }) => ({ name: qualifiedResourceName(type) }));
  for (const ref of refs) await client.delete(Builtin.CustomResourceDefinition, ref);
  await ctx.waitFor(
    'all CRDs are deleted',
    async () => (await Promise.all(refs.map((ref) => crdExists(ctx.harness, ref)))).every((exists) => !exists),
    60,
  );
}

/** Applies the operator's CRDs, like `kubectl apply --server-side -k crds/`, and waits until they are established. */
export async function applyOperatorCrds(ctx: ScenarioContext): Promise<void> {
  for (const kind of kinds) await ctx.harness.client.apply(Builtin.CustomResourceDefinition, cachedCrdFor(kind));
  await ctx.waitFor('the CRDs are established', async () => {
    const { items } = await ctx.harness.client.list(Builtin.CustomResourceDefinition);
    return items.every((crd) => conditionOf(crd, 'Established')?.status === 'True');
  });
}

async function crdExists({ client }: ScenarioHarness, ref: ObjectRef): Promise<boolean> {
  return (await undefinedIfNotFound(() => client.get(Builtin.CustomResourceDefinition, ref))) !== undefined;
}

/**
 * Removes the finalizers that block terminating CRDs, and then reinstalls the CRDs. Does nothing if all CRDs are
 * intact.
 */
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
  await harness.waitFor('no CRD is terminating', 'default', async () => {
    const { items } = await client.list(Builtin.CustomResourceDefinition);
    return items.every(({ metadata }) => metadata.deletionTimestamp === undefined);
  });
  await applyOperatorCrds(new ScenarioContext(harness, 'default'));
}

/** Returns the result of `request`, or undefined if it fails with NotFound. */
export async function undefinedIfNotFound<T>(request: () => Promise<T>): Promise<T | undefined> {
  try {
    return await request();
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}
