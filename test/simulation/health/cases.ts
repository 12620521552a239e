import { drawIndex } from '../../support/tier.ts';
import { incidents, type Incident } from './incidents.ts';

/**
 * - `quiet`: nothing else happens.
 * - `after-change`: an innocent edit precedes the incident by 15 seconds.
 * - `paused`: every custom resource is paused.
 * - `silent-monitor`: the monitor stops after it has had time to report the incident.
 * - `restart`: the operator is down when the incident begins, and restarts again while it lasts.
 */
const commonSituations = ['quiet', 'after-change', 'paused', 'silent-monitor', 'restart'] as const;

/**
 * - `edit-during`: an innocent edit follows the incident.
 * - `blind`: the monitor stops before an incident that only the monitor can detect.
 */
export type Situation = (typeof commonSituations)[number] | 'edit-during' | 'blind';

export interface HealthCase {
  readonly name: string;
  readonly situation: Situation;
  /** One incident, or two unrelated ones. */
  readonly incidents: readonly Incident[];
}

const randomPairsPerSituation = 10;

function toCase(situation: Situation, ...members: Incident[]): HealthCase {
  return { name: `${situation}/${members.map(({ name }) => name).join('/')}`, situation, incidents: members };
}

const withArea = incidents.filter(({ area }) => area !== undefined);
const pairs = withArea.flatMap((a) => withArea.filter(({ area }) => area !== a.area).map((b) => [a, b]));

/** Returns two pairs that every run has, and the pairs that `TEST_SEED` selects. */
function selectPairs(situation: Situation): Incident[][] {
  const fixed = ['database-read-only,pod-crash:cloud-glance-api', 'broker-alarm,service-errors:glance'];
  const isFixed = (pair: Incident[]): boolean => fixed.includes(pair.map(({ name }) => name).join());
  const others = pairs.filter((pair) => !isFixed(pair));
  const drawn = Array.from({ length: randomPairsPerSituation }, (_, index) =>
    others.splice(drawIndex(`${situation}/${index}`, others.length), 1),
  );
  return [...pairs.filter(isFixed), ...drawn.flat()];
}

export const healthCases: readonly HealthCase[] = [
  ...incidents.flatMap((incident) => commonSituations.map((situation) => toCase(situation, incident))),
  ...withArea.map((incident) => toCase('edit-during', incident)),
  ...incidents.filter(({ needsMonitor }) => needsMonitor).map((incident) => toCase('blind', incident)),
  ...commonSituations.flatMap((situation) => selectPairs(situation).map((pair) => toCase(situation, ...pair))),
];
