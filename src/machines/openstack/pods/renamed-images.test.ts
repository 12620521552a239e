// @module-tag slow
import { expect, it, onTestFinished } from 'vitest';
import { startKeystoneStack } from '../../../../test/support/keystone-stack.ts';
import { isReady } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { podTemplateImages } from '../../engine/images.ts';

const kolla = (image: string): string => `quay.io/openstack.kolla/${image}`;
const formerImage = kolla('keystone:2026.2-ubuntu-noble');

/** Starts a Ready Keystone and Placement. From then on, the registry lacks the images that match `missing`. */
async function startCloud(spec: object, missing: RegExp) {
  const stack = await startKeystoneStack({ Keystone: spec }, undefined, undefined, [['Placement', 'placement']]);
  onTestFinished(stack.end);
  const { world, patch, waitFor, cr, get } = stack.cluster;
  const isSettled = (kind: string, name: string): boolean =>
    isReady(cr(kind, name)) && cr(kind, name)?.status?.observedGeneration === cr(kind, name)?.metadata.generation;
  world.overridePodBehavior((pod) => missing.test(JSON.stringify(pod['spec'])), { imageMissing: true });
  return {
    ...stack,
    change: async (change: object) => {
      await patch('Keystone', 'keystone', { spec: change });
      await waitFor(() => isSettled('Keystone', 'keystone'));
    },
    apiImages: () => podTemplateImages(get(Builtin.Deployment, 'keystone-api')),
    /** Deploys a service, and returns the images of the Job that registers it in Keystone. */
    register: async () => {
      await stack.cluster.apply('Glance', 'glance');
      await waitFor(() => isSettled('Glance', 'glance'));
      return podTemplateImages(get(Builtin.Job, 'glance-endpoint-create'));
    },
  };
}

it('upgrades to keystone-api in 2026.2, and rolls back to keystone without a migration', async () => {
  const { change, apiImages, register, createdJobs } = await startCloud(
    { release: '2026.1' },
    /\/keystone:2026\.2|\/keystone-api:2026\.1/,
  );
  await change({ release: '2026.2' });
  const renamed = kolla('keystone-api:2026.2-ubuntu-noble');
  expect([apiImages(), await register()]).toEqual([[renamed], [renamed]]);
  await change({ release: '2026.1' });
  expect(apiImages()).toEqual([kolla('keystone:2026.1-ubuntu-noble')]);
  await change({ release: '2026.2' });
  expect(apiImages()).toEqual([renamed]);
  expect(createdJobs.filter((name) => name === 'keystone-db-sync')).toHaveLength(1);
});

it('keeps the former image of a running 2026.2 cloud until its tag changes, without a new Job or Pod', async () => {
  // Without `image`, this is the state that version 0.3.0 leaves. Its mirror has only the former name.
  const cloud = await startCloud({ release: '2026.2', image: formerImage }, /\/keystone-api:2026\.2-ubuntu-noble"/);
  const { change, apiImages, register, createdJobs, pods } = cloud;
  const before = pods();
  await change({ image: null });
  expect([createdJobs, pods()]).toEqual([[], before]);
  expect(await register()).toEqual([formerImage]);

  await change({ release: '2026.1' });
  await change({ release: '2026.2' });
  expect(apiImages()).toEqual([formerImage]);
  expect(createdJobs).not.toContain('keystone-db-sync');

  await change({ imagePins: [{ release: '2026.2', tag: '2026.2-rebuilt' }] });
  expect(apiImages()).toEqual([kolla('keystone-api:2026.2-rebuilt')]);
});
