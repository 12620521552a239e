import { describe, expect, it } from 'vitest';
import { buildResourceWithRuns, buildRun } from '../../../test/support/runs.ts';
import { listRuns } from '../../machines/engine/status/run.ts';
import { kinds } from '../../machines/index.ts';
import { findFrameIndex, listReplayFrames } from '../diagnosis/history/replay.ts';
import { buildWaterfall, type TracedResource } from './waterfall.ts';

const at = (seconds: number): string => new Date(seconds * 1000).toISOString();

/** Builds a resource that was created at second `created`, and that entered each state at the given second. */
function resource(
  name: string,
  created: number,
  entries: readonly [string, number, failedAttempts?: number][],
): TracedResource {
  const states = new Map<string | undefined, string>();
  const transitions = entries.map(([to, seconds, failedAttempts = 0]) => {
    const workflow = to.includes('.') ? to.split('.')[0] : undefined;
    const from = states.get(workflow) ?? (workflow === undefined ? 'Pending' : `${workflow}.Idle`);
    states.set(workflow, to);
    return { at: at(seconds), from, to, ...(workflow && { workflow }), reason: '', failedAttempts };
  });
  return {
    kind: kinds.find(({ declaration }) => declaration.kind === name)!,
    cr: buildResourceWithRuns(`${name}/a`, { type: 'Deployment', startTime: at(created), transitions }),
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
    const { criticalPath, longest, groups } = buildWaterfall(
      cloud,
      members,
      buildRun({ type: 'Deployment', endTime: at(100) }),
      500_000,
    );
    expect([...criticalPath].map(({ cr, state, start, end }) => [cr.kind, state, start / 1000, end / 1000])).toEqual([
      ['MariaDB', 'SecretsReady', 0, 1],
      ['MariaDB', 'Deployed', 1, 60],
      ['Keystone', 'DBCreated', 60, 70],
      ['Keystone', 'DBSynced', 70, 100],
    ]);
    expect(longest).toMatchObject({ cr: { kind: 'MariaDB' }, state: 'Deployed' });
    expect(groups.at(-1)?.spans[1]).toMatchObject({ waitsFor: 'MariaDB', start: 12_000, end: 60_000 });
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
    const { longest, groups } = buildWaterfall(
      owner,
      services,
      buildRun({ startTime: at(10), endTime: at(41) }),
      500_000,
    );
    expect(longest).toMatchObject({ cr: { kind: 'Keystone' }, state: 'Upgrade.MigratingSchema' });
    expect(groups.at(-1)?.spans[0]).toMatchObject({ waitsFor: 'Keystone', end: 40_000 });
  });

  it('counts the failed attempts of a workflow state', () => {
    const glance = resource('Glance', 0, [
      ['Ready', 1],
      ['Upgrade.MigratingSchema', 10],
      ['Degraded', 15, 3],
      ['Upgrade.UpgradingAPI', 60],
    ]);
    const { groups } = buildWaterfall(glance, [], buildRun({ startTime: at(10) }), 70_000);
    expect(groups[0]?.spans.map(({ failedAttempts }) => failedAttempts)).toEqual([3, 0]);
  });
});

describe('a replay', () => {
  const frames = listReplayFrames(
    resource('Memcached', 0, [
      ['Deployed', 5],
      ['Ready', 5],
      ['Degraded', 20],
      ['Ready', 30],
    ]).cr,
  );

  it.each([
    [at(5), 0],
    [`${at(5)}_1`, 1],
    [at(25), 2],
    [at(1), -1],
    ['last night', undefined],
  ])('resolves %s to the frame %s', (time, index) => expect(findFrameIndex(frames, time)).toBe(index));
});

it('shows the first step of a stored run whose start is later than its first transitions', () => {
  const nova = resource('Nova', 5, [
    ['CredentialRotation.Pending', 1],
    ['SecretsReady', 4],
    ['DBCreated', 9],
  ]);
  const { start, groups } = buildWaterfall(nova, [], listRuns(nova.cr)[0]!, 9000);
  expect([start, ...(groups[0]?.spans ?? [])]).toMatchObject([
    1000,
    { state: 'SecretsReady', start: 1000, end: 4000 },
    { state: 'DBCreated', start: 4000, end: 9000 },
  ]);
});
