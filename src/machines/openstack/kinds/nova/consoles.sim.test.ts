import { expect, it } from 'vitest';
import { endpointsWithConsoles } from '../../../../../test/support/console-endpoints.ts';
import { createReadyCluster, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';

it('the console proxy runs only while consoles are enabled', async () => {
  const spec = (consoles: boolean) => ({
    ovnNetwork: {},
    nova: { virtType: 'fake', replicas: 2 },
    endpoints: { public: { ...endpointsWithConsoles.public, consoles } },
  });
  const cloud = await createReadyCluster([['OpenStackControlPlane', 'cloud', spec(false)]]);
  const proxyObjects = () =>
    [
      cloud.get(Builtin.Deployment, 'cloud-nova-novncproxy'),
      cloud.get(Builtin.PodDisruptionBudget, 'cloud-nova-novncproxy'),
    ].filter(Boolean);
  expect(proxyObjects()).toEqual([]);

  await cloud.start();
  for (const [consoles, count] of [
    [true, 2],
    [false, 0],
  ] as const) {
    await cloud.apply('OpenStackControlPlane', 'cloud', spec(consoles));
    const isDone = () => proxyObjects().length === count && isReady(cloud.cr('OpenStackControlPlane', 'cloud'));
    expect(await cloud.clock.advanceUntil(isDone, 600_000)).toBe(true);
  }
  cloud.stop();
});
