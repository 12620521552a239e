// @module-tag slow
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  createTestCluster,
  isReady,
  keystoneStack,
  minimalControlPlane,
  namespace,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { recordBackup } from '../../../../test/support/upgrade-backup.ts';
import { Builtin } from '../../../kube/object.ts';
import { readClusterCopy } from '../../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../../tools/plan/plan.ts';
import { podTemplateImages } from '../../engine/images.ts';
import { kinds } from '../../index.ts';
import { Annotation, defaultOperatorConfig } from '../operator.ts';

const [controlPlane, cloudName, cloudSpec] = minimalControlPlane;
const release = '2026.2';
const image = (name: string, tag: string) => ({ image: `quay.io/openstack.kolla/${name}:${tag}` });

/** Starts the operator in a cluster that makes no backups, and returns the helpers for one custom resource. */
async function start(cluster: TestCluster, kind: string, name: string) {
  const { clock, cr, world } = cluster;
  cluster.stopBackups();
  onTestFinished(cluster.stop);
  const operator = await cluster.start();
  const listImages = () =>
    [Builtin.Deployment, Builtin.StatefulSet, Builtin.Job]
      .flatMap((type) => world.api.store.list(type).filter(({ metadata }) => !metadata.name.endsWith('-check')))
      .flatMap(podTemplateImages);
  const before = new Set(listImages());
  const hasNewImage = () => listImages().some((each) => !before.has(each));
  const ready = () => conditionOf(cr(kind, name), 'Ready');
  return {
    ...cluster,
    operator,
    hasNewImage,
    edit: (spec: object) => cluster.patch(kind, name, { spec }),
    approve: (value: string) =>
      cluster.patch(kind, name, { metadata: { annotations: { [Annotation.approveChange]: value } } }),
    /** Resolves to the approval that the status shows. */
    expectWait: async () => {
      await clock.advance(120_000);
      expect([ready()?.reason, hasNewImage()], ready()?.message).toEqual(['BackupRequired', false]);
      expect(conditionOf(cr(kind, name), 'Available')?.status).toBe('True');
      return /approve-change=(\S+)/.exec(ready()?.message ?? '')?.[1] ?? '';
    },
    untilReady: () =>
      cluster.waitFor(
        () => isReady(cr(kind, name)) && ready()?.observedGeneration === cr(kind, name)?.metadata.generation,
      ),
  };
}

