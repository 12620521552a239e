/** The cases that the generated pairs in test/model/workflows/operations.ts do not cover. */

import { describe, expect, it } from 'vitest';
import { backupSpec, checkOutput, startCloud, type Cloud } from '../../../../test/support/backup-cloud.ts';
import { isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../operator.ts';

const patchSpec = (cloud: Cloud, spec: object) => cloud.patch('OpenStackControlPlane', 'c', { spec });

async function startImport(): Promise<Cloud> {
  const cloud = await startCloud();
  cloud.override('check', checkOutput());
  cloud.override('import', { runMs: 90_000 });
  await cloud.restore('r');
  await cloud.until(() => cloud.job('r-import') !== undefined);
  return cloud;
}

describe('The database lock', () => {
  it('names the restore that delays an upgrade', { tags: 'gate' }, async () => {
    const cloud = await startImport();
    await patchSpec(cloud, { release: '2026.1' });
    await cloud.until(() => cloud.controlPlane()?.status?.locks !== undefined);
    expect(cloud.controlPlane()?.status).toMatchObject({
      locks: [{ lock: 'MariaDB/c-mariadb', mode: 'upgrade', phase: 'Waiting' }],
      waitingFor: expect.stringContaining('OpenStackRestore/r') as unknown,
    });
  });

  it('lets a restore continue after the loss of its status, although another restore has a higher priority', async () => {
    const cloud = await startImport();
    await cloud.restore('a', { backupCurrentState: false });
    await cloud.until(() => cloud.cr('OpenStackRestore', 'a')?.status?.locks !== undefined);
    await cloud.restartOperator(() =>
      cloud.admin.mergePatch(
        cloud.typeOf('OpenStackRestore'),
        { namespace, name: 'r' },
        { status: null },
        { subresource: 'status' },
      ),
    );
    await cloud.until(() => cloud.job('a-import') !== undefined);
    // A restore holds the lock until the services are resumed. Its audit can finish after the next restore.
    expect(['ServicesResumed', 'Audited']).toContain(cloud.cr('OpenStackRestore', 'r')?.status?.state);
    await cloud.until(() => ['r', 'a'].every((name) => isReady(cloud.cr('OpenStackRestore', name))));
    expect(cloud.cr('Glance', 'c-glance')?.status?.machine?.checkpoint?.jobs).toHaveProperty('audit');
  });

  it('postpones a restart of MariaDB, and completes the restore although a service gets its own release', async () => {
    const cloud = await startImport();
    const readPodUid = () => cloud.get(Builtin.Pod, 'c-mariadb-0')?.metadata.uid;
    const uid = readPodUid();
    await patchSpec(cloud, { mariadb: { resources: { requests: { memory: '1Gi' } } }, glance: { release: '2026.1' } });
    await cloud.until(() => readPodUid() !== uid);
    expect(cloud.cr('MariaDB', 'c-mariadb')?.metadata.annotations).not.toHaveProperty([Annotation.restore]);
    await cloud.until(() => isReady(cloud.cr('OpenStackRestore', 'r')));
  });

  it('does not block the update of a MariaDB that has lost its status', async () => {
    const cloud = await startCloud();
    const readPodUid = () => cloud.get(Builtin.Pod, 'c-mariadb-0')?.metadata.uid;
    const uid = readPodUid();
    await cloud.patch('OpenStackControlPlane', 'c', { metadata: { annotations: { [Annotation.paused]: 'true' } } });
    await cloud.restartOperator(async () => {
      await cloud.patch('MariaDB', 'c-mariadb', { spec: { resources: { requests: { memory: '1Gi' } } } });
      const ref = { namespace, name: 'c-mariadb' };
      await cloud.admin.mergePatch(cloud.typeOf('MariaDB'), ref, { status: null }, { subresource: 'status' });
    });
    expect(await cloud.clock.advanceUntil(() => readPodUid() !== uid, 30_000)).toBe(true);
  });

  it('allows a backup and a restore while a failed upgrade holds it', async () => {
    const cloud = await startCloud();
    await patchSpec(cloud, { release: '2026.1' });
    await cloud.until(() => cloud.controlPlane()?.status?.machine?.value['Upgrade'] === 'UpgradingBarbican');
    cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-barbican-api-'), { crash: true });
    await cloud.until(() => cloud.controlPlane()?.status?.state === 'Degraded');
    expect(cloud.controlPlane()?.status?.locks).toMatchObject([{ mode: 'upgrade', phase: 'Held' }]);

    await cloud.apply('OpenStackBackup', 'b', backupSpec);
    await cloud.until(() => isReady(cloud.cr('OpenStackBackup', 'b')));
    cloud.override('check', checkOutput('2026.1'));
    await cloud.restore('r');
    await cloud.until(() => cloud.job('r-import') !== undefined);
  });
});
