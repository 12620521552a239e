import type { KubeObject } from '../../kube/object.ts';
import { readStoredStatus, type Outage } from '../../machines/engine/status/stored-status.ts';

/** An outage and the resource that it belongs to. */
export interface ResourceOutage {
  readonly kind: string;
  readonly cr: KubeObject;
  readonly outage: Outage;
}

/** Returns `status.outages`, oldest first. Returns an empty list if the field is missing or malformed. */
export function getRecordedOutages(cr: KubeObject): readonly Outage[] {
  const { outages } = readStoredStatus(cr) ?? {};
  return Array.isArray(outages) ? outages : [];
}

export function listResourceOutages(kind: string, cr: KubeObject): ResourceOutage[] {
  return getRecordedOutages(cr).map((outage) => ({ kind, cr, outage }));
}

/**
 * Returns the root cause of the outage `start`, by following each outage to the overlapping outage that caused it.
 * Returns `start` if no other outage caused it. `findCauseOutages` takes an outage and returns all outages of the
 * resource that is recorded as its cause.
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

/**
 * How far apart in time two outages can be and still count as overlapping. A dependent resource detects an outage later
 * than its dependency does.
 */
const detectionLagMs = 60_000;

function overlapsInTime(a: Outage, b: Outage): boolean {
  const startMs = ({ startTime, endTime = '' }: Outage): number => Date.parse(startTime ?? endTime);
  const endMs = ({ endTime }: Outage): number => (endTime === undefined ? Infinity : Date.parse(endTime));
  return startMs(a) <= endMs(b) + detectionLagMs && startMs(b) <= endMs(a) + detectionLagMs;
}
