import { expect, it } from 'vitest';
import { cronScheduleField, latestScheduledTime, nextScheduledTime } from './schedule.ts';

it.each([
  { schedule: '0 3 * * *', now: '2026-01-02T03:00:00.000', latest: '2026-01-02T03:00', next: '2026-01-03T03:00' },
  { schedule: '0 3 * * *', now: '2026-01-02T02:59:59.999', latest: '2026-01-01T03:00', next: '2026-01-02T03:00' },
  { schedule: '*/15 * * * *', now: '2026-01-02T00:14:00', latest: '2026-01-02T00:00', next: '2026-01-02T00:15' },
  { schedule: '30 1 * * 7', now: '2026-01-02T00:00:00', latest: '2025-12-28T01:30', next: '2026-01-04T01:30' },
  { schedule: '0 0 31 * *', now: '2026-03-01T00:00:00', latest: '2026-01-31T00:00', next: '2026-03-31T00:00' },
])('finds the times of $schedule around $now', ({ schedule, now, latest, next }) => {
  const times = [latestScheduledTime, nextScheduledTime].map((find) => find(schedule, Date.parse(`${now}Z`)));
  expect(times).toEqual([latest, next].map((time) => Date.parse(`${time}Z`)));
  expect(cronScheduleField.safeParse(schedule).success).toBe(true);
});

it.each(['@daily', '0 24 * * *', '0 0 * * * *', '5/15 * * * *', '*/0 * * * *', '0 0 30 2 *', '5-2 * * * *'])(
  'rejects the schedule %s',
  (schedule) => expect(cronScheduleField.safeParse(schedule).success).toBe(false),
);
