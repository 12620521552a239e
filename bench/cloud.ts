/**
 * `npm run bench:cloud` deploys complete control planes on a real API server with simulated nodes. It prints the
 * duration, request count, write count, CPU time and memory next to their design budgets. It asserts nothing, because
 * timings on shared machines are noisy.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openStackControlPlane } from '../src/machines/index.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { isWriteRequest, OperatorProcess, readOperatorRequests } from '../test/api-server/operator.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import { measureOperatorLatency, formatOperatorLatency } from './operator-latency.ts';
import {
  productionEnv,
  productionNodeArgs,
  createAndWaitForReady,
  buildOperatorBundle,
  waitForOperatorIdle,
  createSimulatedNamespace,
  withBenchCluster,
  waitForCacheSync,
  sleep,
  type BenchHarness,
} from './harness.ts';

const { values } = parseScriptArgs({
  options: {
    clouds: { type: 'string', default: '20' },
    runs: { type: 'string', default: '3' },
    /** Path to the checkout of the operator version to measure. */
    checkout: { type: 'string', default: '.' },
  },
});
const jobs = [
  'db-create',
  'db-sync',
  'bootstrap',
  'endpoint-create',
  'cell-setup',
  'discover-hosts',
  'online-migrations',
];
/**
 * The minimum duration of a deployment with `realisticDelays`. It is the sum of the sequential delays:
 *
 * - the infrastructure
 * - Keystone's three Jobs and its API
 * - Nova's databases, schema, cell, APIs, compute service and host mapping
 */
const criticalPathSeconds = 3 + (4 + 4 + 3 + 4) + (4 + 4 + 4 + 3 + 3 + 4);
const realisticDelays = {
  'sim/ready-delay': '3s',
  'sim/run-time': '4s',
  ...Object.fromEntries(jobs.map((job) => [`${job}.sim/ready-delay`, '0s'])),
};

buildOperatorBundle(values.checkout);
const operator = new OperatorProcess(productionNodeArgs(values.checkout), { env: productionEnv(values.checkout) });

await withBenchCluster(
  async (harness) => {
    try {
      for (let run = 1; run <= Number(values.runs); run++) {
        await measureSingleDeployment(harness, `instant-${run}`, {}, 'instant Jobs and Pods', 0);
        await measureSingleDeployment(
          harness,
          `slow-${run}`,
          realisticDelays,
          `Jobs of 4 s, Pods of 3 s (critical path: ${criticalPathSeconds} s)`,
          criticalPathSeconds,
        );
      }
      if (Number(values.clouds) > 0) await measureConcurrentDeployments(harness, Number(values.clouds));
    } finally {
      await operator.stop();
    }
  },
  { name: 'bench-cloud', nodes: 5, checkout: values.checkout },
);

/** Restarts the operator to discard its JIT-compiled code, and waits until it has reconciled the existing resources. */
async function restartOperator(): Promise<void> {
  await operator.stop();
  await operator.start();
  await waitForCacheSync(operator);
  await waitForOperatorIdle(operator);
}

