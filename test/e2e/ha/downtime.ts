/** Compares the downtime in the history with the requests of the traffic generator. */
import { expect } from 'vitest';
import type { Run } from '../../../src/machines/engine/status/run.ts';
import { runPluginIn } from '../support/kubectl.ts';
import { controlPlaneNamespace, controlPlaneRef } from '../support/minimal-control-plane.ts';
import { readApiCheckResults, type ApiCheckName } from '../support/requests.ts';
import { addReportRow, formatElapsedSeconds } from './harness.ts';

/** The default of `spec.monitor.interval`. */
const monitorIntervalMs = 60_000;

/** The times are in milliseconds since the epoch. */
interface Period {
  readonly start: number;
  readonly end: number;
  readonly cause: string;
}

/** Returns the periods in which a check failed. Each ends with the last of its consecutive failed requests. */
async function listFailedPeriods(since: number, ignored: readonly ApiCheckName[]): Promise<Period[]> {
  const results = await readApiCheckResults(controlPlaneNamespace, since);
  const periods: Period[] = [];
  for (const [cause, requests] of Map.groupBy(results, ({ service }) => service)) {
    if (ignored.includes(cause)) continue;
    for (const [index, { ok, at, durationMs }] of requests.entries()) {
      if (ok) continue;
      const start = requests[index - 1]?.ok === false ? periods.pop()!.start : at;
      periods.push({ start, end: at + durationMs, cause });
    }
  }
  return periods;
}

async function listRecordedPeriods(since: number): Promise<Period[]> {
  const history = await runPluginIn(controlPlaneNamespace, 'history', controlPlaneRef, '-o', 'json');
  const { items } = JSON.parse(history) as { items: Run[] };
  return items
    .flatMap(({ disruptions }) => disruptions)
    .filter(({ available }) => !available)
    .map(({ startTime = '', endTime, cause }) => ({
      start: Date.parse(startTime),
      end: endTime === undefined ? Date.now() : Date.parse(endTime),
      cause: cause.message,
    }))
    .filter(({ end }) => end > since);
}

/** Returns the periods that have a second which is more than one interval away from all `others`. */
function findUnmatched(periods: readonly Period[], others: readonly Period[]): Period[] {
  const isNear = (time: number): boolean =>
    others.some(({ start, end }) => time >= start - monitorIntervalMs && time <= end + monitorIntervalMs);
  return periods.filter(({ start, end }) =>
    Array.from({ length: (end - start) / 1000 + 1 }, (_, second) => start + second * 1000).some(
      (time) => !isNear(time),
    ),
  );
}

/**
 * Fails if the history has downtime that no request confirms, or omits failures that lasted longer than the monitor's
 * interval. `since` is in milliseconds since the epoch. Returns the number of recorded periods.
 */
export async function expectAccurateDowntime(since: number, ignored: readonly ApiCheckName[] = []): Promise<number> {
  const [failed, recorded] = await Promise.all([listFailedPeriods(since, ignored), listRecordedPeriods(since)]);
  const format = (periods: readonly Period[]): string[] =>
    periods.map(
      ({ start, end, cause }) => `${formatElapsedSeconds(since, start)}–${formatElapsedSeconds(since, end)} s ${cause}`,
    );
  addReportRow(`failed requests: ${format(failed).join(', ') || 'none'}`);
  addReportRow(`recorded downtime: ${format(recorded).join(', ') || 'none'}`);
  const lasting = failed.filter(({ start, end }) => end - start > monitorIntervalMs);
  expect.soft(format(findUnmatched(recorded, failed)), 'downtime without a failed request').toEqual([]);
  expect.soft(format(findUnmatched(lasting, recorded)), 'failed requests without downtime').toEqual([]);
  return recorded.length;
}
