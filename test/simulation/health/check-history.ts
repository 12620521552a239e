/** Compares the recorded outages with the true ones, and the times in all other views with the recorded ones. */

import { findIf, innocentEdit, type Finding, type Moment } from './moment.ts';
import type { Period } from './truth.ts';
import { listTimes, type HistoryRow } from './views.ts';

/** The operator has this long to notice the start or the end of an outage. It can miss a shorter outage. */
const detectionMs = 120_000;
/** Some times have no fraction of a second. */
const roundingMs = 1_000;

const formatTime = (time: number): string =>
  Number.isFinite(time) ? new Date(time).toISOString().slice(11, 19) : 'now';
const formatPeriods = (periods: readonly Period[]): string =>
  `[${periods.map(({ start, end }) => `${formatTime(start)} to ${formatTime(end)}`).join(', ')}]`;
const isOutage = ({ type }: HistoryRow): boolean => type === 'Outage';
const isInnocent = ({ changes }: HistoryRow): boolean =>
  changes.some(({ manager }) => manager === innocentEdit.manager);
const hasTime = (times: readonly number[], time: number): boolean =>
  times.some((each) => Math.abs(each - time) <= roundingMs);

function listDowntime({ disruptions, startTime: rowStart }: HistoryRow): Period[] {
  return disruptions
    .filter(({ available }) => !available)
    .map(({ startTime = rowStart, endTime }) => ({
      start: Date.parse(startTime),
      end: endTime === undefined ? Infinity : Date.parse(endTime),
    }));
}

/** Joins the periods that overlap or touch. */
function merge(periods: readonly Period[]): Period[] {
  const merged: Period[] = [];
  for (const { start, end } of periods.toSorted((a, b) => a.start - b.start)) {
    const last = merged.at(-1);
    if (last === undefined || start > last.end + roundingMs) merged.push({ start, end });
    else merged.splice(-1, 1, { start: last.start, end: Math.max(last.end, end) });
  }
  return merged;
}

const covers = (outer: Period, inner: Period): boolean =>
  outer.start <= inner.start + detectionMs && outer.end >= inner.end - detectionMs;

function checkPeriods({ history, outages, now, isBlind, incidents }: Moment): Finding[] {
  const rows = history.filter((row) => isOutage(row) && listDowntime(row).length > 0);
  const recorded = merge(rows.flatMap(listDowntime));
  const actual = merge(outages);
  const long = actual.filter(({ start, end }) => Math.min(end, now) - start > detectionMs);
  const detail = `has the outages ${formatPeriods(recorded)}, but they were ${formatPeriods(actual)}`;
  const isMissing = !isBlind && long.some((outage) => !recorded.some((period) => covers(period, outage)));
  const isInvented = recorded.some((period) => !actual.some((outage) => covers(outage, period)));
  return [
    ...findIf(isMissing, 'history', 'looks-better', detail),
    ...findIf(isInvented, 'history', 'false-alarm', detail),
    ...findIf(
      !isInvented && rows.length > Math.max(actual.length, incidents.length),
      'history',
      'cause-repeated',
      `has ${rows.length} Outage rows for ${formatPeriods(actual)}`,
    ),
  ];
}

function checkBlame({ history, incidents, lost }: Moment): Finding[] {
  const isEdit = incidents.some((incident) => incident.isEdit);
  const innocentIDs = history.filter(isInnocent).map(({ kind, name, id }) => `${kind}/${name}#${id}`);
  return history.flatMap((row) => {
    const { id, type, name, origin } = row;
    const title = `${id} ${type} of ${name}`;
    const hasDowntime = listDowntime(row).length > 0;
    if (!isOutage(row)) {
      const isBlamed = hasDowntime && (type === 'Change' || isInnocent(row)) && (!isEdit || isInnocent(row));
      return findIf(isBlamed, 'history', 'innocent-blamed', `${title} has downtime`);
    }
    const isBlamed = origin !== undefined && (!isEdit || innocentIDs.includes(origin));
    const lacksCulprit = isEdit && lost.length > 0 && row.endTime === undefined && origin === undefined;
    return [
      ...findIf(isBlamed, 'history', 'innocent-blamed', `${title} has the origin ${origin}`),
      ...findIf(lacksCulprit, 'history', 'culprit-missing', `${title} has no origin`),
    ];
  });
}

/** Returns true if the text has a duration, such as `1 h 5 min`, that is less than a minute away from `ms`. */
function hasDuration(text: string, ms: number): boolean {
  const durations = text.matchAll(/\b(?=\d+ ?(?:h|min|s)\b)(?:(\d+) ?h ?)?(?:(\d+) ?min ?)?(?:(\d+) ?s)?/g);
  return durations.some(([, h = 0, min = 0, s = 0]) => Math.abs((+h * 3600 + +min * 60 + +s) * 1000 - ms) < 60_000);
}

function checkActivity({ history, activity, outageCount, now }: Moment): Finding[] {
  const rows = history.filter(isOutage);
  // An Outage row can also be a fault without downtime. The overview may leave those out.
  const withDowntime = rows.filter((row) => listDowntime(row).length > 0).length;
  const counts = (count: number | undefined, expected: number) =>
    `has ${count} outages, but the history has ${expected}`;
  return [
    ...findIf(activity.length !== rows.length, 'activity', 'count-differs', counts(activity.length, rows.length)),
    ...findIf(
      ![undefined, withDowntime, rows.length].includes(outageCount),
      'overview',
      'count-differs',
      counts(outageCount, withDowntime),
    ),
    ...rows.flatMap(({ startTime, endTime }) => {
      const [start, end] = [Date.parse(startTime), endTime === undefined ? now : Date.parse(endTime)];
      const isShown = activity.some(
        (text) =>
          hasTime(listTimes(text), start) &&
          (endTime === undefined || hasTime(listTimes(text), end)) &&
          hasDuration(text, end - start),
      );
      const detail = `lacks the start, the end or the duration of ${formatPeriods([{ start, end }])}`;
      return findIf(!isShown, 'activity', 'time-differs', detail);
    }),
  ];
}

function checkStart({ history, readings, lost }: Moment): Finding[] {
  const current = merge(history.filter(isOutage).flatMap(listDowntime)).find(({ end }) => end === Infinity);
  if (current === undefined || lost.length === 0) return [];
  return readings.flatMap(({ view, times = [] }) => {
    const detail = `has ${times.map(formatTime).join(', ')}, but the history has ${formatTime(current.start)}`;
    return findIf(times.length > 0 && !hasTime(times, current.start), view, 'time-differs', detail);
  });
}

export function checkHistory(moment: Moment): Finding[] {
  return [checkPeriods, checkBlame, checkActivity, checkStart].flatMap((check) => check(moment));
}
