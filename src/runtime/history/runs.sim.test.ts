import { describe, expect, it, onTestFinished } from 'vitest';
import { createReadyCluster, isReady, keystoneStack, namespace } from '../../../test/support/test-cluster.ts';
import { startCloud } from '../../../test/support/backup-cloud.ts';
import { Builtin } from '../../kube/object.ts';
import { Annotation } from '../../machines/openstack/operator.ts';
import { getTransitionHistory, isIncident, listRuns } from '../../machines/engine/status/run.ts';

async function startPlacement() {
  const cloud = await createReadyCluster([...keystoneStack, ['Placement', 'placement', { release: '2025.2' }]], {
    delays: 'realistic',
  });
  let operator = await cloud.start();
  onTestFinished(cloud.stop);
  const placement = () => cloud.cr('Placement', 'placement');
  const runs = () =>
    listRuns(placement()!)
      .filter((run) => !isIncident(run))
      .slice(1);
  const incidents = () => listRuns(placement()!).filter(isIncident);
  const outcomes = () => runs().map(({ type, outcome }) => `${type} ${outcome}`);
  const patch = (body: object) => cloud.patch('Placement', 'placement', body);
  return {
    ...cloud,
    runs,
    incidents,
    outcomes,
    restartAround: async (work: () => Promise<unknown>) => {
      operator.kill();
      await work();
      operator = await cloud.start();
    },
    patch,
    fail: (names: RegExp, behavior: object) =>
      cloud.world.overridePodBehavior(({ metadata }) => names.test(metadata.name), behavior),
    setRelease: (release: string) => patch({ spec: { release } }),
    awaitState: (state: string) => cloud.clock.advanceUntil(() => placement()?.status?.workflows?.[0]?.state === state),
    awaitOutcome: async (outcome: string) =>
      expect(await cloud.clock.advanceUntil(() => placement()?.status?.run?.outcome === outcome, 3_600_000)).toBe(true),
    settle: async () => {
      await cloud.clock.advance(1000);
      await cloud.clock.advanceUntil(() => isReady(placement()) && placement()?.status?.workflows === undefined);
    },
  };
}

