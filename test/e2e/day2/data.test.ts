// @module-tag data-safety
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { listStartedJobNames, listManagedResources, waitForCondition, readSecretData } from '../support/cluster.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag, runPluginIn } from '../support/kubectl.ts';
import {
  expectRecoveryFrom,
  findChangedJobs,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { waitForApisResponding, stopTrafficGenerator } from '../support/requests.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  runAdminScript,
  controlPlaneName,
} from '../support/minimal-control-plane.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { setOperatorAnnotation, deployControlPlaneWithTraffic } from './harness.ts';

const servicesWithDatabase = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

useDeploymentFixture([controlPlaneNamespace], deployControlPlaneWithTraffic);

describe('Control plane data', () => {
  it('stalls when the MariaDB volume is replaced, and has the same data after the backup is restored', async () => {
    const before = await readPersistentState();
    const backup = await runPluginIn(controlPlaneNamespace, 'dump');
    const lostAt = Date.now();
    await kubectl([
      'delete',
      'persistentvolumeclaim',
      '-n',
      controlPlaneNamespace,
      `data-${controlPlaneName}-mariadb-0`,
      '--wait=false',
    ]);
    await kubectl([
      'delete',
      'pod',
      '-n',
      controlPlaneNamespace,
      `${controlPlaneName}-mariadb-0`,
      kubectlTimeoutFlag(90),
    ]);
    await waitForCondition(controlPlaneNamespace, `mariadb/${controlPlaneName}-mariadb`, 'Stalled', 120);
    for (const service of servicesWithDatabase)
      await waitForCondition(controlPlaneNamespace, `${service}/${controlPlaneName}-${service}`, 'Stalled', 60);
    expect(
      await Promise.all(
        servicesWithDatabase.map((service) => getStalledReason(service, `${controlPlaneName}-${service}`)),
      ),
    ).toEqual(servicesWithDatabase.map(() => 'DataReplaced'));
    expect(await getStalledReason('mariadb', `${controlPlaneName}-mariadb`)).toBe('DataReplaced');
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready=false', 60);
    // Request a reconcile of each service. No service may create empty databases on the replacement volume.
    for (const service of servicesWithDatabase)
      await setOperatorAnnotation(`${service}/${controlPlaneName}-${service}`, `reconcile-at=${lostAt}`);
    await waitForCondition(controlPlaneNamespace, `pod/${controlPlaneName}-mariadb-0`, 'Ready', 60);
    expect(await listDatabases()).toEqual([]);
    expect(findChangedJobs(before.jobs, await getJobUids())).toEqual([]);
    const restoreStartedAt = Date.now();
    await runControlPlaneSql(backup);
    const dataID = (
      await kubectl([
        'get',
        '-n',
        controlPlaneNamespace,
        `mariadb/${controlPlaneName}-mariadb`,
        '-o',
        'jsonpath={.status.dataID}',
      ])
    ).trim();
    await setOperatorAnnotation(`mariadb/${controlPlaneName}-mariadb`, `accept-data=${dataID}=restored`);
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
    // The Ready condition does not wait for the audit.
    await waitForCondition(controlPlaneNamespace, `glance/${controlPlaneName}-glance`, 'DataConsistent', 60);
    const readyAt = await waitForStableReady(180);
    await waitForApisResponding(controlPlaneNamespace, readyAt, 60);
    console.log(
      `MariaDB volume replaced: stalled after ${formatSeconds(lostAt, restoreStartedAt)} s, Ready again ${formatSeconds(restoreStartedAt, readyAt)} s after the restore`,
    );
    const after = await readPersistentState();
    expect(after.data).toBe(before.data);
    // Every Job must run again after the restore, because the backup may be older than the changes that the Job made.
    const restoreJobs = ['glance-audit', 'neutron-ovn-sync'].map((suffix) => `${controlPlaneName}-${suffix}`);
    // A new deployment skips the revoke Jobs, but a backup can contain older credentials.
    const revokeJobs = Object.keys(before.jobs)
      .filter((job) => job.endsWith('-grant'))
      .map((job) => job.replace(/grant$/, 'revoke'));
    const allJobs = new Set([...Object.keys(before.jobs), ...restoreJobs, ...revokeJobs]);
    expect(findChangedJobs(before.jobs, after.jobs)).toEqual([...allJobs].toSorted());
  });

  it('does not rerun completed Jobs after they are deleted', async () => {
    await kubectl(['delete', 'jobs', '-n', controlPlaneNamespace, '--all']);
    await expectRecoveryFrom({
      description: 'Jobs deleted',
      change: () => setOperatorAnnotation(`openstackcontrolplane/${controlPlaneName}`, `reconcile-at=${Date.now()}`),
    });
    expect((await readPersistentState()).jobs).toEqual({});
  });

  it('keeps its data and Secrets when it is deleted with Retain and applied again', async () => {
    const before = await readPersistentState();
    const secrets = await hashGeneratedSecrets();
    const { spec } = (await getObject(controlPlaneNamespace, 'openstackcontrolplane', controlPlaneName)) as {
      spec?: object;
    };
    await deleteControlPlane();
    expect(
      (await listManagedResources(controlPlaneNamespace))
        .map(({ kind }) => kind)
        .filter((kind) => !retainedKinds.includes(kind)),
    ).toEqual([]);
    const appliedAt = Date.now();
    await applyControlPlane(spec);
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
    const readyAt = await waitForStableReady(60);
    await waitForApisResponding(controlPlaneNamespace, readyAt, 60);
    console.log(`applied again after Retain: Ready after ${formatSeconds(appliedAt, readyAt)} s`);
    const after = await readPersistentState();
    expect(after.data).toBe(before.data);
    // The control plane records its idempotent Job only in its status.
    expect(Object.keys(after.jobs)).toEqual([`${controlPlaneName}-monitor-account`]);
    expect(await hashGeneratedSecrets()).toEqual(secrets);
  });

  it('deletes only the data of Glance when only Glance has deletionPolicy Delete', async () => {
    await stopTrafficGenerator(controlPlaneNamespace);
    const endpoints = await getEndpointIds();
    await patchControlPlaneSpec({ glance: { deletionPolicy: 'Delete' } });
    await waitFor('the deletionPolicy to reach Glance', 30, async () => {
      const spec = (await getObject(controlPlaneNamespace, 'glance', `${controlPlaneName}-glance`))?.['spec'] as {
        deletionPolicy: string;
      };
      return spec.deletionPolicy === 'Delete';
    });
    await deleteControlPlane();
    const remaining = (await listObjects(controlPlaneNamespace, 'secrets,persistentvolumeclaims')).map(
      ({ metadata }) => metadata.name,
    );
    expect(remaining.filter((objectName) => objectName.includes('glance'))).toEqual([]);
    await applyControlPlane();
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 420);
    const { image: oldImageEndpoints, ...oldOtherEndpoints } = endpoints;
    const { image, ...otherEndpoints } = await getEndpointIds();
    expect(otherEndpoints).toEqual(oldOtherEndpoints);
    expect(image).toHaveLength(2);
    expect(image?.filter((id) => oldImageEndpoints?.includes(id))).toEqual([]);
    expect(await runAdminScript('openstack image list -f value -c Name | wc -l')).toEqual(['0']);
    expect(await listStartedJobNames(controlPlaneNamespace)).toEqual(
      expect.arrayContaining([`${controlPlaneName}-glance-db-drop`, `${controlPlaneName}-glance-endpoint-remove`]),
    );
  });

  it('leaves no objects behind when it is deleted with deletionPolicy Delete', async () => {
    await patchControlPlaneSpec({ deletionPolicy: 'Delete' });
    await waitFor('the deletionPolicy to reach Nova', 30, async () => {
      const spec = (await getObject(controlPlaneNamespace, 'nova', `${controlPlaneName}-nova`))?.['spec'] as {
        deletionPolicy: string;
      };
      return spec.deletionPolicy === 'Delete';
    });
    await deleteControlPlane();
    await waitFor(
      'all managed resources to be deleted',
      90,
      async () => (await listManagedResources(controlPlaneNamespace)).length === 0,
    );
    expect(
      (await listObjects(controlPlaneNamespace, 'secrets,persistentvolumeclaims')).map(({ metadata }) => metadata.name),
    ).toEqual([]);
  });
});

