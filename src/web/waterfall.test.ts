import { describe, expect, it } from 'vitest';
import type { Outage } from '../machines/engine/status/stored-status.ts';
import { kinds } from '../machines/index.ts';
import { findFrameIndex, listReplayFrames } from '../diagnosis/history/replay.ts';
import { buildWaterfall, listRuns, type TracedResource } from './waterfall.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

/** Builds a resource that was created at second `created`, and that entered each state at the given second. */
function resource(
  name: string,
  created: number,
  entries: readonly [string, number][],
  outages: Outage[] = [],
): TracedResource {
  const states = new Map<string | undefined, string>();
  const history = entries.map(([to, seconds]) => {
    const workflow = to.includes('.') ? to.split('.')[0] : undefined;
    const from = states.get(workflow) ?? (workflow === undefined ? 'Pending' : `${workflow}.Idle`);
    states.set(workflow, to);
    return { at: at(seconds), from, to, workflow, reason: '' };
  });
  const machine = { version: 1, value: { Provisioning: states.get(undefined) ?? 'Pending' }, history };
  return {
    kind: kinds.find(({ declaration }) => declaration.kind === name)!,
    cr: {
      apiVersion: 'v1',
      kind: name,
      metadata: { name, creationTimestamp: at(created) },
      status: { machine, outages },
    },
  };
}

describe('a waterfall', () => {
  const cloud = resource('OpenStackControlPlane', 0, [
    ['InfrastructureReady', 10],
    ['Ready', 100],
  ]);
  const members = [
    resource('Memcached', 0, [
      ['Deployed', 5],
      ['Ready', 5],
    ]),
    resource('MariaDB', 0, [
      ['SecretsReady', 1],
      ['Deployed', 60],
      ['Ready', 60],
    ]),
    resource('Keystone', 10, [
      ['SecretsReady', 12],
      ['DBCreated', 70],
      ['DBSynced', 100],
      ['Ready', 100],
    ]),
  ];

  it('attributes the time that a step waited to the dependency', () => {
    const { criticalPath, longest, groups } = buildWaterfall(cloud, members, listRuns(cloud)[0]!, 500_000);
    expect([...criticalPath].map(({ cr, state, start, end }) => [cr.kind, state, start / 1000, end / 1000])).toEqual([
      ['MariaDB', 'SecretsReady', 0, 1],
      ['MariaDB', 'Deployed', 1, 60],
      ['Keystone', 'DBCreated', 60, 70],
      ['Keystone', 'DBSynced', 70, 100],
    ]);
    expect(longest).toMatchObject({ cr: { kind: 'MariaDB' }, state: 'Deployed' });
    expect(groups.at(-1)?.spans[1]).toMatchObject({ waitsFor: 'MariaDB', start: 12_000, end: 60_000 });
  });

  it('follows the creation of a resource back to its cause, although the creation time is rounded down', () => {
    const late = [
      resource('Memcached', 0, [
        ['Deployed', 50.8],
        ['Ready', 50.8],
      ]),
      resource('OVNNetwork', 50, [
        ['Deployed', 100],
        ['Ready', 100],
      ]),
    ];
    const { criticalPath } = buildWaterfall(cloud, late, listRuns(cloud)[0]!, 500_000);
    expect([...criticalPath].map(({ cr }) => cr.kind)).toEqual(['Memcached', 'OVNNetwork']);
  });

  it('does not add the rounding of the creation time to the first step', () => {
    const mariadb = resource('MariaDB', 0, [
      ['SecretsReady', 0.9],
      ['Deployed', 1.5],
      ['Ready', 1.5],
    ]);
    const { start, groups } = buildWaterfall(cloud, [mariadb], listRuns(cloud)[0]!, 500_000);
    expect([start, groups[1]?.spans.map(({ state }) => state)]).toEqual([900, ['Deployed']]);
  });

  it('does not put a service on the critical path of an upgrade while it only waits for the upgraded service', () => {
    const owner = resource('OpenStackControlPlane', 0, [
      ['Ready', 1],
      ['Upgrade.UpgradingKeystone', 10],
      ['Upgrade.Idle', 41],
    ]);
    const services = [
      resource('Keystone', 0, [
        ['Ready', 1],
        ['Progressing', 10],
        ['Upgrade.MigratingSchema', 10],
        ['Upgrade.Idle', 40],
        ['Ready', 40],
      ]),
      resource('Nova', 0, [
        ['Ready', 1],
        ['Progressing', 10.1],
        ['Ready', 40.1],
      ]),
    ];
    const { longest, groups } = buildWaterfall(owner, services, listRuns(owner).at(-1)!, 500_000);
    expect(longest).toMatchObject({ cr: { kind: 'Keystone' }, state: 'Upgrade.MigratingSchema' });
    expect(groups.at(-1)?.spans[0]).toMatchObject({ waitsFor: 'Keystone', end: 40_000 });
  });

  it('lists the bring-up, updates and workflows, but not an update that is part of a workflow', () => {
    const keystone = resource('Keystone', 0, [
      ['Ready', 10],
      ['Progressing', 20],
      ['Ready', 25],
      ['Upgrade.MigratingSchema', 30],
      ['Progressing', 30],
    ]);
    expect(listRuns(keystone).map(({ name, start, end }) => [name, start, end])).toEqual([
      ['Bring-up', 0, 10_000],
      ['Update', 20_000, 25_000],
      ['Upgrade', 30_000, undefined],
    ]);
  });
});

describe('a replay', () => {
  const outage = (start: number, end: number): Outage => ({
    startTime: at(start),
    endTime: at(end),
    kind: 'Pod',
    name: 'a',
    reason: '',
    message: '',
  });
  const { cr } = resource(
    'Memcached',
    0,
    [
      ['Deployed', 5],
      ['Ready', 5],
      ['Pending', 50],
      ['Ready', 70],
    ],
    [outage(20, 30), outage(55, 60)],
  );
  const frames = listReplayFrames(cr);

  it('includes the outages that occurred in the Ready state', () => {
    expect(frames.map(({ to }) => to)).toEqual(['Deployed', 'Ready', 'Degraded', 'Ready', 'Pending', 'Ready']);
  });

  it.each([
    [at(5), 0],
    [`${at(5)}_1`, 1],
    [at(25), 2],
    [at(1), -1],
    ['last night', undefined],
  ])('resolves %s to the frame %s', (time, index) => expect(findFrameIndex(frames, time)).toBe(index));
});
