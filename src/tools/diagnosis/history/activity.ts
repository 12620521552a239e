/** Joins the runs of several custom resources by the IDs that they carry (ADR 6). */

import type { KubeObject } from '../../../kube/object.ts';
import {
  describeChange,
  findRootPeriod,
  formatRevisionID,
  formatRunID,
  isIncident,
  listRuns,
  type Change,
  type Disruption,
  type Run,
} from '../../../machines/engine/status/run.ts';
import { getResourceIdentity } from '../keys.ts';
import { toInterval } from './disruptions.ts';

/** A run with the resource that it belongs to. */
export interface ResourceRun extends Run {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** One user action or one incident, with its effects on other resources. */
export interface TimelineEntry extends ResourceRun {
  /** The changes of other resources that this change has caused, oldest first. */
  readonly children: readonly ResourceRun[];
  /** The other resources that were disrupted because of this run, each as `Kind/name`. */
  readonly affected: readonly string[];
  /** The incidents that this change or one of its children can have caused, with only the periods that name it. */
  readonly incidents: readonly ResourceRun[];
  /** The change that this change is a part of, or that can have caused this incident. */
  readonly parent?: ResourceRun;
}

export const nameOf = ({ kind, name }: Pick<ResourceRun, 'kind' | 'name'>): string => `${kind}/${name}`;
/** The start of an incident is rounded down to a second, and can therefore precede the change that caused it. */
const startOf = (run: Run): number => Date.parse(run.startTime) + (isIncident(run) && run.origin ? 999 : 0);
const byStart = (a: Run, b: Run): number => startOf(a) - startOf(b) || a.id - b.id;
const isFailure = ({ isPlanned }: Disruption): boolean => isPlanned !== true;
const isDown = ({ available }: Disruption): boolean => !available;

/** The runs of several resources, and the links between them. */
export class RunIndex {
  readonly #runs = new Map<KubeObject, ResourceRun[]>();
  readonly #byID = new Map<string, { run: ResourceRun; validFrom: string }>();

