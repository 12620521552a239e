import type { KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import type { PodBehavior } from '../nodes/behavior.ts';
import type { MonitorSimulator } from '../nodes/monitor.ts';

/** An entry of the fault catalog. Its key in the catalog is its name. See docs/contributing/faults.md. */
export interface Fault<TargetType extends string, Cluster, Target, Result = Repair> {
  /** The type of the target, such as `Pods`. All faults with the same value take the same arguments. */
  readonly appliesTo: TargetType;
  readonly description: string;
  /** Starts the fault, and returns its repair. */
  readonly inject: (cluster: Cluster, target: Target) => Result;
}

/** Ends a fault of the simulated cluster. */
export type Repair = () => void;

/** Ends a fault through the Kubernetes API. */
export type AsyncRepair = () => Promise<void>;

/** The repair of a fault that the operator must correct without help. */
export const repairedByOperator: AsyncRepair = () => Promise.resolve();

/** The parts of a simulated cluster that faults act on. */
export interface FaultControls {
  readonly api: SandboxApi;
  /** Overrides the behavior of matching Pods, including running ones, until the returned function is called. */
  readonly overridePodBehavior: (match: (pod: KubeObject) => boolean, behavior: PodBehavior) => () => void;
  /** Disconnects a node from the API server until the returned function is called. */
  readonly disconnectNode: (name: string) => () => void;
  /** Stops all containers of a node. They start again after `bootMs`. */
  readonly rebootNode: (name: string, bootMs: number) => void;
  /** Multiplies all simulated delays by `factor`. */
  readonly setDelayFactor: (factor: number) => void;
  readonly monitor: Pick<MonitorSimulator, 'controller' | 'inject' | 'isBroken'>;
}

/** Lists the valid targets in an error message. */
export function formatNames(names: Iterable<string>): string {
  const all = [...names].sort();
  return all.length === 0 ? 'none' : all.join(', ');
}
