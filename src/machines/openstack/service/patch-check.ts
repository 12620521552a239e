/** Checks the targets of the patches in a new image, and reports the patches that a service runs without (ADR 22). */

import { shellCommand, pythonProgram } from '../../engine/asset.ts';
import * as z from 'zod';
import type { ConditionInput } from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { listImageReports, type ImageInspection } from '../../resources/workloads/image-check.ts';
import { relatedServiceImage } from '../pods/images.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import type { AnyServiceOptions } from './service-options.ts';
import type { BaseServiceSpec } from './service-spec.ts';
import { listDisabledPatches, listPatches, listPreloaded } from '../patches/load.ts';
import type { RuntimePatch } from '../patches/patch.ts';
import { defineResult } from '../../resources/pods/result.ts';

export const patchesConditionType = 'PatchesApplied';

const checkScript = pythonProgram(import.meta.url, '../patches/scripts/check_patches.py');

/** The optional patches whose targets an image lacks. A stored name can belong to another operator version. */
export const patchesResult = defineResult({
  skipped: z.array(z.string().regex(/^[a-z]{1,20}(-[a-z]{1,20}){1,3}$/)).max(32),
});

/** Returns the `python3` arguments that run `check_patches.py`. */
export function patchCheckArguments(patches: readonly RuntimePatch[]): string[] {
  const entries = patches.map(({ name, targets, onImport, neededIf, onFailure }) => {
    // The module `uwsgi` exists only inside that server.
    return { name, targets: targets.filter((target) => !target.startsWith('uwsgi:')), onImport, neededIf, onFailure };
  });
  return [checkScript, JSON.stringify(entries)];
}

/** Returns the check of the patches that a service loads in each of its images. */
export function patchInspection(service: AnyServiceOptions): ImageInspection<BaseServiceSpec> {
  return {
    command: (scope, image) => {
      const preload = listPreloaded(service.api.preload, scope.cr.spec);
      const patches = listPatches(service.patches).filter((patch) => {
        const { name, images, dependsOnSpec } = patch;
        if (listDisabledPatches(scope).includes(name)) return false;
        if (images?.some((each) => relatedServiceImage(scope, service.image, each) === image) === false) return false;
        return dependsOnSpec !== true || preload.includes(patch);
      });
      // Some images of a service, such as libvirt, contain no OpenStack code.
      return shellCommand('[ ! -e "$1" ] || exec "$@"', kollaVenvBinary('python3'), ...patchCheckArguments(patches));
    },
    result: patchesResult,
  };
}

/** Returns the condition `PatchesApplied=False` if a patch is disabled or known to be skipped, and otherwise none. */
export function patchConditions(scope: RenderContext<unknown>, patches: readonly RuntimePatch[]): ConditionInput[] {
  const disabled = listDisabledPatches(scope);
  const reported = listImageReports(scope, patchesResult).flatMap((report) => report.skipped);
  const skipped = patches.map(({ name }) => name).filter((name) => reported.includes(name) && !disabled.includes(name));
  const parts = [
    ...(skipped.length > 0 ? [`its image does not match ${skipped.join(', ')}`] : []),
    ...(disabled.length > 0 ? [`disabledPatches lists ${disabled.join(', ')}`] : []),
  ];
  if (parts.length === 0) return [];
  const message = `${scope.kind}/${scope.name} runs without some runtime patches, because ${parts.join(', and ')}`;
  const reason = skipped.length > 0 ? 'PatchesSkipped' : 'PatchesDisabled';
  return [{ type: patchesConditionType, status: 'False', reason, message, problem: warning }];
}
