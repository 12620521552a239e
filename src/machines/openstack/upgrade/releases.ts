import * as z from 'zod';
import type { Checkpoint } from '../../engine/checkpoint.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';

/**
 * Facts about an OpenStack release. `test/programs/releases.test.ts` checks them against the upstream packages.
 */
export interface OpenStackRelease {
  /**
   * True for a SLURP (Skip Level Upgrade Release Process) release, which can be upgraded directly to the next SLURP
   * release.
   */
  readonly slurp: boolean;
  /** The oldest nova-compute release that this release supports. Source: Nova's `OLDEST_SUPPORTED_SERVICE_VERSION`. */
  readonly oldestComputeRelease: string;
  /** The minimum Python version of the services. Source: `Requires-Python` in their package metadata. */
  readonly minPythonVersion: string;
  /**
   * The base distributions for which Kolla publishes images, or undefined if they have not been checked. Source:
   * `DEFAULT_BASE_TAGS` on the release's Kolla branch.
   */
  readonly baseDistros?: readonly string[];
  /** The distributions that Kolla also publishes for Arm. Source: the Zuul jobs on the release's Kolla branch. */
  readonly armDistros?: readonly string[];
  /**
   * The images that Kolla has renamed in this release, by the name that the kinds use. Later releases keep the new
   * name. Source: the release's Kolla branch, whose names are in `test/support/kolla-images`.
   */
  readonly renamedImages?: Readonly<Record<string, string>>;
  /**
   * The older releases that can run on this release's schema, for services that support a rollback.
   * `test/e2e/schema-compatibility` tests each entry.
   */
  readonly compatibleWith?: readonly string[];
  /**
   * The services whose upgrade to this release drops tables or columns that older releases use. No supported release
   * currently has such a migration.
   */
  readonly contractMigrations?: readonly string[];
}

/** The OpenStack releases that this operator version supports, oldest first. */
export const supportedReleases: Readonly<Record<string, OpenStackRelease>> = {
  '2025.1': {
    slurp: true,
    oldestComputeRelease: '2024.1',
    minPythonVersion: '3.9',
    baseDistros: ['debian-bookworm', 'rocky-9', 'ubuntu-noble'],
    armDistros: ['debian'],
  },
  '2025.2': {
    slurp: false,
    oldestComputeRelease: '2025.1',
    minPythonVersion: '3.10',
    baseDistros: ['debian-bookworm', 'rocky-10', 'ubuntu-noble'],
    armDistros: ['debian'],
    compatibleWith: ['2025.1'],
  },
  '2026.1': {
    slurp: true,
    oldestComputeRelease: '2025.1',
    minPythonVersion: '3.10',
    baseDistros: ['debian-trixie', 'rocky-10', 'ubuntu-noble'],
    armDistros: ['debian', 'ubuntu'],
    compatibleWith: ['2025.1', '2025.2'],
  },
  '2026.2': {
    slurp: false,
    oldestComputeRelease: '2026.1',
    minPythonVersion: '3.11',
    armDistros: ['debian', 'rocky', 'ubuntu'],
    renamedImages: { keystone: 'keystone-api' },
    compatibleWith: ['2026.1'],
  },
};

/**
 * The default release for a new control plane: the newest SLURP release whose Kolla images are known to be published.
 */
export const defaultRelease =
  Object.keys(supportedReleases).findLast(
    (name) => supportedReleases[name]?.slurp === true && supportedReleases[name].baseDistros !== undefined,
  ) ?? '';

/** Returns Kolla's name for an image in a release, such as `keystone-api` for `keystone` in 2026.2. */
export function imageNameInRelease(name: string, release: string): string {
  const renaming = Object.entries(supportedReleases).findLast(
    ([since, { renamedImages }]) => since <= release && renamedImages?.[name] !== undefined,
  );
  return renaming?.[1].renamedImages?.[name] ?? name;
}

/**
 * Returns the direct upgrade targets of `current`, oldest first. The next release is always a target. A SLURP
 * (skip-level upgrade) release can also upgrade to the next SLURP release.
 */
export function allowedUpgradeTargets(current: string): readonly string[] {
  const names = Object.keys(supportedReleases);
  const later = names.slice(names.indexOf(current) + 1);
  const isSlurp = (name: string): boolean => supportedReleases[name]?.slurp === true;
  const nextSlurp = isSlurp(current) ? later.find(isSlurp) : undefined;
  return later.filter((name, index) => index === 0 || name === nextSlurp);
}

/**
 * Whether a service's previous release can run on the upgraded database schema. With `until-first-pod`, support ends as
 * soon as a Pod runs the newer release. `test/e2e/schema-compatibility` verifies each service's value.
 */
