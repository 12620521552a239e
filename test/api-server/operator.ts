import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** Returns a setting of the test cluster from the `TEST_*` environment variables that `cluster.ts` sets. */
export function testClusterEnv(
  variable: 'CLUSTER' | 'KUBECONFIG' | 'KUBECTL' | 'AUDIT_LOG' | 'OPERATOR_KUBECONFIG',
): string {
  const value = process.env[`TEST_${variable}`];
  if (value === undefined)
    throw new Error(`TEST_${variable} is not set. Run this test with \`npm run test:integration\`.`);
  return value;
}

interface OperatorOptions {
  /**
   * Enables leader election. The operator exits if it loses the Lease. It is then restarted, as it would be in a Pod.
   */
  readonly leaderElect?: boolean;
  /** The namespace in which the operator is installed. Defaults to the namespace of the standard installation. */
  readonly namespace?: string;
  readonly kubeconfig?: string;
  /** Additional command-line flags. */
  readonly flags?: readonly string[];
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Restricts the operator to this namespace. */
  readonly watchNamespace?: string;
}

/** Runs the operator as a child process with the credentials of its ServiceAccount. */
export class OperatorProcess {
  readonly #nodeArgs: readonly string[];
  readonly #options: OperatorOptions;
  #child: ChildProcess | undefined;
  #output = '';
  #url = '';

  /** `nodeArgs` holds the Node flags and the entry point. By default, the operator runs from source. */
  constructor(nodeArgs: readonly string[] = ['src/entry/operator.ts'], options: OperatorOptions = {}) {
    this.#nodeArgs = nodeArgs;
    this.#options = options;
  }

  /** Starts the process and resolves when its HTTP server is listening. */
  async start(): Promise<void> {
    const {
      leaderElect = false,
      namespace,
      watchNamespace,
      kubeconfig = testClusterEnv('OPERATOR_KUBECONFIG'),
      flags = [],
    } = this.#options;
    const args = [
      ...this.#nodeArgs,
      '--kubeconfig',
      kubeconfig,
      ...(namespace === undefined ? [] : ['--operator-namespace', namespace]),
      ...(watchNamespace === undefined ? [] : ['--namespace', watchNamespace]),
      ...(leaderElect ? [] : ['--leader-elect=false']),
      '--http-port',
      '0',
      '--log-format',
      'text',
      ...flags,
    ];
    const env = { ...process.env, ...this.#options.env };
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.#output = '';
    const appendOutput = (chunk: Buffer): void =>
      void (this.#output = (this.#output + chunk.toString()).slice(-20_000));
    child.stdout.on('data', appendOutput);
    child.stderr.on('data', appendOutput);
    let isServing = false;
    await new Promise<void>((resolve, reject) => {
      child.stdout.on('data', () => {
        const address = /\bhttp=(http:\/\/[0-9.:]+)/.exec(this.#output)?.[1];
        if (address === undefined) return;
        isServing = true;
        this.#url = address;
        resolve();
      });
      child.once('exit', (code, signal) => {
        if (isServing && leaderElect && code === 1) void this.start();
        else reject(new Error(`the operator exited (${code ?? signal}):\n${this.#output}`));
      });
    });
  }

  get output(): string {
    return this.#output;
  }

  /** The base URL of /healthz, /readyz and /metrics. */
  get url(): string {
    return this.#url;
  }

  /**
   * Returns true if the caches are synced and no reconcile is queued or running. The operator is also idle after
   * `stop()`, and while it waits for its CRDs.
   */
  async isIdle(): Promise<boolean> {
    if (this.#child?.killed === true) return true;
    const readiness = await fetch(`${this.#url}/readyz`);
    const lacksCrds = (await readiness.text()).includes('CRDs are not installed');
    if (!readiness.ok && !lacksCrds) return false;
    const metrics = await (await fetch(`${this.#url}/metrics`)).text();
    return ['depth', 'unfinished_work_seconds'].every((name) =>
      new RegExp(`^workqueue_${name}\\{.*\\} 0$`, 'm').test(metrics),
    );
  }

  /** Sends SIGKILL, so the operator cannot shut down gracefully. */
  async kill(): Promise<void> {
    await this.#terminate('SIGKILL');
  }

  async stop(): Promise<void> {
    await this.#terminate('SIGTERM');
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Resident memory in MiB. */
  residentMiB(): number {
    return this.#readMemoryMiB('VmRSS');
  }

  /** Peak resident memory in MiB since the process started. */
  peakResidentMiB(): number {
    return this.#readMemoryMiB('VmHWM');
  }

  #readMemoryMiB(field: string): number {
    const status = readFileSync(`/proc/${this.#child?.pid}/status`, 'utf8');
    return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)?.[1] ?? 0) / 1024;
  }

  async #terminate(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const exited = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    await exited;
  }
}

export interface AuditedRequest {
  readonly verb: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly code: number;
  readonly timestampMs: number;
}

/**
 * Returns the operator's completed requests from the audit log, in order. `namespace` is where the operator is
 * installed. Omits lists, watches and Lease requests.
 */
export function readOperatorRequests(namespace = 'openstack-operator'): AuditedRequest[] {
  const all: AuditedRequest[] = [];
  for (const line of readFileSync(testClusterEnv('AUDIT_LOG'), 'utf8').split('\n')) {
    if (!line.includes(`serviceaccount:${namespace}:openstack-operator`)) continue;
    let entry: AuditEntry;
    try {
      entry = JSON.parse(line) as AuditEntry;
    } catch {
      continue; // The last line may be incomplete.
    }
    if (
      entry.stage !== 'ResponseComplete' ||
      ['watch', 'list'].includes(entry.verb) ||
      entry.objectRef?.resource === 'leases'
    )
      continue;
    all.push({
      verb: entry.verb,
      resource: entry.objectRef?.resource ?? '',
      subresource: entry.objectRef?.subresource ?? '',
      namespace: entry.objectRef?.namespace ?? '',
      name: entry.objectRef?.name ?? '',
      code: entry.responseStatus?.code ?? 0,
      timestampMs: Date.parse(entry.stageTimestamp),
    });
  }
  return all;
}

interface AuditEntry {
  stage: string;
  verb: string;
  stageTimestamp: string;
  objectRef?: { resource?: string; subresource?: string; namespace?: string; name?: string };
  responseStatus?: { code?: number };
}

export function isWriteRequest(request: AuditedRequest): boolean {
  return request.verb !== 'get';
}
