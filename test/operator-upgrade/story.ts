import { expect } from 'vitest';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { Cluster } from './cluster.ts';
import { harmIn, markOf, memoryOf, withoutRollouts } from './harm.ts';
import { nameOf } from './objects.ts';
import type { Operator } from './operator.ts';
import { sample } from './samples.ts';
import type { Version } from './version.ts';

export async function onCluster(story: (cluster: Cluster) => Promise<void>): Promise<void> {
  const cluster = await Cluster.start();
  try {
    await story(cluster);
  } finally {
    await cluster.end();
  }
}

/** A whole cloud. */
export async function bringUpCloud(cluster: Cluster, namespace: string, spec: object = {}): Promise<void> {
  await cluster.namespace(namespace);
  await cluster.apply(namespace, sample('controlplane-minimal', spec));
  await cluster.until('the control plane has made its services', () => cluster.resources(namespace).length === 10);
  await cluster.allReady(namespace);
}

/** Kinds alone, of which some take their data with them. */
export async function bringUpKinds(cluster: Cluster, namespace: string): Promise<void> {
  const goes = { deletionPolicy: 'Delete' };
  await cluster.namespace(namespace);
  await cluster.apply(namespace, sample('mariadb', goes), sample('memcached'), sample('keystone', goes));
  await cluster.apply(namespace, sample('placement', goes), sample('barbican'));
  await cluster.allReady(namespace);
}

/** How one process follows another. */
interface Handover {
  /** The next is up before the other goes, as in the rollout of a Deployment; otherwise one goes, then the next comes. */
  readonly rolling?: boolean;
  /** What the one before has made is rolled out again: where the next is the last release, or goes on with what both have made. */
  readonly rolls?: boolean;
  /** What is rolled out is Ready anew: the last release does not tell. */
  readonly renews?: boolean;
  /** Done while neither runs. */
  readonly between?: () => Promise<void>;
}

/** One version is put over another, as people are told to: its definitions first, then its Pod. */
export async function handOver(
  cluster: Cluster,
  from: Operator,
  to: Version,
  { rolling = false, between }: Handover = {},
): Promise<Operator> {
  if (!rolling) expect(await from.stop()).toBe(0);
  await between?.();
  await cluster.install(to);
  const next = cluster.run(to);
  if (rolling) {
    await cluster.until(`${to.name} is up`, () => next.isUp());
    expect(cluster.holder).toContain(from.mark);
    expect(await from.stop()).toBe(0);
  }
  await cluster.leads(next);
  await cluster.settled(next);
  expect(next.errors).toEqual([]);
  return next;
}

/** The same of what is Ready, which nobody else may notice. */
export async function handOverUnnoticed(
  cluster: Cluster,
  from: Operator,
  to: Version,
  how: Handover = {},
): Promise<Operator> {
  const { now } = cluster;
  const before = memoryOf(cluster.resources(), how);
  const next = await handOver(cluster, from, to, how);
  const events = cluster.since(now);
  expect(harmIn(how.rolls === true ? withoutRollouts(events) : events)).toEqual([]);
  if (how.rolls === true) await cluster.allReady();
  expect(memoryOf(cluster.resources(), how)).toMatchObject(cluster.asStored(before));
  return next;
}

/** What of a resource outlives it. */
export function keptOf(cluster: Cluster, owner: string, namespace: string) {
  return cluster
    .contents(namespace)
    .filter(({ metadata }) => metadata.annotations?.[Annotation.owner] === owner)
    .filter(({ metadata }) => metadata.ownerReferences === undefined)
    .map((object) => ({ name: nameOf(object), uid: object.metadata.uid, data: object['data'] }));
}

export function made(kind: string, events: readonly StoreEvent[]): string[] {
  return events.flatMap(({ type, object }) => (type === 'ADDED' && object.kind === kind ? [nameOf(object)] : []));
}

/** How all is marked that goes on existing; what has run stays as it was made. */
export function marksIn(cluster: Cluster, namespace: string): Record<string, object> {
  const passing = new Set(['Event', 'Job', 'Pod', 'ReplicaSet', 'EndpointSlice']);
  const objects = cluster.contents(namespace).filter(({ kind }) => !passing.has(kind));
  return Object.fromEntries(objects.map((object) => [`${object.kind}/${object.metadata.name}`, markOf(object)]));
}
