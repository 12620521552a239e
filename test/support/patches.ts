import type { RuntimePatch } from '../../src/machines/openstack/patches/patch.ts';
import { allPatches } from '../../scripts/patch-reference.ts';
import { loaderSource } from './programs.ts';

export function getPatch(name: string): RuntimePatch {
  const patch = allPatches.find((each) => each.name === name);
  if (patch === undefined) throw new Error(`No service declares the patch ${name}`);
  return patch;
}

/** Returns Python source that loads the patches with these names. */
export const patchSource = (...names: readonly string[]): string => loaderSource(names.map(getPatch));
