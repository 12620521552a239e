import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { createStepStatus, stepProgressValues, type MachineInput } from './machine-input.ts';
import { deletionRequested, notBeingDeleted, pauseRequested, resumed, stepComplete, stepIncomplete } from './guards.ts';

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

describe('the guards of the provisioning region', () => {
  it.each([
    { lifecycle: 'live', satisfied: ['resumed', 'not being deleted'] },
    { lifecycle: 'paused', satisfied: ['pause requested', 'not being deleted'] },
    { lifecycle: 'deleting', satisfied: ['deletion requested'] },
  ] as const)('satisfy only $satisfied in the lifecycle phase $lifecycle', ({ lifecycle, satisfied }) => {
    const guards = [resumed, pauseRequested, deletionRequested, notBeingDeleted];
    const names = guards.filter(({ evaluate }) => evaluate(machineInput(lifecycle)).satisfied).map(({ name }) => name);
    expect(names).toEqual(satisfied);
  });

  it.each(stepProgressValues)('treat a step that is %s as either complete or incomplete', (progress) => {
    for (const step of ['DBSynced', 'Stopped']) {
      expect(stepComplete(step).evaluate(machineInput('live', progress)).satisfied).toBe(progress === 'done');
      expect(stepIncomplete(step).evaluate(machineInput('live', progress)).satisfied).toBe(progress !== 'done');
    }
  });

  it('report the value that they read, the involved object and the expected value', () => {
    expect(stepComplete('DBSynced').evaluate(machineInput('live', 'working'))).toEqual({
      satisfied: false,
      path: 'DBSynced.progress',
      value: 'working',
      expected: 'done',
      object: 'Job/x',
      message: 'Job/x is running',
    });
    expect(notBeingDeleted.evaluate(machineInput('paused'))).toEqual({
      satisfied: true,
      path: 'lifecycle',
      value: 'paused',
      expected: 'not deleting',
      message: mentioning('paused'),
    });
    expect(stepComplete('Stopped').evaluate(machineInput('deleting', 'done'))).not.toHaveProperty('object');
  });

  it('throw for an unknown step', () => {
    expect(() => stepComplete('Nonsense').evaluate(machineInput('live'))).toThrow('Nonsense');
  });
});
