import { expect, it, onTestFinished } from 'vitest';
import {
  createReadyCluster,
  isReady,
  minimalControlPlane,
  namespace,
  withClientOverrides,
} from '../../../test/support/test-cluster.ts';
import { sleep } from '../../kube/clock.ts';
import { listRuns, type Run } from '../../machines/engine/status/run.ts';
import { kinds } from '../../machines/index.ts';

async function createCloud() {
  const cloud = await createReadyCluster([minimalControlPlane], { delays: 'realistic' });
  onTestFinished(cloud.stop);
  const controlPlane = () => cloud.cr('OpenStackControlPlane', 'cloud')!;
  const placement = () => cloud.cr('Placement', 'cloud-placement')!;
  const editAs = (manager: string, spec: object) =>
    cloud.world
      .client({ manager })
      .mergePatch(cloud.typeOf('OpenStackControlPlane'), { namespace, name: 'cloud' }, { spec });
  const settle = async () => {
    await cloud.clock.advance(1000);
    await cloud.waitFor(() => isReady(controlPlane()) && controlPlane().status?.run?.endTime !== undefined);
  };
  return { ...cloud, controlPlane, placement, editAs, settle };
}

const listEdits = (runs: readonly Run[]) => runs.flatMap(({ changes }) => changes);

it.each(['the next edit', 'a crash of the operator'])(
  'records each revision that reaches a child, although %s prevents the status write',
  async (obstacle) => {
    const { world, clock, start, controlPlane, placement, editAs, settle } = await createCloud();
    const real = world.client({ manager: 'openstack-operator' });
    /** The manager of each revision that has reached the child, by its ID. */
    const applied = new Map<string, string>();
    let [count, hasCrashed] = [0, false];
    const edit = () => editAs(`editor-${++count}`, { placement: { podLabels: { count: `n${count}` } } });
    const client = withClientOverrides(real, {
      apply: async (type, object, options) => {
        const result = await real.apply(type, object, options);
        const id = object.metadata.annotations?.['openstack.k8s.io/change'];
        if (type.kind !== 'Placement' || options?.dryRun === true || id === undefined || applied.has(id)) return result;
        applied.set(id, `editor-${count}`);
        hasCrashed = obstacle === 'a crash of the operator';
        if (hasCrashed) operator.kill();
        if (count < 5) await edit();
        return result;
      },
    });
    let operator = await start({ client });
    await clock.advance(60_000);
    await edit();
    for (let second = 0; second < 600 && applied.size < 5; second++) {
      await clock.advance(1000);
      if (hasCrashed) [operator, hasCrashed] = [await start({ client }), false];
    }
    await settle();

    const runs = listRuns(controlPlane()).slice(1);
    expect(applied.size).toBe(5);
    expect(listEdits(runs).map(({ id, manager }) => [id, manager])).toEqual([...applied]);
    expect(runs.map(({ outcome }) => outcome)).toEqual([...Array(4).fill('Superseded'), 'Completed']);
    const origins = listEdits(listRuns(placement())).map(({ origin }) => origin);
    expect(origins).not.toEqual([]);
    expect([...applied.keys()]).toEqual(expect.arrayContaining(origins));
  },
);

it('starts each run no later than its first transition, although the requests of a reconcile take time', async () => {
  const { world, clock, start, editAs, settle } = await createCloud();
  const real = world.client({ manager: 'openstack-operator' });
  const apply: typeof real.apply = async (...request) => {
    await sleep(clock, 200);
    return real.apply(...request);
  };
  await start({ client: withClientOverrides(real, { apply }) });
  await editAs('kubectl', { heat: {}, placement: { replicas: 2 } });
  await settle();
  const runs = kinds.flatMap(({ type }) => world.api.store.list(type)).flatMap((cr) => listRuns(cr));
  expect(runs.filter(({ startTime, transitions }) => transitions.some(({ at }) => at < startTime))).toEqual([]);
});

it('names the manager of a removal that came in one write with another edit, also after a restart', async () => {
  const { clock, start, controlPlane, editAs, settle } = await createCloud();
  const operator = await start();
  await editAs('flux', { placement: { podLabels: { team: 'a' } }, keystone: { replicas: 1 } });
  await settle();
  operator.kill();
  await editAs('kubectl-patch', { placement: { podLabels: null }, keystone: { replicas: 2 } });
  await clock.advance(60_000);
  await start();
  await settle();
  expect(controlPlane().status?.run?.changes).toMatchObject([
    { manager: 'kubectl-patch', fields: [{ path: 'spec.keystone.replicas' }, { action: 'removed' }] },
  ]);
});
