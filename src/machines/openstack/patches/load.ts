/** Delivers the patches of `registry.ts` to Python processes. */

import * as z from 'zod';
import { asset } from '../../engine/asset.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { ContainerMount } from '../../resources/pods/pod-spec.ts';
import type { KollaFile } from '../pods/kolla-pod.ts';
import { patchNames, runtimePatches, type PatchName } from './registry.ts';

type Env = Readonly<Record<string, string>>;

export const loaderScript = asset(import.meta.url, '../../../pods/load_patch.py');

/**
 * Returns Python source that checks, applies and logs these patches in order. It is the same for all releases, because
 * Pods of two releases share their configuration during an upgrade.
 *
 * @param call Python source to append to each patch. Use it to pass arguments.
 */
export function patchScript(names: readonly PatchName[], call = ''): string {
  const statements = names.map((name) => {
    const { source, targets, onImport, neededIf, onFailure, offSwitch } = runtimePatches[name];
    // Omit all prose, so that editing it restarts no Pod. JSON with only strings and lists is valid Python.
    const patch = {
      name,
      targets,
      onImport,
      neededIf,
      onFailure,
      offSwitch: offSwitch && 'other',
      source: source + call,
    };
    return `load_patch(${JSON.stringify(patch)})\n`;
  });
  return loaderScript + statements.join('');
}

/** Returns true if Python source contains the patch as a result of `patchScript`. */
export const isPatchLoadedBy = (source: string, name: PatchName): boolean => source.includes(`{"name":"${name}",`);

/** Returns the field `spec.disabledPatches` of a kind. It accepts only the patches that the kind loads. */
export function disabledPatchesField(kind: string) {
  const names = patchNames.filter((name) => {
    const { kinds = [kind], offSwitch } = runtimePatches[name];
    return kinds.includes(kind) && offSwitch === undefined;
  });
  return z
    .array(z.enum(names))
    .max(16)
    .optional()
    .describe('Runtime patches that the operator does not apply to this service. Changing the list restarts its Pods.');
}

interface PatchesSpec {
  readonly disabledPatches?: readonly string[];
}

/** Returns `spec.disabledPatches`. */
export function listDisabledPatches({ cr }: RenderContext<unknown>): readonly string[] {
  return (cr.spec as PatchesSpec).disabledPatches ?? [];
}

/** Adds the variable for `spec.disabledPatches` to `env`. Returns `env` unchanged if no patch is disabled. */
export function withDisabledPatches(scope: RenderContext<unknown>, env?: Env): Env | undefined {
  const disabledPatches = listDisabledPatches(scope);
  return disabledPatches.length === 0 ? env : { ...env, DISABLED_PATCHES: disabledPatches.toSorted().join(',') };
}

/** The patches that every API, worker and agent loads before it imports OpenStack. */
export const serverPatches: readonly PatchName[] = ['openssl-error-queue', 'rpc-requeue', 'log-options', 'log-context'];

/** Python imports this module from `PYTHONPATH` at every start, before a program can change `sys.path`. */
export const siteModule = 'sitecustomize.py';

/** The module of `sitePatches`, as a file for the configuration Secret. */
export const sitePatchFiles = {
  [siteModule]: [patchScript(serverPatches), asset(import.meta.url, 'scripts/load_cache_client.py')],
} satisfies FileTemplates;

/**
 * Returns the environment and files that load `serverPatches` into a worker or agent. Python imports `sitecustomize.py`
 * at every start, so they also apply to the processes that oslo.service starts in a new interpreter. Containers with
 * Kolla's entrypoint use `files` instead of `mounts`.
 */
export function sitePatches<Spec>(
  scope: RenderContext<Spec>,
  service: string,
): { readonly env: Env; readonly mounts: readonly ContainerMount[]; readonly files: readonly KollaFile[] } {
  const directory = `/etc/${service}`;
  const path = `${directory}/${siteModule}`;
  return {
    env: { PYTHONPATH: directory, ...withDisabledPatches(scope) },
    mounts: [{ path, secret: managedResourceName(scope, 'config'), file: siteModule }],
    files: [{ key: siteModule, dest: path, owner: service }],
  };
}
