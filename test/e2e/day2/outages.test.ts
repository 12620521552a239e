// @module-tag data-safety
import { expect, it } from 'vitest';
import { listOutages } from '../../support/runs.ts';
import { waitForCondition, getRunningContainerId } from '../support/cluster.ts';
import { createNetwork, showOvnNorthbound } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { getObject, kubectl, waitFor, runPluginIn } from '../support/kubectl.ts';
import {
  expectRecoveryFrom,
  killComponentPods,
  listComponentPods,
  checksAffectedByWorkload,
} from '../support/disruption.ts';
import { blockPodTraffic, countReadyEndpoints, freezeContainer, thawContainer } from '../support/containers.ts';
import { readOnlyApiChecks } from '../support/requests.ts';
import {
  controlPlaneNamespace,
  controlPlaneRef,
  controlPlaneName,
  listRestartedPods,
} from '../support/minimal-control-plane.ts';
import { deployControlPlaneWithTraffic } from './harness.ts';

useDeploymentFixture([controlPlaneNamespace], deployControlPlaneWithTraffic);

it('keeps all Service endpoints while the database is frozen for 29 seconds, and reports the outage', async () => {
  const before = await countReadyEndpoints(controlPlaneNamespace);
  const database = (await getRunningContainerId(controlPlaneNamespace, `${controlPlaneName}-mariadb-0`)) ?? '';
  // Freeze the database for 29 seconds. The APIs' readiness probes are designed to tolerate an outage of that length.
  const thawAt = Date.now() + 29_000;
  freezeContainer(database);
  try {
    await waitForCondition(controlPlaneNamespace, `keystone/${controlPlaneName}-keystone`, 'Ready=false', 30);
    await waitFor('the end of the outage', 40, () => Promise.resolve(Date.now() > thawAt));
    expect(await countReadyEndpoints(controlPlaneNamespace)).toEqual(before);
    expect(await runPluginIn(controlPlaneNamespace, 'why')).toContain(`Pod/${controlPlaneName}-mariadb-0`);
  } finally {
    thawContainer(database);
  }
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 60);
  await expectOutageInHistory(`MariaDB/${controlPlaneName}-mariadb`, `Pod/${controlPlaneName}-mariadb-0`);
});

it.each(['placement', 'glance'])(
  'removes only the %s Pod that cannot reach the database from its Service',
  async (api) => {
    const before = await countReadyEndpoints(controlPlaneNamespace);
    const [pod = ''] = await listComponentPods(`${api} api`);
    const service = `${controlPlaneName}-${api}-api`;
    const reconnect = await blockPodTraffic(controlPlaneNamespace, pod, `${controlPlaneName}-mariadb-0`);
    try {
      await waitFor(
        'the endpoint to be removed',
        60,
        async () => (await countReadyEndpoints(controlPlaneNamespace))[service] === 0,
      );
      expect(await countReadyEndpoints(controlPlaneNamespace)).toEqual({ ...before, [service]: 0 });
      await waitFor('the outage to be recorded', 30, async () => {
        const resource = await getObject(controlPlaneNamespace, api, `${controlPlaneName}-${api}`);
        return listOutages(resource).at(-1)?.name === pod;
      });
    } finally {
      reconnect();
    }
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 60);
    expect(await countReadyEndpoints(controlPlaneNamespace)).toEqual(before);
    await expectOutageInHistory(`${api}/${controlPlaneName}-${api}`, `Pod/${pod}`);
  },
);

it('reports a RabbitMQ memory alarm, and becomes Ready when the alarm clears', async () => {
  const setWatermark = (fraction: string): Promise<string> =>
    kubectl([
      'exec',
      '-n',
      controlPlaneNamespace,
      `${controlPlaneName}-rabbitmq-0`,
      '--',
      'rabbitmqctl',
      'set_vm_memory_high_watermark',
      fraction,
    ]);
  await setWatermark('0.00001');
  await waitFor('the alarm to be reported', 90, async () => {
    const broker = await getObject(controlPlaneNamespace, 'rabbitmq', `${controlPlaneName}-rabbitmq`);
    return JSON.stringify(broker?.['status']).includes('rabbitmq_alarms_memory');
  });
  await setWatermark('0.4');
  await waitForCondition(controlPlaneNamespace, `rabbitmq/${controlPlaneName}-rabbitmq`, 'Ready', 60);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 60);
});

it('recovers without a container restart when the cache, the broker and all databases are deleted together', async () => {
  const startedAt = Date.now();
  // All API checks may fail during this disruption, because every API depends on the single MariaDB Pod.
  await expectRecoveryFrom({
    description: 'all stores killed',
    change: () => killComponentPods(...Object.keys(checksAffectedByWorkload.stores)),
    mayFail: readOnlyApiChecks,
  });
  // Accept either the StatefulSet or the Pod as the cause of the outage. The operator records the Pod only if the
  // replacement Pod is already running.
  await expectOutageInHistory(
    `RabbitMQ/${controlPlaneName}-rabbitmq`,
    `(StatefulSet|Pod)/${controlPlaneName}-rabbitmq`,
    // Exclude the outage of the previous test.
    `${Math.floor((Date.now() - startedAt) / 1000)}s`,
  );
  expect(await listRestartedPods()).toEqual([]);
});

it('restores the networks in OVN after the northbound database loses its volume', async () => {
  await createNetwork('net');
  const contents = async () => (await showOvnNorthbound()).match(/\(neutron-.*|port .*|addresses: .*/g)?.toSorted();
  const before = await contents();
  expect(before?.length).toBeGreaterThan(2);
  await expectRecoveryFrom({
    description: 'OVN northbound volume lost',
    change: async () => {
      await kubectl([
        'delete',
        'persistentvolumeclaim',
        '-n',
        controlPlaneNamespace,
        `data-${controlPlaneName}-ovn-nb-db-0`,
        '--wait=false',
      ]);
      await killComponentPods('ovnnetwork nb-db');
    },
    reruns: ['neutron-ovn-sync'],
  });
  expect(await contents()).toEqual(before);
});

async function expectOutageInHistory(resource: string, object: string, since = '5m'): Promise<void> {
  const history = await runPluginIn(controlPlaneNamespace, 'history', '-o', 'wide', '--since', since);
  expect(history).toMatch(new RegExp(`${resource} +\\d+ Outage .*${object}`, 'i'));
}