const retainedKinds = ['Secret', 'PersistentVolumeClaim'];

function formatSeconds(from: number, to: number): string {
  return ((to - from) / 1000).toFixed(1);
}

async function listDatabases(): Promise<string[]> {
  return (await runControlPlaneSql(`SHOW DATABASES LIKE '${controlPlaneName}\\_%'`))
    .split('\n')
    .filter((line) => line !== '');
}

async function getJobUids(): Promise<Record<string, string>> {
  return Object.fromEntries(
    (await listObjects(controlPlaneNamespace, 'jobs')).map(({ metadata: { name: job, uid = '' } }) => [job, uid]),
  );
}

async function getStalledReason(type: string, resourceName: string): Promise<string> {
  return kubectl([
    'get',
    '-n',
    controlPlaneNamespace,
    type,
    resourceName,
    '-o',
    'jsonpath={.status.conditions[?(@.type=="Stalled")].reason}',
  ]);
}

/** Deletes the control plane and waits until its workloads are also deleted. */
async function deleteControlPlane(): Promise<void> {
  const startedAt = Date.now();
  await kubectl(['delete', '-n', controlPlaneNamespace, controlPlaneRef, kubectlTimeoutFlag(300)]);
  await waitFor('the workloads to be deleted', 90, async () => {
    return (await listObjects(controlPlaneNamespace, 'deployments,statefulsets,jobs,services')).length === 0;
  });
  console.log(`deleted after ${formatSeconds(startedAt, Date.now())} s`);
}

/** Returns a SHA-256 digest of each Secret with passwords or keys. The operator must generate these only once. */
async function hashGeneratedSecrets(): Promise<Record<string, string>> {
  const names = (await listObjects(controlPlaneNamespace, 'secrets'))
    .map(({ metadata }) => metadata.name)
    .filter((secretName) => /-(password|keys|secret|credentials?|user)$/.test(secretName));
  expect(names.length).toBeGreaterThan(10);
  const digest = async (secretName: string): Promise<[string, string]> => {
    const data = JSON.stringify(Object.entries(await readSecretData(controlPlaneNamespace, secretName)).toSorted());
    return [secretName, createHash('sha256').update(data).digest('hex')];
  };
  return Object.fromEntries(await Promise.all(names.map(digest)));
}

/** Returns the IDs of the catalog endpoints, grouped by service type. */
async function getEndpointIds(): Promise<Record<string, string[]>> {
  const keystone = `${controlPlaneName}_keystone__keystone`;
  const text = await runControlPlaneSql(
    `SELECT s.type, e.id FROM ${keystone}.endpoint e JOIN ${keystone}.service s ON s.id = e.service_id ORDER BY e.id;`,
  );
  const idsByType: Record<string, string[]> = {};
  for (const line of text.trim().split('\n')) {
    const [type = '', id = ''] = line.split('\t');
    idsByType[type] = [...(idsByType[type] ?? []), id];
  }
  return idsByType;
}