describe('a control plane without a backup', () => {
  const startCloud = async () => start(await createReadyCluster([minimalControlPlane]), controlPlane, cloudName);

  it.each([
    { release },
    { glance: { release } },
    { nova: { release, ...image('nova-api', release) } },
    { mariadb: image('mariadb-server', '11.8') },
    { rabbitmq: { release } },
  ])('waits with the upgrade %j until a backup exists', async (edit) => {
    const cloud = await startCloud();
    await cloud.edit(edit);
    await cloud.expectWait();
    recordBackup(cloud.world);
    await cloud.waitFor(cloud.hasNewImage, 600_000);
  });

  it('starts an upgrade with the approval that the plan shows, and not with an earlier one', async () => {
    const { admin, clock, cr, edit, approve, expectWait, waitFor, hasNewImage } = await startCloud();
    await edit({ glance: { release } });
    const earlier = await expectWait();
    await edit({ glance: null });
    await approve(earlier);
    await clock.advance(10_000);
    const options = { namespace, operatorNamespace: 'operator', settings: defaultOperatorConfig, time: clock.now() };
    const { apiVersion } = cr(controlPlane, cloudName)!;
    const spec = { glance: { release } };
    const object = { apiVersion, kind: controlPlane, metadata: { namespace, name: cloudName }, spec };
    const copy = await readClusterCopy(admin, kinds, options);
    const plan = await createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
    await edit(spec);
    const value = await expectWait();
    expect(plan).toMatchObject({ holds: [{ reason: 'BackupRequired' }], approvals: [{ value }] });
    expect(plan.jobs.map((job) => job.object)).toContain('Job/cloud-glance-db-sync');
    await approve(value);
    await waitFor(hasNewImage, 600_000);
  });

  it('finishes a started upgrade without its approval and its status, and returns from a rejected rollback', async () => {
    const cloud = await startCloud();
    const { admin, cr, edit, typeOf, waitFor, untilReady } = cloud;
    await edit({ release });
    await cloud.approve(await cloud.expectWait());
    await waitFor(() => cr('Glance', 'cloud-glance')?.spec?.release === release);
    await cloud.approve('');
    await waitFor(() => cr('Placement', 'cloud-placement')?.spec?.release === release);
    cloud.operator.kill();
    await admin.replace(
      typeOf(controlPlane),
      { ...cr(controlPlane, cloudName)!, status: {} },
      { subresource: 'status' },
    );
    await cloud.start();
    await untilReady();
    expect(cr(controlPlane, cloudName)?.status?.['release']).toBe(release);

    await edit({ release: '2026.1' });
    await waitFor(() => cr('Nova', 'cloud-nova')?.status?.cause?.reason === 'IncompatibleRelease');
    await edit({ release });
    await untilReady();
  });

  it('reverts a held image without a version after its backup has expired', async () => {
    const { world, clock, cr, edit, waitFor, untilReady } = await startCloud();
    world.overridePodBehavior((pod) => JSON.stringify(pod['spec']).includes(':typo'), { imageMissing: true });
    recordBackup(world);
    await edit({ mariadb: image('mariadb-server', 'typo') });
    await waitFor(() => cr('MariaDB', 'cloud-mariadb')?.status?.cause?.reason === 'ChangeHeld');
    clock.jump(7_200_000);
    await edit({ mariadb: null });
    await untilReady();
  });

  it('changes its release during the first deployment', async () => {
    const { apply, cr, edit, waitFor } = await start(await createTestCluster(), controlPlane, cloudName);
    await apply(controlPlane, cloudName, cloudSpec);
    await waitFor(() => isReady(cr('Keystone', 'cloud-keystone')));
    await edit({ release });
    await waitFor(() => cr('Keystone', 'cloud-keystone')?.spec?.release === release, 600_000);
  });
});

describe.each<[string, string, object]>([
  ['Keystone', 'keystone', { release }],
  ['Keystone', 'keystone', image('keystone', release)],
  ['MariaDB', 'mariadb', image('mariadb-server', '11.8')],
])('%s/%s without a control plane', (kind, name, edit) => {
  it.each(['a backup', 'an approval'])(`waits with ${JSON.stringify(edit)} for %s`, async (remedy) => {
    const resource = await start(await createReadyCluster(keystoneStack), kind, name);
    await resource.edit(edit);
    const approval = await resource.expectWait();
    if (remedy === 'a backup') recordBackup(resource.world);
    else await resource.approve(approval);
    await resource.waitFor(resource.hasNewImage, 600_000);
    // An upgrade that has started no longer needs either.
    await resource.approve('');
    resource.clock.jump(3_700_000);
    await resource.untilReady();
  });
});

it('a plan shows that an upgrade that already waits cannot be undone, unless the change withdraws it', async () => {
  const { admin, clock, cr, edit, expectWait } = await start(
    await createReadyCluster(keystoneStack),
    'Keystone',
    'keystone',
  );
  await edit({ release });
  const annotations = { [Annotation.approveChange]: await expectWait() };
  const options = { namespace, operatorNamespace: 'operator', settings: defaultOperatorConfig, time: clock.now() };
  const copy = await readClusterCopy(admin, kinds, options);
  const plan = (metadata: object, spec: object) => {
    const { apiVersion, kind } = cr('Keystone', 'keystone')!;
    const object = { apiVersion, kind, metadata: { namespace, name: 'keystone', ...metadata }, spec };
    return createPlan(kinds, { copy, changes: [{ verb: 'patch', object }] });
  };
  const upgrade = {
    result: 'Disruptive',
    irreversible: [{ resource: 'Keystone/keystone' }],
    jobs: expect.arrayContaining([expect.objectContaining({ object: 'Job/keystone-db-sync' })]),
  };
  expect(await plan({}, { release })).toMatchObject({ ...upgrade, holds: [{ reason: 'BackupRequired' }] });
  expect(await plan({ annotations }, { release })).toMatchObject({ ...upgrade, holds: [] });
  expect(await plan({}, { release: '2026.1' })).toMatchObject({ irreversible: [], holds: [], jobs: [] });
});
