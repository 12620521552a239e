import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import type { PodBehavior } from '../../src/sandbox/nodes/behaviour.ts';
import type { SimulatedClusterOptions } from '../../src/sandbox/world.ts';
import type { SimulatedRequest } from './faults.ts';

/** What people do in a workload, and what they see. */
export interface ScenarioContext {
  readonly userClient: KubeClient;
  typeOf(kind: string): ResourceType;
  apply(kind: string, name: string, spec?: object): Promise<void>;
  patch(kind: string, name: string, patch: object): Promise<void>;
  /** As `kubectl delete` does, with `--cascade` as it is by default, or said otherwise. */
  remove(type: ResourceType, name: string, propagation?: DeletionPropagation): Promise<void>;
  /**
   * Makes an object that is none of ours, whatever it is called and says of itself. Nothing of ours may use or touch it,
   * unless a resource is told to adopt it.
   */
  createUnowned(type: ResourceType, object: KubeObject): Promise<KubeObject>;
  find(type: ResourceType, name: string): KubeObject | undefined;
  /** All of a type, of the cloud's namespace where it is in one. */
  list(type: ResourceType): readonly KubeObject[];
  /** Makes the Pods of a component of any resource, or the one Pod of that name, behave so, until the returned function is called. */
  setPodBehavior(target: string, behavior: PodBehavior): () => void;
  /** Lets time pass until it holds; that it never does is the end of the run. */
  waitFor(description: string, condition: () => boolean): Promise<void>;
  /** All of these are Ready at their present generation. */
  waitForReady(...resources: string[]): Promise<void>;
  /** None of these is there. */
  waitForDeletion(...resources: string[]): Promise<void>;
  advanceTime(ms: number): Promise<void>;
  /** What has to hold at this moment; the run goes on where it does not. */
  check(description: string, isTrue: boolean): void;
  readonly operator: {
    /** No process runs any more; what is on its way arrives all the same. */
    stop(): void;
    /** They run again, with the keys and records they find. */
    start(): void;
    /** Such requests fail for their sender, and are still on their way: for races that chance seldom brings. */
    delayRequests(matches: (request: SimulatedRequest) => boolean): DelayedRequests;
    /** Another installation, in a namespace and with a key of its own, begins to work on the same resources. */
    startSecondOperator(): { readonly stop: () => void };
  };
  /** A copy of all that the API server has; what it returns puts it back under whatever runs. */
  snapshotEtcd(): () => void;
}

/** Requests that are on their way until a story has them arrive. */
export interface DelayedRequests {
  count(): number;
  /** No more are held from then on. */
  deliver(): void;
}

export type DeletionPropagation = 'Background' | 'Foreground' | 'Orphan';

/** Something that people do on their own in the middle of a story. */
export type UserAction = (ctx: ScenarioContext) => Promise<void>;

/** A short story on virtual time: something that is there already, and what people do to it then. */
export interface SimulationWorkload {
  readonly name: string;
  /** The kinds that the operator knows; the fewer, the quicker. */
  readonly kinds: readonly string[];
  /** Its nodes, and how long things take there; one node, and next to nothing, unless said otherwise. */
  readonly world?: Pick<SimulatedClusterOptions, 'nodes' | 'delays'>;
  /** Undisturbed. */
  readonly setup?: (ctx: ScenarioContext) => Promise<void>;
  /**
   * Differences from the fault-free run that depend on timing and are therefore correct. Each entry is the `id` of a
   * `Difference`. An entry that names a field also covers its subfields. The invariants apply regardless.
   */
  readonly mayDiffer?: {
    readonly always?: readonly string[];
    /** Only in a random run, which has several faults. */
    readonly inRandomRuns?: readonly string[];
    /** Only in a run with a late write or a paused process. */
    readonly afterLateWrite?: readonly string[];
  };
  /** How often the spec of something changed is up to who sees which change: generations are not compared. */
  readonly ignoreGenerations?: boolean;
  /** Users edit or delete managed objects during the bring-up, so an edit can race with the first Ready status. */
  readonly hasDrift?: boolean;
  /** Of these some happen in bad weather, at any moment; the story has to come to the same end. */
  readonly userActions?: readonly UserAction[];
  /** Here faults happen. */
  readonly run: (ctx: ScenarioContext) => Promise<void>;
}
