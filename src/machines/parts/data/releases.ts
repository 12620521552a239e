import type { KubeObject } from '../../../kube/object.ts';
import type { Checkpoint } from '../../engine/ledger.ts';
import type { RenderContext } from '../../engine/scope.ts';

/** What the operator has to know of a release of OpenStack. `test/config-escaping/releases.test.ts` holds it against the packages. */
export interface OpenStackRelease {
  /** Whether clouds may go from one such to the next and leave out what is between ("skip level upgrade release process"). */
  readonly slurp: boolean;
  /** The oldest release whose computes it still works with: `OLDEST_SUPPORTED_SERVICE_VERSION` of nova. */
  readonly oldestComputeRelease: string;
  /** The least Python of its services: `Requires-Python`. */
  readonly minPythonVersion: string;
  /** What Kolla publishes its images for: the `DEFAULT_BASE_TAGS` of its branch. Undefined where nobody has looked. */
  readonly baseDistros?: readonly string[];
  /**
   * Older releases whose programs do their work on the schemas of this one, and of which services: these go back to them as
   * they are. `npm run test:nightly -- e2e-schema-compatibility` runs each.
   */
  readonly compatibleWith?: Readonly<Record<string, readonly string[]>>;
  /** Services whose schemas lose something on the way here that those before it read. Of the releases below none do. */
  readonly contractMigrations?: readonly string[];
  /** Services whose WSGI module applies eventlet's patches by default. Source: `nova/api/openstack/__init__.py`. */
  readonly eventletApis?: readonly string[];
}

const coreServices = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];

/** Releases whose schemas, programs and options this version knows, oldest first. */
export const supportedReleases: Readonly<Record<string, OpenStackRelease>> = {
  '2025.1': {
    slurp: true,
    oldestComputeRelease: '2024.1',
    minPythonVersion: '3.9',
    baseDistros: ['debian-bookworm', 'rocky-9', 'ubuntu-noble'],
    eventletApis: ['Nova'],
  },
  '2025.2': {
    slurp: false,
    oldestComputeRelease: '2025.1',
    minPythonVersion: '3.10',
    baseDistros: ['debian-bookworm', 'rocky-10', 'ubuntu-noble'],
    compatibleWith: { '2025.1': coreServices },
    eventletApis: ['Nova'],
  },
  '2026.1': {
    slurp: true,
    oldestComputeRelease: '2025.1',
    minPythonVersion: '3.10',
    baseDistros: ['debian-trixie', 'rocky-10', 'ubuntu-noble'],
    compatibleWith: { '2025.1': coreServices, '2025.2': coreServices },
  },
  '2026.2': {
    slurp: false,
    oldestComputeRelease: '2026.1',
    minPythonVersion: '3.11',
    compatibleWith: { '2026.1': coreServices },
  },
};

/** Of what a new cloud is: the newest release that is supported for long and whose published images are known. */
export const defaultRelease =
  Object.keys(supportedReleases).findLast(
    (name) => supportedReleases[name]?.slurp === true && supportedReleases[name].baseDistros !== undefined,
  ) ?? '';

/**
 * Releases to which data of this one may be brought: the next one, and from one that is supported for long the next such.
 * Newest last.
 */
export function allowedUpgradeTargets(current: string): readonly string[] {
  const names = Object.keys(supportedReleases);
  const later = names.slice(names.indexOf(current) + 1);
  const isSlurp = (name: string): boolean => supportedReleases[name]?.slurp === true;
  const nextSlurp = isSlurp(current) ? later.find(isSlurp) : undefined;
  return later.filter((name, index) => index === 0 || name === nextSlurp);
}

/** Whether a service of this release works on the schema of that one, which is newer. */
export function isSchemaCompatible(kind: string, release: string, newerRelease: string): boolean {
  return supportedReleases[newerRelease]?.compatibleWith?.[release]?.includes(kind) === true;
}

/** Whether the schema of a service has to lose something once all of it is of this release. */
export function hasContractMigration(kind: string, release: string): boolean {
  return supportedReleases[release]?.contractMigrations?.includes(kind) === true;
}

/** Returns true if the API of this service runs under eventlet in this release, and so cannot use native threads. */
export function apiUsesEventlet(kind: string, release: string): boolean {
  return supportedReleases[release]?.eventletApis?.includes(kind) === true;
}

/** What says by which images a resource runs. */
export interface ImageSpec {
  readonly image?: string | undefined;
  readonly release?: string | undefined;
}

/** Of what is made anew. */
export function releaseForNewResources({ settings }: Pick<RenderContext<unknown>, 'settings'>): string {
  return settings.release ?? defaultRelease;
}

/** `2025.1` of `…/keystone:2025.1-ubuntu-noble`; undefined where the tag does not begin with a release. */
export function releaseInImageTag(image = ''): string | undefined {
  const tag = /:([^/:]+)$/.exec(image.split('@')[0] ?? '')?.[1] ?? '';
  return /^([0-9]{4}\.[0-9])(?![0-9])/.exec(tag)?.[1];
}

/** `2025.1` of `…/mariadb-server:2025.1-ubuntu-noble`, `11.4` of `mariadb:11.4.2`: between others data may go back. */
export function versionInImageTag(image: string): string | undefined {
  return /:v?([0-9]+\.[0-9]+)(?:[^0-9/:][^/:]*)?$/.exec(image.split('@')[0] ?? '')?.[1];
}

/**
 * Which release a resource is of: what its spec says by word or by image; else the one that it has; else, where it is new,
 * the standard. So a newer standard moves nothing that exists.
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

/** The same of a resource that this one uses. */
export function dependencyRelease<Spec>(scope: RenderContext<Spec>, dependency: string): string {
  const { object } = scope.dependency(dependency);
  if (object === undefined) return releaseForNewResources(scope);
  return (
    requestedRelease((object['spec'] ?? {}) as ImageSpec) ??
    firstReleaseInImages(scope.deployedImages(object)) ??
    releaseForNewResources(scope)
  );
}

/** What the spec of a live resource names. */
export function specRelease(live: KubeObject | undefined): string | undefined {
  return ((live?.['spec'] ?? {}) as ImageSpec).release;
}

/** Of the schema; undefined where none is known, or the data was replaced. */
export function schemaRelease({ release }: Checkpoint): string | undefined {
  return release === '' ? undefined : release;
}

/** The checkpoint entry with the release of the schema before a restore. The next successful migration empties it. */
export const releaseBeforeRestoreKey = 'release-before-restore';

/** Returns the release that the schema had before a restore, for as long as the release of the restored data is unknown. */
export function releaseBeforeRestore(checkpoint: Checkpoint): string | undefined {
  const previous = checkpoint.jobOutputs[releaseBeforeRestoreKey];
  return schemaRelease(checkpoint) !== undefined || previous === '' ? undefined : previous;
}

function requestedRelease({ image, release }: ImageSpec): string | undefined {
  return releaseInImageTag(image) ?? release;
}

function firstReleaseInImages(images: readonly string[]): string | undefined {
  return images.map((image) => releaseInImageTag(image)).find((release) => release !== undefined);
}
