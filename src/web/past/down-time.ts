import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';

/** An outage, and whose it is. */
export interface DownTime {
  readonly kind: string;
  readonly cr: KubeObject;
  readonly outage: Outage;
}

/** The oldest first; nothing where the status says something else than a list of them. */
export function outagesOf(cr: KubeObject): readonly Outage[] {
  const { outages } = storedStatus(cr) ?? {};
  return Array.isArray(outages) ? outages : [];
}

export function downTimesOf(kind: string, cr: KubeObject): DownTime[] {
  return outagesOf(cr).map((outage) => ({ kind, cr, outage }));
}

/**
 * The outage that brought this one about, by way of others, each of which is of the resource that the one before names;
 * itself where none did. `find` gives those of the resource that an outage names. Pure.
 */
export function rootOf(one: DownTime, find: (named: DownTime) => readonly DownTime[]): DownTime {
  const seen = new Set<Outage>();
  for (let root = one; ;) {
    seen.add(root.outage);
    const next = find(root).find(({ outage }) => !seen.has(outage) && isAtOnce(outage, root.outage));
    if (next === undefined) return root;
    root = next;
  }
}

/** One is noticed a while after the other. */
const lagMs = 60_000;

function isAtOnce(a: Outage, b: Outage): boolean {
  const begin = ({ startTime, endTime = '' }: Outage): number => Date.parse(startTime ?? endTime);
  const end = ({ endTime }: Outage): number => (endTime === undefined ? Infinity : Date.parse(endTime));
  return begin(a) <= end(b) + lagMs && begin(b) <= end(a) + lagMs;
}
