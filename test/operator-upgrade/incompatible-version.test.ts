/** Runs this version on the clouds and the retained data that the code of version 0.2.0 has created. */
import { expect, it } from 'vitest';
import { Builtin, refOf, type KubeObject } from '../../src/kube/object.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';
import { backupSpec, restoreSpec } from '../support/backup-cloud.ts';
import { qualifiedNameOf, resourceTypeOf } from './objects.ts';
import { loadSampleManifest } from './samples.ts';
import { listCreatedObjects, listRetainedObjects, withUpgradeTestCluster } from './steps.ts';
import { checkOutIncompatibleVersion, currentOperatorVersion, type OperatorVersion } from './version.ts';

const old = checkOutIncompatibleVersion();
const reason = 'IncompatibleState';
const services = { MariaDB: 'mariadb', Memcached: 'memcached', Keystone: 'keystone' };
const loadServices = (version = currentOperatorVersion) =>
  Object.values(services).map((name) => loadSampleManifest(version, name));

const operations: KubeObject[] = Object.entries({
  OpenStackBackup: backupSpec,
  OpenStackBackupSchedule: { ...backupSpec, schedule: '0 * * * *' },
  OpenStackRestore: restoreSpec,
}).map(([kind, spec]) => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind,
  metadata: { name: 'new' },
  spec: { ...spec, controlPlaneRef: 'cloud' },
}));

it('leaves the clouds and the retained data of version 0.2.0 unchanged, so that version can manage them again', () =>
  withUpgradeTestCluster(async (cluster) => {
    const { admin } = cluster;
    const install = async (version: OperatorVersion) => {
      await cluster.installCrds(version);
      return cluster.startOperator(version, '--leader-elect=false');
    };
    let operator = await install(old);
    for (const name of ['cloud', 'retained', 'deleted', 'no-status']) await cluster.createNamespace(name);
    await cluster.apply('cloud', loadSampleManifest(old, 'controlplane-minimal'));
    await cluster.apply('retained', ...loadServices(old));
    for (const name of ['deleted', 'no-status'])
      await cluster.apply(name, loadSampleManifest(old, 'mariadb', { deletionPolicy: 'Delete' }));
    await cluster.waitForSettled(operator);
    const removeServices = async () => {
      for (const [kind, name] of Object.entries(services).toReversed()) await cluster.remove(kind, 'retained', name);
    };
    await removeServices();

    await operator.stop();
    const mariadb = resourceTypeOf('MariaDB');
    await admin.delete(mariadb, { namespace: 'deleted', name: 'mariadb' });
    await admin.mergePatch(
      mariadb,
      { namespace: 'no-status', name: 'mariadb' },
      { status: null },
      { subresource: 'status' },
    );
    let start = cluster.eventCount;
    operator = await install(currentOperatorVersion);
    await cluster.waitForIdle(operator);
    const oldUids = new Set(cluster.resources().map(({ metadata }) => metadata.uid));
    await cluster.apply('cloud', ...operations);
    await cluster.apply('retained', ...loadServices());
    const added = cluster.resources().filter(({ metadata }) => !oldUids.has(metadata.uid));
    const listReasons = () =>
      added.map(({ kind, metadata }) => cluster.reasonOf(kind, metadata.namespace!, metadata.name));
    await cluster.waitFor('the new resources have a status', () =>
      cluster.resources().every(({ metadata, status }) => oldUids.has(metadata.uid) || status !== undefined),
    );
    await cluster.waitForIdle(operator);
    const written = cluster
      .eventsSince(start)
      .flatMap(({ object }) =>
        ['Event', 'CustomResourceDefinition'].includes(object.kind) ? [] : qualifiedNameOf(object),
      );
    expect(new Set(written)).toEqual(new Set(added.map(qualifiedNameOf)));
    expect(listReasons()).toEqual(added.map(() => reason));
    await cluster.waitFor('each old resource has an Event', async () => {
      const events = (await admin.list(Builtin.Event, {})).items.filter((event) => event.reason === reason);
      return [...oldUids].every((uid) => events.some(({ regarding }) => regarding?.uid === uid));
    });

    // The procedure for an external database keeps only the encryption keys.
    const readKeys = () =>
      listRetainedObjects(cluster, 'Keystone/keystone', 'retained').filter(({ name }) =>
        name.endsWith('-credential-keys'),
      );
    const keys = readKeys();
    const handOver = { metadata: { annotations: { [Annotation.stateVersion]: '1' } } };
    await removeServices();
    for (const object of cluster
      .contents('retained')
      .filter(({ metadata }) => metadata.annotations?.[Annotation.owner])) {
      const [type, ref] = [resourceTypeOf(object.kind), refOf(object)];
      await (object.metadata.uid === keys[0]?.uid ? admin.mergePatch(type, ref, handOver) : admin.delete(type, ref));
    }
    await cluster.apply('retained', ...loadServices());
    await cluster.waitForAllReady('retained');
    expect(readKeys()).toEqual(keys);

    await removeServices();
    for (const { kind } of operations) await cluster.remove(kind, 'cloud', 'new');
    start = cluster.eventCount;
    expect([await operator.stop(), operator.errors]).toEqual([0, []]);
    await cluster.waitForSettled(await install(old));
    await cluster.waitFor('the deletion has finished', () => cluster.resources('deleted').length === 0);
    expect(listCreatedObjects('Pod', cluster.eventsSince(start))).toEqual([]);
  }));
