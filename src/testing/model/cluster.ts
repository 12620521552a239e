import type { KubeClient } from '../../kube/client.ts';
import { type KubeObject, type ResourceType, ofType } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { loadDigestFunction } from '../../runtime/digest.ts';
import type { Operator } from '../../runtime/operator.ts';
import { podFaults } from '../../tools/sandbox/faults/pod-faults.ts';
import { type OperatorConfig, getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { namespace, createTestCluster } from '../test-cluster.ts';
import type { ObjectChange } from '../report/trace.ts';
import { observeChanges } from './recording.ts';

/** The Pod faults of the catalog that every model cluster supports, by their names in the library. */
export const modelPodFaults = {
  hang: podFaults['job-hang'],
  fail: podFaults['job-fail'],
  neverReady: podFaults['pod-not-ready'],
};

export type PodFault = keyof typeof modelPodFaults;

/** The labels that select the Pods of one managed resource. */
export type ComponentSelector = Readonly<Record<string, string>>;

/**
 * The cluster in which a model test replays a path (a sequence of changes to a state machine's input). The test has
 * admin access and can stop and start the operator. A new cluster has the CRDs of `kinds` and an empty namespace.
 */
export interface ModelCluster {
  readonly kinds: readonly KindDefinition[];
  readonly namespace: string;
  readonly settings: OperatorConfig;
  readonly client: KubeClient;
  /** The transitions that the operator reported, in order. */
  readonly transitions: readonly { readonly kind: string; readonly from: string; readonly to: string }[];
  now(): number;
  /**
   * Returns the digest of `text`, computed with the operator's signing key. Throws if the operator has never been
   * started.
   */
  digest(text: string): string;
  /** Returns the latest cached version of an object, as an informer would. */
  get<T extends KubeObject>(type: ResourceType<T>, name: string): T | undefined;
  list<T extends KubeObject>(type: ResourceType<T>, labels: Readonly<Record<string, string>>): readonly T[];
  /**
   * Injects a fault into the current and future Pods of a component. Returns a function that removes the fault. If
   * several faults match a Pod, the most recent one applies.
   */
  injectPodFault(component: ComponentSelector, fault: PodFault): Promise<() => Promise<void>>;
  /** Calls `listener` for each later change of an object. The report of a failed path shows these changes. */
  onChange(listener: (change: ObjectChange) => void): void;
  /** Runs the cluster until `predicate` is true. Resolves to false on timeout. */
  waitFor(predicate: () => boolean): Promise<boolean>;
  startOperator(): Promise<void>;
  /** Stops the operator and waits for its running reconciles to finish. */
  stopOperator(): Promise<void>;
  close(): Promise<void>;
}

const timeoutMs = 15 * 60_000;

/** Opens an in-process simulated cluster that runs on virtual time. */
export async function openSandboxCluster(kinds: readonly KindDefinition[]): Promise<ModelCluster> {
  const cluster = await createTestCluster({ kinds });
  const { clock, world, admin, random } = cluster;
  const transitions: { kind: string; from: string; to: string }[] = [];
  const { onChange, attribute } = observeChanges(world, () => clock.now());
  let operator: Operator | undefined;
  let digest: ((text: string) => string) | undefined;
  const advanceUntilSettled = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const markSettled = () => void (isSettled = true);
    promise.then(markSettled, markSettled);
    if (!(await clock.advanceUntil(() => isSettled, timeoutMs)))
      throw new Error('timed out while starting or stopping the operator');
    return await promise;
  };
  return {
    kinds,
    namespace,
    settings: getOperatorOf(kinds).settings,
    client: attribute('test', admin),
    onChange,
    transitions,
    now: () => clock.now(),
    digest: (text) => {
      if (digest === undefined) throw new Error('the operator has not been started yet');
      return digest(text);
    },
    get: (type, name) => cluster.get(type, name),
    list: (type, labels) =>
      world.api.store
        .list(type, namespace)
        .flatMap((object) => (hasLabels(object, labels) ? (ofType(type, object) ?? []) : [])),
    injectPodFault: (component, fault) => {
      const removeFault = modelPodFaults[fault].inject(world, { matches: (pod) => hasLabels(pod, component) });
      return Promise.resolve(() => Promise.resolve(removeFault()));
    },
    waitFor: (predicate) => clock.advanceUntil(predicate, timeoutMs),
    startOperator: async () => {
      const hooks = {
        onTransition: (kind: string, from: string, to: string) => void transitions.push({ kind, from, to }),
      };
      const client = attribute('operator', world.client({ manager: getOperatorOf(kinds).name }));
      operator = await advanceUntilSettled(cluster.start({ hooks, client }));
      digest ??= await loadDigestFunction(
        getOperatorOf(kinds),
        admin,
        'operator',
        random,
        new AbortController().signal,
      );
    },
    stopOperator: async () => {
      if (operator !== undefined) await advanceUntilSettled(operator.stop());
      operator = undefined;
    },
    close: () => {
      operator?.kill();
      world.stop();
      return Promise.resolve();
    },
  };
}

export function hasLabels({ metadata }: KubeObject, labels: Readonly<Record<string, string>>): boolean {
  return Object.entries(labels).every(([label, value]) => metadata.labels?.[label] === value);
}
