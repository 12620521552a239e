/** Delivers runtime patches to Python processes. */

import * as z from 'zod';
import type { RenderContext } from '../../engine/render-context.ts';
import { libraryPatches } from './library-patches.ts';
import type { RuntimePatch } from './patch.ts';
import { pythonProgram } from '../../engine/asset.ts';
import { type PythonProgram, importableEnv } from '../../engine/programs.ts';

type Env = Readonly<Record<string, string>>;

/** A module that a process imports when it starts: a patch, a patch with the arguments of its `apply`, or a program. */
export type StartupModule = RuntimePatch | readonly [RuntimePatch, ...string[]] | PythonProgram;

/** Returns the JSON with which `pods.load_patch` imports these modules in order. It checks and logs the patches. */
export function encodeModules(modules: readonly StartupModule[]): string {
  const entries = modules.map((module) => {
    if (typeof module === 'string') return { source: module };
    const [declared, ...args] = 'name' in module ? [module] : module;
    // Omit all prose, so that editing it restarts no Pod.
    const { name, source, targets, onImport, neededIf, onFailure, offSwitch } = declared;
    const patch = { name, source, targets, onImport, neededIf, onFailure, offSwitch: offSwitch && 'other' };
    return args.length === 0 ? patch : { ...patch, args };
  });
  return JSON.stringify(entries);
}

/** The modules that an API imports before it accepts requests. Use a function if they depend on the spec. */
export type Preload<Spec> = readonly StartupModule[] | ((spec: Spec) => readonly StartupModule[]);

export function listPreloaded<Spec>(preload: Preload<Spec> | undefined, spec: Spec): readonly StartupModule[] {
  return typeof preload === 'function' ? preload(spec) : (preload ?? []);
}

/** Returns the field `spec.disabledPatches` of a kind. It accepts only the patches that the kind loads. */
export function disabledPatchesField(patches: readonly RuntimePatch[]) {
  const names = patches.filter(({ offSwitch }) => offSwitch === undefined).map(({ name }) => name);
  return z
    .array(z.enum(names))
    .max(16)
    .optional()
    .describe('Runtime patches that the operator does not apply to this service. Changing the list restarts its Pods.');
}

interface PatchesSpec {
  readonly disabledPatches?: readonly string[];
}

export function listDisabledPatches({ cr }: RenderContext<unknown>): readonly string[] {
  return (cr.spec as PatchesSpec).disabledPatches ?? [];
}

/** Returns the variable for `spec.disabledPatches`, or undefined if no patch is disabled. */
export function disabledPatchesEnv(scope: RenderContext<unknown>): Env | undefined {
  const disabledPatches = listDisabledPatches(scope);
  return disabledPatches.length === 0 ? undefined : { DISABLED_PATCHES: disabledPatches.toSorted().join(',') };
}

/** The patches that every API, worker and agent loads before it imports OpenStack. */
export const serverPatches = (
  ['openssl-error-queue', 'rpc-requeue', 'log-options', 'log-context', 'first-error', 'entry-point-index'] as const
).map((name) => libraryPatches[name]);

/** Returns all patches of a service: those that every service loads, and then those that it declares. */
export function listPatches(declared: Readonly<Record<string, RuntimePatch>> = {}): readonly RuntimePatch[] {
  const common = [...serverPatches, libraryPatches['uwsgi-signals'], libraryPatches['memcached-tls']];
  return [...common, ...Object.values(declared)];
}

/** The environment with which every Python interpreter of a container imports `sitecustomize.py` when it starts. */
export const siteModuleEnv = importableEnv(pythonProgram(import.meta.url, 'scripts/sitecustomize.py'));

/**
 * Returns the environment that loads `serverPatches` and `others` into a worker or agent. They also apply to the
 * processes that oslo.service starts in a new interpreter.
 */
export function sitePatchEnv(scope: RenderContext<unknown>, ...others: readonly RuntimePatch[]): Env {
  return { ...siteModuleEnv, SITE_PATCHES: encodeModules([...serverPatches, ...others]), ...disabledPatchesEnv(scope) };
}

/** The environment that shortens the start of each OpenStack program in a Job. */
export const quickStartEnv: Env = {
  ...siteModuleEnv,
  SITE_PATCHES: encodeModules([libraryPatches['entry-point-index']]),
};
