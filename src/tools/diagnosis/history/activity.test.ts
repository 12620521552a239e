import { describe, expect, it } from 'vitest';
import { buildResourceWithRuns } from '../../../../test/support/runs.ts';
import { formatDuration } from '../duration.ts';
import { buildActivityTimeline, describeEntry, listPeriods } from './activity.ts';
import { buildAvailabilitySpans } from './availability.ts';
import { sumDowntime } from './disruptions.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

/** `source` is an object, or the ID of an incident. */
function outage(source: string, start: number, end?: number) {
  const [object = '', id] = source.split('#');
  const [kind = '', name = ''] = object.split('/');
  const period = { startTime: at(start), ...(end !== undefined && { endTime: at(end) }) };
  const cause = { kind, name, reason: 'X', message: `${object} is unhealthy` };
  const disruptions = [{ ...period, available: false, cause, ...(id && { origin: source }) }];
  return { type: 'Outage' as const, ...period, message: cause.message, disruptions };
}

describe('an outage', () => {
  const database = buildResourceWithRuns('MariaDB/db', outage('Pod/db-0', 100, 700));
  const dependent = buildResourceWithRuns('Keystone/k', outage('MariaDB/db#1', 104, 730));
  const indirectDependent = buildResourceWithRuns('Nova/n', outage('Keystone/k#1', 109, 760));
  const later = buildResourceWithRuns('Glance/g', outage('MariaDB/db', 9000));
  const all = [indirectDependent, dependent, database, later];

  it('is listed once with all the resources that it affected, newest first', () => {
    expect(buildActivityTimeline(all).map(({ name, affected }) => [name, affected])).toEqual([
      ['g', []],
      ['db', ['Keystone/k', 'Nova/n']],
    ]);
  });

  it('is not blamed for a later outage that starts soon after the recovery', () => {
    const entries = buildActivityTimeline([
      buildResourceWithRuns('MariaDB/db', outage('Pod/db-0', 100, 700), outage('Pod/db-0', 720)),
      buildResourceWithRuns('Keystone/k', outage('MariaDB/db#2', 720)),
    ]);
    expect(entries.map(({ id, affected }) => [id, affected])).toEqual([
      [2, ['Keystone/k']],
      [1, []],
    ]);
  });

  it('names its root cause if only the affected resource is requested', () => {
    expect(buildActivityTimeline([indirectDependent], all)).toMatchObject([
      { name: 'n', startTime: at(109), message: 'MariaDB/db: Pod/db-0 is unhealthy' },
    ]);
  });
});

it('counts the planned downtime and the incident that version 0.3.0 has stored for a change', () => {
  const incident = outage('Pod/b', 150, 200);
  const errors = [150, 170, 190].map((start) => ({ ...outage('Pod/b', start, 200).disruptions[0]!, isError: true }));
  const cr = buildResourceWithRuns(
    'MariaDB/db',
    { ...outage('Pod/a', 100, 150), type: 'Change', endTime: at(200) },
    { ...incident, origin: 'MariaDB/db#1', disruptions: errors },
  );
  const [failure, change] = buildActivityTimeline([cr]);
  expect([failure!, change!].map((entry) => sumDowntime(listPeriods(entry), 0) / 1000)).toEqual([50, 100]);
  expect(describeEntry(failure!)).toEqual(['Pod/b is unhealthy', 'Began during Change 1 of MariaDB/db']);
});

it.each([
  [0, '0 s', '0s'],
  [120, '2 min', '2m0s'],
  [6 * 3600 + 59 * 60, '6 h 59 min', '6h59m'],
  [24 * 3600 + 51 * 60, '24 h 51 min', '24h51m'],
  [71 * 3600, '2 d 23 h', '2d23h'],
])('formats %i seconds as %s on a page, and as %s in the CLI', (seconds, ...expected) => {
  expect([formatDuration(seconds * 1000), formatDuration(seconds * 1000, true)]).toEqual(expected);
});

it('draws the time before the oldest run as unknown, and downtime across two runs as one period', () => {
  const cr = buildResourceWithRuns('MariaDB/db', outage('Pod/a', 100, 150), {
    ...outage('Pod/b', 150, 200),
    type: 'Change',
  });
  expect(buildAvailabilitySpans(cr, 300_000).map(({ phase, until }) => [phase, until / 1000])).toEqual([
    ['unknown', 100],
    ['unavailable', 200],
    ['available', 300],
  ]);
});

it('does not link a run to a later run of a resource that has lost its history', () => {
  const parent = buildResourceWithRuns('App/a', { type: 'Resync', startTime: at(500) }, { startTime: at(600) });
  const child = buildResourceWithRuns('Cache/c', { origin: 'App/a#2', endTime: at(10) }, { origin: 'App/a#2' });
  const rows = buildActivityTimeline([parent, child]).map(({ name, id, children }) => [name, id, children.length]);
  expect(rows).toEqual([
    ['a', 2, 1],
    ['a', 1, 0],
    ['c', 1, 0],
  ]);
});
