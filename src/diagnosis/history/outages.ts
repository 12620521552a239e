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
 * Follows the chain of causes from the outage `start` and returns the root outage. A cause must overlap its effect in
 * time. Returns `start` if no other outage caused it. Each outage names a causing resource, and `findCauseOutages`
 * returns all outages of that resource, oldest first.
 */
export function findRootOutage(
  start: ResourceOutage,
  findCauseOutages: (effect: ResourceOutage) => readonly ResourceOutage[],
): ResourceOutage {
  const seen = new Set<Outage>();
  for (let root = start; ;) {
    seen.add(root.outage);
    const gapTo = ({ outage }: ResourceOutage): number => gapBetween(outage, root.outage);
    const [next] = findCauseOutages(root)
      .filter((cause) => !seen.has(cause.outage) && gapTo(cause) <= detectionLagMs)
      // If several candidates have the same time gap to `root`, select the latest one. The cause that is stored for
      // `root` is the last one that the operator observed.
      .reverse()
      .sort((a, b) => gapTo(a) - gapTo(b));
    if (next === undefined) return root;
    root = next;
  }
}

/**
 * Two outages count as overlapping if the gap between them is at most this long. The tolerance is needed because a
 * dependent resource detects an outage late.
 */
const detectionLagMs = 60_000;

/** Returns the time between two outages in milliseconds, or 0 if they overlap. */
function gapBetween(a: Outage, b: Outage): number {
  const startMs = ({ startTime, endTime = '' }: Outage): number => Date.parse(startTime ?? endTime);
  const endMs = ({ endTime }: Outage): number => (endTime === undefined ? Infinity : Date.parse(endTime));
  return Math.max(0, startMs(a) - endMs(b), startMs(b) - endMs(a));
}
