import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { toolCacheDir } from '../../support/tools.ts';

const execFileAsync = promisify(execFile);
const imageCacheDir = join(toolCacheDir, 'images');
const imageScriptsDir = new URL('../../../cluster/images/', import.meta.url).pathname;

/** Makes what the images of these releases consist of, unless it is there. */
export async function buildImageLayers(releases: readonly string[]): Promise<void> {
  await execFileAsync('bash', [`${imageScriptsDir}build.sh`, ...releases], { maxBuffer: 1 << 24 });
}

export interface ChrootProcess {
  readonly stop: () => Promise<void>;
  /** The end of what it has printed. */
  readonly output: () => string;
  readonly isRunning: () => boolean;
}

/** The file system of the images of a release, in which its programs run as they do in Pods. */
export class ImageChroot {
  readonly #mountProcess: ChildProcess;
  readonly #path: string;
  readonly #servers: ChildProcess[] = [];

  private constructor(mountProcess: ChildProcess, path: string) {
    this.#mountProcess = mountProcess;
    this.#path = path;
  }

  /** With the programs of this release; without one, databases and brokers alone. */
  static async open(release?: string): Promise<ImageChroot> {
    const layers = ['rootfs', ...(release === undefined ? [] : [`openstack-${release}`])].map((name) => {
      const file = readdirSync(imageCacheDir).find((entry) => new RegExp(`^${name}-[0-9a-f]{16}\\.tar$`).test(entry));
      if (file === undefined) throw new Error(`no layer ${name} in ${imageCacheDir}: cluster/images/build.sh makes it`);
      return join(imageCacheDir, file);
    });
    const workDir = join(tmpdir(), `schemas-${process.pid}-${release ?? 'base'}`);
    const mountProcess = spawn(new URL('root.sh', import.meta.url).pathname, [workDir, ...layers], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const exited = once(mountProcess, 'exit').then(() => Promise.reject(new Error(`no root for ${release}`)));
    await Promise.race([once(mountProcess.stdout, 'data'), exited]);
    exited.catch(() => undefined);
    return new ImageChroot(mountProcess, join(workDir, 'root'));
  }

  writeFile(file: string, text: string): void {
    const path = join(this.#path, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o644 });
  }

  /** Resolves to what the program printed; rejects with what it said where it failed. */
  async run(...command: readonly string[]): Promise<string> {
    const { stdout } = await execFileAsync('chroot', [this.#path, ...command], { maxBuffer: 1 << 26 });
    return stdout;
  }

  /** Starts a server, which goes on until it is stopped or the root is closed. */
  start(...command: readonly string[]): ChrootProcess {
    const server = spawn('chroot', [this.#path, ...command], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#servers.push(server);
    let recentOutput = '';
    const appendOutput = (data: Buffer): void => void (recentOutput = (recentOutput + String(data)).slice(-20_000));
    server.stdout.on('data', appendOutput);
    server.stderr.on('data', appendOutput);
    return { stop: () => stopProcess(server), output: () => recentOutput, isRunning: () => server.exitCode === null };
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map(stopProcess));
    this.#mountProcess.stdin?.end();
    if (this.#mountProcess.exitCode === null) await once(this.#mountProcess, 'exit');
  }
}

async function stopProcess(server: ChildProcess): Promise<void> {
  if (server.exitCode !== null || server.signalCode !== null) return;
  const exited = once(server, 'exit');
  server.kill('SIGTERM');
  await Promise.race([exited, pause(30_000, undefined, { ref: false }).then(() => server.kill('SIGKILL'))]);
  await exited;
}
