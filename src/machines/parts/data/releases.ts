import type { KubeObject } from '../../../kube/object.ts';
import type { Ledger } from '../../engine/ledger.ts';
import type { Scope } from '../../engine/scope.ts';

/** What the operator has to know of a release of OpenStack. `test/config-escaping/releases.test.ts` holds it against the packages. */
export interface Release {
  /** Whether clouds may go from one such to the next and leave out what is between ("skip level upgrade release process"). */
  readonly slurp: boolean;
  /** The oldest release whose computes it still works with: `OLDEST_SUPPORTED_SERVICE_VERSION` of nova. */
  readonly oldestComputes: string;
  /** The least Python of its services: `Requires-Python`. */
  readonly python: string;
  /** What Kolla publishes its images for: the `DEFAULT_BASE_TAGS` of its branch. Undefined where nobody has looked. */
  readonly bases?: readonly string[];
  /**
   * Older releases whose programs do their work on the schemas of this one, and of which services: these go back to them as
   * they are. `npm run test:nightly -- e2e-schema-compatibility` runs each.
   */
  readonly readBy?: Readonly<Record<string, readonly string[]>>;
  /** Services whose schemas lose something on the way here that those before it read. Of the releases below none do. */
  readonly takesAway?: readonly string[];
  /** Services whose WSGI module applies eventlet's patches by default. Source: `nova/api/openstack/__init__.py`. */
  readonly eventletApis?: readonly string[];
}

const ofCloud = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];

/** Releases whose schemas, programs and options this version knows, oldest first. */
export const releases: Readonly<Record<string, Release>> = {
  '2025.1': {
    slurp: true,
    oldestComputes: '2024.1',
    python: '3.9',
    bases: ['debian-bookworm', 'rocky-9', 'ubuntu-noble'],
    eventletApis: ['Nova'],
  },
  '2025.2': {
    slurp: false,
    oldestComputes: '2025.1',
    python: '3.10',
    bases: ['debian-bookworm', 'rocky-10', 'ubuntu-noble'],
    readBy: { '2025.1': ofCloud },
    eventletApis: ['Nova'],
  },
  '2026.1': {
    slurp: true,
    oldestComputes: '2025.1',
    python: '3.10',
    bases: ['debian-trixie', 'rocky-10', 'ubuntu-noble'],
    readBy: { '2025.1': ofCloud, '2025.2': ofCloud },
  },
  '2026.2': { slurp: false, oldestComputes: '2026.1', python: '3.11', readBy: { '2026.1': ofCloud } },
};

/** Of what a new cloud is: the newest release that is supported for long and whose published images are known. */
export const standardRelease =
  Object.keys(releases).findLast((name) => releases[name]?.slurp === true && releases[name].bases !== undefined) ?? '';

/**
 * Releases to which data of this one may be brought: the next one, and from one that is supported for long the next such.
 * Newest last.
 */
export function releasesAfter(have: string): readonly string[] {
  const names = Object.keys(releases);
  const after = names.slice(names.indexOf(have) + 1);
  const isLong = (name: string): boolean => releases[name]?.slurp === true;
  const skip = isLong(have) ? after.find(isLong) : undefined;
  return after.filter((name, index) => index === 0 || name === skip);
}

/** Whether a service of this release works on the schema of that one, which is newer. */
export function reads(kind: string, release: string, schema: string): boolean {
  return releases[schema]?.readBy?.[release]?.includes(kind) === true;
}

/** Whether the schema of a service has to lose something once all of it is of this release. */
export function takesAway(kind: string, release: string): boolean {
  return releases[release]?.takesAway?.includes(kind) === true;
}

/** Returns true if the API of this service runs under eventlet in this release, and so cannot use native threads. */
export function apiUsesEventlet(kind: string, release: string): boolean {
  return releases[release]?.eventletApis?.includes(kind) === true;
}

/** What says by which images a resource runs. */
export interface Imaged {
  readonly image?: string | undefined;
  readonly release?: string | undefined;
}

/** Of what is made anew. */
export function newRelease({ settings }: Pick<Scope<unknown>, 'settings'>): string {
  return settings.release ?? standardRelease;
}

/** `2025.1` of `…/keystone:2025.1-ubuntu-noble`; undefined where the tag does not begin with a release. */
export function releaseInTag(image = ''): string | undefined {
  const tag = /:([^/:]+)$/.exec(image.split('@')[0] ?? '')?.[1] ?? '';
  return /^([0-9]{4}\.[0-9])(?![0-9])/.exec(tag)?.[1];
}

/** `2025.1` of `…/mariadb-server:2025.1-ubuntu-noble`, `11.4` of `mariadb:11.4.2`: between others data may go back. */
export function versionInTag(image: string): string | undefined {
  return /:v?([0-9]+\.[0-9]+)(?:[^0-9/:][^/:]*)?$/.exec(image.split('@')[0] ?? '')?.[1];
}

/**
 * Which release a resource is of: what its spec says by word or by image; else the one that it has; else, where it is new,
 * the standard. So a newer standard moves nothing that exists.
 */
export function releaseFor<Spec extends Imaged>(scope: Scope<Spec>): string {
  const { cr, record } = scope;
  return chosen(cr.spec) ?? releaseOn(record) ?? inAny(Object.values(record.completed)) ?? newRelease(scope);
}

/** The same of a resource that this one uses. */
export function releaseOfPeer<Spec>(scope: Scope<Spec>, use: string): string {
  const { object } = scope.peer(use);
  if (object === undefined) return newRelease(scope);
  return chosen((object['spec'] ?? {}) as Imaged) ?? inAny(scope.ran(object)) ?? newRelease(scope);
}

/** What the spec of a live resource names. */
export function releaseSaid(live: KubeObject | undefined): string | undefined {
  return ((live?.['spec'] ?? {}) as Imaged).release;
}

/** Of the schema; undefined where none is known, or the data was replaced. */
export function releaseOn({ release }: Ledger): string | undefined {
  return release === '' ? undefined : release;
}

/** The checkpoint entry with the release of the schema before a restore. The next successful migration empties it. */
export const beforeRestoreEntry = 'release-before-restore';

/** Returns the release that the schema had before a restore, for as long as the release of the restored data is unknown. */
export function releaseBeforeRestore(record: Ledger): string | undefined {
  const previous = record.jobOutputs[beforeRestoreEntry];
  return releaseOn(record) !== undefined || previous === '' ? undefined : previous;
}

function chosen({ image, release }: Imaged): string | undefined {
  return releaseInTag(image) ?? release;
}

function inAny(images: readonly string[]): string | undefined {
  return images.map((image) => releaseInTag(image)).find((release) => release !== undefined);
}
