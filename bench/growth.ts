/**
 * `node bench/growth.ts REV…` measures the operator's memory usage per custom resource for each commit. It creates
 * increasing numbers of Memcached resources on a real API server and reads the memory after a garbage collection. It
 * then measures how long the operator takes to restart. It asserts nothing.
 *
 * Options: `--counts 200,2000`, `--replicas 0`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { memcached } from '../src/machines/openstack/kinds/memcached.ts';
import { OperatorProcess } from '../test/api-server/operator.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { readCpuSeconds } from './cpu.ts';
import { checkOutOperatorVersion } from '../test/operator-upgrade/version.ts';
import {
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

const { values, positionals } = parseScriptArgs({
  allowPositionals: true,
  options: { counts: { type: 'string', default: '200,2000' }, replicas: { type: 'string', default: '0' } },
});
const counts = values.counts.split(',').map(Number);
const replicas = Number(values.replicas);
/**
 * The number of resources in each namespace. Large namespaces are slow, because Kubernetes matches each Pod against
 * each Service in the namespace.
 */
const resourcesPerNamespace = 100;
const podsPerNode = 1000;
/**
 * A data URL that loads the memory probe (probe.ts) as plain JavaScript. This keeps the TypeScript loader out of the
 * measured memory.
 */
const probeModuleUrl = `data:text/javascript,${encodeURIComponent(readFileSync(join(import.meta.dirname, 'probe.ts'), 'utf8'))}`;

for (const rev of positionals.length === 0 ? ['HEAD'] : positionals) {
  const commit = execFileSync('git', ['rev-parse', `${rev}^{commit}`], { encoding: 'utf8' }).trim();
  const { folder } = checkOutOperatorVersion(commit, rev);
  buildOperatorBundle(folder);
  const operator = new OperatorProcess(productionNodeArgs(folder, '--expose-gc', '--import', probeModuleUrl));
  const nodes = 1 + Math.ceil((Math.max(...counts) * replicas) / podsPerNode);
  const log = (text: string): void => console.log(`${rev}: ${text}`);
  await withBenchCluster(
    async (harness) => {
      try {
        await measureGrowth(harness, operator, log);
      } finally {
        await operator.stop();
      }
    },
    { nodes, checkout: folder },
  );
}

async function measureGrowth(
  harness: BenchHarness,
  operator: OperatorProcess,
  log: (text: string) => void,
): Promise<void> {
  await operator.start();
  let [createdCount, before] = [0, await measureIdleMemory(operator)];
  log(`no resources: ${before.text}`);
  for (const count of counts) {
    const startedAt = performance.now();
    await createMemcacheds(harness, createdCount, count);
    const [elapsed, now] = [secondsSince(startedAt), await measureIdleMemory(operator)];
    const kibPerResource = (metric: 'resident' | 'heap'): string =>
      (((now[metric] - before[metric]) * 1024) / (count - createdCount)).toFixed(1);
    log(
      `${count} after ${elapsed} s: ${now.text}; ${kibPerResource('resident')} KiB per added resource, ${kibPerResource('heap')} of the heap`,
    );
    [createdCount, before] = [count, now];
  }
  for (let round = 0; round < 3; round++) {
    await operator.stop();
    await operator.start();
    const startedAt = performance.now();
    await waitForCacheSync(operator);
    const listed = `listed in ${secondsSince(startedAt)} s, ${readCpuSeconds(operator.pid)} CPU-s`;
    await waitForOperatorIdle(operator);
    log(
      `restarted: ${listed}; reconciled all resources after ${secondsSince(startedAt)} s: ${(await measureIdleMemory(operator)).text}`,
    );
  }
}

async function createMemcacheds(harness: BenchHarness, from: number, to: number): Promise<void> {
  const resources = [];
  for (let index = from; index < to; index++) {
    const namespace = `many-${Math.floor(index / resourcesPerNamespace)}`;
    if (index % resourcesPerNamespace === 0) await createSimulatedNamespace(harness, namespace);
    resources.push({ metadata: { namespace, name: `m${index}` }, spec: { replicas } });
  }
  await createAndWaitForReady(harness, memcached.type, resources, 50);
}

/** Waits until the operator is idle, triggers a garbage collection, and returns the memory usage in MiB. */
async function measureIdleMemory(operator: OperatorProcess): Promise<{ resident: number; heap: number; text: string }> {
  await waitForOperatorIdle(operator);
  process.kill(operator.pid, 'SIGUSR2');
  await waitForOperatorIdle(operator);
  await sleep(1000);
  const [, bytes, lag] = [...operator.output.matchAll(/^probe: (\d+) (.*)$/gm)].at(-1) ?? [];
  const [resident, heap] = [operator.residentMiB(), Number(bytes) / 2 ** 20];
  const text = `${resident.toFixed(1)} MiB (peak ${operator.peakResidentMiB().toFixed(0)}), heap ${heap.toFixed(1)}, ${lag}`;
  return { resident, heap, text };
}

function secondsSince(startedAt: number): string {
  return ((performance.now() - startedAt) / 1000).toFixed(1);
}
