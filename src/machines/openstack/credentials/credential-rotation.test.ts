import { expect, it } from 'vitest';
import { startHeldWorkflow } from '../../../../test/support/held-workflow.ts';
import { keystoneStack } from '../../../../test/support/test-cluster.ts';

async function start() {
  const held = await startHeldWorkflow(
    [...keystoneStack, ['Placement', 'placement', { leastPrivilege: true }]],
    ['Placement', 'placement', 'CredentialRotation'],
  );
  /** Makes Memcached unready, and returns a function that repairs it. */
  const breakMemcached = async () => {
    const { world, clock } = held.cloud;
    const repair = world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('memcached'), {
      neverReady: true,
    });
    await clock.advance(60_000);
    return repair;
  };
  return { ...held, breakMemcached };
}

it('changes the Secret, grants the credential, replaces the Pods and revokes, each in its own state', async () => {
  const { annotate, holdIn, finish, breakMemcached } = await start();
  const repair = await breakMemcached();
  await annotate('rotate', 'app-credential=1');
  expect(await holdIn('Pending', /^placement-/)).toEqual([]);
  repair();
  expect(await holdIn('Granting', /^placement-/)).toEqual([
    'Job/placement-app-credential-grant',
    'Secret/placement-app-credential',
    'Secret/placement-config',
  ]);
  expect(await holdIn('ReplacingPods')).toEqual(['Deployment/placement-api']);
  expect(await holdIn('Revoking')).toEqual(['Job/placement-app-credential-revoke']);
  await finish();
});

it('keeps the workloads waiting for the grant while a second request is blocked', async () => {
  const { annotate, holdIn, finish, breakMemcached } = await start();
  await annotate('rotate', 'app-credential=1');
  await holdIn('Granting');
  const repair = await breakMemcached();
  await annotate('rotate', 'app-credential=2');
  expect(await holdIn('Granting', /-grant-/)).toEqual([]);
  repair();
  await finish();
});
