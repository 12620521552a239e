// @module-tag slow
import { expect, it } from 'vitest';
import {
  minimalControlPlane,
  conditionOf,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { mariadb } from './index.ts';
import { Annotation } from '../../operator.ts';
import { createRenderContext } from '../../../../../test/support/render-context.ts';
import { lastBackupEntry, recordLatestBackup } from './backup.ts';
import type { ResourceObservation } from '../../../engine/managed-resource.ts';

const hourMs = 3_600_000;

async function startControlPlane(): Promise<TestCluster> {
  const cloud = await createReadyCluster([minimalControlPlane]);
  await cloud.start();
  await cloud.clock.advance(60_000);
  return cloud;
}

async function recordBackup(cloud: TestCluster, ageMs: number): Promise<void> {
  const annotations = { [Annotation.backedUpAt]: new Date(cloud.clock.now() - ageMs).toISOString() };
  await cloud.admin.mergePatch(mariadb.type, { namespace, name: 'cloud-mariadb' }, { metadata: { annotations } });
  await cloud.clock.advance(10_000);
}

const backedUpCondition = (cloud: TestCluster) => conditionOf(cloud.cr('OpenStackControlPlane', 'cloud'), 'BackedUp');

it.each([
  { ageHours: 1, status: 'True', reason: 'BackupRecorded' },
  { ageHours: 49, status: 'False', reason: 'BackupExpired' },
  { ageHours: -1, status: 'Unknown', reason: 'BackupTimeInvalid' },
])('the control plane reports $reason for a backup that is $ageHours hours old', async ({ ageHours, ...expected }) => {
  const cloud = await startControlPlane();
  await recordBackup(cloud, ageHours * hourMs);
  expect(backedUpCondition(cloud)).toMatchObject(expected);
});

it('BackedUp expires without waiting for a resync, and does not affect Ready', async () => {
  const cloud = await startControlPlane();
  await recordBackup(cloud, 48 * hourMs - 20_000);
  expect(backedUpCondition(cloud)).toMatchObject({ status: 'True' });
  await cloud.clock.advance(20_000);
  expect(backedUpCondition(cloud)).toMatchObject({ status: 'False', reason: 'BackupExpired' });
  expect(conditionOf(cloud.cr('OpenStackControlPlane', 'cloud'), 'Ready')).toMatchObject({ status: 'True' });
});

it('forgets a recorded backup time that is in the future, because it would hide all later backups', () => {
  const scope = createRenderContext({
    kind: 'MariaDB',
    checkpoint: { entries: lastBackupEntry.write('2099-01-01T00:00:00Z') as Record<string, string> },
  });
  const resource = recordLatestBackup({ ...mariadb.managedResources[0]!, observe: () => ({}) as ResourceObservation });
  expect(resource.observe(scope).checkpointPatch?.entries).toStrictEqual({
    ...lastBackupEntry.write(undefined),
    'resource/missing-keys': undefined,
  });
});
