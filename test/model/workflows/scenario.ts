import type { KubeClient } from '../../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../../src/kube/object.ts';
import type { RenderContext } from '../../../src/machines/engine/render-context.ts';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import type { PodFaultDetails, PodFaultName } from '../../../src/tools/sandbox/faults/pod-faults.ts';
import type { SimulatedNode } from '../../../src/tools/sandbox/nodes/nodes.ts';
import type { OperatorConfig } from '../../../src/machines/engine/operator-definition.ts';

/** The operations with which a scenario acts as a user. The cluster has at most one custom resource of each kind. */
export interface ScenarioCluster {
  /** A client with admin permissions. All objects are in the namespace `default`. */
  readonly admin: KubeClient;
  /** Returns the virtual time in milliseconds since the epoch. */
  now(): number;
  /** Returns the custom resource of a kind. Throws if there is none. */
  cr(kind: string): StoredResource;
  list(type: ResourceType): readonly KubeObject[];
  create(kind: string, name: string, spec: object): Promise<void>;
  /** Sends a JSON merge patch to the custom resource of a kind. */
  patch(kind: string, patch: object): Promise<void>;
  /** Injects a fault into the current and future Pods whose names match, for ten virtual minutes. */
  failPods(names: RegExp, fault: PodFaultName, details?: PodFaultDetails): void;
  /** Makes a node unreachable for ten virtual minutes. */
  loseNode(name: string): void;
  /** Starts a sandbox fault, such as `database-read-only`, for ten virtual minutes. */
  injectFault(fault: string): void;
  /** Runs an action after `ms` of virtual time, by default after ten minutes. Use it to undo a change that blocks. */
  later(action: ScenarioAction, ms?: number): void;
}

/** A change that a user makes, or a fault. It may run on a copy of the cluster, so it must use only its argument. */
export type ScenarioAction = (cluster: ScenarioCluster) => unknown;

/** The initial contents of a cluster. */
export interface ScenarioSetup {
  /** The kind of the custom resource to create. Its dependencies are created with it. */
  readonly kind: string;
  /** The initial specs, by kind. Each is merged into a minimal spec. */
  readonly specs?: Readonly<Record<string, object>>;
  /** Defaults to three nodes without labels. */
  readonly nodes?: readonly SimulatedNode[];
  readonly settings?: Partial<OperatorConfig>;
  readonly namespaceLabels?: Readonly<Record<string, string>>;
  /** If set, the cluster starts with only a control plane named `c`, and has everything that backups and restores need. */
  readonly hasBackups?: true;
  /** One evaluation in this many is repeated without the observation cache. The default depends on the tier. */
  readonly cacheComparisonInterval?: number;
}

/**
 * Describes how to start, cancel and disturb one workflow. The tests that are generated from it are described in
 * docs/contributing/workflows.md.
 */
export interface WorkflowScenario extends ScenarioSetup {
  readonly workflow: string;
  readonly title: string;
  /** Returns the current state, if `workflow` is not a workflow of the kind. */
  readonly stateOf?: (scope: RenderContext<unknown>) => string;
  /** Starts the workflow after all custom resources have become Ready. */
  readonly start: ScenarioAction;
  /**
   * The ways to cancel or disturb the workflow, by name. The test tries them in this order, in any state. After each
   * one, all custom resources must become Ready again.
   */
  readonly actions?: Readonly<Record<string, ScenarioAction>>;
  /** Changes global state for each run of the scenario. Returns a function that undoes the change. */
  readonly setUp?: () => () => void;
  /** The virtual time within which the workflow must finish. Defaults to two hours. */
  readonly timeoutMs?: number;
  /**
   * The transitions (`A → B`) that no cluster can cause, and the states (`A`) in which the workflow cannot stop. Each
   * value gives the reason.
   */
  readonly unreachable?: Readonly<Record<string, string>>;
  /** The mutants, such as `A → B removed`, that change the status but no other object. Each value gives the reason. */
  readonly statusOnlyMutants?: Readonly<Record<string, string>>;
  /** The workflows of the same kind that cannot overlap with this one. Each value gives the reason. */
  readonly neverDuring?: Readonly<Record<string, string>>;
  /**
   * Also starts this scenario during the workflows of another kind that creates this kind, such as the control plane.
   * Each value is merged into the initial spec of that kind.
   */
  readonly alsoDuring?: Readonly<Record<string, object>>;
}
