import type { KubeObject } from '../../kube/object.ts';
import type { TransitionRecord, Outage } from '../../machines/engine/status/stored-status.ts';
import { listResourceOutages, findRootOutage, type ResourceOutage } from './outages.ts';
import { getTransitionHistory } from './replay.ts';

/** A state transition or an outage of a resource. */
export interface TimelineEntry extends TransitionRecord {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly outage?: Pick<Outage, 'startTime' | 'endTime' | 'count' | 'remainedAvailable'>;
  /** The other resources that this outage affected, each as `Kind/name`. Only outage entries have this field. */
  readonly blocked?: readonly string[];
  /** The time when the last of the `blocked` resources recovered. Undefined if one of them has not recovered. */
  readonly blockedUntil?: string | undefined;
}

interface ResourceWithKind {
  readonly kind: string;
  readonly cr: KubeObject;
}

/**
 * Returns the state transitions and outages of the resources in `entries`, newest first. This order also applies to
 * transitions with the same timestamp.
 *
 * If one outage caused another and both resources are in `entries`, only the causing outage is listed. The search for
 * root causes covers the resources in `all`.
 */
export function buildActivityTimeline(
  entries: readonly ResourceWithKind[],
  all: readonly ResourceWithKind[] = entries,
): TimelineEntry[] {
  const requested = new Set(entries.map(({ cr }) => cr));
  const allOutages = all.flatMap(({ kind, cr }) => listResourceOutages(kind, cr));
  const findCauseOutages = ({ outage, cr }: ResourceOutage): ResourceOutage[] =>
    allOutages.filter(
      ({ kind, cr: { metadata } }) =>
        kind === outage.kind && metadata.name === outage.name && metadata.namespace === cr.metadata.namespace,
    );
  const roots = new Map(allOutages.map((current) => [current, findRootOutage(current, findCauseOutages)]));
  const outages = allOutages.flatMap((current): TimelineEntry[] => {
    const root = roots.get(current) ?? current;
    if (!requested.has(current.cr) || (root !== current && requested.has(root.cr))) return [];
    const effects = allOutages.filter((other) => other !== current && roots.get(other) === current);
    const blocked = effects.map(nameOf);
    const ends = effects.flatMap((effect) => effect.outage.endTime ?? []).sort();
    const blockedUntil = ends.length === effects.length ? ends.at(-1) : undefined;
    const { cr, kind, outage } = current;
    const { startTime, endTime, count, remainedAvailable } = outage;
    return [
      {
        at: startTime ?? endTime ?? '',
        from: 'Ready',
        to: 'Degraded',
        reason:
          root === current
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
        ...(blocked.length === 0 ? {} : { blocked: [...new Set(blocked)], blockedUntil }),
      },
    ];
  });
  const transitions = entries.flatMap(({ kind, cr }) =>
    getTransitionHistory(cr)
      .map((transition) => ({ ...transition, kind, namespace: cr.metadata.namespace ?? '', name: cr.metadata.name }))
      .reverse(),
  );
  return [...outages, ...transitions].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
}

function nameOf({ kind, cr }: ResourceWithKind): string {
  return `${kind}/${cr.metadata.name}`;
}
