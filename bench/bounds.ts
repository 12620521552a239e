/**
 * `node bench/bounds.ts`: what somebody who may write in one namespace costs the operator. Each input is made on a real
 * API server, with the heap that the manifest gives the operator and the limit of its Pod: its memory over time, how long
 * it takes to start, and a cloud in another namespace. With `--before COMMIT` also for the operator of that commit.
 * Printed, never asserted; takes a minute or two for each input (`--only NAME`). What it costs others: `neighbours.ts`.
 */
import { execFileSync } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { systemClock as clock } from '../src/runtime/system.ts';
import { versionOf } from '../test/operator-upgrade/version.ts';
import { inputs } from './inputs.ts';
import { makeNamespace, onCluster, readyIn, wait, Watched, write } from './place.ts';

const { values } = parseArgs({ options: { before: { type: 'string' }, only: { type: 'string' } } });

const versions = [
  ...(values.before === undefined ? [] : [versionOf(values.before, `before (${values.before})`)]),
  { name: 'this version', folder: join(import.meta.dirname, '..') },
];
// As the image has it.
for (const { folder } of versions)
  execFileSync(process.execPath, ['scripts/build.ts'], { cwd: folder, stdio: 'ignore' });

for (const name of Object.keys(inputs)) if (values.only === undefined || values.only === name) await tryInput(name);
if (values.only === undefined || values.only === 'connections') await tryConnections();

async function tryInput(name: string): Promise<void> {
  console.log(`\n${inputs[name]!.count} ${inputs[name]!.what}`);
  for (const version of versions) {
    await onCluster(async (place) => {
      const operator = new Watched(version.folder);
      await operator.start();
      await makeNamespace(place, 'one');
      const begun = clock.monotonic();
      await write(place, name, 'one', 'all').ended;
      const madeIn = secondsSince(begun);
      await wait(10_000);
      console.log(`  ${version.name}: made in ${madeIn}; ${operator.told()}`);
      await operator.stop();
      const again = clock.monotonic();
      await operator.start();
      const upAfter = operator.ended === undefined ? secondsSince(again) : 'never';
      const cloud = await readyIn(place, operator, 'another');
      const ready = Number.isFinite(cloud) ? `Ready after ${cloud.toFixed(1)} s` : 'never Ready';
      console.log(`    started again: up after ${upAfter}, another cloud ${ready}; ${operator.told()}`);
      await operator.stop();
    });
  }
}

async function tryConnections(): Promise<void> {
  console.log('\n10,000 connections to the port of the metrics that say half a request');
  for (const version of versions) {
    await onCluster(async () => {
      const operator = new Watched(version.folder);
      await operator.start();
      const sockets: Socket[] = [];
      for (let index = 0; index < 10_000; index++) {
        const socket = connect(Number(new URL(operator.url).port), '127.0.0.1');
        socket.on('error', () => {});
        socket.write('GET /metrics HTTP/1.1\r\nHost: x\r\nA: ');
        sockets.push(socket);
        if (index % 100 === 0) await wait(5);
      }
      await wait(5_000);
      const health = await fetch(`${operator.url}/healthz`, { signal: AbortSignal.timeout(5_000) }).then(
        ({ status }) => String(status),
        () => 'no answer',
      );
      console.log(`  ${version.name}: /healthz ${health}; ${operator.told()}`);
      for (const socket of sockets) socket.destroy();
      await operator.stop();
    });
  }
}

function secondsSince(begun: number): string {
  return `${((clock.monotonic() - begun) / 1000).toFixed(1)} s`;
}
