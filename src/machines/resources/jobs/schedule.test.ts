import { expect, it } from 'vitest';
import { cronScheduleField, latestScheduledTime, nextScheduledTime, timeZoneField } from './schedule.ts';

const berlin = { schedule: '30 2 * * *', timeZone: 'Europe/Berlin' };

it.each([
  { schedule: '0 3 * * *', now: '2026-01-02T03:00:00.000', latest: '2026-01-02T03:00', next: '2026-01-03T03:00' },
  { schedule: '0 3 * * *', now: '2026-01-02T02:59:59.999', latest: '2026-01-01T03:00', next: '2026-01-02T03:00' },
  { schedule: '*/15 * * * *', now: '2026-01-02T00:14:00', latest: '2026-01-02T00:00', next: '2026-01-02T00:15' },
  { schedule: '30 1 * * 7', now: '2026-01-02T00:00:00', latest: '2025-12-28T01:30', next: '2026-01-04T01:30' },
  { schedule: '0 0 31 * *', now: '2026-03-01T00:00:00', latest: '2026-01-31T00:00', next: '2026-03-31T00:00' },
  { schedule: '@daily', now: '2026-01-02T05:00', latest: '2026-01-02T00:00', next: '2026-01-03T00:00' },
  { schedule: '@Weekly', now: '2026-01-02T05:00', latest: '2025-12-28T00:00', next: '2026-01-04T00:00' },
  { schedule: '0  2 ? * SUN', now: '2026-01-02T00:00', latest: '2025-12-28T02:00', next: '2026-01-04T02:00' },
  { schedule: '0 2 * Jul mon-wed', now: '2026-01-02T00:00', latest: '2025-07-30T02:00', next: '2026-07-01T02:00' },
  { ...berlin, now: '2026-07-02T00:00', latest: '2026-07-01T00:30', next: '2026-07-02T00:30' },
  // 02:30 does not exist on March 29, and occurs twice on October 25.
  { ...berlin, now: '2026-03-29T00:59', latest: '2026-03-28T01:30', next: '2026-03-29T01:00' },
  { ...berlin, now: '2026-03-29T01:45', latest: '2026-03-29T01:00', next: '2026-03-30T00:30' },
  { ...berlin, now: '2026-10-25T01:15', latest: '2026-10-25T00:30', next: '2026-10-26T01:30' },
  { ...berlin, now: '2026-10-25T01:45', latest: '2026-10-25T00:30', next: '2026-10-26T01:30' },
])('finds the times of $schedule around $now', ({ now, latest, next, ...schedule }) => {
  const times = [latestScheduledTime, nextScheduledTime].map((find) => find(schedule, Date.parse(`${now}Z`)));
  expect(times).toEqual([latest, next].map((time) => Date.parse(`${time}Z`)));
  expect(cronScheduleField.safeParse(schedule.schedule).success).toBe(true);
});

it.each([
  '@reboot',
  '0 2 * * SON',
  '0 2 * MON *',
  'TZ=UTC 0 2 * * *',
  '0 24 * * *',
  '0 0 * * * *',
  '5/15 * * * *',
  '*/0 * * * *',
  '0 0 30 2 *',
  '5-2 * * * *',
])('rejects the schedule %s', (schedule) => expect(cronScheduleField.safeParse(schedule).success).toBe(false));

it.each(['Europe/Berln', 'Local'])('names the unknown time zone %s', (zone) => {
  expect(timeZoneField.safeParse(zone).error?.issues).toMatchObject([
    { message: expect.stringContaining(`'${zone}'`) },
  ]);
});

it.each(['UTC', 'Etc/GMT+5', 'America/Port-au-Prince', 'Asia/Kolkata'])('accepts the time zone %s', (zone) => {
  expect(timeZoneField.parse(zone)).toBe(zone);
});
