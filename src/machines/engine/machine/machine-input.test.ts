import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { type Action, type ResourceObservation, unneeded } from '../managed-resource.ts';
import { aggregateStep, type StepStatus } from './machine-input.ts';
import { openStackOperator } from '../../openstack/operator.ts';
import type { Health } from '../observation.ts';

const aggregate = (observations: readonly ResourceObservation[], dependency: StepStatus | undefined) =>
  aggregateStep(observations, dependency, openStackOperator.runbook);

const action = { verb: 'delete', why: 'for the test' } as unknown as Action;
const unreadyDependency: StepStatus = {
  progress: 'blocked',
  healthy: false,
  reason: 'DependencyNotReady',
  message: 'MariaDB/x is not Ready',
};

function observation(
  health: Health,
  completed = health === 'ready',
  overrides: Partial<ResourceObservation> = {},
): ResourceObservation {
  return {
    health,
    completed,
    reason: `Is${health}`,
    message: `it is ${health}`,
    involvedObject: { kind: 'Job', name: health },
    ...overrides,
  };
}

const healthValues = ['ready', 'progressing', 'failed', 'absent', 'lost', 'blocked'] as const;
const anyObservation = fc
  .record({ health: fc.constantFrom(...healthValues), completed: fc.boolean(), hasAction: fc.boolean() })
  .map((each) => observation(each.health, each.completed, each.hasAction ? { action } : {}));
const observationLists = fc.array(anyObservation, { maxLength: 6 });
const dependencyStatuses = fc.constantFrom(undefined, unreadyDependency);

