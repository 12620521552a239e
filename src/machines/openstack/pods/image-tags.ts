/** Selects the name, the tag and the digest of a Kolla image, from `spec.imagePins` or from `--distro` (ADR 11). */

import * as z from 'zod';
import type { OperatorConfig } from '../../engine/operator-definition.ts';
import { celValidations, patternStringField } from '../../resources/field-validation.ts';
import { imageTag, releaseInImageTag, imageNameInRelease, supportedReleases } from '../upgrade/releases.ts';
import { desiredArchitecture } from '../../engine/architecture.ts';

export const kollaImagePrefix = 'quay.io/openstack.kolla';
const armSuffix = '-aarch64';
const imageNamePattern = /^[a-z][-a-z0-9]{0,62}$/;

const imagePin = z
  .strictObject({
    release: patternStringField(
      6,
      /^[0-9]{4}[.][0-9]$/,
      'release must be an OpenStack release, such as "2026.1"',
    ).describe('OpenStack release that this entry applies to.'),
    tag: patternStringField(
      64,
      /^[0-9]{4}[.][0-9]([-_.][-A-Za-z0-9_.]+)?$/,
      'tag must be an image tag that starts with the OpenStack release, such as 2026.1-ubuntu-noble-20261201',
    ).describe('Tag of all images of the release. Must start with the release, such as 2026.1-ubuntu-noble-20261201.'),
    digests: z
      .record(
        z.string().max(63).regex(imageNamePattern),
        patternStringField(71, /^sha256:[0-9a-f]{64}$/, 'a digest must be sha256: followed by 64 hexadecimal digits'),
      )
      .optional()
      .meta({
        description:
          'Digests by image name, such as nova-api. If set, it must include every image of this release that is in use.',
        maxProperties: 64,
        ...celValidations({
          rule: `self.all(key, key.matches(r'${imageNamePattern.source}'))`,
          message: 'each key must be an image name without a registry or a tag, such as nova-api',
        }),
      }),
  })
  .meta(
    celValidations({
      rule: "(':' + self.tag).contains(':' + self.release)",
      message:
        'tag must start with the release of its entry, because the operator reads the release of a Pod from its image tag',
    }),
  );

export const imagePinsField = z
  .array(imagePin)
  .max(8)
  .optional()
  .meta({
    description:
      "Builds of the images under the operator's --image-prefix, with one entry for each OpenStack release in use. If the list is not empty, the operator holds any change that needs an image without a pin. The field image takes precedence. Defaults to the tags that Kolla publishes.",
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['release'],
  });

export interface ImagePinsSpec {
  readonly imagePins?: z.output<typeof imagePinsField>;
}

/**
 * Returns the reference of a Kolla image, as `<prefix>/<name>:<tag>[@<digest>]`. If `spec` has pins, but none for this
 * image, the result is a placeholder that `explainMissingPin` keeps out of every Pod template.
 *
 * If Kolla has renamed the image, the former name applies only to a build that is in use or that has the only pin. The
 * registry may lack the new name, and another reference would repeat the schema migration.
 *
 * @param listUsedImages Returns the references that the custom resource already runs.
 */
export function resolveImage(
  settings: OperatorConfig,
  spec: object | undefined,
  name: string,
  release: string,
  listUsedImages: () => readonly (string | undefined)[] = () => [],
): string {
  const currentName = imageNameInRelease(name, release);
  const current = formatImage(settings, spec, currentName, release);
  if (currentName === name) return current;
  const former = formatImage(settings, spec, name, release);
  const isPinned = (image: string): boolean => explainMissingPin(image) === undefined;
  return isPinned(former) && (!isPinned(current) || listUsedImages().includes(former)) ? former : current;
}

function formatImage(settings: OperatorConfig, spec: object | undefined, name: string, release: string): string {
  const { imagePins = [] }: ImagePinsSpec = spec ?? {};
  const repository = `${settings.imagePrefix}/${name}`;
  if (imagePins.length === 0)
    return `${repository}:${release}-${resolveDistro(settings.distro, release, desiredArchitecture(settings, spec))}`;
  const pin = imagePins.find((each) => each.release === release);
  if (pin !== undefined && pin.digests === undefined) return `${repository}:${pin.tag}`;
  const digest = pin?.digests?.[name];
  return pin && digest ? `${repository}:${pin.tag}@${digest}` : `${repository}:${release}-pin-missing`;
}

/** Returns the cause and the remedy if `image` is the placeholder of `resolveImage`. */
export function explainMissingPin(image: string): string | undefined {
  const [, name, release] = /\/([^/:]+):([0-9.]+)-pin-missing$/.exec(image) ?? [];
  return (
    name &&
    `spec.imagePins has no pin for the image ${name} of release ${release}. Add an entry for that release, or add ${name} to the digests of that entry`
  );
}

const allBases = Object.entries(supportedReleases).flatMap(([since, { baseDistros = [] }]) =>
  baseDistros.map((name) => ({ since, name })),
);

/**
 * Returns the part of Kolla's tag that follows the release. A base that Kolla has used, such as `debian-bookworm`,
 * stands for its family. Any other value is the suffix of a custom build, and is returned unchanged.
 */
function resolveDistro(distro: string, release: string, architecture: string | undefined): string {
  const base = distro.replace(/-aarch64$/, '');
  const [family] = base.split('-');
  const bases = allBases.filter(({ name }) => name.startsWith(`${family}-`));
  const current = bases.findLast(({ since }) => since <= release) ?? bases[0];
  if (current === undefined || (base !== family && !bases.some(({ name }) => name === base))) return distro;
  return `${current.name}${base !== distro || architecture === 'arm64' ? armSuffix : ''}`;
}

/** Returns the architecture of an image with Kolla's suffix for Arm, or of any other image in Kolla's registry. */
export function architectureOfImage(image: string): 'amd64' | 'arm64' | undefined {
  if (imageTag(image).includes(armSuffix)) return 'arm64';
  return image.startsWith(`${kollaImagePrefix}/`) ? 'amd64' : undefined;
}

/** Returns false for an Arm image in Kolla's registry whose distribution Kolla does not publish for its release. */
export function isPublishedImage(image: string): boolean {
  if (!image.startsWith(`${kollaImagePrefix}/`) || architectureOfImage(image) !== 'arm64') return true;
  const families = supportedReleases[releaseInImageTag(image) ?? '']?.armDistros;
  return families?.some((family) => imageTag(image).includes(`-${family}-`)) ?? true;
}
