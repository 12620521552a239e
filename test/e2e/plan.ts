/** Defines which end-to-end test files share a cluster. The tags of a file determine its tier (ADR 26). */
import { relative } from 'node:path';
import { hasTag } from '../support/test-tags.ts';
import { drawIndex, isGate, isInNightlySample, isOnDemand } from '../support/tier.ts';

/**
 * Test files that run in this order on one cluster, as paths in this folder without `.test.ts`. Each file deploys what
 * is missing, so it can also run alone. A file must leave the cluster in a state that the later files can use.
 */
type ClusterFiles = readonly string[];

/** The parts of the nightly tier. They are independent, so they can run on different hosts. */
export const parts = {
  reference: [
    ['smoke/reference-cloud'],
    ['day2/outages', 'day2/disruptions', 'day2/data'],
    ['verify/verify', 'day2/compute-nodes', 'storage/change-location'],
    ['install/operator-upgrade'],
    ['site/site'],
    ['site/external-services'],
    ['day2/other-releases'],
    ['day2/release-upgrade'],
    ['day2/slow-requests'],
    ['install/install'],
    ['install/move-from-0.2.0'],
    ['keystone/keystone'],
    ['schema-compatibility/schemas'],
    ['verify/tutorials'],
  ],
  ha: [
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
    ['ha/scaling'],
    ['ha/nodes'],
    ['ha/server-upgrades'],
    ['ha/certificate-expiry'],
    ['ha/certificates'],
    ['ha/cluster-certificates'],
    ['ha/credentials'],
    ['ha/ovn-recovery'],
    ['smoke/galera'],
    ['ip-families/dual-stack'],
  ],
  instances: [
    ['guest/network', 'guest/migration'],
    ['guest/uplinks'],
    ['storage/guest', 'storage/restore'],
    ['storage/claims'],
    ['install/running-instance'],
    ['operations/operations'],
    ['day2/tls'],
    ['gateway/external-access'],
    ['guest/guest'],
    ['ip-families/ipv6'],
    ['guest/tempest'],
    ['guest/tutorial'],
    ['services/services'],
    ['library/redis'],
    ['storage/control-plane'],
    ['tempest/api'],
  ],
} as const satisfies Record<string, readonly ClusterFiles[]>;

const clusters: readonly ClusterFiles[] = Object.values(parts).flat();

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
  if (isGate) return plannedFiles.map(toTestPath).filter((path) => hasTag(path, 'gate'));
  if (name === undefined) return plannedFiles.map(toTestPath);
  return selectClusters(name).flat().map(toTestPath);
}

/**
 * Returns the files of a part that the tier and the seed select, by cluster. Throws if the part does not exist.
 *
 * A cluster with a data-safety file runs every night, but its other files run only on some nights. The nightly tier
 * adds one of the remaining clusters, and the on-demand tier adds all of them.
 */
export function selectClusters(name: string): ClusterFiles[] {
  const part = (parts as Record<string, readonly ClusterFiles[] | undefined>)[name];
  if (part === undefined) throw new Error(`TEST_PART must be one of ${Object.keys(parts).join(', ')}`);
  const isDataSafety = (file: string): boolean => hasTag(toTestPath(file), 'data-safety');
  const always = part.filter((files) => files.some(isDataSafety));
  const others = part.filter((files) => !always.includes(files));
  const index = drawIndex(name, others.length);
  return [
    ...always.map((files) => files.filter((file) => isDataSafety(file) || isInNightlySample(file))),
    ...(isOnDemand ? others : others.slice(index, index + 1)),
  ];
}

/** Returns true if the file `next` can use the cluster that the file `previous` left behind. */
export function canShareCluster(previous: string, next: string): boolean {
  return clusters.some((files) => files.includes(previous) && files.indexOf(previous) < files.indexOf(next));
}
