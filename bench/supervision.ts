/**
 * `node bench/supervision.ts` runs the Galera, HAProxy and OVN database Pods of a highly available cloud with runc. It
 * prints their idle CPU usage, including their probes, and the time that a failover of the Galera writer takes. It
 * requires root and the images of `cluster/images/build.sh`, but no cluster.
 *
 * `--checkout DIR` measures another version. `--seconds 60` is the duration of the idle measurement.
 */
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { Builtin } from '../src/kube/object.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { toolCacheDir } from '../test/support/tools.ts';
import { LocalPods, type LocalPod } from './local-pods.ts';
import { median } from './median.ts';

const { values } = parseScriptArgs({
  options: { checkout: { type: 'string', default: '.' }, seconds: { type: 'string', default: '60' } },
});

if (process.pid !== 1) {
  const namespaces = ['--net', '--pid', '--mount-proc', '--kill-child'];
  process.exit(spawnSync('unshare', [...namespaces, ...process.argv], { stdio: 'inherit' }).status ?? 1);
}

/** Returns the directory with the root file system of the test images. */
function unpackRootfs(): string {
  const [archive] = globSync(join(toolCacheDir, 'images', `rootfs-${'?'.repeat(16)}.tar`));
  if (archive === undefined) throw new Error('The test images are missing. Run cluster/images/build.sh.');
  const folder = join(toolCacheDir, basename(archive, '.tar'));
  if (existsSync(folder)) return folder;
  mkdirSync(`${folder}.new`, { recursive: true });
  execFileSync('tar', ['--numeric-owner', '-C', `${folder}.new`, '-xf', archive]);
  renameSync(`${folder}.new`, folder);
  return folder;
}

/** Lets the operator of the checkout deploy the infrastructure of the HA sample on the simulated cluster. */
async function renderCloud() {
  const load = (path: string) => import(resolve(values.checkout, path));
  const { createTestCluster, isReady }: typeof import('../src/testing/test-cluster.ts') =
    await load('src/testing/test-cluster.ts');
  const { kinds }: typeof import('../src/machines/index.ts') = await load('src/machines/index.ts');
  const { spec } = parse(readFileSync(resolve(values.checkout, 'samples/controlplane-ha.yaml'), 'utf8'));
  const nodes = ['a', 'b', 'c'].map((name) => ({ name }));
  const cluster = await createTestCluster({ kinds, nodes, epoch: Date.now() - 3_600_000 });
  const operator = await cluster.start();
  await cluster.apply('OpenStackControlPlane', 'ha', spec);
  const isDeployed = () => isReady(cluster.cr('MariaDB', 'ha-mariadb')) && isReady(cluster.cr('OVNNetwork', 'ha-ovn'));
  if (!(await cluster.clock.advanceUntil(isDeployed))) throw new Error('The simulated databases are not Ready.');
  operator.kill();
  cluster.world.stop();
  return cluster;
}

const cloud = await renderCloud();
const node = new LocalPods(unpackRootfs(), (name) => cloud.get(Builtin.Secret, name)?.data ?? {});

function startWorkload(name: string): LocalPod[] {
  const statefulSet = cloud.get(Builtin.StatefulSet, name)?.spec;
  const { replicas = 0, template } = statefulSet ?? cloud.get(Builtin.Deployment, name)?.spec ?? {};
  const spec = template?.spec;
  if (spec === undefined) throw new Error(`The checkout has no workload ${name}.`);
  for (let ordinal = 0; ordinal < replicas; ordinal++)
    node.start({ name: `${name}-${ordinal}`, subdomain: statefulSet?.serviceName, spec });
  return node.pods.slice(-replicas);
}

async function waitUntilReady(): Promise<void> {
  for (const deadline = Date.now() + 600_000; !node.pods.every(({ isReady }) => isReady); await pause(500))
    if (Date.now() > deadline) throw new Error(`The Pods are not ready. Their logs are in ${node.folder}.`);
}

/** Runs statements as root, and returns their output. */
async function runSql({ address }: LocalPod, statements: string): Promise<string> {
  const [options] = globSync(join(node.folder, 'ha-mariadb-0/volumes/*/admin.cnf'));
  const args = [`--defaults-file=${options}`, `--host=${address}`, '--ssl', '--skip-ssl-verify-server-cert', '-Ne'];
  return (await promisify(execFile)('mariadb', [...args, statements], { timeout: 20_000 })).stdout.trim();
}

/**
 * Applies a fault to the writer. Returns that member, and the seconds until a write through a proxy succeeds on another
 * member, which are Infinity after 20 s.
 */
async function measureFailover(proxy: LocalPod, fault: (writer: LocalPod) => unknown) {
  const write = () => runSql(proxy, 'INSERT INTO bench.writes VALUES (UUID()); SELECT @@wsrep_node_name');
  const name = await write();
  const writer = node.pods.find((pod) => pod.name === name)!;
  await fault(writer);
  const start = performance.now();
  let seconds = Infinity;
  const record = (member: string) => {
    if (member !== name) seconds = Math.min(seconds, (performance.now() - start) / 1000);
  };
  // The attempts overlap, because a connection to a lost member hangs. Attempts fail until the failover is complete.
  const isWaiting = () => seconds === Infinity && performance.now() < start + 20_000;
  for (; isWaiting(); await pause(250)) write().then(record, () => {});
  return { writer, seconds };
}

try {
  const groups = {
    Galera: startWorkload('ha-mariadb'),
    HAProxy: startWorkload('ha-mariadb-proxy'),
    OVN: [...startWorkload('ha-ovn-nb-db'), ...startWorkload('ha-ovn-sb-db')],
  };
  await waitUntilReady();
  // The members finish their work after the start, such as the upgrade of the system tables.
  await pause(20_000);
  const readUsage = () =>
    Object.values(groups).map((pods) => pods.reduce((sum, pod) => sum + node.readCpuSeconds(pod), 0));
  const before = readUsage();
  await pause(Number(values.seconds) * 1000);
  const usage = readUsage().map((total, index) => ((total - before[index]!) * 1000) / Number(values.seconds));
  if (!node.pods.every(({ isReady }) => isReady)) throw new Error(`A Pod has become unready. See ${node.folder}.`);
  for (const [index, name] of Object.keys(groups).entries())
    console.log(`idle ${name}: ${usage[index]!.toFixed(1)} millicores`);
  console.log(`idle total: ${usage.reduce((sum, each) => sum + each).toFixed(1)} millicores`);

  await runSql(groups.HAProxy[0]!, 'CREATE DATABASE bench; CREATE TABLE bench.writes (id CHAR(36) PRIMARY KEY)');
  const failovers = [];
  for (const proxy of groups.HAProxy) {
    const { writer, seconds } = await measureFailover(proxy, (pod) => node.setConnected(pod, false));
    failovers.push(seconds);
    while (writer.isReady) await pause(500);
    node.setConnected(writer, true);
    await waitUntilReady();
    // Every proxy must notice that the member has returned as a non-writer.
    await pause(5000);
  }
  console.log(
    `lost writer: ${median(failovers).toFixed(1)} s (${failovers.map((each) => each.toFixed(1)).join(', ')})`,
  );
  const { seconds } = await measureFailover(groups.HAProxy[0]!, (pod) => runSql(pod, 'SET GLOBAL read_only = ON'));
  console.log(`read-only writer: ${seconds === Infinity ? 'no failover' : `${seconds.toFixed(1)} s`}`);
} finally {
  node.stop();
}
process.exit(0);
