/** The faults of the containers of selected Pods. */

import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import type { PodBehavior } from '../nodes/behavior.ts';
import { applyMemoryPressure } from '../nodes/node-faults.ts';
import { matchComponents } from './components.ts';
import type { Fault, FaultControls, Repair } from './fault.ts';

/** The values in which two occurrences of a Pod fault can differ. */
export type PodFaultDetails = Pick<
  PodBehavior,
  'exitCode' | 'log' | 'terminationMessage' | 'pullMs' | 'readyAfterMs' | 'runMs'
>;

export interface PodTarget {
  /** Selects the current and future Pods. */
  readonly matches: (pod: KubeObject) => boolean;
  readonly details?: PodFaultDetails | undefined;
}

interface PodFaultOptions {
  /** The name of the `sim/…` annotation that also injects the fault. */
  readonly annotation?: string;
  /** The container's log if the target is the name of a component. */
  readonly componentLog?: string;
}

export interface PodFault extends Fault<'Pods', FaultControls, PodTarget>, PodFaultOptions {
  readonly behavior: PodBehavior;
}

function podFault(description: string, behavior: PodBehavior, options: PodFaultOptions = {}): PodFault {
  const inject = (cluster: FaultControls, { matches, details }: PodTarget): Repair =>
    cluster.overridePodBehavior(matches, { ...behavior, ...details });
  return { appliesTo: 'Pods', description, behavior, inject, ...options };
}

/** Returns the target for the first `times` Pods of a component, such as `api` or `keystone-api`. */
export function toComponentTarget(
  { componentLog: log }: PodFaultOptions,
  component: string,
  times?: number,
): PodTarget {
  return { matches: matchComponents([component], times), details: log === undefined ? {} : { log } };
}

const eviction = podFault('Nodes under memory pressure evict the component’s Pods and accept no new Pods', {
  evicted: true,
  exitCode: 137,
});

/** A node that has evicted a Pod accepts no new Pods until the repair. */
function evictPods(cluster: FaultControls, target: PodTarget): Repair {
  const { api } = cluster;
  const pressuredNodes = new Map<string, Repair>();
  const applyPressure = (name: string): void => {
    if (!pressuredNodes.has(name)) pressuredNodes.set(name, applyMemoryPressure(api, name));
  };
  const cleanups = [
    eviction.inject(cluster, target),
    api.store.subscribe(Builtin.Pod, ({ object }) => {
      if (recordAt(object, 'status')['reason'] !== 'Evicted' || !target.matches(object)) return;
      api.clock.after(0, () => cleanups.length > 0 && applyPressure(String(recordAt(object, 'spec')['nodeName'])));
    }),
  ];
  return () => {
    for (const stop of [...cleanups.splice(0), ...pressuredNodes.values()]) stop();
  };
}

/** If a Pod has the annotations of several faults, the exit code of the later entry applies. */
export const podFaults = {
  'job-fail': podFault(
    'The component’s Job fails on every attempt, or for its first N Pods',
    { exitCode: 1 },
    { annotation: 'fail', componentLog: 'Simulated failure (sandbox fault job-fail)' },
  ),
  'job-hang': podFault('The component’s Job never completes', { hang: true }, { annotation: 'hang' }),
  'image-missing': podFault(
    'Image pulls fail for the component',
    { imageMissing: true },
    { annotation: 'image-missing' },
  ),
  'pod-crash': podFault(
    'The component’s containers crash shortly after each start',
    { crash: true },
    { annotation: 'crash', componentLog: 'Simulated crash (sandbox fault pod-crash)' },
  ),
  'pod-oom': podFault(
    'The component’s containers are OOM-killed shortly after each start',
    { crash: true, exitCode: 137, outOfMemory: true },
    { annotation: 'oom' },
  ),
  'pod-not-ready': podFault(
    'The component’s Pods run but never become ready',
    { neverReady: true },
    { annotation: 'never-ready' },
  ),
  'pod-evicted': { ...eviction, inject: evictPods },
  'pod-slow': podFault('The component’s Pods need the given times to pull, to become ready or to complete', {}),
} satisfies Record<string, PodFault>;

export type PodFaultName = keyof typeof podFaults;
