import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import type { PodFaultDetails, PodFaultName } from '../../src/tools/sandbox/faults/pod-faults.ts';
import type { SimulatedClusterOptions } from '../../src/tools/sandbox/cluster.ts';
import type { DelayedRequests, SimulatedRequest } from './network.ts';

/** The API that a test scenario uses to act as a user, inspect the cluster and advance virtual time. */
export interface ScenarioContext {
  readonly userClient: KubeClient;
  typeOf(kind: string): ResourceType;
  apply(kind: string, name: string, spec?: object): Promise<void>;
  patch(kind: string, name: string, patch: object): Promise<void>;
  /** Deletes an object like `kubectl delete`. The propagation policy defaults to Background. */
  remove(type: ResourceType, name: string, propagation?: DeletionPropagation): Promise<void>;
  /**
   * Creates an object and marks it as unowned, even if its name and metadata imitate the operator's. The operator may
   * use or modify the object only if a user requests its adoption.
   */
  createUnowned(type: ResourceType, object: KubeObject): Promise<KubeObject>;
  find(type: ResourceType, name: string): KubeObject | undefined;
  /** Lists all objects of a type. Namespaced types are listed in the namespace `cloud`. */
  list(type: ResourceType): readonly KubeObject[];
  /** Injects a fault into the Pods whose name or component label is `target`. Returns its repair. */
  injectPodFault(target: string, fault: PodFaultName, details?: PodFaultDetails): () => void;
  /** Advances virtual time until the condition is true. A timeout fails the run. */
  waitFor(description: string, condition: () => boolean): Promise<void>;
  /** Waits until all resources, given as `Kind/name`, are Ready at their current generation. */
  waitForReady(...resources: string[]): Promise<void>;
  /** Waits until none of the resources, given as `Kind/name`, exists. */
  waitForDeletion(...resources: string[]): Promise<void>;
  advanceTime(ms: number): Promise<void>;
  /** Records a violation if `isTrue` is false. The run continues. */
  check(description: string, isTrue: boolean): void;
  readonly operator: {
    /** Kills all operator processes. Requests in flight still reach the server. */
    stop(): void;
    /**
     * Starts new operator processes. They have no in-memory state and load the operator's persisted state from the
     * cluster.
     */
    start(): void;
    /**
     * Holds back matching requests, which fail for the sender. The test can deliver them to the server later. This
     * reproduces races that random runs rarely hit.
     */
    delayRequests(matches: (request: SimulatedRequest) => boolean): DelayedRequests;
    /**
     * Starts a second, independent installation of the operator that watches the same resources. It has its own
     * namespace and its own key for signing objects.
     */
    startSecondOperator(): { readonly stop: () => void };
  };
  /**
   * Takes a snapshot of the API server's state. Returns a function that restores it while the operator keeps running.
   */
  snapshotEtcd(): () => void;
}

export type DeletionPropagation = 'Background' | 'Foreground' | 'Orphan';

/** An action that a simulated user performs concurrently with a test scenario. */
export type UserAction = (ctx: ScenarioContext) => Promise<void>;

/**
 * A test scenario that runs on virtual time. It consists of a fault-free setup and a part in which faults are injected.
 */
export interface SimulationWorkload {
  readonly name: string;
  /** The custom resource kinds that the operator manages in this scenario. Fewer kinds make the run faster. */
  readonly kinds: readonly string[];
  /** The nodes and delays of the simulated cluster. Defaults to one node and minimal delays. */
  readonly world?: Pick<SimulatedClusterOptions, 'nodes' | 'delays'>;
  /** Creates the initial state. No faults are injected while it runs. */
  readonly setup?: (ctx: ScenarioContext) => Promise<void>;
  /**
   * The allowed differences between a run with faults and the fault-free run. List only differences that are caused by
   * timing. Each entry is the `id` of a `RunDifference`, and an entry for a field covers its subfields. The invariants
   * are checked regardless of this list.
   */
  readonly mayDiffer?: {
    readonly always?: readonly string[];
    /** Differences that are allowed only in random runs, which have several faults. */
    readonly inRandomRuns?: readonly string[];
    /**
     * Differences that are allowed only after a process pause or a late write. A late write reaches the server after
     * the operator has stopped waiting for it.
     */
    readonly afterLateWrite?: readonly string[];
  };
  /**
   * Set this if the number of spec updates depends on timing, for example when a change is reverted. The test then
   * ignores generations and allows a rollout to an earlier configuration.
   */
  readonly ignoreGenerations?: boolean;
  /**
   * Set this if users edit or delete the operator's objects during the first deployment. Such an edit can race with the
   * first Ready status.
   */
  readonly hasDrift?: boolean;
  /**
   * User actions that random runs may perform at random times. The scenario must reach the same final state with or
   * without them.
   */
  readonly userActions?: readonly UserAction[];
  /** Runs the scenario while faults are injected. */
  readonly run: (ctx: ScenarioContext) => Promise<void>;
}