describe('aggregateStep', () => {
  it.each([
    { observations: [], dependency: undefined, progress: 'done', healthy: true, reason: 'Done' },
    { observations: [observation('ready')], dependency: undefined, progress: 'done', healthy: true, reason: 'Done' },
    {
      observations: [observation('absent')],
      dependency: undefined,
      progress: 'todo',
      healthy: false,
      reason: 'Isabsent',
    },
    {
      observations: [observation('progressing')],
      dependency: undefined,
      progress: 'working',
      healthy: false,
      reason: 'Isprogressing',
    },
    {
      observations: [observation('absent'), observation('progressing')],
      dependency: undefined,
      progress: 'working',
      healthy: false,
      reason: 'Isprogressing',
    },
    {
      observations: [observation('progressing'), observation('blocked')],
      dependency: undefined,
      progress: 'blocked',
      healthy: false,
      reason: 'Isblocked',
    },
    {
      observations: [observation('blocked'), observation('lost')],
      dependency: undefined,
      progress: 'lost',
      healthy: false,
      reason: 'Islost',
    },
    {
      observations: [observation('lost'), observation('failed')],
      dependency: undefined,
      progress: 'failed',
      healthy: false,
      reason: 'Isfailed',
    },
    {
      observations: [observation('absent')],
      dependency: unreadyDependency,
      progress: 'blocked',
      healthy: false,
      reason: 'DependencyNotReady',
    },
    {
      observations: [observation('progressing')],
      dependency: unreadyDependency,
      progress: 'blocked',
      healthy: false,
      reason: 'DependencyNotReady',
    },
    {
      observations: [observation('failed')],
      dependency: unreadyDependency,
      progress: 'failed',
      healthy: false,
      reason: 'Isfailed',
    },
    {
      observations: [observation('lost', false, { severity: 'Disrupted' })],
      dependency: unreadyDependency,
      progress: 'lost',
      healthy: false,
      reason: 'Islost',
    },
    {
      observations: [observation('ready')],
      dependency: unreadyDependency,
      progress: 'done',
      healthy: false,
      reason: 'DependencyNotReady',
    },
    {
      observations: [observation('progressing', true)],
      dependency: undefined,
      progress: 'done',
      healthy: false,
      reason: 'Isprogressing',
    },
    {
      observations: [observation('progressing', true, { severity: 'Disrupted' })],
      dependency: unreadyDependency,
      progress: 'done',
      healthy: false,
      reason: 'Isprogressing',
    },
    {
      observations: [observation('ready', true, { action })],
      dependency: undefined,
      progress: 'done',
      healthy: false,
      reason: 'Drifted',
    },
    {
      observations: [observation('ready', true, { action })],
      dependency: unreadyDependency,
      progress: 'done',
      healthy: false,
      reason: 'DependencyNotReady',
    },
  ])(
    'returns $progress, healthy: $healthy, $reason for $observations.length observations and dependency $dependency.reason',
    (row) => {
      const { progress, healthy, reason } = aggregate(row.observations, row.dependency);
      expect({ progress, healthy, reason }).toEqual({
        progress: row.progress,
        healthy: row.healthy,
        reason: row.reason,
      });
    },
  );

  it('is done if and only if every resource is completed', async () => {
    await fc.assert(
      fc.property(observationLists, dependencyStatuses, (observations, dependency) => {
        expect(aggregate(observations, dependency).progress === 'done').toBe(
          observations.every((each) => each.completed),
        );
      }),
    );
  });

  it('is healthy if and only if every resource is completed, ready and up to date and no dependency blocks it', async () => {
    await fc.assert(
      fc.property(observationLists, dependencyStatuses, (observations, dependency) => {
        const isHealthy = observations.every(
          (each) => each.completed && each.health === 'ready' && each.action === undefined,
        );
        expect(aggregate(observations, dependency).healthy).toBe(isHealthy && dependency === undefined);
      }),
    );
  });

  it('does not depend on the order of the observations', async () => {
    await fc.assert(
      fc.property(
        observationLists.chain((observations) =>
          fc.tuple(fc.constant(observations), fc.shuffledSubarray(observations, { minLength: observations.length })),
        ),
        dependencyStatuses,
        ([observations, shuffled], dependency) => {
          const [a, b] = [aggregate(observations, dependency), aggregate(shuffled, dependency)];
          expect([a.progress, a.healthy, a.reason]).toEqual([b.progress, b.healthy, b.reason]);
        },
      ),
    );
  });

  it('reports the message of an incomplete resource, a fault or the dependency', async () => {
    await fc.assert(
      fc.property(observationLists, dependencyStatuses, (observations, dependency) => {
        const status = aggregate(observations, dependency);
        if (status.progress === 'done') return;
        const candidates = [
          ...observations.filter((each) => !each.completed || each.health === 'failed'),
          ...(dependency === undefined ? [] : [dependency]),
        ];
        expect(candidates.map((each) => each.message)).toContain(status.message);
      }),
    );
  });

  it('reports a completed resource of an incomplete step only if it has a fault', () => {
    const report = (health: Health) => aggregate([observation(health, true), observation('absent')], undefined);
    expect(report('progressing')).toMatchObject({ progress: 'todo', involvedObject: { name: 'absent' } });
    expect(report('failed')).toMatchObject({ progress: 'todo', involvedObject: { name: 'failed' } });
  });

  it('is planned if and only if it is unhealthy, and neither a resource nor the dependency has a fault', async () => {
    const dependencies = fc.constantFrom(undefined, unreadyDependency, {
      ...unreadyDependency,
      severity: 'Planned' as const,
    });
    await fc.assert(
      fc.property(observationLists, dependencies, (observations, dependency) => {
        const { healthy, severity } = aggregate(observations, dependency);
        const hasFault = dependency === unreadyDependency || observations.some(({ health }) => health === 'failed');
        expect(severity === 'Planned').toBe(!healthy && !hasFault);
      }),
    );
  });

  it('is stalled only if the most severe observation is stalled', () => {
    expect(
      aggregate([observation('failed', false, { stalled: true }), observation('absent')], undefined).severity,
    ).toBe('Stalled');
    expect(
      aggregate([observation('failed'), observation('blocked', false, { stalled: true })], undefined).severity,
    ).toBe('Failing');
  });

  it('prefers a stalled observation, and then a failing one, among equally severe ones', () => {
    const plain = observation('progressing');
    const failing = observation('progressing', false, { severity: 'Failing', message: 'no such image' });
    const stalled = observation('progressing', false, { stalled: true, message: 'manual action required' });
    expect(aggregate([plain, failing], undefined)).toMatchObject({
      progress: 'working',
      message: 'no such image',
    });
    expect(aggregate([plain, failing, stalled], undefined)).toMatchObject({
      message: 'manual action required',
    });
  });

  it('omits the messages of resources that are not needed', () => {
    const status = aggregate(
      [observation('ready'), observation('ready', true, { ...unneeded, message: 'no' })],
      undefined,
    );
    expect(status.message).toBe('it is ready');
  });

  it('includes the cause of the update for a drifted resource', () => {
    expect(aggregate([observation('ready', true, { action })], undefined).message).toEqual(
      mentioning('it is ready', 'for the test'),
    );
  });
});
