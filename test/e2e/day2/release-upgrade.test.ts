import { beforeAll, beforeEach, expect, it } from 'vitest';
import { allowedUpgradeTargets, defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import { expectRecoveryFrom } from '../support/disruption.ts';
import {
  controlPlaneNamespace,
  runAdminScript,
  controlPlaneName,
  expectedVerifyResults,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { watchStates, type StateWatch } from '../support/workflow-states.ts';
import { deployControlPlaneWithTraffic } from './harness.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

/**
 * Upgrades a control plane one release at a time, under continuous requests. The first upgrade is also rolled back
 * once. A watch records the workflow states, and no custom resource may report `Degraded`. By default, the test upgrades from the default release to the next one. The longest path is
 * `RELEASES=2025.1,2025.2,2026.1,2026.2`.
 */

const [initialRelease = '', ...upgradePath] = process.env['RELEASES']?.split(',') ?? [
  defaultRelease,
  ...allowedUpgradeTargets(defaultRelease).slice(0, 1),
];
const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
let networkId: string;

beforeAll(async () => {
  const twoReplicas = { replicas: 2 };
  const apis = {
    keystone: twoReplicas,
    placement: twoReplicas,
    neutron: twoReplicas,
    nova: { ...twoReplicas, virtType: 'fake' },
  };
  await deployControlPlaneWithTraffic({ release: initialRelease, ovnNetwork: {}, ...apis });
  [networkId = ''] = await runAdminScript('openstack network create before -f value -c id');
});
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([controlPlaneNamespace])), 120_000);
});

const [, secondRelease = ''] = [initialRelease, ...upgradePath];
const servicesBeforeNova = services.slice(0, -1);

const kindOf = (service: string): string => service.replace(/^./, (letter) => letter.toUpperCase());
const statesOfService = (watch: StateWatch, service: string): string[] =>
  watch.statesOf(`${kindOf(service)}/${controlPlaneName}-${service}`, 'Upgrade');
const statesOfControlPlane = (watch: StateWatch): string[] =>
  watch.statesOf(`OpenStackControlPlane/${controlPlaneName}`, 'Upgrade');

/**
 * Checks the workflow states of the services before Nova. Neutron's agent states are ignored, because they end
 * immediately in a control plane without network nodes.
 */
function expectStatesBeforeNova(watch: StateWatch, ...states: readonly string[]): void {
  for (const service of servicesBeforeNova)
    expect(
      statesOfService(watch, service).filter((state) => !state.endsWith('Agents')),
      service,
    ).toEqual(['Idle', ...states, 'Idle']);
}

/**
 * Changes the OpenStack release of the control plane. Waits until the services have switched in the given order, then
 * verifies the control plane. Returns the recorded states.
 */
async function changeRelease(
  from: string,
  to: string,
  spec: object,
  order: readonly string[],
  reruns: readonly string[],
): Promise<StateWatch> {
  const startedAt = Date.now();
  const hasTargetRelease = async (service: string): Promise<boolean> => {
    const { release } = ((await getObject(controlPlaneNamespace, service, `${controlPlaneName}-${service}`))?.[
      'spec'
    ] ?? {}) as { release?: string };
    return release === to;
  };
  const watch = await watchStates(controlPlaneNamespace, ['oscp', ...services], () =>
    expectRecoveryFrom({
      description: `from ${from} to ${to}${order.length < services.length ? ', without Nova' : ''}`,
      change: async () => {
        await kubectl(recordBackupArgs(controlPlaneNamespace));
        await patchControlPlaneSpec({ release: to, ...spec });
        for (const service of order) {
          await waitFor(`${service} to have spec.release ${to}`, 400, () => hasTargetRelease(service));
          console.log(`  ${service} starts after ${((Date.now() - startedAt) / 1000).toFixed(0)} s`);
        }
      },
      // The Glance volume can be mounted by only one Pod, so Glance is down during its rollout.
      mayFail: ['glance', 'image download'],
      reruns,
      timeoutSeconds: 400,
    }),
  );
  expect(watch.degraded()).toEqual([]);
  const images = (await listObjects(controlPlaneNamespace, 'pods', '-l', `app.kubernetes.io/name in (${order.join()})`))
    .filter(({ metadata: { ownerReferences: [owner] = [] } }) => owner?.kind !== 'Job')
    .flatMap((pod) => (pod['spec'] as { containers: { image: string }[] }).containers.map(({ image }) => image));
  expect(images.filter((image) => !image.includes(`:${to}-`))).toEqual([]);
  expect(await runAdminScript(`openstack network show ${networkId} -f value -c name`)).toEqual(['before']);
  expect(await runVerifyCommand()).toEqual(expectedVerifyResults);
  return watch;
}

const upgradingStates = (names: readonly string[]): string[] => names.map((service) => `Upgrading${kindOf(service)}`);

const dbSyncJobs = (...serviceNames: readonly string[]): string[] =>
  serviceNames.map((service) => `${service}-db-sync`);

it(`upgrades all services except Nova from ${initialRelease} to ${secondRelease}, and rolls back without running a Job`, async () => {
  const upgrade = await changeRelease(
    initialRelease,
    secondRelease,
    { nova: { release: initialRelease } },
    servicesBeforeNova,
    dbSyncJobs(...servicesBeforeNova),
  );
  expect(statesOfControlPlane(upgrade)).toEqual(['Idle', ...upgradingStates(servicesBeforeNova), 'Idle']);
  expectStatesBeforeNova(upgrade, 'MigratingSchema', 'UpgradingAPI');
  expect(statesOfService(upgrade, 'nova')).toEqual(['Idle']);

  const rollbackOrder = servicesBeforeNova.toReversed();
  const rollback = await changeRelease(secondRelease, initialRelease, {}, rollbackOrder, []);
  const rollbackStates = rollbackOrder.map((service) => `RollingBack${kindOf(service)}`);
  expect(statesOfControlPlane(rollback)).toEqual(['Idle', ...rollbackStates, 'Idle']);
  expectStatesBeforeNova(rollback, 'RollingBackAPI');
});

it.each(upgradePath.map((to, index) => ({ from: [initialRelease, ...upgradePath][index] ?? '', to })))(
  'upgrades from $from to $to one service at a time, keeps its data, and continues to serve requests',
  async ({ from, to }) => {
    // In the upgrade to the second release, only Nova's schema is migrated. The previous test already migrated the
    // other schemas.
    const migratedServices = to === secondRelease ? ['nova'] : services;
    const watch = await changeRelease(from, to, { nova: { release: null } }, services, [
      ...dbSyncJobs(...migratedServices),
      'nova-compute-versions',
      'nova-online-migrations',
    ]);
    expect(statesOfControlPlane(watch)).toEqual(['Idle', ...upgradingStates(services), 'PointOfNoReturn', 'Idle']);
    expectStatesBeforeNova(watch, ...(to === secondRelease ? [] : ['MigratingSchema']), 'UpgradingAPI');
    expect(statesOfService(watch, 'nova')).toEqual([
      'Idle',
      'MigratingSchema',
      'UpgradingConductor',
      'UpgradingAPI',
      'UpgradingComputes',
      'VerifyingComputes',
      'UnpinningRPC',
      'MigratingData',
      'Idle',
    ]);
  },
);