  constructor(resources: readonly KubeObject[]) {
    for (const cr of resources) {
      const runs = listRuns(cr).map((run) => ({ ...getResourceIdentity(cr), ...run }));
      this.#runs.set(cr, runs);
      // The numbers start again if a resource is recreated or loses its status.
      const validFrom = runs[0]?.type === 'Resync' ? runs[0].startTime : (cr.metadata.creationTimestamp ?? '');
      for (const run of runs) {
        const isFirst = run.type === 'Deployment' || run.type === 'Operation';
        const edits = run.changes.flatMap(({ id }) => id ?? []);
        for (const id of [formatRunID(cr, run.id), ...(isFirst ? [formatRevisionID(cr, 1)] : []), ...edits])
          if (!this.#byID.has(`${run.namespace} ${id}`)) this.#byID.set(`${run.namespace} ${id}`, { run, validFrom });
      }
    }
  }

  listRuns(cr: KubeObject): readonly ResourceRun[] {
    return this.#runs.get(cr) ?? [];
  }

  /** Returns the run with an ID that `source` carries, unless it is `source` itself. */
  find(source: ResourceRun, id: string | undefined): ResourceRun | undefined {
    const found = this.#byID.get(`${source.namespace} ${id}`);
    if (found === undefined || found.run === source) return undefined;
    return Date.parse(source.endTime ?? '') < Date.parse(found.validFrom) ? undefined : found.run;
  }

  /** Returns the user actions that a change belongs to. The result includes `run` if it is such an action itself. */
  findRootChanges(run: ResourceRun, seen: readonly Run[] = []): ResourceRun[] {
    const edits = run.changes.map(({ origin, id }) => origin ?? id);
    const ids = run.origin !== undefined || edits.length === 0 ? [run.origin, ...edits] : edits;
    const roots = ids.flatMap((id) => {
      const parent = this.find(run, id);
      if (parent === undefined || isIncident(parent) || seen.includes(parent)) return run;
      return this.findRootChanges(parent, [...seen, run]);
    });
    return [...new Set(roots)];
  }

  /** Returns the incident that has caused a period of `run`. That is `run` itself if no other incident has. */
  findRootIncident(run: ResourceRun, period: Disruption | undefined, seen: readonly Run[] = []): ResourceRun {
    const cause = period?.node === undefined ? this.find(run, period?.origin) : this.#findIncidentOfNode(run, period);
    if (cause === undefined || !isIncident(cause) || seen.includes(cause) || cause === run) return run;
    const own = cause.disruptions.find(({ isError }) => isError);
    return this.findRootIncident(cause, own ?? findRootPeriod(cause), [...seen, run]);
  }

  /** A lost node disrupts several resources. The first incident that it has caused directly stands for all of them. */
  #findIncidentOfNode({ namespace }: ResourceRun, period: Disruption): ResourceRun | undefined {
    const { start, end } = toInterval(period, Infinity);
    const isSame = (other: Disruption): boolean =>
      other.node === period.node &&
      other.origin === undefined &&
      toInterval(other, Infinity).start <= end &&
      toInterval(other, Infinity).end >= start;
    const runs = [...this.#runs.values()].flat();
    return runs.filter((run) => run.namespace === namespace && run.disruptions.some(isSame)).sort(byStart)[0];
  }

  /** Returns the changes that a period of an incident names: the change of a resource, and the user actions behind it. */
  findCausingChanges(run: ResourceRun, period: Disruption): ResourceRun[] {
    // Version 0.3.0 named the change only in the incident.
    const change = this.find(run, period.origin ?? (period.source === undefined ? run.origin : undefined));
    // A restore stops the components of a resource without an edit of that resource, so no ID links their changes.
    const { start, end } = toInterval(period, Infinity);
    const isRestore = (own: Run): boolean =>
      own.type === 'Restore' && Date.parse(own.startTime) < end + 1000 && toInterval(own, Infinity).end > start;
    const own = period.isPlanned === true ? [...this.#runs.values()].find((runs) => runs.includes(run)) : undefined;
    const restores = own?.filter(isRestore) ?? [];
    if (change === undefined || isIncident(change)) return restores;
    return [...new Set([...this.findRootChanges(change), ...restores, change])];
  }

  /** Returns the edit of a user from which an edit of `run` derives, and the run that has it. */
  findRootEdit(run: ResourceRun, edit: Change): { run: ResourceRun; edit: Change } {
    const parent = this.find(run, edit.origin);
    const original = parent?.changes.findLast(({ id }) => id === edit.origin) ?? parent?.changes.at(-1);
    return parent && original ? { run: parent, edit: original } : { run, edit };
  }

  /** Returns the periods of a run. A change of version 0.3.0 also lists those that belong to another change. */
  listOwnPeriods(run: ResourceRun): Disruption[] {
    if (run.changes.length === 0) return run.disruptions;
    return run.disruptions.filter(({ origin }) => {
      const cause = this.find(run, origin);
      return !cause || this.findRootChanges(cause).some((root) => root === run || nameOf(root) !== nameOf(run));
    });
  }

  findRoots(run: ResourceRun): ResourceRun[] {
    if (!isIncident(run)) return this.findRootChanges(run);
    const periods = run.disruptions.length === 0 ? [undefined] : run.disruptions;
    const roots = periods.map((period) => {
      const changes = period?.isPlanned === true ? this.findCausingChanges(run, period) : [];
      // Planned downtime is a part of its change, unless it lasts longer, as after a scale to zero.
      const isOver = (change: ResourceRun): boolean =>
        nameOf(change) === nameOf(run) &&
        change === changes.at(-1) &&
        change.outcome === 'Completed' &&
        toInterval(change, 0).end < toInterval(period ?? run, Infinity).end;
      return changes.some(isOver) ? run : (changes[0] ?? this.findRootIncident(run, period));
    });
    return [...new Set(roots)];
  }
}

/**
 * Returns the changes and incidents of the resources in `selected`, newest first.
 *
 * A run is listed only as an effect of its cause if that resource is selected too. The search for causes covers the
 * resources in `all`. If several resources are selected, runs that only waited for another resource are omitted.
 */
export function buildActivityTimeline(selected: readonly KubeObject[], all = selected): TimelineEntry[] {
  const index = new RunIndex(all);
  const runs = all.flatMap((cr) => index.listRuns(cr)).sort(byStart);
  const roots = new Map(runs.map((run) => [run, index.findRoots(run)]));
  const effects = groupByTargets(runs, (run) => roots.get(run)?.filter((root) => root !== run) ?? []);
  const findSuspects = (run: ResourceRun): ResourceRun[] =>
    isIncident(run) ? [...new Set(run.disruptions.flatMap((period) => index.findCausingChanges(run, period)))] : [];
  const incidents = groupByTargets(runs, findSuspects);
  const listIncidents = (change: ResourceRun): ResourceRun[] =>
    (incidents.get(change) ?? []).map((incident) => ({
      ...incident,
      disruptions: incident.disruptions.filter((period) => index.findCausingChanges(incident, period).includes(change)),
    }));
  const listed = new Set(selected.flatMap((cr) => index.listRuns(cr)));
  const entries = [...listed].flatMap((run): TimelineEntry[] => {
    const others = roots.get(run)?.filter((root) => root !== run) ?? [];
    const isEffect = roots.get(run)?.every((root) => root !== run && listed.has(root)) === true;
    if (selected.length > 1 && (isEffect || (run.type === 'Wait' && run.disruptions.length === 0))) return [];
    const own = effects.get(run) ?? [];
    const disrupted = own.filter((each) => each.disruptions.length > 0 && nameOf(each) !== nameOf(run));
    const [parent] = isIncident(run) ? findSuspects(run) : others;
    const period = isIncident(run) ? findRootPeriod(run) : undefined;
    const root = period?.node === undefined ? index.findRootIncident(run, period) : run;
    const caused = listIncidents(run);
    const planned = caused.flatMap((each) =>
      nameOf(each) === nameOf(run) ? each.disruptions.filter(({ isPlanned }) => isPlanned) : [],
    );
    return [
      {
        ...run,
        message: root === run ? run.message : `${nameOf(root)}: ${root.message}`,
        disruptions: [...index.listOwnPeriods(run), ...planned],
        children: isIncident(run) ? [] : own.filter((each) => !isIncident(each)),
        affected: [...new Set(disrupted.map(nameOf))],
        incidents: caused,
        ...(parent && { parent }),
      },
    ];
  });
  return entries.sort((a, b) => byStart(b, a));
}

function groupByTargets(runs: readonly ResourceRun[], findTargets: (run: ResourceRun) => readonly ResourceRun[]) {
  const groups = new Map<ResourceRun, ResourceRun[]>();
  for (const run of runs) for (const target of findTargets(run)) groups.getOrInsert(target, []).push(run);
  return groups;
}

/** Returns the children that did work of their own. */
export const listChangedChildren = ({ children }: TimelineEntry): ResourceRun[] =>
  children.filter(({ type }) => type !== 'Wait');

/** Returns the periods that count as the downtime of an entry. A change includes its children and its incidents. */
export const listPeriods = (entry: Run & Partial<TimelineEntry>): Disruption[] =>
  [entry, ...(entry.children ?? []), ...(entry.incidents ?? [])].flatMap(({ disruptions }) => disruptions);

/** Returns true for an incident in which a capability was missing. */
export const isOutage = (run: Run): boolean => isIncident(run) && run.disruptions.some(isDown);

/** Returns the type of a run for display. An incident in which no capability was missing is only a degradation. */
export const describeType = (run: Run): string => (isIncident(run) && !isOutage(run) ? 'Degradation' : run.type);

/** Returns true if the run lasted until `time` or longer. `time` is in epoch milliseconds. */
export function isActiveSince({ endTime }: Run, time: number): boolean {
  return endTime === undefined || Date.parse(endTime) >= time;
}

/** Returns the edits and the result of a run, with the most important fact first. */
export function describeRun({ type, outcome, changes, message, deletedData, failedAttempts }: Run): string[] {
  const isObvious = type === 'Change' && outcome === 'Completed' && changes.length > 0;
  return [
    ...changes.map(describeChange),
    ...(deletedData === undefined ? [] : [`Deleted the data of ${deletedData.join(', ')}`]),
    ...(isObvious ? [] : [message]),
    ...(failedAttempts > 0 ? [`Failed attempts: ${failedAttempts}`] : []),
  ];
}

/** Like `describeRun`, with the causes and the effects of the run. */
export function describeEntry(entry: TimelineEntry): string[] {
  const { parent, incidents, affected, disruptions, message } = entry;
  const keyOf = ({ source, cause }: Disruption): string => source ?? `${cause.kind}/${cause.name}`;
  const root = findRootPeriod(entry);
  const errors = disruptions.filter((period) => period.isError === true && root && keyOf(period) !== keyOf(root));
  const otherCauses = new Map(errors.map((period) => [keyOf(period), period.cause.message]));
  const failures = incidents.flatMap(
    (each) => findRootPeriod({ disruptions: each.disruptions.filter(isFailure) }) ?? [],
  );
  const relation = !isIncident(entry)
    ? 'Part of'
    : disruptions.some(isFailure)
      ? 'Began during'
      : 'Planned downtime of';
  return [
    ...describeRun(entry),
    ...(parent === undefined ? [] : [`${relation} ${parent.type} ${parent.id} of ${nameOf(parent)}`]),
    ...[...otherCauses.values()].map((cause) => `Other failure: ${cause}`),
    ...failures.flatMap(({ cause }) => (message === cause.message ? [] : `Failure: ${cause.message}`)),
    ...(affected.length > 0 ? [`Also affected: ${affected.join(', ')}`] : []),
  ];
}
