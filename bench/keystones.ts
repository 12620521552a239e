/**
 * `node bench/keystones.ts` measures the operator on a real API server with simulated nodes, with the flags and the
 * environment of its image. It prints the memory of the idle operator, and the cost of 20 Keystones that share a
 * MariaDB and a Memcached. `--checkout DIR` measures another version.
 */
import { keystone } from '../src/machines/openstack/kinds/keystone/index.ts';
import { mariadb } from '../src/machines/openstack/kinds/mariadb/index.ts';
import { memcached } from '../src/machines/openstack/kinds/memcached.ts';
import { OperatorProcess, readOperatorRequests } from '../test/api-server/operator.ts';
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
  waitForOperatorIdle,
  withBenchCluster,
  type BenchHarness,
} from './harness.ts';

const { checkout } = parseScriptArgs({ options: { checkout: { type: 'string', default: '.' } } }).values;
const [namespace, count] = ['keystones', 20];
/** V8 releases the garbage of the start after about 30 seconds. */
const idleMs = 45_000;
const operator = new OperatorProcess(productionNodeArgs(checkout), { env: productionEnv(checkout) });

async function run(harness: BenchHarness): Promise<void> {
  await operator.start();
  await waitForCacheSync(operator);
  await sleep(idleMs);
  console.log(`idle: resident ${operator.residentMiB().toFixed(1)} MiB`);
  await createSimulatedNamespace(harness, namespace);
  await createAndWaitForReady(harness, mariadb.type, [{ metadata: { namespace, name: 'mariadb' }, spec: {} }]);
  await createAndWaitForReady(harness, memcached.type, [{ metadata: { namespace, name: 'memcached' }, spec: {} }]);
  await waitForOperatorIdle(operator);
  const [cpuBefore, requestsBefore] = [readCpuSeconds(operator.pid), readOperatorRequests().length];
  const spec = { mariadbRef: 'mariadb', memcachedRef: 'memcached' };
  const keystones = Array.from({ length: count }, (_, index) => ({ metadata: { namespace, name: `k${index}` }, spec }));
  await createAndWaitForReady(harness, keystone.type, keystones);
  // Include the status writes that the operator delays.
  await sleep(2500);
  await waitForOperatorIdle(operator);
  const requests = readOperatorRequests().slice(requestsBefore);
  const seconds = readCpuSeconds(operator.pid) - cpuBefore;
  console.log(`${count} Keystones: ${seconds.toFixed(2)} CPU-s, ${requests.length} requests`);
  const byType = Map.groupBy(requests, ({ verb, resource, subresource }) =>
    `${verb} ${resource} ${subresource}`.trim(),
  );
  for (const [type, { length }] of byType) console.log(`  ${type}: ${length}`);
}

buildOperatorBundle(checkout);
await withBenchCluster((harness) => run(harness).finally(() => operator.stop()), {
  name: `bench-keystones-${process.pid}`,
  nodes: 5,
  checkout,
});
