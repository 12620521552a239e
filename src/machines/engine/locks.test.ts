import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../test/support/scope.ts';
import { Builtin } from '../../kube/object.ts';
import type { ManagedResource, Action, Observation, JobLock } from './child.ts';
import { JobLocks } from './locks.ts';

type HolderState = ReturnType<JobLock<unknown>['holderState']>;

const scope = createRenderContext();
const deleteAction = (id: string): Action => ({
  verb: 'delete',
  type: Builtin.Job,
  ref: { namespace: 'ns', name: `a-${id}` },
  uid: id,
  propagation: 'Foreground',
  why: 'another goes first',
});

function jobs(states: Readonly<Record<string, HolderState>>): ManagedResource<unknown>[] {
  return Object.entries(states).map(([id, state]) => ({
    id,
    type: Builtin.Job,
    verb: 'run',
    holds: 'nothing',
    lock: { name: 'database', holderState: () => state },
    name: () => `a-${id}`,
    observe: () => pendingJob(id),
  }));
}

/** What a Job that has to run finds. */
function pendingJob(id: string): Observation {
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

/** The outcome for each Job: it begins, it deletes another Job, or it reports a reason and the Job that it waits for. */
function outcomes(states: Readonly<Record<string, HolderState>>): string[] {
  const resources = jobs(states);
  const locks = new JobLocks(resources, scope);
  return resources.map((managed) => {
    const { action, reason, message } = locks.guard(managed, managed.observe(scope));
    if (action?.verb === 'create') return 'begins';
    if (action?.verb === 'delete') return `takes ${action.ref.name} away`;
    const others = resources.filter((other) => other !== managed).map((other) => `Job/${other.name(scope)}`);
    return `${reason}: ${others.filter((name) => message.includes(name)).join()}`;
  });
}

describe('Of the Jobs with one lock', () => {
  it('the first begins, and the others wait for it', () => {
    expect(outcomes({ make: undefined, sync: undefined })).toEqual(['begins', 'Waiting: Job/a-make']);
  });

  it('none begins while another is at work, whether that comes before or after it', () => {
    expect(outcomes({ make: undefined, sync: 'at work' })[0]).toBe('Waiting: Job/a-sync');
    expect(outcomes({ make: 'at work', sync: undefined })[1]).toBe('Waiting: Job/a-make');
  });

  it('a later one that has not started gives way, and an earlier one does not', () => {
    expect(outcomes({ make: undefined, sync: deleteAction('sync') })[0]).toBe('takes a-sync away');
    expect(outcomes({ make: deleteAction('make'), sync: undefined })[1]).toBe('Waiting: Job/a-make');
  });

  it('one with another lock, or none, waits for nobody', () => {
    const [make, sync] = jobs({ make: 'at work', sync: undefined }) as [
      ManagedResource<unknown>,
      ManagedResource<unknown>,
    ];
    const other = { ...sync, lock: { name: 'catalog', holderState: () => undefined } };
    const { lock: _, ...unlocked } = sync;
    for (const managed of [other, unlocked]) {
      expect(new JobLocks([make, managed], scope).guard(managed, pendingJob('sync')).action?.verb).toBe('create');
    }
  });

  it('what is not about to begin is left as it was found', () => {
    const [make, sync] = jobs({ make: 'at work', sync: undefined }) as [
      ManagedResource<unknown>,
      ManagedResource<unknown>,
    ];
    const { action: _, ...observation } = pendingJob('sync');
    expect(new JobLocks([make, sync], scope).guard(sync, observation)).toEqual(observation);
  });
});
