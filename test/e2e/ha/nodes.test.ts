// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { everyNthInNightly, isOnDemand } from '../../support/tier.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import {
  crashOperatorPod,
  getResourceVersions,
  listStartedJobNames,
  operatorNamespace,
  waitForCondition,
  waitForLeaderPod,
} from '../support/cluster.ts';
import { createNetwork } from '../support/control-plane.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag, runPluginIn } from '../support/kubectl.ts';
import {
  crashPodContainer,
  persistentDataQuery,
  listComponentPods,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { stopTrafficGenerator } from '../support/requests.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneName,
  controlPlaneRef,
  expectedVerifyResults,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { applyBackupSchedule } from '../support/reference-cloud.ts';
import { expectAccurateDowntime } from './downtime.ts';
import {
  deployHaControlPlane,
  expectFaultsTolerated,
  waitForAllChecksToPass,
  formatElapsedSeconds,
  haTestBaseSpec,
  finishHaTests,
  addReportRow,
  restartTraffic,
} from './harness.ts';
import { powerFailure, runNodeJoinScript, volumeLoss, workerNodeNumbers } from './faults.ts';

const sampledFaults = everyNthInNightly(3, ['partition', 'disconnect', 'drain']);
const clusters = ['mariadb', 'rabbitmq', 'ovn-nb-db', 'ovn-sb-db'].map((cluster) => `${controlPlaneName}-${cluster}`);

// Four nodes share the CPU of one host, so responses can be slow while Pods start.
const requestTimeoutSeconds = 60;
beforeAll(() => deployHaControlPlane(requestTimeoutSeconds));
afterAll(finishHaTests);
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await dumpClusterState([controlPlaneNamespace])), 120_000);
});

it('places the members of each cluster on different nodes', async () => {
  for (const name of clusters) {
    const pods = (await listObjects(controlPlaneNamespace, 'pods')).filter(({ metadata }) =>
      new RegExp(`^${name}-[0-9]$`).test(metadata.name),
    );
    expect(new Set(pods.map(nodeOf)).size, name).toBe(workerNodeNumbers.length);
  }
});

it('derives the RabbitMQ memory watermark from the container memory limit', async () => {
  const query = ['rabbitmqctl', 'eval', 'vm_memory_monitor:get_memory_limit().'];
  expect(
    Number(await kubectl(['exec', '-n', controlPlaneNamespace, `${controlPlaneName}-rabbitmq-1`, '--', ...query])),
  ).toBe(Math.floor(0.6 * 2 ** 30));
});

it('passes verify and all checks of the monitor', async () => {
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'ChecksPassing', 300);
  expect(await runVerifyCommand()).toEqual(expectedVerifyResults);
});

it('writes nothing in the steady state', async () => {
  await waitForStableReady(60);
  const before = await getResourceVersions(controlPlaneNamespace);
  await pause(30_000);
  expect(await getResourceVersions(controlPlaneNamespace)).toEqual(before);
});

it.runIf(sampledFaults.includes('partition'))(
  'stays available when two nodes can reach each other but not the API server',
  async () => {
    const changeFirewallRules = (operation: '-I' | '-D') => () => {
      for (const from of ['10.89.0.2', '10.88.1.0/24', '10.89.0.3', '10.88.2.0/24'])
        execFileSync('iptables', [operation, 'INPUT', '-s', from, '-j', 'DROP']);
    };
    const description = 'node2 and node3 cannot reach the API server';
    // Sets the replica count of the Placement, Neutron and Nova APIs. Kubernetes removes the Pods of the two disconnected
    // nodes from every Service. Each API therefore needs a replica on the third worker node.
    const scale = async (replicas: number): Promise<void> => {
      const apis = {
        placement: { replicas },
        neutron: { replicas },
        nova: { ...haTestBaseSpec.nova, replicas },
      };
      await applyControlPlane({ ...haTestBaseSpec, availability: 'HA', ...apis });
      await waitForAllChecksToPass(await waitForStableReady(600));
    };
    // With three replicas, the default requests fill the nodes, and a node can lack the room for its replica.
    const smallRequests = ['-f', 'test/e2e/support/small-requests.yaml'];
    await kubectl(['apply', ...smallRequests]);
    onTestFinished(async () => {
      await kubectl(['delete', ...smallRequests]);
    });
    await scale(3);
    for (const api of ['keystone api', 'placement api', 'neutron server', 'nova api']) await spreadOverNodes(api);
    await expectFaultsTolerated([
      {
        description,
        canAffectMariaDB: true,
        durationSeconds: 120,
        inject: changeFirewallRules('-I'),
        revert: changeFirewallRules('-D'),
      },
    ]);
    await scale(2);
  },
);

