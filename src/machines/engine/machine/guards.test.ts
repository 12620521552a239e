import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import {
  deletionSteps,
  createStepStatus,
  lifecyclePhases,
  stepProgressValues,
  type MachineInput,
} from './machine-input.ts';
import { formatGuardClause, evaluateGuardClause } from './guards.ts';

const machineInput = (
  lifecycle: MachineInput['lifecycle'],
  progress: MachineInput['steps'][string]['progress'] = 'todo',
): MachineInput => ({
  lifecycle,
  steps: {
    DBSynced: { ...createStepStatus(progress, 'Job/x is running'), involvedObject: { kind: 'Job', name: 'x' } },
  },
  deletion: {
    Unreferenced: createStepStatus('todo'),
    Stopped: createStepStatus(progress, 'all is stopped'),
    CleanedUp: createStepStatus('todo'),
    Removed: createStepStatus('todo'),
  },
});

describe('evaluateGuardClause', () => {
  it.each(lifecyclePhases.flatMap((is) => lifecyclePhases.map((current) => ({ is, current }))))(
    'compares the lifecycle phase $current with $is',
    ({ is, current }) => {
      expect(evaluateGuardClause({ name: 'lifecycle', is }, machineInput(current)).holds).toBe(is === current);
      expect(evaluateGuardClause({ name: 'not', is }, machineInput(current)).holds).toBe(is !== current);
    },
  );

  it.each(stepProgressValues)('treats a step that is %s as either done or incomplete', (progress) => {
    for (const step of ['DBSynced', 'Stopped']) {
      expect(evaluateGuardClause({ name: 'done', step }, machineInput('live', progress)).holds).toBe(
        progress === 'done',
      );
      expect(evaluateGuardClause({ name: 'lost', step }, machineInput('live', progress)).holds).toBe(
        progress !== 'done',
      );
    }
  });

  it('reports the value that it read, the involved object and the expected value', () => {
    expect(evaluateGuardClause({ name: 'done', step: 'DBSynced' }, machineInput('live', 'working'))).toEqual({
      term: 'done(DBSynced)',
      holds: false,
      read: { path: 'DBSynced.progress', value: 'working', wanted: 'done', object: 'Job/x' },
      because: 'Job/x is running',
    });
    expect(evaluateGuardClause({ name: 'not', is: 'deleting' }, machineInput('paused'))).toEqual({
      term: 'not deleting',
      holds: true,
      read: { path: 'lifecycle', value: 'paused', wanted: 'not deleting' },
      because: mentioning('paused'),
    });
    expect(
      evaluateGuardClause({ name: 'done', step: 'Stopped' }, machineInput('deleting', 'done')).read,
    ).not.toHaveProperty('object');
  });

  it('throws for an unknown step', () => {
    expect(() => evaluateGuardClause({ name: 'done', step: 'Nonsense' }, machineInput('live'))).toThrow('Nonsense');
  });
});

describe('formatGuardClause', () => {
  it('gives different clauses different labels', () => {
    const clause = fc.oneof(
      fc.record({
        name: fc.constantFrom('lifecycle' as const, 'not' as const),
        is: fc.constantFrom(...lifecyclePhases),
      }),
      fc.record({
        name: fc.constantFrom('done' as const, 'lost' as const),
        step: fc.constantFrom('DBSynced', ...deletionSteps),
      }),
    );
    fc.assert(
      fc.property(clause, clause, (a, b) => {
        expect(formatGuardClause(a) === formatGuardClause(b)).toBe(JSON.stringify(a) === JSON.stringify(b));
      }),
    );
  });
});
