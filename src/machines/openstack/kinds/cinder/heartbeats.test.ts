import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { asset, shellCommand } from '../../../engine/asset.ts';

const script = asset(import.meta.url, 'scripts/has_heartbeats.sh');

it.each([
  { agesInSeconds: [], isReady: false },
  { agesInSeconds: [], disabled: 'cinder-heartbeat,rpc-requeue', isReady: true },
  { agesInSeconds: [130], isReady: false },
  { agesInSeconds: [5], isReady: true },
])('a Pod with heartbeats $agesInSeconds s ago is ready: $isReady', (row) => {
  const { agesInSeconds, disabled, isReady } = row;
  const directory = mkdtempSync(join(tmpdir(), 'heartbeats-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const age of agesInSeconds) {
    const [file, time] = [join(directory, `cinder@rbd-${age}`), Date.now() / 1000 - age];
    writeFileSync(file, '');
    utimesSync(file, time, time);
  }
  const [command = '', ...args] = shellCommand(script);
  const { status } = spawnSync(command, args, {
    env: { ...process.env, HEARTBEAT_DIRECTORY: directory, DISABLED_PATCHES: disabled },
  });
  expect(status === 0).toBe(isReady);
});
