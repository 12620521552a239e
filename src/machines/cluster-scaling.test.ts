import { beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace } from '../../test/support/cloud.ts';
import { clusterOf } from '../../test/support/clusters.ts';
import { startMembers, type Members } from '../../test/support/members.ts';
import { Builtin } from '../kube/object.ts';
import { Annotation } from './engine/annotations.ts';

describe.each([
  { kind: 'MariaDB', set: 'c', checkpoint: 'c-root-password' },
  { kind: 'RabbitMQ', set: 'c', checkpoint: 'c-credentials' },
  { kind: 'OVNNetwork', set: 'c-nb-db', checkpoint: undefined },
])('A cluster of $kind', ({ kind, set, checkpoint }) => {
  let { cloud, log, cr, settled } = {} as Members;
  beforeEach(async () => {
    ({ cloud, log, cr, settled } = await startMembers(kind, 'c', new RegExp(`^${set}-\\d$`)));
  });

  const scale = (members: number) => cloud.apply(kind, 'c', { ...clusterOf[kind]!(members), spread: 'Preferred' });
  const replicas = () => (cloud.get(Builtin.StatefulSet, set)?.['spec'] as { replicas: number } | undefined)?.replicas;
  const memberCount = () => atob((cloud.get(Builtin.Secret, `${set}-members`)!['data'] as { count: string }).count);
  const dataID = () => (cr()!['status'] as { dataID?: string }).dataID;
  const deleteClaim = (ordinal: number) =>
    cloud.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: `data-${set}-${ordinal}` });

  async function runAndStop(...sizes: number[]): Promise<void> {
    for (const size of sizes) {
      await scale(size);
      await settled();
    }
    await scale(0);
    await cloud.clock.advance(120_000);
    log.length = 0;
  }

  async function deleteResourceAndCheckpoint(): Promise<void> {
    await cloud.admin.delete(cloud.typeOf(kind), { namespace, name: 'c' });
    expect(await cloud.clock.until(() => cr() === undefined && replicas() === undefined, 600_000)).toBe(true);
    if (checkpoint === undefined) return;
    const patch = { metadata: { annotations: { [Annotation.record]: null } } };
    await cloud.admin.mergePatch(Builtin.Secret, { namespace, name: checkpoint }, patch);
  }

  it.each([
    { from: 3, to: 1, removed: [2, 1] },
    { from: 5, to: 3, removed: [4, 3] },
  ])('starts all members when it is scaled $from, 0, $to', async ({ from, to, removed }) => {
    await runAndStop(from);
    expect(Number(memberCount())).toBe(from);
    await scale(to);
    await settled();
    expect(log.slice(0, from).toSorted()).toEqual(Array.from({ length: from }, (_, n) => `ADDED ${set}-${n}`));
    expect(log.slice(from)).toEqual(removed.map((ordinal) => `DELETED ${set}-${ordinal}`));
  });

  it('does not start members that a completed scale-down has removed', async () => {
    await runAndStop(3, 1);
    await scale(1);
    await settled();
    expect(log).toEqual([`ADDED ${set}-0`]);
  });

  it('keeps a member that holds data and cannot start, until another member is ready or its PVC is deleted', async () => {
    await runAndStop(3);
    cloud.world.behave(({ metadata }) => metadata.name === `${set}-2`, { imageMissing: true });
    cloud.world.behave(({ metadata }) => /-[01]$/.test(metadata.name), { neverReady: true });
    await scale(1);
    await cloud.clock.advance(600_000);
    expect([replicas(), Number(memberCount())]).toEqual([3, 3]);
    await deleteClaim(2);
    await cloud.admin.delete(Builtin.Pod, { namespace, name: `${set}-2` });
    expect(await cloud.clock.until(() => replicas() === 2, 600_000)).toBe(true);
  });

  it('starts a member for each PVC when the status and the checkpoint are lost', async () => {
    await runAndStop(3);
    await deleteResourceAndCheckpoint();
    cloud.world.behave(({ metadata }) => metadata.name.startsWith(set), { imageMissing: true });
    await scale(1);
    await cloud.clock.advance(600_000);
    expect([replicas(), Number(memberCount())]).toEqual([3, 3]);
  });

  it('does not start as a single server when the status and the checkpoint are lost', async () => {
    await runAndStop(3);
    await deleteResourceAndCheckpoint();
    await cloud.apply(kind, 'c', {});
    await cloud.clock.advance(120_000);
    expect(conditionOf(cr(), 'Stalled')?.reason).toBe('ClusteringRequired');
    expect(log).toEqual([]);
  });

  it('restores its size immediately when a user scales the StatefulSet down', async () => {
    await scale(3);
    await settled();
    cloud.world.behave(({ metadata }) => metadata.name === `${set}-0`, { neverReady: true });
    await cloud.clock.advance(60_000);
    await cloud.admin.mergePatch(Builtin.StatefulSet, { namespace, name: set }, { spec: { replicas: 1 } });
    expect(await cloud.clock.until(() => Number(memberCount()) !== 3, 60_000)).toBe(false);
    expect(replicas()).toBe(3);
  });

  // A RabbitMQ has no data identity.
  if (kind !== 'RabbitMQ') {
    it('reports new data when its last volume is lost, although removed members have left their PVCs', async () => {
      await runAndStop(3, 1);
      const before = dataID();
      await deleteClaim(0);
      await scale(1);
      await cloud.clock.advance(300_000);
      expect(dataID()).not.toBe(before);
      expect(isReady(cr())).toBe(kind === 'OVNNetwork');
    });
  }
});
