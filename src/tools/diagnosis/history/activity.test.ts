import { describe, expect, it } from 'vitest';
import { buildResourceWithRuns } from '../../../../test/support/runs.ts';
import { buildActivityTimeline } from './activity.ts';
import { buildAvailabilitySpans } from './availability.ts';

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
