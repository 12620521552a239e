import { afterAll, expect, it } from 'vitest';
import { galeraMutations } from './galera-mutations.ts';
import { MutationWorkspace } from './workspace.ts';

/** The nightly tier runs only a sample of the mutations. This test finds a stale pattern in the commit that causes it. */

const workspace = new MutationWorkspace();
afterAll(() => workspace.remove());

it('finds the code of each mutation', () => {
  for (const mutation of galeraMutations) expect.soft(() => workspace.mutate(mutation)).not.toThrow();
});
