/** A server of `cluster/server.sh`, with local replacements for the downloads of the quickstart. */
import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { hash } from 'node:crypto';
import { globSync, mkdirSync, readFileSync, readlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { defaultNodeImage } from '../../src/tools/quickstart/server/operator.ts';

const script = resolve('cluster/server.sh');
const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'openstack-operator');
const findLayer = (kind: string): string => globSync(join(cache, `images/${kind}-*.tar`))[0]!;

/** The home directory of the user, and the directory that the host outside the cloud serves. */
export const home: string = join(cache, 'server-home');
const webRoot = join(home, 'web');
export const outsideUrl = 'http://198.51.100.1:8000';

export interface Result {
  readonly code: number | null;
  readonly output: string;
}

export async function control(command: 'start' | 'power-off' | 'wipe'): Promise<void> {
  await promisify(execFile)(script, [command]);
}

/** Starts a shell command on the server, in its own process group. */
export function start(line: string): { child: ChildProcess; output: () => string; result: Promise<Result> } {
  const args = ['exec', 'env', `HOME=${home}`, 'bash', '-o', 'pipefail', '-ec', `PATH=$PWD/bin:$PATH; ${line}`];
  const child = spawn(script, args, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
  const result = new Promise<Result>((done) => child.on('close', (code) => done({ code, output })));
  return { child, output: () => output, result };
}

/** Returns the output of a command that must succeed. */
export async function run(line: string): Promise<string> {
  const { code, output } = await start(line).result;
  expect(code, `${line}\n${output}`).toBe(0);
  return output.trim();
}

/** Starts the server, and the web server outside it. Returns a function that reads the log of the web server. */
export async function boot(): Promise<() => string> {
  await control('start');
  mkdirSync(webRoot, { recursive: true });
  // The quickstart changes the network of its host.
  expect(await run('readlink /proc/self/ns/net')).not.toBe(readlinkSync('/proc/self/ns/net'));
  return start(`ip netns exec outside python3 -u -m http.server --bind 198.51.100.1 --directory ~/web 8000`).output;
}

/** Imports an image with the name of the stock Node.js image. Like that image, it runs its arguments as a command. */
export async function importNodeImage(): Promise<void> {
  const archive = join(home, 'node.tar');
  const config = { Env: ['PATH=/usr/local/bin'] };
  const input = JSON.stringify([{ names: [defaultNodeImage], layers: ['base', 'nodejs'].map(findLayer), config }]);
  execFileSync('cluster/images/mkimage.py', [archive], { input });
  await run('ctr -a /run/openstack-operator/containerd.sock -n k8s.io images import ~/node.tar');
}

/** Publishes the disk of the test VM, and returns the values for an image of an inventory. */
export function publishGuestImage(): { sourceURL: string; checksum: string } {
  execFileSync('tar', ['-xf', findLayer('libvirt'), '-C', home, '--strip-components=4', './usr/share/guest/disk']);
  const file = join(webRoot, 'guest.qcow2');
  execFileSync('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', join(home, 'disk'), file]);
  return { sourceURL: `${outsideUrl}/guest.qcow2`, checksum: `sha256:${hash('sha256', readFileSync(file))}` };
}
