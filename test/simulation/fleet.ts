import { loadX509 } from '../../src/effects/certificate.ts';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin } from '../../src/kube/object.ts';
import type { Clock } from '../../src/kube/ports.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { defaultOperatorConfig } from '../../src/machines/engine/settings.ts';
import type { EtcdRestoreDetector } from '../../src/runtime/caches/rewind.ts';
import { withWriteFence } from '../../src/runtime/client/fence.ts';
import { LeaderElector } from '../../src/runtime/lease.ts';
import { createOperator } from '../../src/runtime/operator.ts';
import { createLogger } from '../../src/runtime/serving/log.ts';
import { seededRandom } from '../../src/sandbox/test-world.ts';
import type { SimulatedCluster } from '../../src/sandbox/world.ts';
import { createFaultyClient } from './faulty-client.ts';
import type { SimulatedNetwork } from './network.ts';
import { SimulatedProcess } from './process.ts';

await loadX509();

/** A mistake put into the operator from outside, through one of its ports. */
export interface BugInjection {
  readonly kinds?: (kinds: readonly KindDefinition[]) => readonly KindDefinition[];
  readonly client?: (client: KubeClient, clock: Clock) => KubeClient;
  readonly clock?: (process: SimulatedProcess) => Clock;
  readonly fence?: (client: KubeClient, canWrite: () => boolean) => KubeClient;
  /** `nobody asks`: each process leads as it starts. `nobody yields`: who has led once leads for ever. */
  readonly election?: 'nobody asks' | 'nobody yields';
}

export interface OperatorReplicasOptions {
  readonly world: SimulatedCluster;
  readonly clock: Clock;
  readonly network: SimulatedNetwork;
  readonly kinds: readonly KindDefinition[];
  readonly seed: number;
  /** How many processes there are; more than one elect a leader. */
  readonly size: number;
  readonly injection: BugInjection;
  /** Where the lines of their logs go. */
  readonly log: string[];
  /** Where it is installed; `ownNamespace` unless said otherwise. */
  readonly namespace?: string;
  /** Something that should never happen to a process happened. */
  readonly onProcessError: (message: string) => void;
}

export const operatorNamespace = 'operator';
/** Where an operator of somebody else lives. */
export const secondOperatorNamespace = 'rival';

/** The operator's processes, put together as `main.ts` does it; one that dies is started again, as a kubelet would. */
export class OperatorReplicas {
  readonly #options: OperatorReplicasOptions;
  readonly #processes = new Map<number, SimulatedProcess>();
  #started = 0;
  #isStopped = true;

  constructor(options: OperatorReplicasOptions) {
    this.#options = options;
  }

  get starts(): number {
    return this.#started;
  }

  /** Every place has a process that runs. */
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
      // Whoever is halted meanwhile has another process in this place, or none.
      const shouldRestart = (): boolean => !this.#isStopped && this.#processes.get(slot) === process;
      if (!this.#isStopped) clock.after(1_000, () => void (shouldRestart() && this.#startProcess(slot)));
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
      destination: { write: (line: string) => void (process.isDead || this.#options.log.push(line)) },
    });
    let resolveLeadership = (): void => {};
    const leadership = new Promise<void>((resolve) => (resolveLeadership = resolve));
    const elector = new LeaderElector({
      client: networkClient,
      clock: operatorClock,
      random,
      namespace,
      name: 'openstack-operator',
      identity: process.identity,
      onStartedLeading: () => {
        wasLeader = true;
        resolveLeadership();
      },
      onStoppedLeading: () => void (injection.election === 'nobody yields' || process.kill()),
      onVersionRegression: (reason, ref) => restoreDetector?.reportRegression(reason, { type: Builtin.Lease, ref }),
      onError: (error) => log.warn({ err: error }, 'the Lease could not be read or renewed'),
    });
    const skipsElection = size === 1 || injection.election === 'nobody asks';
    let wasLeader = false;
    let restoreDetector: EtcdRestoreDetector | undefined;
    const isLeader = (): boolean =>
      skipsElection || elector.isLeader() || (wasLeader && injection.election === 'nobody yields');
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
      // As main.ts, which ends with an error.
      () => process.kill(),
    );
  }
}
