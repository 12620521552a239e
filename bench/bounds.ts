/**
 * `node bench/bounds.ts` measures how much load one user can put on the operator. The user has write access to one
 * namespace.
 *
 * The benchmark creates each load profile on a real API server. The operator runs with the heap size and the memory
 * limit of its manifest. The output shows memory usage, startup time, and the time to deploy a control plane in another
 * namespace. The benchmark asserts nothing. Each profile takes one or two minutes.
 *
 * `--only NAME` selects one profile. `--before COMMIT` also measures the operator of that commit. See
 * bench/noisy-neighbor.ts for the effect on other tenants.
 */
import { execFileSync } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { systemClock as clock } from '../src/runtime/system.ts';
import { checkOutOperatorVersion } from '../test/operator-upgrade/version.ts';
import { parseScriptArgs } from '../test/support/script-args.ts';
import { loadProfiles } from './load-profiles.ts';
import {
  createSimulatedNamespace,
  withBenchCluster,
  measureSecondsToReady,
  sleep,
  MonitoredOperator,
  startLoadWriter,
} from './harness.ts';

const { values } = parseScriptArgs({ options: { before: { type: 'string' }, only: { type: 'string' } } });

const versions = [
  ...(values.before === undefined ? [] : [checkOutOperatorVersion(values.before, `before (${values.before})`)]),
  { name: 'this version', folder: join(import.meta.dirname, '..') },
];
// Run the same bundle as the container image does.
for (const { folder } of versions)
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });

for (const name of Object.keys(loadProfiles))
  if (values.only === undefined || values.only === name) await measureProfile(name);
if (values.only === undefined || values.only === 'connections') await measureIdleConnections();

async function measureProfile(name: string): Promise<void> {
  console.log(`\n${loadProfiles[name]!.count} ${loadProfiles[name]!.description}`);
  for (const version of versions) {
    await withBenchCluster(async (harness) => {
      const operator = new MonitoredOperator(version.folder);
      await operator.start();
      await createSimulatedNamespace(harness, 'one');
      const startedAt = clock.monotonic();
      await startLoadWriter(harness, name, 'one', 'all').exited;
      const creationTime = secondsSince(startedAt);
      await sleep(10_000);
      console.log(`  ${version.name}: created in ${creationTime}; ${operator.formatMemoryReport()}`);
      await operator.stop();
      const restartedAt = clock.monotonic();
      await operator.start();
      const startupTime = operator.exitReason === undefined ? secondsSince(restartedAt) : 'never';
      const readySeconds = await measureSecondsToReady(harness, operator, 'another');
      const ready = Number.isFinite(readySeconds) ? `Ready after ${readySeconds.toFixed(1)} s` : 'never Ready';
      console.log(
        `    restarted: ready after ${startupTime}, another control plane ${ready}; ${operator.formatMemoryReport()}`,
      );
      await operator.stop();
    });
  }
}

async function measureIdleConnections(): Promise<void> {
  console.log('\n10,000 connections to the metrics port that send an incomplete request');
  for (const version of versions) {
    await withBenchCluster(async () => {
      const operator = new MonitoredOperator(version.folder);
      await operator.start();
      const sockets: Socket[] = [];
      for (let index = 0; index < 10_000; index++) {
        const socket = connect(Number(new URL(operator.url).port), '127.0.0.1');
        socket.on('error', () => {});
        socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\nA: ');
        sockets.push(socket);
        if (index % 100 === 0) await sleep(5);
      }
      await sleep(5_000);
      const health = await fetch(`${operator.url}/healthz`, { signal: AbortSignal.timeout(5_000) }).then(
        ({ status }) => String(status),
        () => 'no response',
      );
      console.log(`  ${version.name}: /healthz ${health}; ${operator.formatMemoryReport()}`);
      for (const socket of sockets) socket.destroy();
      await operator.stop();
    });
  }
}

function secondsSince(startedAt: number): string {
  return `${((clock.monotonic() - startedAt) / 1000).toFixed(1)} s`;
}
