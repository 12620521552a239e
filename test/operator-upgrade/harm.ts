import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../src/kube/object.ts';
import { API_GROUP } from '../../src/machines/engine/resource.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { conditionStatusOf, qualifiedNameOf, statusOf } from './objects.ts';

/** What comes and goes with every process, and is nobody's. */
const transientKinds = new Set(['Event', 'Lease']);

/** What is work, or holds what may not be lost: making one anew is running or losing something. */
const protectedKinds = new Set([
  'Job',
  'Pod',
  'ReplicaSet',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'PersistentVolumeClaim',
]);

/**
 * What a change of hands must not have done, in sentences: anything deleted, a Job, a Pod or a volume made, a Pod or
 * generated data of a Secret changed, a resource less than Ready for a moment. Children of another sort may be new, and so
 * may keys of a Secret be.
 */
export function findDisruptions(events: readonly StoreEvent[]): string[] {
  return [
    ...new Set(
      events.flatMap((event) =>
        disruptionsOf(event).map((description) => `${qualifiedNameOf(event.object)} ${description}`),
      ),
    ),
  ];
}

/**
 * Omits the events that a rollout causes. An operator upgrade may roll Pods when their template changes.
 */
export function withoutRolloutEvents(events: readonly StoreEvent[]): StoreEvent[] {
  return events.filter(({ object }) => {
    const { ownerReferences: owners = [] } = object.metadata;
    const isOwnedByWorkload = owners.some(({ kind }) => workloadKinds.has(kind));
    const isConfiguration = object.kind === 'Secret' && owners.length > 0;
    return !isOwnedByWorkload && !isConfiguration && !object.apiVersion.startsWith(`${API_GROUP}/`);
  });
}

const workloadKinds = new Set(['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet']);

function disruptionsOf({ type, object, previous }: StoreEvent): string[] {
  if (transientKinds.has(object.kind)) return [];
  if (type === 'DELETED') return ['was deleted'];
  if (type === 'ADDED') return protectedKinds.has(object.kind) ? ['was made'] : [];
  if (object.apiVersion.startsWith(`${API_GROUP}/`)) {
    return [
      ...(conditionStatusOf(object, 'Ready') === 'True' ? [] : [`was not Ready: ${statusOf(object).waitingFor}`]),
      ...(conditionStatusOf(object, 'Stalled') === 'True' ? ['was Stalled'] : []),
    ];
  }
  if (object.kind === 'Secret') {
    // A configuration is that of the version, and read by Pods as they start: what may not be is that one is restarted for it.
    if (object.metadata.ownerReferences !== undefined) return [];
    const currentData = (object['data'] ?? {}) as Record<string, string>;
    const data = Object.entries((previous?.['data'] ?? {}) as Record<string, string>);
    return data.filter(([key, value]) => currentData[key] !== value).map(([key]) => `has another ${key}`);
  }
  const fields = object.kind === 'Pod' ? ['spec', 'status'] : [];
  return fields
    .filter((field) => !isDeepStrictEqual(object[field], previous?.[field]))
    .map((field) => `has another ${field}`);
}

/**
 * What was made a second time, or taken away, or is not the data that was generated: in a bring-up none of it is. Of a
 * Job every Pod counts.
 */
export function findRepeatedWork(events: readonly StoreEvent[]): string[] {
  const seen = new Set<string>();
  return events.flatMap(({ type, object, previous }) => {
    if (transientKinds.has(object.kind)) return [];
    const { ownerReferences = [] } = object.metadata;
    const job = ownerReferences.find(({ kind }) => object.kind === 'Pod' && kind === 'Job');
    const name = job === undefined ? qualifiedNameOf(object) : `Pod of Job/${job.name}`;
    // The budget of a migration exists only while its Job runs. Creating it a second time is still reported.
    const isMigrationBudget = object.kind === 'PodDisruptionBudget' && /-(db-sync|online-migrations)$/.test(name);
    if (type === 'DELETED') return isMigrationBudget ? [] : [`${name} was deleted`];
    if (type === 'ADDED') return seen.size < seen.add(name).size ? [] : [`${name} was made again`];
    const isGenerated = object.kind === 'Secret' && ownerReferences.length === 0;
    return isGenerated && !isDeepStrictEqual(object['data'], previous?.['data']) ? [`${name} has other data`] : [];
  });
}

/** Returns the persisted state of each resource, which the next operator must keep. */
export function getPersistedStates(crs: readonly KubeObject[]): Record<string, PersistedResourceState> {
  return Object.fromEntries(
    crs.map((cr) => {
      const { since, history, checkpoint } = statusOf(cr).machine ?? {};
      return [qualifiedNameOf(cr), { uid: cr.metadata.uid, since, history, checkpoint }];
    }),
  );
}

export interface PersistedResourceState {
  readonly uid: string | undefined;
  readonly since: string | undefined;
  readonly history: readonly object[] | undefined;
  /** Later versions may know more. */
  readonly checkpoint: object | undefined;
}
