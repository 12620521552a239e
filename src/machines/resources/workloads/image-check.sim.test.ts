import { expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { pinToNode, startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';

/** Starts an upgrade in which one image cannot be pulled, and records the Pods that the component creates. */
async function holdUpgrade(component: string, image: string) {
  const specFor = (release: string) =>
    component === 'ovn' ? { ovnNetwork: { ...pinToNode('control'), release } } : { release };
  const cloud = await startComputeCluster(specFor('2025.1'));
  onTestFinished(cloud.stop);
  const { world, controlPlane, waitFor } = cloud;
  if (component === 'cinder') {
    await createCephKeySecrets(cloud.admin, namespace);
    await cloud.change({ ceph: testCeph, cinder: {} });
    await waitFor(() => isReady(cloud.cr('Cinder', 'c-cinder')) && isReady(controlPlane()));
  }
  const publishImage = world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes(`/${image}:2026.1`), {
    imageMissing: true,
  });
  const created: unknown[] = [];
  world.api.store.subscribe(Builtin.Pod, ({ type, object: { metadata } }) => {
    if (type === 'ADDED' && metadata.name.startsWith(`c-${component}-`))
      created.push(metadata.ownerReferences?.[0]?.name);
  });
  await cloud.change(specFor('2026.1'));
  await waitFor(() => conditionOf(controlPlane(), 'Ready')?.message.includes('skip-checks=image') === true);
  await cloud.withOperatorStopped(() => cloud.clock.advance(1000));
  await cloud.clock.advance(120_000);
  return { ...cloud, created, publishImage, untilReady: () => waitFor(() => isReady(controlPlane())) };
}

it.each([
  ['ovn', 'openvswitch-vswitchd'],
  ['neutron', 'neutron-metadata-agent'],
  ['cinder', 'cinder-volume'],
])('holds the upgrade of %s until %s can be pulled', async (component, image) => {
  const { created, publishImage, untilReady, get } = await holdUpgrade(component, image);
  const job = `c-${component}-image-check`;
  expect(created).toEqual([job]);
  publishImage();
  await untilReady();
  expect(created.filter((name) => name === job)).toEqual([job]);
  expect(get(Builtin.Job, job)).toBeUndefined();
});

it('can roll back the cloud if an image of the compute nodes cannot be pulled', async () => {
  const { created, change, untilReady } = await holdUpgrade('nova', 'nova-compute');
  await change({ release: '2025.1' });
  await untilReady();
  // A drain guard only sleeps, and keeps its old Pods until the new ones are ready.
  expect(created.filter((name) => !String(name).includes('drain-guard'))).toEqual(['c-nova-image-check']);
});
