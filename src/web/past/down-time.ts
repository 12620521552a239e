import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import { readStoredStatus } from '../../machines/engine/status/stored.ts';

/** An outage, and whose it is. */
export interface ResourceOutage {
  readonly kind: string;
  readonly cr: KubeObject;
  readonly outage: Outage;
}

/** The oldest first; nothing where the status says something else than a list of them. */
export function getRecordedOutages(cr: KubeObject): readonly Outage[] {
  const { outages } = readStoredStatus(cr) ?? {};
  return Array.isArray(outages) ? outages : [];
}

export function listResourceOutages(kind: string, cr: KubeObject): ResourceOutage[] {
  return getRecordedOutages(cr).map((outage) => ({ kind, cr, outage }));
}

/**
 * The outage that brought this one about, by way of others, each of which is of the resource that the one before names;
 * itself where none did. `find` gives those of the resource that an outage names. Pure.
 */
export function findRootOutage(
  start: ResourceOutage,
  findCauseOutages: (effect: ResourceOutage) => readonly ResourceOutage[],
): ResourceOutage {
  const seen = new Set<Outage>();
  for (let root = start; ;) {
    seen.add(root.outage);
    const next = findCauseOutages(root).find(({ outage }) => !seen.has(outage) && overlapsInTime(outage, root.outage));
    if (next === undefined) return root;
    root = next;
  }
}

/** One is noticed a while after the other. */
const detectionLagMs = 60_000;

function overlapsInTime(a: Outage, b: Outage): boolean {
  const startMs = ({ startTime, endTime = '' }: Outage): number => Date.parse(startTime ?? endTime);
  const endMs = ({ endTime }: Outage): number => (endTime === undefined ? Infinity : Date.parse(endTime));
  return startMs(a) <= endMs(b) + detectionLagMs && startMs(b) <= endMs(a) + detectionLagMs;
}
