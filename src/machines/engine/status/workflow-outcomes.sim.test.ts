import { describe, expect, it, onTestFinished } from 'vitest';
import { createReadyCluster, isReady, keystoneStack, namespace } from '../../../../test/support/test-cluster.ts';
import { startCloud } from '../../../../test/support/backup-cloud.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../openstack/operator.ts';

async function startPlacement() {
  const cloud = await createReadyCluster([...keystoneStack, ['Placement', 'placement', { release: '2025.2' }]], {
    delays: 'realistic',
  });
  const operator = await cloud.start();
  onTestFinished(() => {
    operator.kill();
    cloud.world.stop();
  });
  const placement = () => cloud.cr('Placement', 'placement');
  const outcomes = () => placement()?.status?.outcomes?.map(({ workflow, outcome }) => `${workflow} ${outcome}`) ?? [];
  const patch = (body: object) =>
    cloud.admin.mergePatch(cloud.typeOf('Placement'), { namespace, name: 'placement' }, body);
  return {
    ...cloud,
    outcomes,
    patch,
    fail: (names: RegExp, behavior: object) =>
      cloud.world.overridePodBehavior(({ metadata }) => names.test(metadata.name), behavior),
    setRelease: (release: string) => patch({ spec: { release } }),
    awaitState: (state: string) => cloud.clock.advanceUntil(() => placement()?.status?.workflows?.[0]?.state === state),
    awaitOutcomes: (count: number) => cloud.clock.advanceUntil(() => outcomes().length === count, 3_600_000),
    settle: async () => {
      await cloud.clock.advance(1000);
      await cloud.clock.advanceUntil(() => isReady(placement()) && placement()?.status?.workflows === undefined);
    },
  };
}

describe('status.outcomes', () => {
  it('omits the first deployment, and lists a refused request, an upgrade and a rollback', async () => {
    const { outcomes, setRelease, settle, awaitOutcomes, world } = await startPlacement();
    await setRelease('2026.2');
    await awaitOutcomes(1);
    for (const release of ['2025.2', '2026.1', '2025.2']) {
      await setRelease(release);
      await settle();
    }
    expect(outcomes()).toEqual(['Upgrade Refused', 'Upgrade Completed', 'Upgrade RolledBack']);
    expect(world.api.store.list(Builtin.Event).map(({ reason }) => reason)).toContain('UpgradeCompleted');
  });

  it.each(['2025.1', '2026.2'])('lists only the refusal if a control plane is set to %s and back', async (release) => {
    const { controlPlane, patch, until, clock } = await startCloud();
    await patch('OpenStackControlPlane', 'c', { spec: { release } });
    await clock.advance(300_000);
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2025.2' } });
    await until(() => isReady(controlPlane()) && controlPlane()?.status?.workflows === undefined);
    expect(controlPlane()?.status?.outcomes?.map(({ outcome }) => outcome)).toEqual(['Refused']);
  });

  it('reports an upgrade that is withdrawn during its migration as failed and rolled back', async () => {
    const { outcomes, setRelease, settle, awaitOutcomes, fail } = await startPlacement();
    const repair = fail(/placement-db-sync/, { exitCode: 1 });
    await setRelease('2026.1');
    await awaitOutcomes(1);
    await setRelease('2025.2');
    repair();
    await settle();
    expect(outcomes()).toEqual(['Upgrade Failed', 'Upgrade RolledBack']);
  });

  it('reports a failed rollout once, and its completion after a repair', async () => {
    const { outcomes, setRelease, settle, awaitOutcomes, fail, clock } = await startPlacement();
    const repair = fail(/placement-api/, { crash: true });
    await setRelease('2026.1');
    await awaitOutcomes(1);
    await clock.advance(600_000);
    repair();
    await settle();
    expect(outcomes()).toEqual(['Upgrade Failed', 'Upgrade Completed']);
  });

  it('does not report a withdrawn password rotation as completed', async () => {
    const { outcomes, patch, settle, awaitState, fail, clock } = await startPlacement();
    const repair = fail(/placement-api/, { neverReady: true });
    await clock.advance(60_000);
    await patch({ metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
    await awaitState('Pending');
    await patch({ metadata: { annotations: { [Annotation.rotate]: null } } });
    repair();
    await settle();
    expect(outcomes()).toEqual(['PasswordRotation RolledBack']);
  });
});
