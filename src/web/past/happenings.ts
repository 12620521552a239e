import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import type { Passage } from '../../machines/engine/status/stored.ts';
import { downTimesOf, rootOf, type DownTime } from './down-time.ts';
import { historyOf } from '../overlay.ts';

/** An arrow that a resource followed, or a time in which it was not Ready though it had been. */
export interface Happening extends Passage {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly outage?: Pick<Outage, 'startTime' | 'endTime' | 'count' | 'remainedAvailable'>;
  /** Resources that were not Ready for the same cause, as Kind/name. */
  readonly blocked?: readonly string[];
}

interface Told {
  readonly kind: string;
  readonly cr: KubeObject;
}

/**
 * What happened to all of these, the newest first; of one moment, the arrow that was followed last. An outage that another
 * resource brought about is told with that one's, and alone only where that is not among `entries`. Pure.
 */
export function happeningsOf(entries: readonly Told[], all: readonly Told[] = entries): Happening[] {
  const isAsked = new Set(entries.map(({ cr }) => cr));
  const down = all.flatMap(({ kind, cr }) => downTimesOf(kind, cr));
  const named = ({ outage, cr }: DownTime): DownTime[] =>
    down.filter(
      ({ kind, cr: { metadata } }) =>
        kind === outage.kind && metadata.name === outage.name && metadata.namespace === cr.metadata.namespace,
    );
  const roots = new Map(down.map((one) => [one, rootOf(one, named)]));
  const outages = down.flatMap((one): Happening[] => {
    const root = roots.get(one) ?? one;
    if (!isAsked.has(one.cr) || (root !== one && isAsked.has(root.cr))) return [];
    const blocked = down.filter((other) => other !== one && roots.get(other) === one).map(nameOf);
    const { cr, kind, outage } = one;
    const { startTime, endTime, count, remainedAvailable } = outage;
    return [
      {
        at: startTime ?? endTime ?? '',
        from: 'Ready',
        to: 'Degraded',
        why:
          root === one
            ? outage.message
            : `${nameOf(root)} ${root.outage.endTime === undefined ? 'is' : 'was'} Degraded: ${root.outage.message}`,
        kind,
        namespace: cr.metadata.namespace ?? '',
        name: cr.metadata.name,
        outage: {
          ...(startTime === undefined ? {} : { startTime }),
          ...(endTime === undefined ? {} : { endTime }),
          ...(count === undefined ? {} : { count }),
          ...(remainedAvailable === undefined ? {} : { remainedAvailable }),
        },
        ...(blocked.length === 0 ? {} : { blocked: [...new Set(blocked)] }),
      },
    ];
  });
  const arrows = entries.flatMap(({ kind, cr }) =>
    historyOf(cr)
      .map((passage) => ({ ...passage, kind, namespace: cr.metadata.namespace ?? '', name: cr.metadata.name }))
      .reverse(),
  );
  return [...outages, ...arrows].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
}

function nameOf({ kind, cr }: Told): string {
  return `${kind}/${cr.metadata.name}`;
}
