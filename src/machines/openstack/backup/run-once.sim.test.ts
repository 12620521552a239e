// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import {
  backupSpec,
  checkOutput,
  keys,
  readKeys,
  startCloud,
  type Cloud,
} from '../../../../test/support/backup-cloud.ts';
import { conditionOf, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';

const [kind, minute] = ['OpenStackRestore', 60_000];
const ref = { namespace, name: 'r' };
const statusOf = ({ cr }: Cloud) => cr(kind, 'r')?.status;
const reach = (cloud: Cloud, state: string) => cloud.until(() => statusOf(cloud)?.state === state);

async function startRestore(release?: string, spec: object = {}): Promise<Cloud> {
  const cloud = await startCloud();
  cloud.override('check', checkOutput(release));
  await cloud.restore('r', spec);
  return cloud;
}

/** Returns a function that lists the imports and the changes of Deployments since this call. */
function watchChanges({ world }: Cloud): () => string[] {
  const changes = new Set<string>();
  world.api.store.subscribe(undefined, ({ type, object: { kind: objectKind, metadata }, previous }) => {
    const isImport = objectKind === 'Job' && type === 'ADDED' && metadata.name.endsWith('-import');
    const isScaled = objectKind === 'Deployment' && metadata.generation !== previous?.metadata.generation;
    if (isImport || isScaled) changes.add(metadata.name);
  });
  return () => [...changes];
}

async function deleteRestore(cloud: Cloud): Promise<void> {
  await cloud.admin.delete(cloud.typeOf(kind), ref);
  await cloud.until(() => cloud.cr(kind, 'r') === undefined);
}

describe('a restore runs once', () => {
  it('refuses the same name after a deletion, and accepts it under a new name', async () => {
    const cloud = await startRestore();
    await reach(cloud, 'Succeeded');
    expect(statusOf(cloud)).toMatchObject({ startTime: expect.any(String), completionTime: expect.any(String) });
    const listChanges = watchChanges(cloud);
    for (let round = 0; round < 2; round++) {
      await deleteRestore(cloud);
      await cloud.restore('r', round === 0 ? { timeout: '5m' } : {});
      await reach(cloud, 'Failed');
      expect(statusOf(cloud)?.cause?.reason).toBe('Duplicate');
    }
    expect(listChanges()).toEqual([]);
    await cloud.restore('other');
    await cloud.until(() => listChanges().includes('other-import'));
  });

  it('refuses the same name if it was deleted after the services had resumed', async () => {
    const cloud = await startRestore();
    await reach(cloud, 'ServicesResumed');
    await deleteRestore(cloud);
    await cloud.restore('r');
    await reach(cloud, 'Failed');
    expect(statusOf(cloud)?.cause?.reason).toBe('Duplicate');
  });

  it('fails if its control plane is deleted, so that it cannot import into a new one', async () => {
    const cloud = await startRestore();
    cloud.override('import', { exitCode: 1 });
    await cloud.until(() => statusOf(cloud)?.cause?.reason === 'JobFailed');
    await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace, name: 'c' });
    await reach(cloud, 'Failed');
    expect(statusOf(cloud)?.cause?.reason).toBe('ControlPlaneDeleted');
  });

  it('reports a private key that was deleted during the import, and continues when it is back', async () => {
    const cloud = await startRestore();
    cloud.override('import', { runMs: minute });
    await cloud.until(() => cloud.job('r-import')?.status?.ready === 1);
    const { data = {} } = cloud.get(Builtin.Secret, 'keys') ?? {};
    const metadata = { namespace, name: 'keys' };
    await cloud.admin.delete(Builtin.Secret, metadata);
    await cloud.until(() => conditionOf(cloud.cr(kind, 'r'), 'Stalled')?.status === 'True');
    expect(statusOf(cloud)?.cause).toMatchObject({ kind: 'Secret', name: 'keys', needs: 'UserAction' });
    await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    await reach(cloud, 'Succeeded');
    expect(readKeys(cloud)).toEqual(keys);
  });

  it('stays refused when the control plane matches later, and can then be created again', async () => {
    const cloud = await startRestore('2026.1');
    await reach(cloud, 'Failed');
    await cloud.patch('OpenStackControlPlane', 'c', { spec: { release: '2026.1' } });
    await cloud.until(() => cloud.controlPlane()?.status?.['release'] === '2026.1' && isReady(cloud.controlPlane()));
    await cloud.restartOperator(() =>
      cloud.admin.mergePatch(cloud.typeOf(kind), ref, { status: null }, { subresource: 'status' }),
    );
    await cloud.clock.advance(minute);
    expect(statusOf(cloud)).toMatchObject({ state: 'Failed', cause: { reason: 'BackupIncompatible' } });
    expect(cloud.job('r-import')).toBeUndefined();
    await deleteRestore(cloud);
    await cloud.restore('r');
    await reach(cloud, 'Succeeded');
  });

  it('fails at its start deadline, and does not start when its key appears later', async () => {
    const cloud = await startRestore(undefined, { privateKeySecretName: 'late', startDeadline: '5m' });
    await cloud.clock.advance(4 * minute);
    expect(statusOf(cloud)?.state).toBe('Pending');
    await reach(cloud, 'Failed');
    expect(conditionOf(cloud.cr(kind, 'r'), 'Stalled')).toMatchObject({
      reason: 'StartDeadlineExceeded',
      message: expect.stringContaining('Secret/late'),
    });
    const { data = {} } = cloud.get(Builtin.Secret, 'keys') ?? {};
    const metadata = { namespace, name: 'late' };
    await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
    await cloud.clock.advance(minute);
    expect([statusOf(cloud)?.state, cloud.job('r-check')]).toEqual(['Failed', undefined]);
  });

  it('ignores the deadline after its start, fails after ten imports, and lets another restore take over', async () => {
    const cloud = await startRestore(undefined, { startDeadline: '2m', backupCurrentState: false });
    const repair = cloud.override('import', { exitCode: 1 });
    await cloud.clock.advance(35 * minute);
    await reach(cloud, 'Failed');
    expect(statusOf(cloud)).toMatchObject({ cause: { reason: 'BackoffLimitExceeded' } });
    expect(statusOf(cloud)?.locks).toBeUndefined();
    expect(cloud.get(Builtin.Deployment, 'c-keystone-api')?.spec?.replicas).toBe(0);
    repair();
    await cloud.restore('second', { backupCurrentState: false });
    await cloud.until(() => isReady(cloud.cr(kind, 'second')));
    expect([statusOf(cloud)?.state, readKeys(cloud)]).toEqual(['Failed', keys]);
  });
});

it('an exported copy of a backup fails without running', async () => {
  const { apply, cr, job, until } = await startCloud();
  await apply('OpenStackBackup', 'b', backupSpec);
  await until(() => isReady(cr('OpenStackBackup', 'b')));
  await apply('OpenStackBackup', 'copy', backupSpec, { annotations: cr('OpenStackBackup', 'b')?.metadata.annotations });
  await until(() => cr('OpenStackBackup', 'copy')?.status?.cause?.reason === 'Duplicate');
  expect(job('copy-upload')).toBeUndefined();
});
