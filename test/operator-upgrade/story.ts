import { expect } from 'vitest';
import { Annotation } from '../../src/machines/engine/annotations.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { Cluster } from './cluster.ts';
import { harmIn, memoryOf, withoutRollouts } from './harm.ts';
import { nameOf } from './objects.ts';
import type { Operator } from './operator.ts';
import { sample } from './samples.ts';
import { baseline, current, type Version } from './version.ts';

export async function onCluster(story: (cluster: Cluster) => Promise<void>): Promise<void> {
  const cluster = await Cluster.start();
  try {
    await story(cluster);
  } finally {
    await cluster.end();
  }
}

/** A whole cloud. */
export async function bringUpCloud(cluster: Cluster, namespace: string): Promise<void> {
  await cluster.namespace(namespace);
  await cluster.apply(namespace, sample('controlplane-minimal'));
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
  /** A resource is not expected to become Ready. */
  readonly staysUnready?: boolean;
  /** Done while neither runs. */
  readonly between?: () => Promise<void>;
}

/** One version is put over another, as people are told to: its definitions first, then its Pod. */
export async function handOver(
  cluster: Cluster,
  from: Operator,
  to: Version,
  { rolling = false, staysUnready = false, between }: Handover = {},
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
  await (staysUnready ? cluster.idle(next) : cluster.settled(next));
  expect(next.errors).toEqual([]);
  return next;
}

/** Lists the harmful events. Rollouts are allowed between different versions, but not when a build replaces itself. */
export function upgradeHarm(events: readonly StoreEvent[]): string[] {
  return harmIn(baseline === current ? events : withoutRollouts(events));
}

/** Replaces the operator and checks that it causes no harm. */
export async function handOverUnnoticed(
  cluster: Cluster,
  from: Operator,
  to: Version,
  how: Handover = {},
): Promise<Operator> {
  const { now } = cluster;
  const before = memoryOf(cluster.resources());
  const next = await handOver(cluster, from, to, how);
  expect(upgradeHarm(cluster.since(now))).toEqual([]);
  if (baseline === current) expect(memoryOf(cluster.resources())).toMatchObject(before);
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