async function measureSingleDeployment(
  harness: BenchHarness,
  namespace: string,
  delays: Record<string, string>,
  description: string,
  simulatedWaitSeconds: number,
): Promise<void> {
  await restartOperator();
  await createSimulatedNamespace(harness, namespace, delays);
  const [cpu, startedAt] = [readCpuSeconds(operator.pid), clock.monotonic()];
  await deployControlPlanes(harness, [namespace]);
  const seconds = (clock.monotonic() - startedAt) / 1000;
  await sleep(1500);
  const namespaceRequests = readOperatorRequests().filter((request) => request.namespace === namespace);
  const overhead =
    simulatedWaitSeconds === 0
      ? ''
      : `, ${(seconds - simulatedWaitSeconds).toFixed(2)} s more than the critical path (budget < 1)`;
  console.log(
    `${description}: ${seconds.toFixed(2)} s${simulatedWaitSeconds === 0 ? ' (budget 3)' : ''}${overhead}; ${namespaceRequests.length} requests (budget 250), ` +
      `${namespaceRequests.filter(isWriteRequest).length} writes, ${namespaceRequests.filter(({ code }) => code >= 400).length} failed; ` +
      `${(readCpuSeconds(operator.pid) - cpu).toFixed(2)} CPU-s of the operator`,
  );
  console.log(`  ${formatOperatorLatency(measureOperatorLatency(harness.cluster.auditLog, namespace))}`);
  const counts = new Map<string, number>();
  for (const { verb, resource, subresource } of namespaceRequests) {
    const name = `${verb} ${resource}${subresource === '' ? '' : `/${subresource}`}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  console.log(
    `  ${[...counts]
      .sort(([, a], [, b]) => b - a)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ')}`,
  );
}

async function measureConcurrentDeployments(harness: BenchHarness, count: number): Promise<void> {
  const namespaces = Array.from({ length: count }, (_, index) => `many-${index + 1}`);
  await restartOperator();
  for (const namespace of namespaces) await createSimulatedNamespace(harness, namespace);
  const kubernetesProcesses = ['kube-apiserver', 'etcd', 'kube-controller-manager', 'kube-scheduler', 'kwok'].map(
    (name) => {
      const pid = parseInt(readFileSync(join(harness.cluster.dir, 'run', `${name}.pid`), 'utf8'), 10);
      return { name, pid, cpu: readCpuSeconds(pid) };
    },
  );
  const cpuPerControlPlane = (pid: number, from: number): string => ((readCpuSeconds(pid) - from) / count).toFixed(2);
  const [cpu, startedAt] = [readCpuSeconds(operator.pid), clock.monotonic()];
  await deployControlPlanes(harness, namespaces);
  const seconds = (clock.monotonic() - startedAt) / 1000;
  console.log(
    `${count} control planes in ${count} namespaces: all Ready after ${seconds.toFixed(1)} s, ` +
      `${cpuPerControlPlane(operator.pid, cpu)} CPU-s each (budget 0.6); resident ${operator.residentMiB().toFixed(0)} MiB`,
  );
  const cpuCosts = kubernetesProcesses.map(({ name, pid, cpu: from }) => ({
    name,
    cost: cpuPerControlPlane(pid, from),
  }));
  const totalCpu = cpuCosts.reduce((sum, { cost }) => sum + Number(cost), 0).toFixed(2);
  console.log(
    `  CPU-s each of ${cpuCosts.map(({ name, cost }) => `${name} ${cost}`).join(', ')}: ${totalCpu} together`,
  );
  console.log(`  ${formatFlowControlStats(harness)}`);
  // Wait until the operator stops sending requests. The operator delays message-only status updates by one or two
  // seconds.
  for (let requestCount = -1; requestCount !== readOperatorRequests().length; await sleep(2500))
    requestCount = readOperatorRequests().length;
  const before = readOperatorRequests().length;
  await restartOperator();
  console.log(
    `after a restart: ${readOperatorRequests().slice(before).filter(isWriteRequest).length} writes (budget 0)`,
  );
}

/**
 * Summarizes the API Priority and Fairness metrics for requests from ServiceAccounts. These are the operator's
 * requests, because no other client in the benchmark uses a ServiceAccount.
 */
function formatFlowControlStats({ cluster }: BenchHarness): string {
  const lines = cluster.runKubectl('get', '--raw', '/metrics').split('\n');
  const [dispatched, rejected, waited] = [
    'dispatched_requests_total',
    'rejected_requests_total',
    'request_wait_duration_seconds_sum',
  ].map((name) =>
    lines
      .filter((line) => line.startsWith(`apiserver_flowcontrol_${name}{`) && line.includes('"service-accounts"'))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0),
  );
  return `Priority and Fairness: ${dispatched} dispatched, ${rejected} rejected, ${waited?.toFixed(2)} s in queues`;
}

function deployControlPlanes(harness: BenchHarness, namespaces: readonly string[]): Promise<void> {
  const spec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
  const controlPlanes = namespaces.map((namespace) => ({ metadata: { namespace, name: 'cloud' }, spec }));
  return createAndWaitForReady(harness, openStackControlPlane.type, controlPlanes);
}
