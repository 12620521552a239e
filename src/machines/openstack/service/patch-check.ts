/** Checks the targets of the patches in a new image, and reports the patches that a service runs without (ADR 22). */

import { shellCommand, pythonProgram } from '../../engine/asset.ts';
import * as z from 'zod';
import type { ConditionInput } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { listImageReports, type ImageInspection } from '../../resources/workloads/image-check.ts';
import { relatedServiceImage } from '../pods/images.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import type { ImageSpec } from '../upgrade/releases.ts';
import { listDisabledPatches, listPreloaded, type Preload } from '../patches/load.ts';
import { patchNames, runtimePatches, type PatchName } from '../patches/registry.ts';
import { defineResult } from '../../resources/pods/result.ts';

export const patchesConditionType = 'PatchesApplied';

const checkScript = pythonProgram(import.meta.url, '../patches/scripts/check_patches.py');

/** The optional patches whose targets an image lacks. A stored name can belong to another operator version. */
export const patchesResult = defineResult({
  skipped: z.array(z.string().regex(/^[a-z]{1,20}(-[a-z]{1,20}){1,3}$/)).max(32),
});

/** Returns the `python3` arguments that run `check_patches.py`. */
export function patchCheckArguments(names: readonly PatchName[]): string[] {
  const patches = names.map((name) => {
    const { targets, onImport, neededIf, onFailure } = runtimePatches[name];
    // The module `uwsgi` exists only inside that server.
    return { name, targets: targets.filter((target) => !target.startsWith('uwsgi:')), onImport, neededIf, onFailure };
  });
  return [checkScript, JSON.stringify(patches)];
}

interface InspectedService<Spec> {
  readonly kind: string;
  /** The name of the API's Kolla image. */
  readonly image: string;
  readonly api: { readonly preload?: Preload<Spec> };
}

/** Returns the check of the patches that a service loads in each of its images. */
export function patchInspection<Spec extends ImageSpec>(service: InspectedService<Spec>): ImageInspection<Spec> {
  const { kind, api } = service;
  return {
    command: (scope, image) => {
      const preload = listPreloaded(api.preload, scope.cr.spec);
      const names = patchNames.filter((name) => {
        const { kinds = [kind], images, dependsOnSpec } = runtimePatches[name];
        if (!kinds.includes(kind) || listDisabledPatches(scope).includes(name)) return false;
        if (images?.some((each) => relatedServiceImage(scope, service.image, each) === image) === false) return false;
        return dependsOnSpec !== true || preload.includes(name);
      });
      // Some images of a service, such as libvirt, contain no OpenStack code.
      return shellCommand('[ ! -e "$1" ] || exec "$@"', kollaVenvBinary('python3'), ...patchCheckArguments(names));
    },
    result: patchesResult,
  };
}

/** Returns the condition `PatchesApplied=False` if a patch is disabled or known to be skipped, and otherwise none. */
export function patchConditions(scope: RenderContext<unknown>): ConditionInput[] {
  const disabled = listDisabledPatches(scope);
  const reported = listImageReports(scope, patchesResult).flatMap((report) => report.skipped);
  const skipped = patchNames.filter((patch) => reported.includes(patch) && !disabled.includes(patch));
  const parts = [
    ...(skipped.length > 0 ? [`its image does not match ${skipped.join(', ')}`] : []),
    ...(disabled.length > 0 ? [`disabledPatches lists ${disabled.join(', ')}`] : []),
  ];
  if (parts.length === 0) return [];
  const message = `${scope.kind}/${scope.name} runs without some runtime patches, because ${parts.join(', and ')}`;
  const reason = skipped.length > 0 ? 'PatchesSkipped' : 'PatchesDisabled';
  return [{ type: patchesConditionType, status: 'False', reason, message }];
}