export type RollbackSupport = 'supported' | 'until-first-pod' | 'unsupported';

/** Returns true if a service at `release` can run on the database schema of `newerRelease`. */
export function isSchemaCompatible(rollback: RollbackSupport, release: string, newerRelease: string): boolean {
  return rollback !== 'unsupported' && supportedReleases[newerRelease]?.compatibleWith?.includes(release) === true;
}

/** Returns true if the service must drop tables or columns after all of its Pods run this release. */
export function hasContractMigration(kind: string, release: string): boolean {
  return supportedReleases[release]?.contractMigrations?.includes(kind) === true;
}

/** The spec fields that select the container images of a custom resource. */
export interface ImageSpec {
  readonly image?: string | undefined;
  readonly release?: string | undefined;
}

/** Returns the release for a new custom resource that does not specify one. */
export function releaseForNewResources({ settings }: Pick<RenderContext<unknown>, 'settings'>): string {
  return settings.release ?? defaultRelease;
}

/**
 * Returns the OpenStack release in an image tag, such as `2025.1` for `…/keystone:2025.1-ubuntu-noble`, or undefined if
 * the tag does not start with a release.
 */
export function releaseInImageTag(image = ''): string | undefined {
  return /^([0-9]{4}\.[0-9])(?![0-9])/.exec(imageTag(image))?.[1];
}

/**
 * Returns the major and minor version in an image tag, such as `2025.1` for `…/mariadb-server:2025.1-ubuntu-noble` or
 * `11.4` for `mariadb:11.4.2`. The patch version is ignored, because it can be downgraded safely.
 */
export function versionInImageTag(image: string): string | undefined {
  return /:v?([0-9]+\.[0-9]+)(?:[^0-9/:][^/:]*)?$/.exec(image.split('@')[0] ?? '')?.[1];
}

/**
 * Returns the OpenStack release that a custom resource should run. It uses the first of these that is set: the tag of
 * `spec.image`, `spec.release`, the release saved by earlier reconciles, and the operator's default. A newer default
 * therefore never upgrades an existing resource.
 */
export function desiredRelease<Spec extends ImageSpec>(scope: RenderContext<Spec>): string {
  const { cr, checkpoint } = scope;
  return (
    requestedRelease(cr.spec) ??
    schemaRelease(checkpoint) ??
    firstReleaseInImages(Object.values(checkpoint.completed)) ??
    releaseForNewResources(scope)
  );
}

/** Returns the OpenStack release that a dependency, such as the resource's Keystone, should run. */
export function dependencyRelease<Spec>(scope: RenderContext<Spec>, dependency: string): string {
  const { object } = scope.dependency(dependency);
  if (object === undefined) return releaseForNewResources(scope);
  return (
    requestedRelease(object.spec ?? {}) ??
    firstReleaseInImages(scope.deployedImages(object)) ??
    releaseForNewResources(scope)
  );
}

/** Returns `spec.release` of a custom resource. */
export function specRelease(live: StoredResource | undefined): string | undefined {
  return (live?.spec ?? {}).release;
}

/**
 * Returns the OpenStack release of the last schema migration. Returns undefined if no release is saved, or if the
 * database was replaced afterward.
 */
export function schemaRelease({ release }: Checkpoint): string | undefined {
  return release === '' ? undefined : release;
}

/** The release of a migration that has started, but not succeeded. The schema may be at either release. */
export const targetReleaseEntry = defineEntry('target-release', 'data', z.string());

/** The release that the schema had before a database restore. It is empty once the next migration has succeeded. */
export const releaseBeforeRestoreEntry = defineEntry('release-before-restore', 'data', z.string());

/**
 * Returns the release that the schema had before a database restore. Returns undefined once the release of the restored
 * data is known.
 */
export function releaseBeforeRestore(checkpoint: Checkpoint): string | undefined {
  const previous = releaseBeforeRestoreEntry.read(checkpoint);
  return schemaRelease(checkpoint) !== undefined || previous === '' ? undefined : previous;
}

/** Returns the release in the tag of `image`, or else `release`. */
export function requestedRelease({ image, release }: ImageSpec): string | undefined {
  return releaseInImageTag(image) ?? release;
}

function firstReleaseInImages(images: readonly string[]): string | undefined {
  return images.map((image) => releaseInImageTag(image)).find((release) => release !== undefined);
}

/** Returns the tag of an image reference, without its digest. Returns `latest` if the image has no tag. */
export function imageTag(image: string): string {
  return /:([^/:]+)$/.exec(image.split('@')[0] ?? '')?.[1] ?? 'latest';
}
