import type { Child } from '../../engine/child.ts';
import { outlive, type Key, type Lesson } from '../../engine/ledger.ts';
import type { Scope } from '../../engine/scope.ts';
import { acceptedData, onDatabase, trustedIdentity } from '../data/database.ts';
import { job } from '../pods/job.ts';
import type { Program } from '../pods/pod-spec.ts';

const id = 'ovn-sync';

/**
 * Job `-ovn-sync`: makes OVN's northbound database what Neutron's own says, where either is another than the one that this
 * resource worked with. Where it remembers none, what is there now is right: a new cloud has nothing to put back.
 */
export function networksJob<Spec>(program: (scope: Scope<Spec>) => Program): Child<Spec> {
  const task = job<Spec>({
    id,
    alone: onDatabase,
    key: (scope) => {
      const database = trustedIdentity(scope);
      return typeof database === 'string' ? keyOf(scope, database) : database;
    },
    program,
  });
  return {
    ...task,
    look: (scope) => {
      if (scope.record.jobs[id] !== undefined) return task.look(scope);
      const by = { kind: task.type.kind, name: task.nameIn(scope) };
      const database = trustedIdentity(scope);
      const key = typeof database === 'string' ? keyOf(scope, database) : undefined;
      return {
        is: 'ready',
        settled: true,
        reason: 'NotNeeded',
        message: 'The OVN northbound database does not need to be resynchronized',
        by,
        ...(key?.['northbound'] === undefined ? {} : { learned: { jobs: { [id]: key } } }),
      };
    },
  };
}

/** While OVN does not say which data it has, it has what it had: unknown is no change. */
function keyOf<Spec>(scope: Scope<Spec>, database: string): Key {
  const { dataID } = (scope.peer('network').object?.['status'] ?? {}) as { dataID?: string };
  const northbound = dataID ?? scope.record.jobs[id]?.['northbound'];
  return { database, ...(northbound === undefined ? {} : { northbound }) };
}

/** As `acceptedData`; what OVN has are the networks of the database that is gone. */
export function acceptedNetworks<Spec>(scope: Scope<Spec>): Lesson | undefined {
  const lesson = acceptedData(scope);
  if (lesson?.jobs === undefined) return lesson;
  const { dataID: database = '' } = scope.record;
  return { ...lesson, jobs: { ...lesson.jobs, [id]: lesson.jobs[id] ?? outlive({ database }) } };
}
