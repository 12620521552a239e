/** Runs the readiness server through the launcher, as a container does. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { launchCommand, readinessPort } from '../../src/machines/resources/pods/launch.ts';
import { reservePort } from './reserve-port.ts';
import { hostCommand } from '../support/programs.ts';

const waitOptions = { timeout: 60_000 };

async function start() {
  const [port, cwd] = [await reservePort(), mkdtempSync(join(tmpdir(), 'readiness-'))];
  const setCheck = (script: string) => writeFileSync(join(cwd, 'check'), script);
  setCheck('true');
  const command = launchCommand('direct', ['sleep', 'infinity'], [], true);
  const [shell = '', ...args] = hostCommand(command, (word) => word.replace(`${readinessPort}`, `${port}`));
  const env = { ...process.env, READINESS_COMMAND: JSON.stringify(['sh', 'check']) };
  const child = spawn(shell, args, { cwd, env, detached: true });
  onTestFinished(() => {
    process.kill(-child.pid!, 'SIGKILL');
    rmSync(cwd, { recursive: true });
  });
  const log: string[] = [];
  child.stderr.on('data', (chunk) => log.push(String(chunk)));
  const request = () => fetch(`http://127.0.0.1:${port}/`);
  const probe = async () => (await request()).status;
  await expect.poll(probe, waitOptions).toBe(200);
  return { port, cwd, setCheck, request, probe, readLog: () => log.join('') };
}

it('reports the current result, and writes each error once to the log but not to the response', async () => {
  const { setCheck, request, probe, readLog } = await start();
  setCheck('false');
  expect(await probe()).toBe(503);
  setCheck('echo first; false');
  expect([await probe(), await (await request()).text()]).toEqual([503, '']);
  setCheck('echo second >&2; false');
  expect(await probe()).toBe(503);
  await expect.poll(readLog, waitOptions).toBe('Readiness probe failed: first\nReadiness probe failed: second\n');
  setCheck('echo fine');
  expect(await probe()).toBe(200);
});

it('stops all processes of a check that hangs, and passes the next check', async () => {
  const { cwd, setCheck, probe } = await start();
  setCheck('echo started >marker; flock lock sleep infinity & wait');
  expect(await probe()).toBe(503);
  expect(readFileSync(join(cwd, 'marker'), 'utf8')).toBe('started\n');
  setCheck('flock lock true');
  expect(await probe()).toBe(200);
});

it('shares checks between concurrent requests', async () => {
  const { cwd, setCheck, probe } = await start();
  setCheck('echo >>runs');
  expect(new Set(await Promise.all(Array.from({ length: 12 }, probe)))).toEqual(new Set([200]));
  expect(readFileSync(join(cwd, 'runs')).length).toBeLessThan(12);
});

it('responds while other clients hold idle connections, and closes the oldest of them', async () => {
  const { port, probe } = await start();
  const clients = Array.from({ length: 40 }, () => connect(port, '127.0.0.1').resume());
  onTestFinished(() => clients.forEach((client) => client.destroy()));
  await Promise.all(clients.map((client) => once(client, 'connect')));
  expect(await probe()).toBe(200);
  await expect.poll(() => clients.filter(({ closed }) => !closed).length, waitOptions).toBe(15);
});
