import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../src/kube/object.ts';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import { conditionStatusOf, qualifiedNameOf, statusOf } from './objects.ts';
import { API_GROUP } from '../../src/machines/openstack/operator.ts';
import { getTransitionHistory } from '../../src/machines/engine/status/run.ts';

/**
 * Kinds that the disruption checks ignore. Every operator process creates such objects, and they hold no state that an
 * upgrade must keep.
 */
const transientKinds = new Set(['Event', 'Lease']);

/** Kinds that run work or hold data. Creating one during an upgrade means that work was repeated or data was lost. */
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
 * Describes each event that an operator upgrade must not cause:
 *
 * - An object is deleted.
 * - A workload, Pod or PVC is created.
 * - A Pod or the data of a generated Secret changes. New Secret keys are allowed.
 * - A custom resource is not Ready.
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
  if (type === 'ADDED') return protectedKinds.has(object.kind) ? ['was created'] : [];
  if (object.apiVersion.startsWith(`${API_GROUP}/`)) {
    return [
      ...(conditionStatusOf(object, 'Ready') === 'True' ? [] : [`was not Ready: ${statusOf(object).waitingFor}`]),
      ...(conditionStatusOf(object, 'Stalled') === 'True' ? ['was Stalled'] : []),
    ];
  }
  if (object.kind === 'Secret') {
    // Ignores changes to config Secrets, which are the Secrets with an owner reference. Their content can differ
    // between operator versions. A resulting Pod restart is reported separately.
    if (object.metadata.ownerReferences !== undefined) return [];
    const currentData = (object['data'] ?? {}) as Record<string, string>;
    const data = Object.entries((previous?.['data'] ?? {}) as Record<string, string>);
    return data.filter(([key, value]) => currentData[key] !== value).map(([key]) => `has a changed ${key}`);
  }
  const fields = object.kind === 'Pod' ? ['spec', 'status'] : [];
  return fields
    .filter((field) => !isDeepStrictEqual(object[field], previous?.[field]))
    .map((field) => `has a changed ${field}`);
}

/**
 * Describes each event that must not happen during a first deployment:
 *
 * - An object is deleted or created twice.
 * - A Job gets a second Pod.
 * - The data of a generated Secret changes.
 */
export function findRepeatedWork(events: readonly StoreEvent[]): string[] {
  const seen = new Set<string>();
  return events.flatMap(({ type, object, previous }) => {
    if (transientKinds.has(object.kind)) return [];
    const { ownerReferences = [] } = object.metadata;
    const job = ownerReferences.find(({ kind }) => object.kind === 'Pod' && kind === 'Job');
    const name = job === undefined ? qualifiedNameOf(object) : `Pod of Job/${job.name}`;
    // A migration Job's PodDisruptionBudget exists only while the Job runs, so its deletion is allowed. A second
    // creation is not allowed.
    const isMigrationBudget = object.kind === 'PodDisruptionBudget' && /-(db-sync|online-migrations)$/.test(name);
    if (type === 'DELETED') return isMigrationBudget ? [] : [`${name} was deleted`];
    if (type === 'ADDED') return seen.size < seen.add(name).size ? [] : [`${name} was created again`];
    const isGenerated = object.kind === 'Secret' && ownerReferences.length === 0;
    return isGenerated && !isDeepStrictEqual(object['data'], previous?.['data']) ? [`${name} has changed data`] : [];
  });
}

/** Returns the persisted state of each resource. An operator upgrade must preserve this state. */
export function getPersistedStates(crs: readonly KubeObject[]): Record<string, PersistedResourceState> {
  return Object.fromEntries(
    crs.map((cr) => {
      const { since, checkpoint } = statusOf(cr).machine ?? {};
      const history = getTransitionHistory(cr);
      return [qualifiedNameOf(cr), { uid: cr.metadata.uid, since, history, checkpoint }];
    }),
  );
}

export interface PersistedResourceState {
  readonly uid: string | undefined;
  readonly since: string | undefined;
  readonly history: readonly object[] | undefined;
  /**
   * The operator's persisted record of completed Jobs and database volumes. A newer operator version may add fields to
   * it.
   */
  readonly checkpoint: object | undefined;
}
