import { expect, it, vi } from 'vitest';
import { isReady, testCloud } from '../../../test/support/cloud.ts';
import { Builtin } from '../../kube/object.ts';
import { memcached } from '../../machines/memcached.ts';
import { ownerKey } from './keys.ts';
import { parse } from './world.ts';

interface Pod {
  readonly spec: {
    readonly volumes?: readonly { secret?: { secretName: string } }[];
    readonly containers: readonly { env?: readonly { valueFrom?: { secretKeyRef?: { name: string } } }[] }[];
  };
}

it('every Secret that a Pod of a whole cloud reads is known from the declaration of its resource, for its log may hold it', async () => {
  const cloud = await testCloud();
  const operator = await cloud.start();
  const { view } = operator;
  await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  expect(await cloud.clock.until(() => isReady(cloud.cr('OpenStackControlPlane', 'cloud')))).toBe(true);
  const known = new Map<string, ReadonlySet<string>>();
  let read = 0;
  for (const pod of cloud.world.api.list(Builtin.Pod, {}).items) {
    const key = ownerKey(view.kinds, pod) ?? '';
    const [name, namespace = '', instance = ''] = key.split('/');
    const kind = view.kinds.find(({ declaration }) => declaration.kind === name)!;
    if (!known.has(key)) {
      const look = await view.look(kind, view.find(kind, { namespace, name: instance })!, new AbortController().signal);
      known.set(key, new Set(typeof look === 'string' ? [] : look.reads.map((one) => one.name)));
    }
    const { volumes = [], containers } = (pod as unknown as Pod).spec;
    const mounted = volumes.flatMap(({ secret }) => secret?.secretName ?? []);
    const inEnv = containers.flatMap(({ env = [] }) => env.flatMap((one) => one.valueFrom?.secretKeyRef?.name ?? []));
    const names = [...mounted, ...inEnv];
    read += names.length;
    expect({ pod: pod.metadata.name, unknown: names.filter((one) => known.get(key)?.has(one) !== true) }).toEqual({
      pod: pod.metadata.name,
      unknown: [],
    });
  }
  expect(read).toBeGreaterThan(20);
  operator.kill();
  cloud.world.stop();
});

it('the spec of a resource is read once, whoever asks for it', () => {
  const reads = vi.spyOn(memcached.declaration.spec, 'safeParse');
  const cr = {
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'Memcached',
    metadata: { name: 'a' },
    spec: { replicas: 0 },
  };
  expect(parse(memcached, { ...cr, status: {} })).toMatchObject(parse(memcached, cr) as object);
  expect(reads).toHaveBeenCalledTimes(1);
});
