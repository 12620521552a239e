/**
 * `node bench/startup.ts [--checkout FOLDER]` measures two startup costs against a real API server: the operator bundle
 * in a cluster without custom resources, and `kubectl openstack why` for one Ready control plane. Each result is a
 * median. `npm run bench:compare -- --on startup` runs this benchmark for several commits.
 */
import { execFileSync } from 'node:child_process';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { openStackControlPlane } from '../src/machines/index.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { readCpuSeconds } from './cpu.ts';
import {
  buildOperatorBundle,
  createAndWaitForReady,
  createSimulatedNamespace,
  productionNodeArgs,
  sleep,
  waitForCacheSync,
  waitForOperatorIdle,
  withBenchCluster,
  type BenchHarness,
} from './harness.ts';

const { values } = parseArgs({ options: { checkout: { type: 'string', default: '.' } } });
const checkout = resolve(values.checkout);
const [operatorStarts, commandRuns] = [3, 7];
/** The time between the initial sync of the operator's caches and the measurement. */
const settleMs = 5_000;

buildOperatorBundle(checkout);
// Like the Deployment, enable leader election and the web UI.
const operator = new OperatorProcess(productionNodeArgs(checkout), {
  leaderElect: true,
  flags: ['--web-port', '18081'],
});

await withBenchCluster(
  async (harness) => {
    try {
      await measureOperatorStart();
      await measureWhyCommand(harness);
    } finally {
      await operator.stop();
    }
  },
  { name: 'bench-startup', checkout },
);

async function measureOperatorStart(): Promise<void> {
  const [cpuSeconds, residentMiB]: [number[], number[]] = [[], []];
  for (let start = 0; start < operatorStarts; start++) {
    await operator.start();
    await waitForCacheSync(operator);
    await sleep(settleMs);
    cpuSeconds.push(readCpuSeconds(operator.pid));
    residentMiB.push(operator.residentMiB());
    await operator.stop();
  }
  console.log(`operator: ${median(cpuSeconds).toFixed(2)} CPU-s, resident ${median(residentMiB).toFixed(1)} MiB`);
}

async function measureWhyCommand(harness: BenchHarness): Promise<void> {
  const { kubectl, kubeconfig } = harness.cluster;
  const namespace = 'startup';
  await operator.start();
  await createSimulatedNamespace(harness, namespace);
  await createAndWaitForReady(harness, openStackControlPlane.type, [
    { metadata: { namespace, name: 'cloud' }, spec: { ovnNetwork: {}, nova: { virtType: 'fake' } } },
  ]);
  await waitForOperatorIdle(operator);
  const measure = (label: string, pluginFolder: string, ...args: string[]): void => {
    const PATH = [join(checkout, pluginFolder), dirname(process.execPath), process.env['PATH']].join(':');
    const env = { ...process.env, PATH, KUBECONFIG: kubeconfig };
    const [first = NaN, ...seconds] = Array.from({ length: 1 + commandRuns }, () => {
      const startedAt = clock.monotonic();
      execFileSync(kubectl, [...args, '-n', namespace], { env });
      return (clock.monotonic() - startedAt) / 1000;
    });
    console.log(`${label}: ${median(seconds).toFixed(3)} s, first run ${first.toFixed(3)} s`);
  };
  measure('why, released plugin', 'dist', 'openstack', 'why');
  measure('why, from a checkout', 'bin', 'openstack', 'why');
  measure('kubectl get', 'bin', 'get', openStackControlPlane.type.plural);
}

function median(measurements: readonly number[]): number {
  return measurements.toSorted((a, b) => a - b)[Math.floor(measurements.length / 2)] ?? NaN;
}
