import { expect } from 'vitest';
import { cliFor } from '../support/cli.ts';
import { run } from '../../src/cli/run.ts';
import { isApiError } from '../../src/kube/errors.ts';
import { Builtin, refOf, resourceName, type ObjectRef } from '../../src/kube/object.ts';
import { crdFor } from '../../src/machines/engine/documents/crd.ts';
import { kinds } from '../../src/machines/index.ts';
import { conditionOf, Scene, type Bench } from './bench.ts';

/** As a person who has decided. */
export async function uninstall(it: Scene, ...where: readonly string[]): Promise<void> {
  let said = '';
  let code: number | undefined;
  const print = (text: string): void => void (said += text);
  const { client, clock } = it.bench;
  const cli = cliFor({ client, clock, namespace: it.namespace }, print, {
    kubectl: () => Promise.reject(new Error('it asks kubectl for nothing')),
  });
  void run(['teardown', ...where, '--yes', '--timeout', '2m'], cli).then((result) => (code = result));
  await it.until('uninstall has ended', async () => code !== undefined, 150);
  expect(code, said).toBe(0);
}

/** As `kubectl delete -k crds/`. */
export async function deleteDefinitions(it: Scene): Promise<void> {
  const { client } = it.bench;
  const refs = kinds.map(({ type }) => ({ name: resourceName(type) }));
  for (const ref of refs) await client.delete(Builtin.CustomResourceDefinition, ref);
  await it.until(
    'no CRD of ours is left',
    async () => (await Promise.all(refs.map((ref) => isThere(it.bench, ref)))).every((is) => !is),
    60,
  );
}

/** As `kubectl apply -k crds/`. */
export async function applyDefinitions(it: Scene): Promise<void> {
  for (const kind of kinds) await it.bench.client.apply(Builtin.CustomResourceDefinition, crdFor(kind));
  await it.until('the CRDs are established', async () => {
    const { items } = await it.bench.client.list(Builtin.CustomResourceDefinition);
    return items.every((crd) => conditionOf(crd, 'Established')?.status === 'True');
  });
}

async function isThere({ client }: Bench, ref: ObjectRef): Promise<boolean> {
  return (await orNone(() => client.get(Builtin.CustomResourceDefinition, ref))) !== undefined;
}

/** Lets go what is ending on a finalizer of ours, so that the CRDs can be had again. */
export async function forceDefinitions(bench: Bench): Promise<void> {
  const { client } = bench;
  const ending = (await client.list(Builtin.CustomResourceDefinition)).items.filter(
    ({ metadata }) => metadata.deletionTimestamp !== undefined,
  );
  for (const { type } of kinds.filter(({ type }) =>
    ending.some(({ metadata }) => metadata.name === resourceName(type)),
  ))
    for (const cr of (await orNone(() => client.list(type)))?.items ?? [])
      await orNone(() => client.mergePatch(type, refOf(cr), { metadata: { finalizers: null } }));
  const missing = await Promise.all(kinds.map(({ type }) => isThere(bench, { name: resourceName(type) })));
  if (ending.length === 0 && missing.every((is) => is)) return;
  await bench.until('the CRDs of ours are gone', 'default', async () => {
    const { items } = await client.list(Builtin.CustomResourceDefinition);
    return items.every(({ metadata }) => metadata.deletionTimestamp === undefined);
  });
  await applyDefinitions(new Scene(bench, 'default'));
}

/** Undefined where what is asked for is not there. */
export async function orNone<T>(ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return await ask();
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}
