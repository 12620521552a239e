/**
 * `node bench/startup.ts [--checkout FOLDER]` measures two startup costs against a real API server: the operator bundle
 * in a cluster without custom resources, and `kubectl openstack why` for one Ready control plane. Each result is a
 * median. `npm run bench:compare -- --on startup` runs this benchmark for several commits.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { openStackControlPlane } from '../src/machines/index.ts';
import { loadKubeConfig } from '../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import type { RealCluster } from '../test/support/real-cluster.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import {
  buildOperatorBundle,
  createAndWaitForReady,
  createSimulatedNamespace,
  productionEnv,
  productionNodeArgs,
  sleep,
  withBenchCluster,
  type BenchHarness,
} from './harness.ts';
import { median } from './median.ts';

const { values } = parseScriptArgs({ options: { checkout: { type: 'string', default: '.' } } });
const checkout = resolve(values.checkout);
const [operatorStarts, commandRuns] = [3, 7];
/** The time between the readiness of the operator or the control plane and the measurement. */
const settleMs = 5_000;

/** The flags of the operator's Deployment that affect its start. Leader election is enabled by default. */
const flags = ['--log-format=json', '--http-port=18080', '--web-port=18081'];
const url = 'http://127.0.0.1:18080';

buildOperatorBundle(checkout);
await withBenchCluster(
  async (harness) => {
    const { cluster } = harness;
    const operator = [process.execPath, ...productionNodeArgs(checkout), ...flags];
    const inPod = [...(await createPodCommand(cluster)), ...operator];
    await measureOperatorStart('operator', inPod);
    await measureOperatorStart('operator with a kubeconfig', [...operator, '--kubeconfig', cluster.operatorKubeconfig]);
    await withOperator(inPod, () => measureWhyCommand(harness));
  },
  { name: 'bench-startup', nodes: 2, checkout },
);

/**
 * Returns a command prefix that provides the ServiceAccount files and the environment variables of a Pod. It uses a
 * private mount namespace and keeps the process ID.
 */
async function createPodCommand({ dir, kubeconfig, runKubectl }: RealCluster): Promise<string[]> {
  const { server, credentials } = await loadKubeConfig({ clock, kubeconfig });
  const name = 'openstack-operator';
  const files = {
    namespace: name,
    token: runKubectl('-n', name, 'create', 'token', name),
    'ca.crt': String((await credentials.get()).tls.ca),
  };
  const folder = join(dir, 'secrets');
  const serviceAccount = join(folder, 'kubernetes.io', 'serviceaccount');
  mkdirSync(serviceAccount, { recursive: true });
  for (const [file, text] of Object.entries(files)) writeFileSync(join(serviceAccount, file), text, { mode: 0o600 });
  const { hostname, port } = new URL(server);
  const env = [
    'env',
    'KUBECONFIG=',
    `HOME=${folder}`,
    `KUBERNETES_SERVICE_HOST=${hostname}`,
    `KUBERNETES_SERVICE_PORT=${port}`,
  ];
  const script = 'mount -t tmpfs tmpfs /var/run && ln -s "$0" /var/run/secrets && exec "$@"';
  return [...env, 'unshare', '--map-root-user', '--mount', 'sh', '-c', script, folder];
}

/** Starts the operator, calls `run` when the operator is ready, and then stops the operator. */
async function withOperator([file = '', ...args]: readonly string[], run: (pid: number) => Promise<void>) {
  const env = { ...process.env, ...productionEnv(checkout) };
  const child = spawn(file, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  try {
    while ((await fetch(`${url}/readyz`).catch(() => undefined))?.ok !== true) {
      if (child.exitCode !== null || child.signalCode !== null) throw new Error('the operator exited');
      await sleep(200);
    }
    await run(child.pid ?? 0);
  } finally {
    child.kill();
    await exited;
  }
}

async function measureOperatorStart(label: string, command: readonly string[]): Promise<void> {
  const [cpuSeconds, residentMiB]: [number[], number[]] = [[], []];
  for (let start = 0; start < operatorStarts; start++) {
    await withOperator(command, async (pid) => {
      await sleep(settleMs);
      cpuSeconds.push(readCpuSeconds(pid));
      residentMiB.push(Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024);
    });
  }
  console.log(`${label}: ${median(cpuSeconds).toFixed(2)} CPU-s, resident ${median(residentMiB).toFixed(1)} MiB`);
}

async function measureWhyCommand(harness: BenchHarness): Promise<void> {
  const { kubectl, kubeconfig, dir } = harness.cluster;
  const namespace = 'startup';
  await createSimulatedNamespace(harness, namespace);
  await createAndWaitForReady(harness, openStackControlPlane.type, [
    { metadata: { namespace, name: 'cloud' }, spec: { ovnNetwork: {}, nova: { virtType: 'fake' } } },
  ]);
  await sleep(settleMs);
  const measure = (label: string, pluginFolder: string, ...args: string[]): void => {
    const PATH = [join(checkout, pluginFolder), dirname(process.execPath), process.env['PATH']].join(':');
    const env = { ...process.env, PATH, KUBECONFIG: kubeconfig, XDG_CACHE_HOME: join(dir, 'cache') };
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