it('recovers when any single Pod is killed', async () => {
  const kill = (pod: string) =>
    kubectl(['delete', 'pod', '-n', controlPlaneNamespace, pod, '--grace-period=1', kubectlTimeoutFlag(60)]);
  await expectFaultsTolerated(
    everyNthInNightly(12, await listComponentPods()).map((pod) => ({
      description: `${pod} killed`,
      canAffectMariaDB: pod.includes('mariadb'),
      inject: () => kill(pod),
    })),
  );
});

it('recovers when the process of any single container is killed', async () => {
  const faults = await Promise.all(
    everyNthInNightly(12, await listComponentPods(), 6).map(async (pod) => {
      const spec = (await getObject(controlPlaneNamespace, 'pod', pod))?.['spec'] as
        { containers: { name: string }[] } | undefined;
      return (spec?.containers ?? []).map((container) => ({
        description: `${container.name} of ${pod} crashed`,
        canAffectMariaDB: pod.includes('mariadb'),
        pod,
        inject: () => crashPodContainer(pod, container.name),
      }));
    }),
  );
  await expectFaultsTolerated(faults.flat());
});

it.each(clusters)('gives each member of %s a new volume with all data after it loses its volume', async (cluster) => {
  const members = [0, 1, 2].map((ordinal) => `${cluster}-${ordinal}`);
  await expectFaultsTolerated(everyNthInNightly(3, members, clusters.indexOf(cluster)).map(volumeLoss));
});

it('stays available when any node loses power for five minutes, including the node of the operator leader', async () => {
  const before = await waitForLeaderPod();
  const leaderNode = Number(nodeOf(await getObject(operatorNamespace, 'pod', before)).replace('node', ''));
  await expectFaultsTolerated([powerFailure(leaderNode, 300)]);
  expect(await waitForLeaderPod()).not.toBe(before);
  const otherNodes = workerNodeNumbers.filter((node) => node !== leaderNode);
  if (isOnDemand) await expectFaultsTolerated(otherNodes.map((node) => powerFailure(node, 300)));
});

it('records the downtime that a member sees when the node of the Galera writer loses power', async () => {
  const client = ['mariadb', '--defaults-file=/etc/mariadb/admin.cnf', '-BNe', 'SELECT @@wsrep_node_name'];
  const writer = await kubectl(['exec', '-n', controlPlaneNamespace, `${controlPlaneName}-mariadb-0`, '--', ...client]);
  const node = nodeOf(await getObject(controlPlaneNamespace, 'pod', writer.trim()));
  // A check sends no request while one is pending. The timeout must therefore be much shorter than the monitor's interval.
  await restartTraffic(10);
  await waitForAllChecksToPass(Date.now());
  const start = Date.now();
  await expectFaultsTolerated([powerFailure(Number(node.replace('node', '')), 180)]);
  await expectAccurateDowntime(start);
  await restartTraffic(requestTimeoutSeconds);
});

it.runIf(sampledFaults.includes('disconnect'))(
  'stays available when a node is disconnected from the network',
  async () => {
    const setLinkState = (state: 'down' | 'up') => () => execFileSync('ip', ['link', 'set', 'osolan3', state]);
    await expectFaultsTolerated([
      {
        description: 'node3 is disconnected',
        canAffectMariaDB: true,
        durationSeconds: 120,
        inject: setLinkState('down'),
        revert: setLinkState('up'),
      },
    ]);
  },
);

it.runIf(sampledFaults.includes('drain'))('stays available while a node is drained', async () => {
  const drain = (node: number) => ({
    description: `node${node} is drained`,
    canAffectMariaDB: true,
    inject: () => kubectl(['drain', `node${node}`, '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=600s']),
    revert: () => kubectl(['uncordon', `node${node}`]),
  });
  await expectFaultsTolerated(everyNthInNightly(2, workerNodeNumbers).map(drain));
});

