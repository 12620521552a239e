import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { toolCacheDir } from '../../support/tools.ts';

const execFileAsync = promisify(execFile);
const imageCacheDir = join(toolCacheDir, 'images');
const imageScriptsDir = new URL('../../../cluster/images/', import.meta.url).pathname;

/** Builds the image layers of the given releases, unless they are cached. */
export async function buildImageLayers(releases: readonly string[]): Promise<void> {
  await execFileAsync('bash', [`${imageScriptsDir}build.sh`, ...releases], { maxBuffer: 1 << 24 });
}

export interface ChrootProcess {
  readonly stop: () => Promise<void>;
  /** Returns the last 20,000 characters of stdout and stderr. */
  readonly output: () => string;
  readonly isRunning: () => boolean;
}

/**
 * A chroot that contains the container image files of one OpenStack release. It runs commands as a Pod would, without
 * Kubernetes.
 */
export class ImageChroot {
  readonly #mountProcess: ChildProcess;
  readonly #path: string;
  readonly #servers: ChildProcess[] = [];

  private constructor(mountProcess: ChildProcess, path: string) {
    this.#mountProcess = mountProcess;
    this.#path = path;
  }

  /**
   * Opens a chroot with the OpenStack services of `release`. Without a release, it contains only the databases and
   * brokers.
   */
  static async open(release?: string): Promise<ImageChroot> {
    const layers = ['rootfs', ...(release === undefined ? [] : [`openstack-${release}`])].map((name) => {
      const file = readdirSync(imageCacheDir).find((entry) => new RegExp(`^${name}-[0-9a-f]{16}\\.tar$`).test(entry));
      if (file === undefined)
        throw new Error(`no layer ${name} in ${imageCacheDir}: cluster/images/build.sh builds it`);
      return join(imageCacheDir, file);
    });
    const workDir = join(tmpdir(), `schemas-${process.pid}-${release ?? 'base'}`);
    const mountProcess = spawn(new URL('root.sh', import.meta.url).pathname, [workDir, ...layers], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const exited = once(mountProcess, 'exit').then(() =>
      Promise.reject(new Error(`failed to create the chroot for ${release}`)),
    );
    await Promise.race([once(mountProcess.stdout, 'data'), exited]);
    exited.catch(() => undefined);
    return new ImageChroot(mountProcess, join(workDir, 'root'));
  }

  /** Copies a directory of the host to the same path in the chroot. */
  copyFromHost(directory: string): void {
    cpSync(directory, join(this.#path, directory), { recursive: true });
  }

  writeFile(file: string, text: string): void {
    const path = join(this.#path, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o644 });
  }

  /**
   * Runs a command and resolves to its stdout. If the command fails, rejects with an error that contains its output.
   */
  async run(...command: readonly string[]): Promise<string> {
    const { stdout } = await execFileAsync('chroot', [this.#path, ...command], { maxBuffer: 1 << 26 });
    return stdout;
  }

  /** Starts a server process, which runs until it is stopped or the chroot is closed. */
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
