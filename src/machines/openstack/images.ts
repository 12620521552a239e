import type { CelValidationRule } from '../engine/kind.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { desiredRelease, dependencyRelease, versionInImageTag, type ImageSpec } from './releases.ts';

/** Returns `spec.image` if it is set, and otherwise the Kolla image `<prefix>/<name>:<release>-<distro>`. */
export function imageFor<Spec extends ImageSpec>(scope: RenderContext<Spec>, name: string): string {
  return scope.cr.spec.image ?? kollaImage(scope, name, desiredRelease(scope));
}

/**
 * Returns the image of a dependency. A Pod that receives a password of the dependency must run this image. The user who
 * chose it already has access to that password, whereas the user who chooses this resource's image must not obtain it.
 */
export function dependencyImage<Spec>(scope: RenderContext<Spec>, dependency: string, name: string): string {
  const { object } = scope.dependency(dependency);
  return object?.spec?.image ?? kollaImage(scope, name, dependencyRelease(scope, dependency));
}

function kollaImage<Spec>({ settings }: RenderContext<Spec>, name: string, release: string): string {
  return `${settings.imagePrefix}/${name}:${release}-${settings.distro}`;
}

/**
 * Returns the image `name` of a service that has several images. It is derived from `spec.image` by replacing the
 * repository name `base`. If `spec.image` has another repository name, it is used for all containers.
 */
export function relatedServiceImage<Spec extends ImageSpec>(
  scope: RenderContext<Spec>,
  base: string,
  name: string,
): string {
  const { image } = scope.cr.spec;
  if (image === undefined) return kollaImage(scope, name, desiredRelease(scope));
  const [, before, after] = new RegExp(`^((?:.*/)?)${base}((?::[^/]*)?)$`).exec(image) ?? [];
  return before === undefined ? image : `${before}${name}${after}`;
}

/**
 * Like `relatedServiceImage`, for a container that cannot run from `spec.image`. Falls back to the Kolla image if no
 * name can be derived.
 */
export function auxiliaryImage<Spec extends ImageSpec>(scope: RenderContext<Spec>, base: string, name: string): string {
  const related = relatedServiceImage(scope, base, name);
  // A server version in the tag, such as 10.11, does not apply to another image.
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
      message: `image must use a tag instead of a digest, because the operator reuses the tag of the ${base} image to pull the other images of this service`,
    },
  ];
}
