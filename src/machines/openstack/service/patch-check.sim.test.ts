import { expect, it, onTestFinished } from 'vitest';
import { startComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { conditionOf, isReady } from '../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { patchesConditionType } from './patch-check.ts';
import { failWith, passWith } from '../../../tools/sandbox/nodes/behavior.ts';

const repository = 'quay.io/openstack.kolla';
const checksPatch = (name: string) => (pod: KubeObject) =>
  pod.metadata.name.includes('-image-check-') && JSON.stringify(pod['spec']).includes(String.raw`\"${name}\"`);

async function startCloud() {
  const cloud = await startComputeCluster({ release: '2026.1' });
  onTestFinished(cloud.stop);
  const { change, waitFor, controlPlane, get } = cloud;
  return {
    ...cloud,
    imageOf: (name: string) => get(Builtin.Deployment, name)?.spec?.template.spec?.containers[0]?.image,
    condition: () => conditionOf(controlPlane(), patchesConditionType),
    rollOut: async (spec: object) => {
      await change(spec);
      await waitFor(() => isReady(controlPlane()));
    },
  };
}

it('holds an image that does not match a required patch, until the patch is disabled', async () => {
  const { world, change, waitFor, controlPlane, clock, get, imageOf, rollOut, condition, cr, patch } =
    await startCloud();
  const uidOf = (job: string) => get(Builtin.Job, `c-nova-${job}`)?.metadata.uid;
  const before = [imageOf('c-nova-api'), uidOf('db-sync')];
  const message = 'does not match the runtime patch nova-heartbeat (LookupError)';
  world.overridePodBehavior(checksPatch('nova-heartbeat'), failWith('badImage', { outcome: 'rejected', message }));
  const image = `${repository}/nova-api:2026.1-rebuilt`;
  await change({ nova: { image } });
  await waitFor(() => conditionOf(controlPlane(), 'Stalled')?.message.includes(message) === true);
  const check = uidOf('image-check');
  const { initContainers = [], containers = [] } = get(Builtin.Job, 'c-nova-image-check')?.spec?.template.spec ?? {};
  const checking = [...initContainers, ...containers].filter(({ command }) =>
    command?.join().includes('nova-heartbeat'),
  );
  expect(checking.map((container) => container.image)).toEqual([`${repository}/nova-compute:2026.1-rebuilt`]);
  await clock.advance(900_000);
  expect([imageOf('c-nova-api'), uidOf('db-sync'), uidOf('image-check')]).toEqual([...before, check]);
  expect(conditionOf(cr('Nova', 'c-nova'), 'Stalled')?.reason).toBe('ChangeHeld');
  expect(conditionOf(controlPlane(), 'Available')?.status).toBe('True');

  await patch('Nova', 'c-nova', { metadata: { annotations: { 'openstack.k8s.io/retry': '1' } } });
  await waitFor(() => ![check, undefined].includes(uidOf('image-check')));
  await clock.advance(120_000);
  expect([imageOf('c-nova-api'), conditionOf(cr('Nova', 'c-nova'), 'Stalled')?.reason]).toEqual([
    before[0],
    'ChangeHeld',
  ]);

  await rollOut({ nova: { disabledPatches: ['nova-heartbeat'] } });
  expect(imageOf('c-nova-api')).toBe(image);
  expect(condition()).toMatchObject({ reason: 'PatchesDisabled', message: expect.stringContaining('nova-heartbeat') });
});

it('rolls out an image that does not match an optional patch, and lists the patch while that image runs', async () => {
  const { world, rollOut, condition, get, withOperatorStopped, clock } = await startCloud();
  expect(condition()).toBeUndefined();
  const reset = world.overridePodBehavior(checksPatch('rpc-requeue'), passWith({ skipped: ['rpc-requeue'] }));
  await rollOut({ placement: { image: `${repository}/placement-api:2026.1-rebuilt` } });
  await withOperatorStopped(() => clock.advance(1000));
  await clock.advance(60_000);
  expect(get(Builtin.Job, 'c-placement-image-check')).toBeUndefined();
  expect(condition()).toMatchObject({
    status: 'False',
    reason: 'PatchesSkipped',
    message: expect.stringMatching(/c-placement.*rpc-requeue/),
  });
  reset();
  await rollOut({ placement: { image: null } });
  expect(condition()).toBeUndefined();
});

it('checks a patch that depends on the spec only if the service loads it', async () => {
  const { world, rollOut, change, waitFor, cr } = await startCloud();
  const message = 'does not match the runtime patch keystone-totp (LookupError)';
  world.overridePodBehavior(checksPatch('keystone-totp'), failWith('badImage', { outcome: 'rejected', message }));
  await rollOut({ keystone: { image: `${repository}/keystone:2026.1-a` } });
  await change({ keystone: { image: `${repository}/keystone:2026.1-b`, totpEnabled: true } });
  await waitFor(() => conditionOf(cr('Keystone', 'c-keystone'), 'Stalled')?.reason === 'ChangeHeld');
});
