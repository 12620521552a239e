/**
 * `node bench/failover.ts` measures the API latency of a highly available control plane on three nodes of this host. It
 * requires root and exclusive use of the node, and it asserts nothing.
 *
 * `--measure` is a comma-separated list of phases: `idle`, `volume` (a RabbitMQ member loses its volume), `power` (a node
 * loses power) and `control`. The control has no fault. It deploys a second control plane, whose starting Pods load the
 * CPU in the same way as the Pods that replace lost ones.
 */
import { cpus, loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { powerFailure, runFault, volumeLoss } from '../test/e2e/ha/faults.ts';
import { deployHaControlPlane, haTestBaseSpec, singleReplicaChecks } from '../test/e2e/ha/harness.ts';
import { waitForReadyReason } from '../test/e2e/support/ceph.ts';
import { createRestrictedNamespace } from '../test/e2e/support/cluster.ts';
import { applyObject } from '../test/e2e/support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace } from '../test/e2e/support/minimal-control-plane.ts';
import { buildOperatorImage, startNode, stopNode } from '../test/e2e/support/node.ts';
import { readApiCheckResults } from '../test/e2e/support/requests.ts';
import { exitWithHelp, parseScriptArgs } from '../test/support/script-args.ts';

const phases: Readonly<Record<string, () => Promise<unknown>>> = {
  idle: () => pause(90_000),
  volume: () => runFault(volumeLoss(`${controlPlaneName}-rabbitmq-1`)),
  power: () => runFault(powerFailure(3, 60)),
  control: deploySecondControlPlane,
};

const { values } = parseScriptArgs({ options: { measure: { type: 'string', default: Object.keys(phases).join() } } });
const requested = values.measure.split(',');
if (!requested.every((name) => name in phases)) exitWithHelp('--measure lists an unknown phase');

buildOperatorImage('.');
startNode(['2026.1']);
try {
  await deployHaControlPlane(60);
  // The control is last, because the second control plane keeps running.
  for (const [name, run] of Object.entries(phases)) if (requested.includes(name)) await measure(name, run);
} finally {
  stopNode();
}

async function deploySecondControlPlane(): Promise<void> {
  await createRestrictedNamespace('neighbor');
  await applyObject({
    apiVersion: 'openstack.k8s.io/v1alpha1',
    kind: 'OpenStackControlPlane',
    metadata: { name: controlPlaneName, namespace: 'neighbor' },
    spec: haTestBaseSpec,
  });
  // The nodes have too little allocatable CPU for the last Jobs of Nova.
  await waitForReadyReason('neighbor', `neutron/${controlPlaneName}-neutron`, 'Ready', 600);
}

async function measure(name: string, run: () => Promise<unknown>): Promise<void> {
  const readIdleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0) / cpus().length;
  const [start, idleMs] = [Date.now(), readIdleMs()];
  let highestLoad = 0;
  const sampler = setInterval(() => (highestLoad = Math.max(highestLoad, loadavg()[0] ?? 0)), 5000);
  await run().finally(() => clearInterval(sampler));
  const durationMs = Date.now() - start;
  const idlePercent = (100 * (readIdleMs() - idleMs)) / durationMs;
  console.log(
    `${name}: ${(durationMs / 1000).toFixed(0)} s, CPU ${idlePercent.toFixed(0)}% idle, load up to ${highestLoad.toFixed(0)}`,
  );
  const results = await readApiCheckResults(controlPlaneNamespace, start);
  const groups = Map.groupBy(
    results.filter(({ service }) => !singleReplicaChecks.includes(service)),
    ({ service }) => (service === 'network' || service === 'server' ? `${service} creation` : 'reads'),
  );
  for (const [group, requests] of groups) {
    const seconds = requests.map((request) => request.durationMs / 1000).toSorted((a, b) => a - b);
    const failed = requests.filter(({ ok }) => !ok);
    const lastFailure =
      failed.length === 0 ? '' : `, the last after ${((failed.at(-1)!.at - start) / 1000).toFixed(0)} s`;
    console.log(
      `  ${group}: ${seconds.length} requests, median ${seconds[seconds.length >> 1]?.toFixed(1)} s, ` +
        `slowest ${seconds.at(-1)?.toFixed(1)} s, ${seconds.filter((each) => each > 10).length} over 10 s, ` +
        `${failed.length} failed${lastFailure}`,
    );
  }
}
