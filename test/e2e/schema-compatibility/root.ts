import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { cache } from '../../support/tools.ts';

const run = promisify(execFile);
const images = join(cache, 'images');
const tools = new URL('../../../cluster/images/', import.meta.url).pathname;

/** Makes what the images of these releases consist of, unless it is there. */
export async function buildLayers(releases: readonly string[]): Promise<void> {
  await run('bash', [`${tools}build.sh`, ...releases], { maxBuffer: 1 << 24 });
}

export interface Server {
  readonly stop: () => Promise<void>;
  /** The end of what it has printed. */
  readonly said: () => string;
  readonly isUp: () => boolean;
}

/** The file system of the images of a release, in which its programs run as they do in Pods. */
export class Root {
  readonly #keeper: ChildProcess;
  readonly #path: string;
  readonly #servers: ChildProcess[] = [];

  private constructor(keeper: ChildProcess, path: string) {
    this.#keeper = keeper;
    this.#path = path;
  }

  /** With the programs of this release; without one, databases and brokers alone. */
  static async open(release?: string): Promise<Root> {
    const layers = ['rootfs', ...(release === undefined ? [] : [`openstack-${release}`])].map((name) => {
      const file = readdirSync(images).find((each) => new RegExp(`^${name}-[0-9a-f]{16}\\.tar$`).test(each));
      if (file === undefined) throw new Error(`no layer ${name} in ${images}: cluster/images/build.sh makes it`);
      return join(images, file);
    });
    const work = join(tmpdir(), `schemas-${process.pid}-${release ?? 'base'}`);
    const keeper = spawn(new URL('root.sh', import.meta.url).pathname, [work, ...layers], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const ended = once(keeper, 'exit').then(() => Promise.reject(new Error(`no root for ${release}`)));
    await Promise.race([once(keeper.stdout, 'data'), ended]);
    ended.catch(() => undefined);
    return new Root(keeper, join(work, 'root'));
  }

  write(file: string, text: string): void {
    const path = join(this.#path, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o644 });
  }

  /** Resolves to what the program printed; rejects with what it said where it failed. */
  async run(...command: readonly string[]): Promise<string> {
    const { stdout } = await run('chroot', [this.#path, ...command], { maxBuffer: 1 << 26 });
    return stdout;
  }

  /** Starts a server, which goes on until it is stopped or the root is closed. */
  start(...command: readonly string[]): Server {
    const server = spawn('chroot', [this.#path, ...command], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#servers.push(server);
    let said = '';
    const hear = (data: Buffer): void => void (said = (said + String(data)).slice(-20_000));
    server.stdout.on('data', hear);
    server.stderr.on('data', hear);
    return { stop: () => end(server), said: () => said, isUp: () => server.exitCode === null };
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map(end));
    this.#keeper.stdin?.end();
    if (this.#keeper.exitCode === null) await once(this.#keeper, 'exit');
  }
}

async function end(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const gone = once(server, 'exit');
  server.kill('SIGTERM');
  await Promise.race([gone, pause(30_000, undefined, { ref: false }).then(() => server.kill('SIGKILL'))]);
  await gone;
}
