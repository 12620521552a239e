/** Defines which end-to-end test files share a cluster, and when they run (ADR 27). */
import { relative } from 'node:path';
import { drawIndex, isGate, isInNightlySample, isOnDemand } from '../support/tier.ts';

/**
 * Test files that run in this order on one cluster, as paths in this folder without `.test.ts`. Each file deploys what
 * is missing, so it can also run alone. A file must leave the cluster in a state that the later files can use.
 */
type ClusterFiles = readonly string[];

interface Part {
  /** Runs every night, except for `optionalFiles`. Every scenario that checks for data loss belongs here. */
  readonly always: readonly ClusterFiles[];
  /** The nightly tier runs one of these entries, and the on-demand tier runs all of them. */
  readonly sampled: readonly ClusterFiles[];
}

const gateFiles: readonly ClusterFiles[] = [['smoke/reference-cloud'], ['smoke/galera']];

/** Files that share the cluster of a data-safety scenario, and run only on some nights. */
const optionalFiles = ['verify/verify', 'ha/rabbitmq', 'guest/network'];

/** The parts of the nightly tier. They are independent, so they can run on different hosts. */
export const parts = {
  reference: {
    always: [
      ['smoke/reference-cloud'],
      ['day2/outages', 'day2/disruptions', 'day2/data'],
      ['verify/verify', 'day2/compute-nodes', 'storage/change-location'],
      ['install/operator-upgrade'],
      ['site/site'],
      ['site/external-services'],
    ],
    sampled: [
      ['day2/other-releases'],
      ['day2/release-upgrade'],
      ['day2/slow-requests'],
      ['install/install'],
      ['keystone/keystone'],
      ['schema-compatibility/schemas'],
      ['verify/tutorials'],
    ],
  },
  ha: {
    always: [
      [
        'ha/ovn',
        'ha/rabbitmq',
        'day2/reverted-changes',
        'day2/root-password',
        'day2/mariadb-upgrade',
        'day2/backup',
        'ha/galera-scaling',
        'ha/galera',
      ],
      ['ha/scaling', 'ha/nodes'],
      ['ha/server-upgrades'],
    ],
    sampled: [
      ['ha/certificate-expiry'],
      ['ha/certificates'],
      ['ha/cluster-certificates'],
      ['ha/credentials'],
      ['ha/ovn-recovery'],
      ['smoke/galera'],
    ],
  },
  instances: {
    always: [['guest/network', 'guest/migration'], ['storage/guest', 'storage/restore'], ['operations/operations']],
    sampled: [
      ['day2/tls'],
      ['gateway/external-access'],
      ['guest/guest'],
      ['guest/tempest'],
      ['services/services'],
      ['library/redis'],
      ['storage/control-plane'],
      ['tempest/api'],
    ],
  },
} as const satisfies Record<string, Part>;

const clusters: readonly ClusterFiles[] = [
  ...gateFiles,
  ...Object.values<Part>(parts).flatMap(({ always, sampled }) => [...always, ...sampled]),
];

/** The names of all planned files, in the order in which they run. */
export const plannedFiles: readonly string[] = [...new Set(clusters.flat())];

/** Converts the name of a planned file to its path in the repository. */
const toTestPath = (name: string): string => `test/e2e/${name}.test.ts`;

/** Converts the path of a test file to its name in the plan. */
export const toPlannedName = (path: string): string => relative(import.meta.dirname, path).replace(/\.test\.ts$/, '');

/**
 * Returns the paths of the files to run in the current tier. Outside the gate, these are the files of the part that
 * `TEST_PART` names, or all files if it is not set. Throws if the part does not exist.
 */
export function selectEndToEndFiles(name = process.env['TEST_PART']): string[] {
  if (isGate) return gateFiles.flat().map(toTestPath);
  if (name === undefined) return plannedFiles.map(toTestPath);
  return selectClusters(name).flat().map(toTestPath);
}

/** Returns the files of a part that the tier and the seed select, by cluster. Throws if the part does not exist. */
export function selectClusters(name: string): ClusterFiles[] {
  const part = (parts as Record<string, Part | undefined>)[name];
  if (part === undefined) throw new Error(`TEST_PART must be one of ${Object.keys(parts).join(', ')}`);
  const index = drawIndex(name, part.sampled.length);
  const sampled = isOnDemand ? part.sampled : part.sampled.slice(index, index + 1);
  return [...part.always, ...sampled].map((files) =>
    files.filter((file) => !optionalFiles.includes(file) || isInNightlySample(file)),
  );
}

/** Returns true if the file `next` can use the cluster that the file `previous` left behind. */
export function canShareCluster(previous: string, next: string): boolean {
  return clusters.some((files) => files.includes(previous) && files.indexOf(previous) < files.indexOf(next));
}