it('recovers automatically after all nodes lose power simultaneously', async () => {
  const before = await readPersistentState();
  const start = Date.now();
  runNodeJoinScript('--power-off', ...workerNodeNumbers);
  runNodeJoinScript(...workerNodeNumbers);
  const readyAt = await waitForStableReady(900);
  addReportRow(`no node had power: Ready again after ${formatElapsedSeconds(start, readyAt)} s`);
  await waitForAllChecksToPass(readyAt);
  expect(await readPersistentState()).toEqual(before);
  for (const member of [1, 2])
    expect(await runControlPlaneSql(persistentDataQuery, member), `member ${member}`).toBe(before.data);
});

it('imports a backup once if the operator crashes during the restore, and records the downtime', async () => {
  const listImports = async () =>
    (await listStartedJobNames(controlPlaneNamespace)).filter((job) => job.endsWith('-import'));
  await applyBackupSchedule(controlPlaneNamespace);
  const { backupID } = JSON.parse(await runPluginIn(controlPlaneNamespace, 'backup', '-o', 'json')) as {
    backupID: string;
  };
  const later = await createNetwork('later');
  await waitForAllChecksToPass(Date.now());

  const start = Date.now();
  const crashOperator = async (): Promise<void> => {
    await waitFor('the import to start', 600, async () => (await listImports()).length > 0, 1000);
    await crashOperatorPod(await waitForLeaderPod());
  };
  await Promise.all([runPluginIn(controlPlaneNamespace, 'restore', '--yes', '--no-backup', backupID), crashOperator()]);
  addReportRow(`restore: Ready again after ${formatElapsedSeconds(start, await waitForStableReady(600))} s`);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'ChecksPassing', 300);
  // This check validates a token from before the restore, which stays invalid.
  expect(await expectAccurateDowntime(start, ['keystone'])).toBeGreaterThan(0);
  expect(await listImports()).toHaveLength(1);
  const query = `SELECT id FROM ${controlPlaneName}_neutron__neutron.networks WHERE id = '${later}'`;
  for (const member of [0, 1, 2]) expect(await runControlPlaneSql(query, member)).toBe('');
  await restartTraffic(requestTimeoutSeconds);
  expect(await runVerifyCommand()).toEqual(expectedVerifyResults);
});

it('has identical data on each Galera member after all writes', async () => {
  await stopTrafficGenerator(controlPlaneNamespace);
  const tables = [
    'neutron__neutron.networks',
    'neutron__neutron.standardattributes',
    'nova__nova.instances',
    'nova__nova_api.instance_mappings',
  ];
  const query = `CHECKSUM TABLE ${tables.map((table) => `${controlPlaneName}_${table}`).join(', ')}`;
  // Poll until the table checksums match on all Galera members. Nova may still be building the last instance, which
  // changes the tables.
  const checksums = await waitFor('equal checksums', 30, async () => {
    const all = await Promise.all([0, 1, 2].map((member) => runControlPlaneSql(query, member)));
    return new Set(all).size === 1 && all[0];
  });
  expect(checksums).not.toMatch(/NULL|\t0$/m);
});

/** Replaces Pods of a component that share a node. A rollout can leave them there, because anti-affinity is preferred. */
async function spreadOverNodes(component: string): Promise<void> {
  await waitFor(`${component} to run on each node`, 300, async () => {
    await waitForStableReady(300);
    const pods = await listComponentPods(component);
    const nodes = await Promise.all(
      pods.map(async (pod) => nodeOf(await getObject(controlPlaneNamespace, 'pod', pod))),
    );
    const surplus = pods.find((_, index) => nodes.indexOf(nodes[index] ?? '') !== index);
    if (surplus !== undefined)
      await kubectl(['delete', 'pod', '-n', controlPlaneNamespace, surplus, '--ignore-not-found']);
    return surplus === undefined;
  });
}

function nodeOf(pod: KubeObject | undefined): string {
  return (pod?.['spec'] as { nodeName?: string } | undefined)?.nodeName ?? '';
}
