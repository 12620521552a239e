import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { apiVersionOf, type KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { toolCacheDir } from '../support/tools.ts';

export const kubectlPath = process.env['KUBECTL'] ?? join(toolCacheDir, 'bin', 'kubectl');

/** The timeout for any wait on a condition. */
const waitLimitMs = 200_000;

/** The kubectl `--timeout` flag to use when waiting for a condition. */
export const kubectlTimeoutFlag = `--timeout=${waitLimitMs}ms`;

/** Arguments that apply the standalone MariaDB, Memcached and Keystone samples. */
const standaloneSampleArgs = ['mariadb', 'memcached', 'keystone'].flatMap((kind) => ['--file', `samples/${kind}.yaml`]);

/** Runs the sandbox as a child process, as `npm start` does, and runs the real kubectl against it. */
export class SandboxProcess {
  readonly #child: ChildProcess;
  /** The number of custom resources that exist once the samples are fully deployed. */
  readonly #resourceCount: number;
  #output = '';

  private constructor(child: ChildProcess, resourceCount: number) {
    this.#child = child;
    this.#resourceCount = resourceCount;
    const appendOutput = (chunk: Buffer): void => void (this.#output += chunk.toString());
    child.stdout?.on('data', appendOutput);
    child.stderr?.on('data', appendOutput);
  }

  /** Starts a sandbox with a MariaDB, a Memcached and a Keystone. Resolves when they are applied. */
  static start(...args: string[]): Promise<SandboxProcess> {
    return SandboxProcess.#start([...standaloneSampleArgs, ...args], 3, 3);
  }

  /** Starts a sandbox with the default sample of `npm start`, a control plane with nine services. */
  static startWithControlPlane(...args: string[]): Promise<SandboxProcess> {
    return SandboxProcess.#start(args, 1, 10);
  }

  static async #start(args: readonly string[], appliedCount: number, resourceCount: number): Promise<SandboxProcess> {
    if (!existsSync(kubectlPath))
      throw new Error(`${kubectlPath} does not exist; build it with cluster/build.sh cluster`);
    const nodeArgs = ['scripts/start-sandbox.ts', '--speed', '10', ...args];
    const sandbox = new SandboxProcess(
      spawn(process.execPath, nodeArgs, { stdio: ['ignore', 'pipe', 'pipe'] }),
      resourceCount,
    );
    await sandbox.waitFor(
      'the samples are applied',
      () => new Set(sandbox.#output.match(/(?<=\d s {2})[A-Z]\w+\/\S+/g)).size >= appliedCount,
    );
    return sandbox;
  }

  get output(): string {
    return this.#output;
  }

  get kubeconfig(): string {
    return /KUBECONFIG=(\S+)/.exec(this.#output)?.[1] ?? '';
  }

  /** The URL of the simulated API server. */
  get url(): string {
    return /http:\/\/[\d.]+:\d+/.exec(readFileSync(this.kubeconfig, 'utf8'))?.[0] ?? '';
  }

  /** Runs kubectl and returns its standard output. If it fails, `error: ` and its standard error are appended. */
  kubectl(...args: string[]): Promise<string> {
    return this.kubectlWithEnv({}, ...args);
  }

  kubectlWithEnv(env: Record<string, string>, ...args: string[]): Promise<string> {
    const options = { env: { ...process.env, ...env, KUBECONFIG: this.kubeconfig }, timeout: waitLimitMs };
    return new Promise((resolve) => {
      execFile(kubectlPath, args, options, (error, stdout, stderr) => {
        resolve(error === null ? stdout : `${stdout}error: ${stderr}`);
      });
    });
  }

  /** Starts a long-running kubectl command. `output` returns its output so far, and `stop` ends the command. */
  spawnKubectl(...args: string[]): { readonly output: () => string; readonly stop: () => void } {
    const env = { ...process.env, KUBECONFIG: this.kubeconfig };
    const child = spawn(kubectlPath, args, { env, stdio: ['ignore', 'pipe', 'ignore'] });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => void (output += chunk.toString()));
    return { output: () => output, stop: () => void child.kill() };
  }

  async sendFaultRequest(method: 'PUT' | 'DELETE', fault: string): Promise<void> {
    const response = await fetch(`${this.url}/sandbox/faults/${fault}`, { method });
    if (!response.ok) throw new Error(`${method} ${fault}: ${response.status} ${await response.text()}`);
  }

  async waitForAllReady(): Promise<void> {
    await this.waitFor('all resources are Ready', () => this.isAllReady());
  }

  /**
   * Returns true if all expected custom resources are Ready and run no workflow. Queries the API directly, because
   * running kubectl on every poll would use more CPU than the sandbox.
   */
  async isAllReady(): Promise<boolean> {
    let ready = 0;
    for (const { type } of kinds) {
      const response = await fetch(`${this.url}/apis/${apiVersionOf(type)}/${type.plural}`);
      const { items = [] } = (await response.json()) as { items?: KubeObject[] };
      ready += items.filter(
        (item) => conditionOf(item, 'Ready')?.status === 'True' && conditionOf(item, 'Progressing') === undefined,
      ).length;
    }
    return ready === this.#resourceCount;
  }

  /** Polls until the predicate is true. On timeout, throws an error with the resource list and the sandbox log. */
  async waitFor(description: string, predicate: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = Date.now() + waitLimitMs;
    while (!(await predicate())) {
      if (Date.now() > deadline || this.#child.exitCode !== null) {
        const resources = this.kubeconfig === '' ? '' : await this.kubectl('get', 'openstack');
        throw new Error(`gave up waiting until ${description}:\n${resources}\n${this.#output.slice(-4000)}`);
      }
      await sleep(500);
    }
  }

  /** Sends SIGINT, like Ctrl-C, and resolves with the exit code. */
  async stop(): Promise<number | null> {
    if (this.#child.exitCode !== null) return this.#child.exitCode;
    const exited = new Promise<number | null>((resolve) => this.#child.once('exit', resolve));
    this.#child.kill('SIGINT');
    return exited;
  }

  /**
   * Lists what the sandbox has left behind: its temporary directory, its open port or its process. The list must be
   * empty after `stop`. `url` is the URL that the sandbox had while it was running.
   */
  async leftovers(url: string): Promise<string[]> {
    const isListening = await fetch(`${url}/version`).then(
      () => true,
      () => false,
    );
    return [
      ...(existsSync(dirname(this.kubeconfig)) ? [dirname(this.kubeconfig)] : []),
      ...(isListening ? [url] : []),
      ...(this.#child.exitCode === null && this.#child.signalCode === null ? ['the process'] : []),
    ];
  }
}