describe('the history', () => {
  it('keeps writing the status if the annotation with the change ID exceeds the limit of its field', async () => {
    const { patch, settle, outcomes } = await startPlacement();
    await patch({ metadata: { annotations: { [Annotation.change]: 'a'.repeat(2000) } }, spec: { replicas: 2 } });
    await settle();
    expect(outcomes()).toEqual(['Change Completed']);
  });

  it('lists a refused request, an upgrade and a rollback', async () => {
    const { outcomes, setRelease, settle, awaitOutcome, world } = await startPlacement();
    await setRelease('2026.2');
    await awaitOutcome('Refused');
    for (const release of ['2025.2', '2026.1', '2025.2']) {
      await setRelease(release);
      await settle();
    }
    expect(outcomes()).toEqual(['Upgrade Refused', 'Upgrade Completed', 'Upgrade RolledBack']);
    expect(world.api.store.list(Builtin.Event).find(({ reason }) => reason === 'UpgradeCompleted')?.['note']).toBe(
      'Upgraded from 2025.2 to 2026.1. kubectl changed spec.release (2025.2 → 2026.1)',
    );
  });

  it.each(['2025.1', '2026.2'])('lists only the refusal if a control plane is set to %s and back', async (release) => {
    const { controlPlane, patch, until, clock } = await startCloud();
    await patch('OpenStackControlPlane', 'c', { spec: { release } });
    await clock.advance(300_000);
    await patch('OpenStackControlPlane', 'c', { spec: { release: '2025.2' } });
    await until(() => isReady(controlPlane()) && controlPlane()?.status?.workflows === undefined);
    expect(listRuns(controlPlane()!).slice(1)).toMatchObject([{ type: 'Upgrade', outcome: 'Refused' }]);
    expect(JSON.stringify(getTransitionHistory(controlPlane()!))).not.toMatch(/and Ready|PointOfNoReturn|Horizon/);
  });

  it('reports an upgrade that is withdrawn during its migration as failed and rolled back', async () => {
    const { runs, outcomes, setRelease, settle, awaitOutcome, fail, clock } = await startPlacement();
    const repair = fail(/placement-db-sync/, { exitCode: 1 });
    await setRelease('2026.1');
    await awaitOutcome('Blocked');
    await clock.advanceUntil(() => runs()[0]?.failedAttempts === 2, 600_000);
    await setRelease('2025.2');
    repair();
    await settle();
    expect(outcomes()).toEqual(['Upgrade RolledBack']);
    expect(runs()[0]?.failedAttempts).toBe(2);
  });

  it('reports a failed rollout once, and its completion after a repair', async () => {
    const { outcomes, setRelease, settle, awaitOutcome, fail, clock } = await startPlacement();
    // A Pod that becomes ready before it crashes can complete the rollout.
    const repair = fail(/placement-api/, { crash: true, neverReady: true });
    await setRelease('2026.1');
    await awaitOutcome('Blocked');
    await clock.advance(600_000);
    repair();
    await settle();
    expect(outcomes()).toEqual(['Upgrade Completed']);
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
    expect(outcomes()).toEqual(['Rotation RolledBack']);
  });

  it('reports an upgrade as rolled back if the revert has another edit, and counts its failures once', async () => {
    const { runs, outcomes, setRelease, patch, settle, fail, clock } = await startPlacement();
    const repair = fail(/placement-db-sync/, { exitCode: 1 });
    await setRelease('2026.1');
    await clock.advanceUntil(() => runs()[0]?.failedAttempts === 2, 600_000);
    await patch({ spec: { release: '2025.2', replicas: 2 } });
    repair();
    await settle();
    await setRelease('2026.1');
    await settle();
    expect(outcomes()).toEqual(['Upgrade RolledBack', 'Upgrade Completed']);
    expect(runs().map(({ failedAttempts }) => failedAttempts)).toEqual([2, 0]);
  });

  it.each([
    ['Placement', ['Change Completed', 'Change Completed']],
    ['Keystone', ['Wait Completed', 'Wait Completed']],
  ])('records scaling %s to zero and back as %j', async (kind, expected) => {
    const { outcomes, incidents, admin, typeOf, clock } = await startPlacement();
    for (const replicas of [0, 1]) {
      await admin.mergePatch(typeOf(kind), { namespace, name: kind.toLowerCase() }, { spec: { replicas } });
      await clock.advance(60_000);
    }
    expect(outcomes()).toEqual(expected);
    const origin = `${kind}/${kind.toLowerCase()}#2`;
    expect(incidents()).toMatchObject([{ outcome: 'Recovered', disruptions: [{ isPlanned: true, origin }] }]);
  });

  it.each([
    [null, ['Change Completed']],
    ['db-password=2', ['Rotation Completed']],
  ])('keeps an outage during which the rotate annotation becomes %s', async (value, expected) => {
    const { outcomes, incidents, patch, settle, world, clock } = await startPlacement();
    await patch({ metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
    await settle();
    world.faults.inject('pod-crash:placement-api');
    await clock.advance(60_000);
    await patch({ metadata: { annotations: { [Annotation.rotate]: value } } });
    world.faults.clear();
    await settle();
    expect(outcomes().slice(1)).toEqual(expected);
    expect(incidents()).toMatchObject([{ outcome: 'Recovered' }]);
  });

  it('completes a rotation during which the spec is edited and reverted', async () => {
    const { runs, patch, settle, clock } = await startPlacement();
    await patch({ metadata: { annotations: { [Annotation.rotate]: 'db-password=1' } } });
    for (const replicas of [2, 1]) {
      await clock.advance(500);
      await patch({ spec: { replicas } });
    }
    await settle();
    expect(runs()).toMatchObject([{ outcome: 'Completed', message: 'Rotated db-password' }]);
  });

  it('does not blame a refused edit for later downtime', async () => {
    const { runs, incidents, setRelease, awaitOutcome, world, clock } = await startPlacement();
    await setRelease('2026.2');
    await awaitOutcome('Refused');
    world.faults.inject('pod-crash:placement-api');
    await clock.advance(60_000);
    expect([runs()[0]?.disruptions, incidents()[0]?.origin]).toEqual([[], undefined]);
    expect(incidents()).toMatchObject([{ disruptions: [{ cause: { reason: 'CrashLoopBackOff' } }] }]);
  });

  it('does not attribute the removal of a field to the previous writer', async () => {
    const { runs, patch, settle, world, typeOf, clock } = await startPlacement();
    await patch({ spec: { podLabels: { team: 'a' } } });
    await clock.advance(60_000);
    await world
      .client({ manager: 'flux' })
      .mergePatch(typeOf('Placement'), { namespace, name: 'placement' }, { spec: { replicas: 2 } });
    await clock.advance(500);
    await patch({ spec: { podLabels: null } });
    await settle();
    expect(runs().flatMap(({ changes }) => changes.map(({ manager }) => manager))).toEqual([
      'kubectl',
      'flux',
      undefined,
    ]);
  });

  it('attributes edits to their field managers after a restart, and shows no free text', async () => {
    const { runs, restartAround, settle, world, typeOf, clock } = await startPlacement();
    const edits = { flux: { replicas: 2 }, 'kubectl-edit': { podAnnotations: { note: 'confidential' } } };
    await restartAround(async () => {
      for (const [manager, spec] of Object.entries(edits)) {
        await clock.advance(60_000);
        await world.client({ manager }).mergePatch(typeOf('Placement'), { namespace, name: 'placement' }, { spec });
      }
      await clock.advance(60_000);
    });
    await settle();
    expect(runs().flatMap(({ changes }) => changes)).toMatchObject([
      { manager: 'flux', fields: [{ path: 'spec.replicas', from: '1', to: '2' }] },
      { manager: 'kubectl-edit', fields: [{ path: 'spec.podAnnotations', action: 'added' }] },
    ]);
    expect(JSON.stringify(runs())).not.toContain('confidential');
  });

  it('keeps the lost node as the cause of an outage whose Pod crashes afterwards', async () => {
    const { incidents, world, clock } = await startPlacement();
    const node = world.api.store.list(Builtin.Node)[0]?.metadata.name;
    world.faults.inject(`node-lost:${node}`);
    await clock.advance(120_000);
    world.faults.clear();
    world.faults.inject('pod-crash:placement-api');
    await clock.advance(120_000);
    expect(incidents()).toMatchObject([{ message: expect.stringContaining(`Node/${node}`) }]);
  });

  it('keeps 60 runs with their states across restarts', async () => {
    const { runs, restartAround, patch, settle } = await startPlacement();
    for (let count = 0; count < 60; count++) {
      const edit = () => patch({ spec: { podLabels: { count: `n${count}` } } });
      await (count % 20 === 0 ? restartAround(edit) : edit());
      await settle();
    }
    expect(runs().map(({ transitions }) => transitions.map(({ to }) => to).join())).toEqual(
      Array(60).fill('Progressing,Ready'),
    );
  });

  it('does not record a second deployment after the loss of the status', async () => {
    const { restartAround, settle, admin, typeOf, cr, clock } = await startPlacement();
    await clock.advance(60_000);
    await restartAround(() =>
      admin.replace(typeOf('Placement'), { ...cr('Placement', 'placement')!, status: {} }, { subresource: 'status' }),
    );
    await settle();
    expect(listRuns(cr('Placement', 'placement')!)).toMatchObject([{ type: 'Resync' }]);
  });
});
