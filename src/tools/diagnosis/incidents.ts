import { followBlockingChain, type ResourceRef } from './root-cause.ts';
import type { ResourceSummary } from './summary.ts';
import { formatResourceKey } from './keys.ts';
import { healthBySeverity } from './health.ts';

/** A root cause and all the resources that it blocks. */
export interface Incident {
  /**
   * The root cause: the resource that the affected resources wait for, directly or indirectly. Its status describes the
   * problem.
   */
  readonly root: ResourceSummary;
  readonly affected: readonly ResourceSummary[];
}

export { healthBySeverity };

/**
 * Compares two problems by urgency. Failing, unavailable resources come first. Failing but available resources come
 * next, and resources in progress come last. Within each group, resources that need manual action come first.
 */
export function compareByUrgency(a: Urgency, b: Urgency): number {
  return rankOf(a) - rankOf(b) || b.affectedCount - a.affectedCount;
}

interface Urgency extends Pick<ResourceSummary, 'health' | 'available'> {
  /** Number of resources that are waiting for this one. */
  readonly affectedCount: number;
}

function rankOf({ health, available }: Urgency): number {
  const rank = healthBySeverity.indexOf(health);
  const isFailing = rank <= healthBySeverity.indexOf('unknown');
  return isFailing && available !== 'True' ? rank : rank + healthBySeverity.length;
}

/** Groups the resources that are not Ready by root cause, most urgent first. */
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
