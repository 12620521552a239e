import { followBlockingChain, type ResourceRef } from './cause.ts';
import type { ResourceSummary } from './instances.ts';
import { formatResourceKey } from './keys.ts';
import type { ResourceHealth } from './health.ts';

/** One root cause, and all that waits for it. */
export interface Incident {
  /** The resource where the way of causes ends: its status says what is the matter. */
  readonly root: ResourceSummary;
  readonly affected: readonly ResourceSummary[];
}

const healthBySeverity: readonly ResourceHealth[] = [
  'actionRequired',
  'failed',
  'unknown',
  'active',
  'waiting',
  'paused',
  'done',
];

/** Sorts what is wrong: what no longer serves, what serves all the same, what is under way; of each, what needs a person first. */
export function compareByUrgency(a: Urgency, b: Urgency): number {
  return rankOf(a) - rankOf(b) || b.affectedCount - a.affectedCount;
}

interface Urgency extends Pick<ResourceSummary, 'health' | 'available'> {
  /** How many others wait for it. */
  readonly affectedCount: number;
}

function rankOf({ health, available }: Urgency): number {
  const rank = healthBySeverity.indexOf(health);
  const isFailing = rank <= healthBySeverity.indexOf('unknown');
  return isFailing && available !== 'True' ? rank : rank + healthBySeverity.length;
}

/** Everything that is not Ready, told once for each cause, the most urgent first. Pure. */
export function groupIntoIncidents(all: readonly ResourceSummary[]): Incident[] {
  const unready = new Map(
    all.filter(({ ready }) => ready !== 'True').map((summary) => [formatResourceKey(summary), summary]),
  );
  const byRoot = Map.groupBy(
    unready.values(),
    (summary) =>
      followBlockingChain(summary, (ref: ResourceRef) =>
        unready.get(formatResourceKey({ ...ref, namespace: summary.namespace })),
      ).at(-1) ?? summary,
  );
  const urgency = ({ root, affected }: Incident): Urgency => ({ ...root, affectedCount: affected.length });
  return [...byRoot]
    .map(([root, members]) => ({ root, affected: members.filter((member) => member !== root) }))
    .sort((a, b) => compareByUrgency(urgency(a), urgency(b)));
}
