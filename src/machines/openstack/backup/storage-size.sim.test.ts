// @module-tag data-safety
import { expect, it } from 'vitest';
import { backupSpec, startCloud, type Cloud, checkOutputWith } from '../../../../test/support/backup-cloud.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { passWith } from '../../../tools/sandbox/nodes/behavior.ts';

const gibibyte = 2 ** 30;

/** Returns the size limits of a Job's scratch volumes, and the ephemeral storage that its main container requests. */
function readSpace({ job }: Cloud, name: string) {
  const { volumes = [], containers = [] } = job(name)?.spec?.template.spec ?? {};
  const limits = volumes.flatMap(({ emptyDir }) => (emptyDir ? [emptyDir.sizeLimit] : []));
  return [...limits, containers[0]?.resources?.requests?.['ephemeral-storage']];
}

it(
  'limits a backup by the real volume of MariaDB, and requests space according to the previous backup',
  { tags: 'gate' },
  async () => {
    const cloud = await startCloud();
    const { admin, apply, cr, get, override, until } = cloud;
    const backUp = async (name: string, spec = {}) => {
      await apply('OpenStackBackup', name, { ...backupSpec, ...spec });
      await until(() => isReady(cr('OpenStackBackup', name)));
      return readSpace(cloud, `${name}-upload`);
    };
    override('verify', passWith({ sizeBytes: 4 * gibibyte, releases: { keystone: '2025.2' } }));
    expect(await backUp('first')).toEqual(['21Gi', undefined]);
    expect(readSpace(cloud, 'first-verify')).toEqual(['20Gi', undefined]);

    const [type, name] = [Builtin.PersistentVolumeClaim, 'data-c-mariadb-0'];
    await admin.mergePatch(type, { namespace, name }, { spec: { resources: { requests: { storage: '200Gi' } } } });
    await until(() => get(type, name)?.status?.capacity?.['storage'] === '200Gi');
    expect(await backUp('second')).toEqual(['401Gi', '10Gi']);
    expect(await backUp('tested', { testRestore: true })).toEqual(['401Gi', '45Gi']);
    expect(await backUp('limited', { resources: { limits: { 'ephemeral-storage': '1Ti' } } })).toEqual([
      '1Ti',
      undefined,
    ]);
  },
);

it('restores a backup of another installation only into a volume that is large enough', async () => {
  const cloud = await startCloud();
  const { clock, controlPlane, cr, job, override, patch, restore, until } = cloud;
  override('check', checkOutputWith({ dumpBytes: 4 * gibibyte, dataBytes: 30 * gibibyte }));
  await restore('r', { backupCurrentState: false });
  await clock.advance(120_000);
  expect(conditionOf(cr('OpenStackRestore', 'r'), 'Stalled')).toMatchObject({
    reason: 'RestoreUnsafe',
    message: expect.stringContaining('36Gi'),
  });
  expect(isReady(controlPlane())).toBe(true);

  await patch('OpenStackControlPlane', 'c', { spec: { mariadb: { storage: { size: '36Gi' } } } });
  await until(() => job('r-import') !== undefined);
  expect(readSpace(cloud, 'r-import')).toEqual(['73Gi', '5Gi']);
});
