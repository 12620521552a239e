/**
 * `node bench/node-scale.ts 100 300` measures the operator while one cloud grows to each number of compute nodes. It
 * uses a real API server with simulated nodes. The operator has the heap limit of its Pod.
 *
 * `--operations` enables leader election. It also rolls out a change, drains ten nodes and restarts the operator at the
 * last size. `--checkout DIR` measures another version.
 */
import { Builtin } from '../src/kube/object.ts';
import { openStackControlPlane } from '../src/machines/index.ts';
import { nova } from '../src/machines/openstack/kinds/nova/index.ts';
import { isReady } from '../src/testing/test-cluster.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import {
  buildOperatorBundle,
  createAndWaitForReady,
  createSimulatedNamespace,
  productionEnv,
  productionNodeArgs,
  sleep,
  waitForCacheSync,
  withBenchCluster,
  type BenchHarness,
} from './harness.ts';
import { passWith } from '../src/tools/sandbox/nodes/behavior.ts';

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: { checkout: { type: 'string', default: '.' }, operations: { type: 'boolean' } },
});
const namespace = 'openstack';
const controlPlane = { namespace, name: 'cloud' };
const operator = new OperatorProcess(productionNodeArgs(values.checkout), {
  leaderElect: values.operations === true,
  flags: ['--allow-privileged'],
  env: productionEnv(values.checkout),
});

const nodeName = (index: number) =>
  `hypervisor-${String(index).padStart(4, '0')}.rack${Math.floor(index / 40)}.example.test`;

async function addNodes({ client }: BenchHarness, from: number, to: number): Promise<void> {
  const capacity = { cpu: '64', memory: '512Gi', pods: '110' };
  for (let index = from; index < to; index++) {
    const labels = {
      type: 'kwok',
      'kubernetes.io/hostname': nodeName(index),
      'kubernetes.io/os': 'linux',
      'kubernetes.io/arch': 'amd64',
      'openstack.k8s.io/network': `${namespace}.cloud-ovn`,
      'openstack.k8s.io/compute': `${namespace}.cloud-nova`,
    };
    const address = `127.9.${Math.floor(index / 250)}.${(index % 250) + 1}`;
    await client.create(Builtin.Node, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name: nodeName(index), labels, annotations: { 'kwok.x-k8s.io/node': 'fake' } },
      status: { allocatable: capacity, capacity, addresses: [{ type: 'InternalIP', address }] },
    });
  }
}

const idleCpuSeconds = 0.16;

/** Waits until the cloud is Ready with all nodes and their drain guards, and the operator has been idle for 11 s. */
async function settle({ client }: BenchHarness, nodes: number, guards = nodes): Promise<void> {
  // The process ID changes if the operator loses its Lease. Reading the CPU time then throws.
  const { pid } = operator;
  for (let attempt = 0; attempt < 200; attempt++) {
    const before = readCpuSeconds(pid);
    await sleep(11_000);
    if (readCpuSeconds(pid) - before > idleCpuSeconds) continue;
    const { items: daemonSets } = await client.list(Builtin.DaemonSet, { namespace });
    const { items: budgets } = await client.list(Builtin.PodDisruptionBudget, { namespace });
    if (
      isReady(await client.get(openStackControlPlane.type, controlPlane)) &&
      daemonSets.every(({ status }) => status?.numberReady === nodes && status.updatedNumberScheduled === nodes) &&
      budgets.filter(({ metadata, status }) => metadata.name.includes('guard') && status?.currentHealthy === 2)
        .length === guards
    )
      return;
  }
  throw new Error(`the cloud did not become Ready with ${nodes} nodes`);
}

async function measure({ client }: BenchHarness, label: string, action: () => Promise<void>): Promise<void> {
  const [pid, cpuBefore, start] = [operator.pid, readCpuSeconds(operator.pid), performance.now()];
  await action();
  const cpu = readCpuSeconds(operator.pid) - (pid === operator.pid ? cpuBefore : 0);
  const { status } = await client.get(nova.type, { namespace, name: 'cloud-nova' });
  const [lease] = (await client.list(Builtin.Lease, { namespace: 'openstack-operator' })).items;
  console.log(
    `${label}: ${cpu.toFixed(2)} CPU-s in ${((performance.now() - start) / 1000).toFixed(0)} s, ` +
      `peak ${operator.peakResidentMiB().toFixed(0)} MiB, status of Nova ${JSON.stringify(status).length} bytes, ` +
      `${lease?.spec?.leaseTransitions ?? 0} changes of the leader`,
  );
}

async function measureOperations(harness: BenchHarness, nodes: number): Promise<void> {
  const { client, cluster } = harness;
  await measure(harness, `${nodes} nodes, roll out`, async () => {
    const extraConfig = [{ file: 'nova.conf', section: 'DEFAULT', key: 'debug', value: 'true' }];
    const spec = { nova: { extraConfig, nodeRollout: { maxUnavailable: '20%' } } };
    await client.mergePatch(openStackControlPlane.type, controlPlane, { spec });
    await settle(harness, nodes);
  });
  const drained = Array.from({ length: 10 }, (_, index) => nodeName(index));
  await measure(harness, `${nodes} nodes, drain ten`, async () => {
    // A simulated Pod runs no program, so an annotation supplies the report of the maintenance Job.
    const report = passWith({
      hosts: drained.map((host) => ({ host, remaining: 0, total: 0, blocked: [] })),
    }).terminationMessage;
    cluster.runKubectl('annotate', 'namespace', namespace, `node-maintenance.sim/message=${report}`);
    cluster.runKubectl('drain', '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=20m', ...drained);
    await settle(harness, nodes, nodes - drained.length);
  });
  await measure(harness, `${nodes} nodes, restart`, async () => {
    await operator.stop();
    await operator.start();
    await waitForCacheSync(operator);
    await settle(harness, nodes, nodes - drained.length);
  });
}

async function run(harness: BenchHarness): Promise<void> {
  await createSimulatedNamespace(harness, namespace);
  harness.cluster.runKubectl('label', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged');
  await operator.start();
  await createAndWaitForReady(harness, openStackControlPlane.type, [
    { metadata: controlPlane, spec: { ovnNetwork: {} } },
  ]);
  let nodes = 0;
  const growTo = async (size: number): Promise<void> => {
    await addNodes(harness, nodes, size);
    await settle(harness, (nodes = size));
  };
  for (const size of positionals.length === 0 ? [100, 300] : positionals.map(Number)) {
    await measure(harness, `${size} nodes, join`, () => growTo(size - 1));
    await measure(harness, `${size} nodes, add one`, () => growTo(size));
  }
  if (values.operations === true) await measureOperations(harness, nodes);
}

buildOperatorBundle(values.checkout);
await withBenchCluster(
  async (harness) => {
    try {
      await run(harness);
    } catch (error) {
      console.error(operator.output.slice(-4000));
      throw error;
    } finally {
      await operator.stop();
    }
  },
  { name: `bench-nodes-${process.pid}`, nodes: 1, checkout: values.checkout },
);
