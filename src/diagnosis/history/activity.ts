import type { KubeObject } from '../../kube/object.ts';
import { describeChange, listRuns, type Run } from '../../machines/engine/status/run.ts';
import { formatResourceKey, getResourceIdentity } from '../keys.ts';
import { findRootDisruption, type ResourceDisruption } from './disruptions.ts';

/** A run with the resource that it belongs to. */
export interface TimelineEntry extends Run {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The other resources that were disrupted because of this run, each as `Kind/name`. */
  readonly affected: readonly string[];
}

/**
 * Returns the runs of the resources in `selected`, newest first.
 *
 * An outage is listed only for its root cause if that resource is selected too. The search for root causes covers the
 * resources in `all`. If several resources are selected, runs that only waited for another resource are omitted.
 */
export function buildActivityTimeline(selected: readonly KubeObject[], all = selected): TimelineEntry[] {
  const byKey = new Map(all.map((cr) => [`${cr.metadata.namespace}/${nameOf(cr)}`, cr]));
  const isSelected = new Set(selected);
  const roots = new Map<Run, ResourceDisruption[]>();
  const affected = new Map<Run, Set<string>>();
  for (const cr of all)
    for (const run of listRuns(cr)) {
      const find = ({ kind, name }: { kind: string; name: string }) =>
        byKey.get(`${cr.metadata.namespace}/${kind}/${name}`);
      const found = run.disruptions.map((disruption) => findRootDisruption({ cr, run, disruption }, find));
      roots.set(run, found);
      for (const root of found)
        if (root.cr !== cr) affected.set(root.run, (affected.get(root.run) ?? new Set<string>()).add(nameOf(cr)));
    }
  const entries = selected.flatMap((cr) =>
    listRuns(cr).flatMap((run): TimelineEntry[] => {
      const causes = roots.get(run) ?? [];
      const isListedElsewhere = causes.every((root) => root.cr !== cr && isSelected.has(root.cr));
      const isEffect = run.type === 'Wait' || (run.type === 'Outage' && causes.length > 0);
      if (selected.length > 1 && isEffect && isListedElsewhere && run.changes.length === 0) return [];
      const root = causes.find(({ disruption }) => !disruption.available) ?? causes[0];
      const quote = (found: ResourceDisruption | undefined): string | undefined =>
        run.type === 'Outage' && found !== undefined && found.cr !== cr
          ? `${nameOf(found.cr)}: ${found.disruption.cause.message}`
          : undefined;
      const disruptions = run.disruptions.map((period, index) => ({
        ...period,
        cause: { ...period.cause, message: quote(causes[index]) ?? period.cause.message },
      }));
      const message = quote(root) ?? run.message;
      return [{ ...getResourceIdentity(cr), ...run, message, disruptions, affected: [...(affected.get(run) ?? [])] }];
    }),
  );
  return entries.sort((a, b) => Date.parse(b.startTime) - Date.parse(a.startTime) || b.id - a.id);
}

/** Returns true if something failed during the run. */
export function hasOutage({ disruptions }: Run): boolean {
  return disruptions.some(({ planned }) => !planned);
}

/** Counts the outages in a timeline. An outage that continues in the run of its repair counts once. */
export function countOutages(entries: readonly TimelineEntry[]): number {
  const outages = entries.filter(hasOutage);
  const ends = new Set(outages.map((entry) => `${formatResourceKey(entry)} ${entry.id + 1} ${entry.endTime}`));
  return outages.filter((entry) => !ends.has(`${formatResourceKey(entry)} ${entry.id} ${entry.startTime}`)).length;
}

/** Returns true if the run lasted until `time` or longer. `time` is in epoch milliseconds. */
export function isActiveSince({ endTime }: Run, time: number): boolean {
  return endTime === undefined || Date.parse(endTime) >= time;
}

/** Returns the facts that the message of a run does not state: its edits, failures and effects. */
export function listRunDetails({
  type,
  changes,
  failedAttempts,
  affected,
  disruptions,
  message,
}: TimelineEntry): string[] {
  const faults = disruptions.flatMap(({ planned, cause }) =>
    planned || type === 'Outage' || message.startsWith(cause.message) ? [] : cause.message,
  );
  return [
    ...changes.map(describeChange),
    ...(failedAttempts > 0 ? [`Failed attempts: ${failedAttempts}`] : []),
    ...[...new Set(faults)].map((fault) => `Failure: ${fault}`),
    ...(affected.length > 0 ? [`Also affected: ${affected.join(', ')}`] : []),
  ];
}

function nameOf({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
