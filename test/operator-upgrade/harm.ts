import { isDeepStrictEqual } from 'node:util';
import type { KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import { GROUP } from '../../src/machines/engine/resource.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { conditionOf, nameOf, statusOf } from './objects.ts';

/** What comes and goes with every process, and is nobody's. */
const passing = new Set(['Event', 'Lease']);

/** What is work, or holds what may not be lost: making one anew is running or losing something. */
const kept = new Set(['Job', 'Pod', 'ReplicaSet', 'Deployment', 'StatefulSet', 'DaemonSet', 'PersistentVolumeClaim']);

/**
 * What a change of hands must not have done, in sentences: anything deleted, a Job, a Pod or a volume made, a Pod or
 * generated data of a Secret changed, a resource less than Ready for a moment. Children of another sort may be new, and so
 * may keys of a Secret be.
 */
export function harmIn(events: readonly StoreEvent[]): string[] {
  return [...new Set(events.flatMap((event) => harmOf(event).map((what) => `${nameOf(event.object)} ${what}`)))];
}

/**
 * Without what a rollout does. The release before gives its Pods less than this version does, and does not know that this
 * may wait: what this version made is rolled out again when there is a way back.
 */
export function withoutRollouts(events: readonly StoreEvent[]): StoreEvent[] {
  return events.filter(({ object }) => {
    const { ownerReferences: owners = [] } = object.metadata;
    const isOfWorkload = owners.some(({ kind }) => rolls.has(kind));
    const isConfiguration = object.kind === 'Secret' && owners.length > 0;
    return !isOfWorkload && !isConfiguration && !object.apiVersion.startsWith(`${GROUP}/`);
  });
}

const rolls = new Set(['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet']);

/**
 * The API of Barbican as the last release makes it: its image has not the module that it is told to load, so that nothing
 * lives there that could be disturbed. To be taken out with the next release.
 */
const neverRan = /\/barbican(-config|-api-[-\w]+)?$/;

function harmOf({ type, object, previous }: StoreEvent): string[] {
  if (passing.has(object.kind) || neverRan.test(nameOf(object))) return [];
  if (type === 'DELETED') return ['was deleted'];
  if (type === 'ADDED') return kept.has(object.kind) ? ['was made'] : [];
  if (object.apiVersion.startsWith(`${GROUP}/`)) {
    return [
      ...(conditionOf(object, 'Ready') === 'True' ? [] : [`was not Ready: ${statusOf(object).waitingFor}`]),
      ...(conditionOf(object, 'Stalled') === 'True' ? ['was Stalled'] : []),
    ];
  }
  if (object.kind === 'Secret') {
    // A configuration is that of the version, and read by Pods as they start: what may not be is that one is restarted for it.
    if (object.metadata.ownerReferences !== undefined) return [];
    const now = (object['data'] ?? {}) as Record<string, string>;
    const data = Object.entries((previous?.['data'] ?? {}) as Record<string, string>);
    return data.filter(([key, value]) => now[key] !== value).map(([key]) => `has another ${key}`);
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
export function twiceIn(events: readonly StoreEvent[]): string[] {
  const seen = new Set<string>();
  return events.flatMap(({ type, object, previous }) => {
    if (passing.has(object.kind)) return [];
    const { ownerReferences = [] } = object.metadata;
    const job = ownerReferences.find(({ kind }) => object.kind === 'Pod' && kind === 'Job');
    const name = job === undefined ? nameOf(object) : `Pod of Job/${job.name}`;
    if (type === 'DELETED') return [`${name} was deleted`];
    if (type === 'ADDED') return seen.size < seen.add(name).size ? [] : [`${name} was made again`];
    const isGenerated = object.kind === 'Secret' && ownerReferences.length === 0;
    return isGenerated && !isDeepStrictEqual(object['data'], previous?.['data']) ? [`${name} has other data`] : [];
  });
}

/** What a resource knows of what it went through: it has to be read by whoever comes next, and carried on. */
export function memoryOf(crs: readonly KubeObject[], { renews = false } = {}): Record<string, Memory> {
  return Object.fromEntries(
    crs.map((cr) => {
      const { since, history, record } = statusOf(cr).machine ?? {};
      const name = nameOf(cr);
      const kept = { uid: cr.metadata.uid, history, record: withoutDigests(record) };
      return [name, { ...kept, since: renews || neverRan.test(name) ? undefined : since }];
    }),
  );
}

/** Versions may make them in other ways: what they stand for is still known if nothing is done anew for it. */
function withoutDigests(record: object | undefined): object | undefined {
  if (record === undefined) return undefined;
  return JSON.parse(JSON.stringify(record).replace(/\b[0-9a-f]{8}:[0-9a-f]{32}\b/g, 'a digest')) as object;
}

export interface Memory {
  readonly uid: string | undefined;
  readonly since: string | undefined;
  readonly history: readonly object[] | undefined;
  /** Later versions may know more. */
  readonly record: object | undefined;
}

/** How an object is marked: what tells whose it is and what becomes of it, without what is different each time. */
export function markOf({ metadata }: KubeObject): object {
  const { labels = {}, annotations = {}, finalizers = [], ownerReferences = [] } = metadata;
  return {
    labels,
    // How much its Pods have gained is not whose it is.
    annotations: Object.keys(annotations)
      .filter((name) => name !== Annotation.template)
      .sort(),
    finalizers,
    owners: ownerReferences.map(({ kind, name, controller }) => ({ kind, name, controller })),
  };
}
