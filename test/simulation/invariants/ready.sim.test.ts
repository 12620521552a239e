import { expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import { kinds } from '../../../src/machines/index.ts';
import { startComputeCluster } from '../../support/compute-cluster.ts';
import type { InvariantContext } from '../invariant-context.ts';
import { createReadinessVerifier } from './ready.ts';

it('rejects a Ready Nova with real hypervisors that lacks a DaemonSet, its host mapping or its zones', async () => {
  const cloud = await startComputeCluster();
  cloud.stop();
  const { api } = cloud.world;
  const [kind, nova] = [kinds.find(({ type }) => type.kind === 'Nova'), cloud.cr('Nova', 'c-nova')];
  if (kind === undefined || nova === undefined) throw new Error('The cluster has no Nova');
  const findReason = (cr: KubeObject, missing = 'nothing') => {
    const find: typeof api.find = (type, ref) => (ref.name === missing ? undefined : api.find(type, ref));
    const ctx = { api: { find, list: api.list.bind(api) }, clock: cloud.clock } as unknown as InvariantContext;
    const verifier = createReadinessVerifier(ctx);
    for (const job of api.store.list(Builtin.Job)) if (job.metadata.name !== missing) verifier.recordJobSuccess(job);
    return verifier.findUnreadyReason(kind, cr);
  };
  expect(findReason(nova)).toBeUndefined();
  expect(findReason(nova, 'c-nova-libvirt')).toBe('DaemonSet/c-nova-libvirt does not exist');
  expect(findReason(nova, 'c-nova-discover-hosts')).toBe('Job discover-hosts never succeeded');
  const spec = { ...(nova['spec'] as object), nodeGroups: [{ name: 'edge', availabilityZone: 'edge' }] };
  expect(findReason({ ...nova, spec })).toBe('Job availability-zones never succeeded');
});
