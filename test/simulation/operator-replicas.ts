import { loadX509 } from '../../src/effects/certificate.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { Clock } from '../../src/kube/clock.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { EtcdRestoreDetector } from '../../src/runtime/cache/etcd-restore.ts';
import { withWriteFence } from '../../src/runtime/client/fence.ts';
import { LeaderElector } from '../../src/runtime/leader-election.ts';
import { type OperatorOptions, createOperator } from '../../src/runtime/operator.ts';
import { createLogger } from '../../src/runtime/server/log.ts';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import type { SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import { createFaultyClient } from './faulty-client.ts';
import type { SimulatedNetwork } from './network.ts';
import { SimulatedProcess } from './process.ts';
import { defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';
import { compareWithUncached } from '../support/cache-comparison.ts';

await loadX509();

/** Injects a bug into the unmodified operator by wrapping one of its dependencies. */
export interface BugInjection {
  readonly kinds?: (kinds: readonly KindDefinition[]) => readonly KindDefinition[];
  readonly client?: (client: KubeClient, clock: Clock) => KubeClient;
  readonly clock?: (process: SimulatedProcess) => Clock;
  readonly observe?: OperatorOptions['observe'];
  readonly fence?: (client: KubeClient, canWrite: () => boolean) => KubeClient;
  /**
   * Injects a leader election bug. With `skip election`, every process acts as the leader. With `never step down`, a
   * former leader keeps writing.
   */
  readonly election?: 'skip election' | 'never step down';
}

export interface OperatorReplicasOptions {
  readonly world: SimulatedCluster;
  readonly clock: Clock;
  readonly network: SimulatedNetwork;
  readonly kinds: readonly KindDefinition[];
  readonly seed: number;
  /** Number of operator processes. Leader election runs only if there is more than one. */
  readonly size: number;
  readonly injection: BugInjection;
  /** Receives the log lines of all processes. */
  readonly log: string[];
  /** The namespace in which the operator is installed. Defaults to `operatorNamespace`. */
  readonly namespace?: string;
  /** Called when a process fails unexpectedly or reports an etcd restore that did not happen. */
  readonly onProcessError: (message: string) => void;
}

export const operatorNamespace = 'operator';
/** The namespace of a second, independent installation of the operator. */
export const secondOperatorNamespace = 'rival';

/**
 * Runs the operator processes with the same wiring as `main.ts`. Like the kubelet, it restarts a process that exits.
 */
export class OperatorReplicas {
  readonly #options: OperatorReplicasOptions;
  readonly #processes = new Map<number, SimulatedProcess>();
  #started = 0;
  #isStopped = true;
  #isElectionFrozen = false;

  constructor(options: OperatorReplicasOptions) {
    this.#options = options;
  }

  get starts(): number {
    return this.#started;
  }

  /** True if no replica is dead or paused. */
  get areAllRunning(): boolean {
    const { size } = this.#options;
    const running = [...this.#processes.values()].filter((process) => !process.isDead && !process.isPaused);
    return running.length === size;
  }

  start(): void {
    this.#isStopped = false;
    for (let slot = 0; slot < this.#options.size; slot++) this.#startProcess(slot);
  }

  stop(): void {
    this.#isStopped = true;
    for (const process of this.#processes.values()) process.kill();
  }

  /** Stops time for the leader election. The leader can still write, but no process reads or renews the Lease. */
  freezeElection(): void {
    this.#isElectionFrozen = true;
  }

  #createElectionClock(clock: Clock): Clock {
    let lastTime = clock.monotonic();
    return {
      now: () => clock.now(),
      monotonic: () => (this.#isElectionFrozen ? lastTime : (lastTime = clock.monotonic())),
      after: (ms, callback) =>
        clock.after(ms, () => {
          if (!this.#isElectionFrozen) callback();
        }),
    };
  }

  #startProcess(slot: number): void {
    const {
      clock,
      world,
      network,
      size,
      kinds,
      injection,
      seed,
      onProcessError,
      namespace = operatorNamespace,
    } = this.#options;
    const process = new SimulatedProcess(`${namespace}-${++this.#started}`, clock);
    this.#processes.set(slot, process);
    let shutDown = (): void => {};
    process.onDeath = () => {
      shutDown();
      // Skips the restart if the operator replicas were stopped during the delay, even if they have started again.
      const shouldRestart = (): boolean => !this.#isStopped && this.#processes.get(slot) === process;
      if (!this.#isStopped)
        clock.after(1_000, () => {
          if (shouldRestart()) this.#startProcess(slot);
        });
    };
    const operatorClock = injection.clock?.(process) ?? process.clock;
    const random = seededRandom(seed * 1000 + this.#started);
    const networkClient = createFaultyClient(
      process,
      network,
      world.client({ watchLagMs: () => network.faultProfile?.lagMs() ?? 0 }),
    );
    const client = injection.client?.(networkClient, process.clock) ?? networkClient;
    const log = createLogger({
      clock: operatorClock,
      destination: {
        write: (line: string) => {
          if (!process.isDead) this.#options.log.push(line);
        },
      },
    });
    let resolveLeadership = (): void => {};
    const leadership = new Promise<void>((resolve) => (resolveLeadership = resolve));
    const elector = new LeaderElector({
      client: networkClient,
      clock: this.#createElectionClock(operatorClock),
      random,
      namespace,
      name: 'openstack-operator',
      identity: process.identity,
      onStartedLeading: () => {
        wasLeader = true;
        resolveLeadership();
      },
      onStoppedLeading: () => {
        if (injection.election !== 'never step down') process.kill();
      },
      onVersionRegression: (reason, ref) => restoreDetector?.reportRegression(reason, { type: Builtin.Lease, ref }),
      onError: (error) => log.warn({ err: error }, 'the Lease could not be read or renewed'),
    });
    const skipsElection = size === 1 || injection.election === 'skip election';
    let wasLeader = false;
    let restoreDetector: EtcdRestoreDetector | undefined;
    const isLeader = (): boolean =>
      skipsElection || elector.isLeader() || (wasLeader && injection.election === 'never step down');
    const electionAbort = new AbortController();
    createOperator({
      client,
      fencedClient: (injection.fence ?? withWriteFence)(client, isLeader),
      clock: operatorClock,
      random,
      kinds: injection.kinds?.(kinds) ?? kinds,
      settings: defaultOperatorConfig,
      identity: process.identity,
      ownNamespace: namespace,
      log,
      observe: injection.observe ?? compareWithUncached(({ message }) => onProcessError(message)),
      hooks: {
        onEtcdRestore: () => {
          if (network.epoch === 0) onProcessError('the operator reports an etcd restore, but etcd was not restored');
        },
      },
    }).then(
      (operator) => {
        restoreDetector = operator.restoreDetector;
        shutDown = () => {
          operator.kill();
          electionAbort.abort();
        };
        if (process.isDead) return shutDown();
        if (skipsElection) resolveLeadership();
        else void elector.run(electionAbort.signal);
        void leadership
          .then(() => operator.runAsLeader())
          .catch((error: unknown) => onProcessError(`the operator failed: ${String(error)}`));
      },
      // Like `main.ts`, exit if the startup fails.
      () => process.kill(),
    );
  }
}
