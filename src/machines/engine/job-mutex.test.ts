import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../test/support/render-context.ts';
import { Builtin } from '../../kube/object.ts';
import type { ManagedResource, Action, ResourceObservation, JobLock } from './managed-resource.ts';
import { createMutexGate } from './job-mutex.ts';
import { applyGates, targetOf } from './gate.ts';

type HolderState = ReturnType<JobLock<unknown>['holderState']>;

const scope = createRenderContext();
const deleteAction = (id: string): Action => ({
  verb: 'delete',
  type: Builtin.Job,
  ref: { namespace: 'ns', name: `a-${id}` },
  uid: id,
  propagation: 'Foreground',
  why: 'another Job has priority',
});

function jobs(states: Readonly<Record<string, HolderState>>): ManagedResource<unknown>[] {
  return Object.entries(states).map(([id, state]) => ({
    id,
    type: Builtin.Job,
    verb: 'run',
    retain: false,
    lock: { name: 'database', holderState: () => state },
    name: () => `a-${id}`,
    observe: () => pendingJob(id),
  }));
}

/** Returns the observation of a Job that needs to run. */
function pendingJob(id: string): ResourceObservation {
  const object = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: `a-${id}`, namespace: 'ns' } };
  return {
    health: 'absent',
    completed: false,
    reason: 'NotRun',
    message: 'it has not run yet',
    involvedObject: { kind: 'Job', name: `a-${id}` },
    action: { verb: 'create', type: Builtin.Job, object },
  };
}

/**
 * Applies the Job locks and returns the outcome for each Job. A Job either starts, deletes another Job, or waits. For a
 * waiting Job, the outcome has the reason and the Job that it waits for.
 */
function outcomes(states: Readonly<Record<string, HolderState>>): string[] {
  const resources = jobs(states);
  const gates = [createMutexGate(resources)];
  return resources.map((managed) => {
    const { action, reason, message } = applyGates(gates, targetOf(scope, managed), managed.observe(scope));
    if (action?.verb === 'create') return 'starts';
    if (action?.verb === 'delete') return `deletes ${action.ref.name} to get the lock`;
    const others = resources.filter((other) => other !== managed).map((other) => `Job/${other.name(scope)}`);
    return `${reason}: ${others.filter((name) => message.includes(name)).join()}`;
  });
}

describe('the mutex of Jobs', () => {
  it('starts the first Job and makes the others wait', () => {
    expect(outcomes({ create: undefined, sync: undefined })).toEqual(['starts', 'Waiting: Job/a-create']);
  });

  it('starts no Job while an earlier or later Job is running', () => {
    expect(outcomes({ create: undefined, sync: 'running' })[0]).toBe('Waiting: Job/a-sync');
    expect(outcomes({ create: 'running', sync: undefined })[1]).toBe('Waiting: Job/a-create');
  });

  it('deletes a later Job that has not started, but not an earlier one', () => {
    expect(outcomes({ create: undefined, sync: deleteAction('sync') })[0]).toBe('deletes a-sync to get the lock');
    expect(outcomes({ create: deleteAction('create'), sync: undefined })[1]).toBe('Waiting: Job/a-create');
  });

  it('does not block a Job that has a different lock or no lock', () => {
    const [create, sync] = jobs({ create: 'running', sync: undefined }) as [
      ManagedResource<unknown>,
      ManagedResource<unknown>,
    ];
    const other = { ...sync, lock: { name: 'catalog', holderState: () => undefined } };
    const { lock: _, ...unlocked } = sync;
    for (const managed of [other, unlocked]) {
      expect(
        applyGates([createMutexGate([create, managed])], targetOf(scope, managed), pendingJob('sync')).action?.verb,
      ).toBe('create');
    }
  });

  it('does not change an observation that has no create action', () => {
    const [create, sync] = jobs({ create: 'running', sync: undefined }) as [
      ManagedResource<unknown>,
      ManagedResource<unknown>,
    ];
    const { action: _, ...observation } = pendingJob('sync');
    expect(applyGates([createMutexGate([create, sync])], targetOf(scope, sync), observation)).toEqual(observation);
  });
});
