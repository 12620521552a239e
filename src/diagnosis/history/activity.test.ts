import { describe, expect, it } from 'vitest';
import type { Outage } from '../../machines/engine/status/stored-status.ts';
import { mentioning } from '../../../test/support/messages.ts';
import type { KubeObject } from '../../kube/object.ts';
import { buildActivityTimeline } from './activity.ts';

function resourceWithHistory(
  name: string,
  ...transitions: [at: string, from: string, to: string][]
): { kind: string; cr: KubeObject } {
  const history = transitions.map(([at, from, to]) => ({ at, from, to, reason: 'test transition' }));
  const state = history.at(-1)?.to ?? 'Pending';
  return {
    kind: 'Memcached',
    cr: {
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'Memcached',
      metadata: { name, namespace: 'openstack' },
      status: {
        state,
        conditions: [],
        machine: {
          version: 1,
          value: { Provisioning: state },
          since: '2026-01-01T00:00:00.000Z',
          checkpoint: {},
          history,
        },
      },
    },
  };
}

it('lists the transitions of all resources newest first, including those with equal timestamps', () => {
  const [early, late] = ['2026-01-01T00:00:01.000Z', '2026-01-01T00:00:09.000Z'];
  const entries = buildActivityTimeline([
    resourceWithHistory('a', [early, 'Pending', 'Deployed'], [early, 'Deployed', 'Ready']),
    resourceWithHistory('b', [early, 'Pending', 'Deployed'], [late, 'Deployed', 'Ready']),
    resourceWithHistory('c'),
  ]);
  expect(entries.map(({ name, to }) => `${name} ${to}`)).toEqual(['b Ready', 'a Ready', 'a Deployed', 'b Deployed']);
});

describe('an outage', () => {
  const resourceWithOutage = (
    kind: string,
    name: string,
    cause: string,
    ...periods: Partial<Outage>[]
  ): { kind: string; cr: KubeObject } => {
    const { cr } = resourceWithHistory(name, ['2026-01-01T00:00:01.000Z', 'Deployed', 'Ready']);
    const [causeKind = '', causeName = ''] = cause.split('/');
    const outages = periods.map((times) => ({
      kind: causeKind,
      name: causeName,
      reason: 'X',
      message: `${cause} is unhealthy`,
      ...times,
    }));
    return { kind, cr: { ...cr, kind, status: { ...(cr['status'] as object), outages } } };
  };
  const night = { startTime: '2026-01-01T02:00:00Z', endTime: '2026-01-01T02:10:00Z' };
  const database = resourceWithOutage('MariaDB', 'db', 'Pod/db-0', { ...night, count: 3 });
  const dependent = resourceWithOutage('Keystone', 'k', 'MariaDB/db', {
    startTime: '2026-01-01T02:00:04Z',
    endTime: '2026-01-01T02:10:30Z',
  });
  const indirectDependent = resourceWithOutage('Nova', 'n', 'Keystone/k', {
    startTime: '2026-01-01T02:00:09Z',
    endTime: '2026-01-01T02:11:00Z',
  });
  const later = resourceWithOutage('Glance', 'g', 'MariaDB/db', { startTime: '2026-01-01T05:00:00Z' });
  const all = [indirectDependent, dependent, database, later];

  it('is listed once with all the resources that it affected', () => {
    const outages = buildActivityTimeline(all).filter(({ outage }) => outage !== undefined);
    expect(outages.map(({ name, blocked }) => [name, blocked])).toEqual([
      ['g', undefined],
      ['db', ['Nova/n', 'Keystone/k']],
    ]);
    expect(outages[1]).toMatchObject({
      at: night.startTime,
      blockedUntil: '2026-01-01T02:11:00Z',
      reason: 'Pod/db-0 is unhealthy',
      outage: { ...night, count: 3 },
    });
  });

  it('is not blamed for a later outage that starts soon after the recovery', () => {
    const startTime = '2026-01-01T02:10:20Z';
    const outages = buildActivityTimeline([
      resourceWithOutage('MariaDB', 'db', 'Pod/db-0', night, { startTime }),
      resourceWithOutage('Keystone', 'k', 'MariaDB/db', { startTime }),
    ]).filter(({ outage }) => outage !== undefined);
    expect(outages.map(({ at, blocked }) => [at, blocked])).toEqual([
      [startTime, ['Keystone/k']],
      [night.startTime, undefined],
    ]);
  });

  it('names the latest cause if it has recurred', () => {
    const again = { startTime: '2026-01-01T02:15:00Z', name: 'db-1', message: 'Pod/db-1 is unhealthy' };
    const merged = resourceWithOutage('Keystone', 'k', 'MariaDB/db', { startTime: night.startTime, count: 2 });
    const [entry] = buildActivityTimeline(
      [merged],
      [merged, resourceWithOutage('MariaDB', 'db', 'Pod/db-0', night, again)],
    );
    expect(entry?.reason).toEqual(mentioning('Pod/db-1'));
  });

  it('names its root cause if only the affected resource is requested', () => {
    expect(buildActivityTimeline([indirectDependent], all)[0]).toMatchObject({
      name: 'n',
      reason: mentioning('MariaDB/db', 'Degraded', 'Pod/db-0 is unhealthy'),
      outage: { startTime: '2026-01-01T02:00:09Z' },
    });
  });

  it('is listed at its end time if its start time is unknown', () => {
    const [first] = buildActivityTimeline([
      resourceWithOutage('MariaDB', 'x', 'Pod/x-0', { endTime: night.endTime, reason: 'Unobserved' }),
    ]);
    expect(first).toMatchObject({ at: night.endTime, outage: { endTime: night.endTime } });
  });
});
