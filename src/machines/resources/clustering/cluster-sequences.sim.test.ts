// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { ReplicationModel } from '../../../../test/support/replication-model.ts';
import { conditionOf, isReady, namespace, createTestCluster } from '../../../../test/support/test-cluster.ts';
import { clusteredSpecByKind } from '../../../../test/support/clustered-specs.ts';
import { byTier, firstSeed } from '../../../../test/support/tier.ts';
import { Builtin, type ResourceType } from '../../../kube/object.ts';
import { seededRandom } from '../../../tools/sandbox/test-fixtures.ts';
import { Annotation } from '../../openstack/operator.ts';

const seeds = Array.from({ length: byTier({ gate: 3, onDemand: 200 }) }, (_, index) => firstSeed + index);
const STEPS = 16;

describe.each([
  { kind: 'MariaDB', statefulSet: 'c', repository: 'mariadb-server', versions: ['10.11', '11.4', '11.8'] },
  { kind: 'RabbitMQ', statefulSet: 'c', repository: 'rabbitmq', versions: ['3.13', '4.0', '4.1'] },
  // OVN has a single version here, so the test attempts no downgrade. OVN needs no downgrade protection, because its
  // servers never convert a database to an older schema.
  { kind: 'OVNNetwork', statefulSet: 'c-nb-db', repository: 'ovn-nb-db-server', versions: ['2026.1'] },
])('A $kind cluster', ({ kind, statefulSet, repository, versions }) => {
  it.each(seeds)('keeps its newest data through random sizes, images and lost volumes, seed %i', async (seed) => {
    const cloud = await createTestCluster({ seed, delays: 'realistic' });
    const random = seededRandom(seed);
    const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random.fraction() * choices.length)]!;
    const model = new ReplicationModel(cloud, statefulSet);
    let operator = await cloud.start();

    const desired = { members: 3, tag: versions[0]! };
    const cr = () => cloud.cr(kind, 'c');
    const status = () => cr()?.['status'] as { dataID?: string; cause?: { reason: string } } | undefined;
    const apply = (change: Partial<typeof desired>) => {
      const { members, tag } = Object.assign(desired, change);
      const image = `quay.io/openstack.kolla/${repository}:${tag}`;
      return cloud.apply(kind, 'c', { ...clusteredSpecByKind[kind]!(members), spread: 'Preferred', image });
    };
    const pickMember = () => `${statefulSet}-${pick([0, 0, 0, 1, 2, 3])}`;
    const remove = async (type: ResourceType, name: string) =>
      cloud.get(type, name) && (await cloud.admin.delete(type, { namespace, name }));
    const faults: (() => void)[] = [];
    const repair = () => faults.splice(0).forEach((endFault) => endFault());

    const actions: Record<string, () => unknown> = {
      stop: () => apply({ members: 0 }),
      scale: () => apply({ members: pick([1, 1, 3, 5]) }),
      image: () => apply({ tag: `${pick(versions)}${pick(['', '', '', '-missing'])}` }),
      'member down': () => faults.push(model.stop(pickMember())),
      'member cannot start': async (name = pickMember()) => {
        faults.push(model.block(name));
        await remove(Builtin.Pod, name);
      },
      'volume lost': async (name = pickMember()) => {
        await remove(Builtin.PersistentVolumeClaim, `data-${name}`);
        await remove(Builtin.Pod, name);
      },
      'StatefulSet deleted': () => remove(Builtin.StatefulSet, statefulSet),
      'operator restarted': async () => {
        operator.kill();
        operator = await cloud.start();
      },
      repair,
    };
    const choices = [...Object.keys(actions), 'stop', 'scale', 'scale', 'scale', 'image', 'repair'];
    const history: string[] = [];

    await apply({});
    await model.run(120);
    for (let step = 0; step < STEPS; step++) {
      const [action, seconds] = [pick(choices), pick([2, 10, 40, 120])];
      await actions[action]!();
      history.push(`${action} ${JSON.stringify(desired)}, then ${seconds} s`);
      await model.run(seconds);
      expect(model.violations, history.join('\n')).toEqual([]);
    }

    repair();
    await apply({ members: 3, tag: versions.at(-1)! });
    await model.run(600);
    if (status()?.cause?.reason === 'DataReplaced') {
      const annotations = { [Annotation.acceptData]: `${status()?.dataID}=empty` };
      await cloud.admin.mergePatch(cloud.typeOf(kind), { namespace, name: 'c' }, { metadata: { annotations } });
      await model.run(300);
    }
    expect(model.violations, history.join('\n')).toEqual([]);
    expect(isReady(cr()), [...history, conditionOf(cr(), 'Ready')?.message].join('\n')).toBe(true);
    cloud.stop();
  });
});
