import { expect, it } from 'vitest';
import { startHeldWorkflow } from '../../../test/support/held-workflow.ts';
import { conditionOf, keystoneStack } from '../../../test/support/test-cluster.ts';

const start = () => startHeldWorkflow(keystoneStack, ['Keystone', 'keystone', 'PasswordRotation']);
const rotatedObjects = [
  'Deployment/keystone-api',
  'Job/keystone-db-create',
  'Secret/keystone-config',
  'Secret/keystone-db-password',
];

it('changes nothing while the service is unhealthy, and then replaces the password and the Pods', async () => {
  const { cloud, annotate, holdIn, finish } = await start();
  const repair = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('keystone-api-'), {
    neverReady: true,
  });
  await cloud.clock.advance(60_000);
  await annotate('rotate', 'db-password=1');
  expect(await holdIn('Pending')).toEqual([]);
  expect(conditionOf(cloud.cr('Keystone', 'keystone'), 'RotationPending')?.reason).toBe('RolloutBlocked');

  repair();
  expect(await holdIn('RestartingPods', /^keystone-api-/)).toEqual(rotatedObjects);
  expect(conditionOf(cloud.cr('Keystone', 'keystone'), 'RotationPending')).toBeUndefined();
  await finish();
});

it('does not attribute a later failure to a finished rotation', async () => {
  const { cloud, annotate, holdIn, finish } = await start();
  await annotate('rotate', 'db-password=1');
  await holdIn('RestartingPods', /^keystone-api-/);
  await finish();
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('keystone-api-'), { neverReady: true });
  expect(await holdIn('Idle')).toEqual([]);
  expect(conditionOf(cloud.cr('Keystone', 'keystone'), 'Ready')?.status).toBe('False');
});
