import type { CelValidationRule } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { PodScheduling } from '../../resources/pods/pod-spec.ts';
import {
  desiredRelease,
  dependencyRelease,
  imageNameInRelease,
  versionInImageTag,
  type ImageSpec,
} from '../upgrade/releases.ts';
import { resolveImage } from './image-tags.ts';

/** Returns `spec.image` if it is set, and otherwise the Kolla image of the desired release. */
export function imageFor<Spec extends ImageSpec>(scope: RenderContext<Spec>, name: string): string {
  return scope.cr.spec.image ?? kollaImage(scope, name, desiredRelease(scope));
}

/**
 * Returns the image of a dependency, such as MariaDB. Use it for any Pod that receives the dependency's password. A
 * user chooses this resource's own image, so that image could leak the password.
 *
 * @param placement The spec whose node selector the Pod uses. The dependency may run on another architecture.
 */
export function dependencyImage<Spec>(
  scope: RenderContext<Spec>,
  dependency: string,
  name: string,
  placement = scope.cr.spec as Pick<PodScheduling, 'nodeSelector'>,
): string {
  const { object } = scope.dependency(dependency);
  const spec = { ...object?.spec, nodeSelector: placement.nodeSelector };
  const listUsedImages = () => (object === undefined ? [] : scope.deployedImages(object));
  return (
    object?.spec?.image ??
    resolveImage(scope.settings, spec, name, dependencyRelease(scope, dependency), listUsedImages)
  );
}

/** Returns the Kolla image of a release, with the pins of the custom resource. */
export function kollaImage<Spec extends ImageSpec>(scope: RenderContext<Spec>, name: string, release: string): string {
  // After a rollback, only the record of the schema migration has the image of the newer release.
  const listUsedImages = () => [
    ...Object.values(scope.checkpoint.completed),
    scope.checkpoint.jobs['db-sync']?.['image'],
  ];
  return resolveImage(scope.settings, scope.cr.spec, name, release, listUsedImages);
}

/**
 * Returns one of a service's several images. It takes `spec.image` and replaces the repository name `base` with `name`.
 * If the repository has another name, `spec.image` is returned unchanged.
 */
export function relatedServiceImage<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  base: string,
  name: string,
): string {
  const { image } = scope.cr.spec;
  const release = desiredRelease(scope);
  if (image === undefined) return kollaImage(scope, name, release);
  const bases = `${base}|${imageNameInRelease(base, release)}`;
  const [, before, after] = new RegExp(`^((?:.*/)?)(?:${bases})((?::[^/]*)?)$`).exec(image) ?? [];
  return before === undefined || name === base ? image : `${before}${imageNameInRelease(name, release)}${after}`;
}

/**
 * Returns the image for a helper container that cannot run from `spec.image`. It replaces the repository name `base` in
 * `spec.image` with `name`, and falls back to the Kolla image if that is not possible.
 */
export function auxiliaryImage<Spec extends ImageSpec>(scope: RenderContext<Spec>, base: string, name: string): string {
  const related = relatedServiceImage(scope, base, name);
  // Use the Kolla image if the tag is a server version, such as 10.11, instead of an OpenStack release. Such a tag does
  // not apply to the helper image.
  const isVersioned = Number(versionInImageTag(related)) < 2000;
  return isVersioned || related === scope.cr.spec.image ? kollaImage(scope, name, desiredRelease(scope)) : related;
}

/**
 * Returns a CEL rule that forbids a digest in `spec.image`. A digest identifies one image, so related images cannot be
 * derived from it.
 */
export function imageTagRequiredRules(base: string): readonly CelValidationRule[] {
  return [
    {
      rule: `!has(self.image) || !self.image.matches('(^|/)${base}(:[^/@]*)?@')`,
      message: `image must use a tag instead of a digest, because the operator reuses the tag of the ${base} image to pull the other images of this service. To use digests, set spec.imagePins instead`,
    },
  ];
}
