/**
 * `node bench/noisy-neighbor.ts` measures how much one tenant's load delays another tenant's deployment. The load
 * consists of large or numerous objects.
 *
 * When all processes share the CPUs, the API server causes most of the delay. To isolate the operator's share, each run
 * has a control run. The control run writes unwatched objects at the same rate (see `toUnwatchedObject`). The benchmark
 * prints the ratio of the two durations and asserts nothing.
 *
 * Options: `--only NAME`, `--pairs N`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { systemClock as clock } from '../src/runtime/system.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import { measureOperatorLatency } from './operator-latency.ts';
import { loadProfiles, unwatchedApiGroup } from './load-profiles.ts';
import {
  createSimulatedNamespace,
  withBenchCluster,
  measureSecondsToReady,
  deleteNamespaceAndWait,
  sleep,
  MonitoredOperator,
  startLoadWriter,
  type BenchHarness,
} from './harness.ts';

const { values } = parseScriptArgs({ options: { only: { type: 'string' }, pairs: { type: 'string', default: '3' } } });
const folder = join(import.meta.dirname, '..');
execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });

for (const name of Object.keys(loadProfiles)) {
  if (values.only !== undefined && !values.only.split(',').includes(name)) continue;
  console.log(`\n${loadProfiles[name]!.description}, ${loadProfiles[name]!.objectsPerSecond} per second`);
  await withBenchCluster(async (harness) => {
    installUnwatchedCrds(harness);
    const operator = new MonitoredOperator(folder);
    await operator.start();
    // The first deployment only warms up the JIT compiler.
    await measureSecondsToReady(harness, operator, 'first');
    console.log(
      `  control plane without load: ${(await measureSecondsToReady(harness, operator, 'alone')).toFixed(1)} s`,
    );
    const ratios: number[] = [];
    for (let pair = 1; pair <= Number(values.pairs); pair++) {
      const unwatchedSeconds = await measureUnderLoad(harness, operator, name, 'unwatched', pair);
      const watchedSeconds = await measureUnderLoad(harness, operator, name, 'watched', pair);
      ratios.push(watchedSeconds / unwatchedSeconds);
    }
    ratios.sort((a, b) => a - b);
    const [min, median, max] = [0, (ratios.length - 1) / 2, ratios.length - 1].map((position) =>
      ((ratios[Math.floor(position)]! + ratios[Math.ceil(position)]!) / 2).toFixed(2),
    );
    console.log(
      `  watched / unwatched: ${median} (${min}–${max}, ${ratios.length} pairs); ${operator.formatMemoryReport()}`,
    );
    await operator.stop();
  });
}

/** Deploys a control plane under load, and returns the seconds until it is Ready. */
async function measureUnderLoad(
  harness: BenchHarness,
  operator: MonitoredOperator,
  profile: string,
  mode: 'watched' | 'unwatched',
  pair: number,
): Promise<number> {
  const namespace = `load-${mode}-${pair}`;
  await createSimulatedNamespace(harness, namespace);
  const load = startLoadWriter(harness, profile, namespace, mode);
  while (load.written < 2 * loadProfiles[profile]!.objectsPerSecond) await Promise.race([sleep(50), load.exited]);
  const apiServerPid = Number(readFileSync(join(harness.cluster.dir, 'run/kube-apiserver.pid'), 'utf8').split(' ')[0]);
  const readCpuTimes = (): number[] => [operator.pid, apiServerPid].map((pid) => readCpuSeconds(pid));
  const [before, writtenBefore, startedAt] = [readCpuTimes(), load.written, clock.monotonic()];
  const controlPlaneNamespace = `cloud-${mode}-${pair}`;
  const seconds = await measureSecondsToReady(harness, operator, controlPlaneNamespace);
  const [after, elapsedSeconds] = [readCpuTimes(), (clock.monotonic() - startedAt) / 1000];
  const writesPerSecond = (load.written - writtenBefore) / elapsedSeconds;
  const [operatorCores, apiServerCores] = after.map((cpu, index) =>
    ((cpu - before[index]!) / elapsedSeconds).toFixed(2),
  );
  const latency = Number.isFinite(seconds)
    ? measureOperatorLatency(harness.cluster.auditLog, controlPlaneNamespace).seconds.toFixed(1)
    : '?';
  console.log(
    `  ${mode}: ${seconds.toFixed(1)} s, operator latency ${latency} s; ${writesPerSecond.toFixed(1)} writes per second; CPU cores: operator ${operatorCores}, ` +
      `API server ${apiServerCores}; load average ${loadavg()[0]!.toFixed(1)}`,
  );
  await load.stop();
  await deleteNamespaceAndWait(harness, namespace);
  return seconds;
}

/** Installs copies of the operator's CRDs in an API group that it does not watch. */
function installUnwatchedCrds({ cluster }: BenchHarness): void {
  const kubectl = (args: string[], input = ''): void =>
    void execFileSync(cluster.kubectl, ['--kubeconfig', cluster.kubeconfig, ...args], { input });
  for (const plural of ['keystones', 'memcacheds']) {
    const crd = readFileSync(join(folder, 'crds', `${plural}.yaml`), 'utf8');
    kubectl(['apply', '--server-side', '-f', '-'], crd.replaceAll('openstack.k8s.io', unwatchedApiGroup));
    kubectl(['wait', '--for=condition=Established', `crd/${plural}.${unwatchedApiGroup}`, '--timeout=60s']);
  }
}
