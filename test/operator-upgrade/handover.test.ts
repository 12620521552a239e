// @module-tag data-safety
/** Replaces the operator in both directions, and while work is in progress. */
import { expect, it } from 'vitest';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import { findRepeatedWork, withoutRolloutEvents } from './disruptions.ts';
import { loadSampleManifest } from './samples.ts';
import {
  deployControlPlane,
  deployStandaloneServices,
  replaceOperator,
  replaceOperatorWithoutDisruption,
  listRetainedObjects,
  listCreatedObjects,
  withUpgradeTestCluster,
  findUpgradeDisruptions,
} from './steps.ts';
import { checkOutBaselineVersion, currentOperatorVersion, type OperatorVersion } from './version.ts';

const baseline = checkOutBaselineVersion();

/** The versions that the current one replaces. When the current version replaces itself, no Pod may restart. */
const oldVersions = [baseline, currentOperatorVersion];

const disruptionsExceptReadiness = (events: readonly StoreEvent[], old: OperatorVersion): string[] =>
  findUpgradeDisruptions(events, old, currentOperatorVersion).filter(
    (disruption) => !disruption.includes('was not Ready'),
  );

// These tests must not run concurrently. Their simulated API servers share this process, so the setup of one test would
// delay the Lease renewals of another.
it.each(oldVersions)('an upgrade from $name and a rollback rerun no Job and keep all data', (old) =>
  withUpgradeTestCluster(async (cluster) => {
    await cluster.installCrds(old);
    let operator = cluster.startOperator(old);
    await Promise.all([deployControlPlane(cluster, 'cloud', old), deployStandaloneServices(cluster, 'kinds', old)]);
    await cluster.waitForSettled(operator);

    operator = await replaceOperatorWithoutDisruption(cluster, operator, currentOperatorVersion, { rolling: true });
    const retained = listRetainedObjects(cluster, 'Barbican/barbican', 'kinds');
    expect(retained.map(({ name }) => name)).toContain('Secret/kinds/barbican-kek');
    await cluster.remove('Barbican', 'kinds', 'barbican');

    // Downgrades the operator and recreates the deleted Barbican. The new operator version retained the Barbican's
    // data, and the old version must adopt it.
    operator = await replaceOperatorWithoutDisruption(cluster, operator, old);
    let { eventCount } = cluster;
    await cluster.apply('kinds', loadSampleManifest(old, 'barbican'));
    await cluster.waitForAllReady();
    expect(listRetainedObjects(cluster, 'Barbican/barbican', 'kinds')).toEqual(retained);
    expect(listCreatedObjects('Job', cluster.eventsSince(eventCount))).toEqual([]);

    // Upgrades again with all statuses cleared. The new version must resume from the old version's checkpoints
    // (persisted records of completed Jobs).
    eventCount = cluster.eventCount;
    await replaceOperator(cluster, operator, currentOperatorVersion, { whileStopped: () => cluster.clearStatuses() });
    expect(disruptionsExceptReadiness(cluster.eventsSince(eventCount), old)).toEqual([]);

    await cluster.remove('Placement', 'kinds', 'placement');
    // The operator creates the cleanup Jobs concurrently.
    expect(listCreatedObjects('Job', cluster.eventsSince(eventCount)).toSorted()).toEqual([
      'Job/kinds/placement-db-drop',
      'Job/kinds/placement-endpoint-remove',
    ]);
    expect(listRetainedObjects(cluster, 'Placement/placement', 'kinds')).toEqual([]);
  }),
);

/** The watch events at which the operator is killed, in the order in which they occur. */
const killPoints = [
  'ADDED Secret/cloud/cloud-mariadb-root-password',
  'ADDED Job/cloud/cloud-keystone-db-create',
  'ADDED Job/cloud/cloud-keystone-db-sync',
  'ADDED Pod/cloud/cloud-keystone-bootstrap-',
  'ADDED Job/cloud/cloud-nova-cell-setup',
  'ADDED StatefulSet/cloud/cloud-nova-compute',
];

it('one version completes a deployment that the other started, and runs each Job once', () =>
  withUpgradeTestCluster(async (cluster) => {
    await cluster.createNamespace('cloud');
    let [version, next] = [baseline, currentOperatorVersion];
    await cluster.installCrds(version);
    await cluster.apply('cloud', loadSampleManifest(baseline, 'controlplane-minimal'));
    for (const killPoint of killPoints) {
      await cluster.killAtEvent(cluster.startOperator(version), killPoint);
      [version, next] = [next, version];
      await cluster.installCrds(version);
    }
    await cluster.waitForSettled(cluster.startOperator(version));
    expect(listCreatedObjects('Job', cluster.eventsSince(0))).toContain('Job/cloud/cloud-nova-cell-setup');
    expect(findRepeatedWork(withoutRolloutEvents(cluster.eventsSince(0)))).toEqual([]);
  }));

it.each(oldVersions)('an upgrade from $name keeps a Job that is waiting for its image', (old) =>
  withUpgradeTestCluster(async (cluster) => {
    await cluster.installCrds(old);
    const operator = cluster.startOperator(old);
    await cluster.createNamespace('kinds');
    await cluster.apply(
      'kinds',
      loadSampleManifest(old, 'mariadb'),
      loadSampleManifest(old, 'memcached'),
      loadSampleManifest(old, 'keystone'),
    );
    await cluster.waitForSettled(operator);
    const image = cluster.imageOfJob('kinds', 'keystone-db-sync');
    await cluster.apply(
      'kinds',
      loadSampleManifest(old, 'keystone', { image: 'quay.io/openstack.kolla/keystone:missing' }),
    );
    await cluster.waitFor(
      'the Job waits for its image',
      () => cluster.reasonOf('Keystone', 'kinds', 'keystone') === 'ChangeHeld',
    );

    const { eventCount } = cluster;
    const next = await replaceOperator(cluster, operator, currentOperatorVersion, { staysUnready: true });
    expect(disruptionsExceptReadiness(cluster.eventsSince(eventCount), old)).toEqual([]);

    await cluster.apply('kinds', loadSampleManifest(old, 'keystone'));
    await cluster.waitForSettled(next);
    expect(cluster.imageOfJob('kinds', 'keystone-db-sync')).toBe(image);
  }),
);
