// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { everyNthInNightly, isOnDemand } from '../../support/tier.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { waitForLeaderPod, operatorNamespace, getResourceVersions } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import {
  crashPodContainer,
  persistentDataQuery,
  listComponentPods,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { stopTrafficGenerator } from '../support/requests.ts';
import { applyControlPlane, controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';
import {
  deployHaControlPlane,
  killContainerProcesses,
  expectFaultsTolerated,
  waitForAllChecksToPass,
  formatElapsedSeconds,
  haTestBaseSpec,
  finishHaTests,
  addReportRow,
} from './harness.ts';
import { powerFailure, runNodeJoinScript, volumeLoss, workerNodeNumbers } from './faults.ts';

const sampledFaults = everyNthInNightly(3, ['partition', 'disconnect', 'drain']);
const clusters = ['mariadb', 'rabbitmq', 'ovn-nb-db', 'ovn-sb-db'].map((cluster) => `${controlPlaneName}-${cluster}`);

// Four nodes share the CPU of one host, so responses can be slow while Pods start.
beforeAll(() => deployHaControlPlane(60));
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
        inject: () => crashPodContainer(pod, container.name, killContainerProcesses),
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
