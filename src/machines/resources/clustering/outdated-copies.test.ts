// @module-tag slow
import { describe, expect, it, onTestFinished } from 'vitest';
import { clusteredSpecByKind } from '../../../../test/support/clustered-specs.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../openstack/operator.ts';

const minute = 60_000;

/** Starts the operator on a Ready cluster of three members, named `c`. */
async function start(kind = 'MariaDB', statefulSet = 'c') {
  const cluster = await createReadyCluster([[kind, 'c', { ...clusteredSpecByKind[kind]!(3), spread: 'Preferred' }]]);
  onTestFinished(cluster.stop);
  const { admin, clock, world } = cluster;
  let operator = await cluster.start();
  const cr = () => cluster.cr(kind, 'c');
  const patch = async (change: object): Promise<void> => {
    await admin.mergePatch(cluster.typeOf(kind), { namespace, name: 'c' }, change);
    await clock.advance(5 * minute);
  };
  const names = (ordinals: number[]) => ordinals.map((ordinal) => `${statefulSet}-${ordinal}`);
  /** Makes the members unready until the returned function is called. */
  const stop = (...ordinals: number[]) =>
    world.overridePodBehavior(({ metadata }) => names(ordinals).includes(metadata.name), { neverReady: true });
  const deleteClaims = async (...ordinals: number[]): Promise<void> => {
    for (const name of names(ordinals))
      await admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: `data-${name}` });
  };
  return {
    cluster,
    cr,
    patch,
    stop,
    deleteClaims,
    advance: (minutes: number) => clock.advance(minutes * minute),
    dataID: () => String(cr()?.status?.dataID),
    /** Replaces the volumes while no member is ready, and then lets the members start. */
    loseVolumes: async (ordinals: number[], resumeAbsent?: () => void): Promise<void> => {
      const resume = stop(0, 1, 2);
      await deleteClaims(...ordinals);
      for (const name of names(ordinals)) await admin.delete(Builtin.Pod, { namespace, name });
      await clock.advance(minute);
      resumeAbsent?.();
      resume();
      await clock.advance(5 * minute);
    },
    withoutOperator: async (action: () => Promise<unknown>): Promise<void> => {
      operator.kill();
      await action();
      operator = await cluster.start();
      await clock.advance(10_000);
    },
  };
}

type Fixture = Awaited<ReturnType<typeof start>>;

function expectNoService({ cluster, cr }: Fixture): void {
  expect(cr()?.status?.cause).toMatchObject({ reason: 'DataReplaced', needs: 'UserAction' });
  expect(conditionOf(cr(), 'Available')).toMatchObject({ status: 'False', reason: 'DataReplaced' });
  const pods = cluster.world.api.store.list(Builtin.Pod, namespace);
  expect(pods.map(({ metadata }) => metadata.name).toSorted()).toEqual(['c-0', 'c-1', 'c-2']);
}

describe('A Galera cluster that has only outdated data', () => {
  it.each([
    { outdated: 2, lost: [0, 1] },
    { outdated: 0, lost: [1, 2] },
  ])('serves no client until the data of member $outdated is accepted', async ({ outdated, lost }) => {
    const galera = await start();
    const { cluster, cr, dataID } = galera;
    const original = dataID();
    const resume = galera.stop(outdated);
    await galera.advance(5);
    expect(cluster.readSecret('c-members', 'outdated')).toBe(`c-${outdated}`);
    await galera.loseVolumes(lost, resume);
    expectNoService(galera);
    expect(cluster.readSecret('c-members', 'outdated')).toBe('');
    const replaced = dataID();
    expect(replaced).not.toBe(original);
    expect(conditionOf(cr(), 'Stalled')?.message).toContain(`"${replaced}=restored"`);

    await galera.patch({ metadata: { annotations: { [Annotation.acceptData]: `${replaced}=restored` } } });
    expect([isReady(cr()), conditionOf(cr(), 'Available')?.status, dataID()]).toEqual([true, 'True', replaced]);
  });

  it('serves no client after the other members have copied that data and its volume is lost too', async () => {
    const galera = await start();
    const resume = galera.stop(2);
    await galera.advance(5);
    await galera.loseVolumes([0, 1], resume);
    await galera.loseVolumes([2]);
    expectNoService(galera);
  });

  it('is detected if the last member served alone, and the others left while the operator was down', async () => {
    const galera = await start();
    const resume = galera.stop(0, 1);
    await galera.withoutOperator(() => galera.advance(5));
    await galera.loseVolumes([2], resume);
    expectNoService(galera);
  });

  it('is announced while the PVCs of the current members are being deleted', async () => {
    const galera = await start();
    galera.stop(2);
    await galera.advance(5);
    await galera.deleteClaims(0, 1);
    await galera.advance(1);
    expect(conditionOf(galera.cr(), 'Stalled')?.reason).toBe('VolumeTerminating');
  });
});

it.each<[string, (galera: Fixture) => Promise<(() => void) | void>]>([
  ['a rolling restart', ({ patch }) => patch({ spec: { priorityClassName: 'data' } })],
  [
    'a full stop',
    async ({ patch }) => {
      await patch({ spec: { replicas: 0 } });
      await patch({ spec: { replicas: 3 } });
    },
  ],
  [
    'a failure of all members within a minute',
    async ({ stop, advance }) => {
      const resumeFirst = stop(1, 2);
      await advance(1);
      const resumeLast = stop(0);
      await advance(60);
      return () => [resumeFirst, resumeLast].forEach((resume) => resume());
    },
  ],
  [
    'a long absence from which the member has returned',
    async ({ stop, advance }) => {
      const resume = stop(2);
      await advance(5);
      resume();
      await advance(1);
    },
  ],
  [
    'a short absence that ended while the operator was down',
    async ({ stop, advance, withoutOperator }) => {
      const resume = stop(2);
      await advance(1);
      await withoutOperator(async () => {
        resume();
        await advance(60);
      });
    },
  ],
])('Galera restarts from one member without a confirmation after %s', async (_, prepare) => {
  const galera = await start();
  const original = galera.dataID();
  const resume = await prepare(galera);
  await galera.loseVolumes([0, 1], resume ?? undefined);
  expect([isReady(galera.cr()), galera.dataID()]).toEqual([true, original]);
});

it('Galera needs no confirmation if a stopped cluster loses one of its two current volumes', async () => {
  const galera = await start();
  const original = galera.dataID();
  const resume = galera.stop(2);
  await galera.advance(5);
  await galera.patch({ spec: { replicas: 0 } });
  await galera.deleteClaims(0);
  resume();
  await galera.patch({ spec: { replicas: 3 } });
  expect([isReady(galera.cr()), galera.dataID()]).toEqual([true, original]);
  expect(galera.cluster.readSecret('c-members', 'outdated')).toBe('');
});

it('OVN reports a new data ID if only an outdated northbound volume remains, so that Neutron repopulates it', async () => {
  const ovn = await start('OVNNetwork', 'c-nb-db');
  const original = ovn.dataID();
  const resume = ovn.stop(0);
  await ovn.advance(5);
  await ovn.loseVolumes([1, 2], resume);
  expect(ovn.dataID()).not.toBe(original);
  expect(isReady(ovn.cr())).toBe(true);
});
