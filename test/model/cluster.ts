import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { OperatorConfig } from '../../src/machines/engine/scope.ts';
import { defaultOperatorConfig } from '../../src/machines/engine/settings.ts';
import { loadDigestFunction } from '../../src/runtime/digest.ts';
import type { Operator } from '../../src/runtime/operator.ts';
import type { PodBehavior } from '../../src/sandbox/nodes/behaviour.ts';
import { namespace, createTestCluster } from '../support/cloud.ts';

/** What goes wrong with Pods. */
export type PodFault = 'hang' | 'fail' | 'neverReady';

/** The labels that select the Pods of one child of one resource. */
export type ComponentSelector = Readonly<Record<string, string>>;

/**
 * The cluster that paths are replayed on: what a person with all rights can do to it, and an operator that can be
 * stopped and started. It begins with the CRDs of the kinds and nothing else in its namespace.
 */
export interface ModelCluster {
  readonly kinds: readonly KindDefinition[];
  readonly namespace: string;
  readonly settings: OperatorConfig;
  readonly client: KubeClient;
  /** The arrows that the operator says it followed, in order. */
  readonly transitions: readonly { readonly kind: string; readonly from: string; readonly to: string }[];
  now(): number;
  /** The operator's keyed digest; known from its first start on. */
  digest(text: string): string;
  /** The newest that is known, as an informer has it. */
  get(type: ResourceType, name: string): KubeObject | undefined;
  list(type: ResourceType, labels: Readonly<Record<string, string>>): readonly KubeObject[];
  /** Makes the Pods of a component, running ones too, behave so until the returned function is called. The newest wins. */
  injectPodFault(component: ComponentSelector, fault: PodFault): Promise<() => Promise<void>>;
  /** Lets the world go on until it holds; false when that took too long. */
  waitFor(predicate: () => boolean): Promise<boolean>;
  startOperator(): Promise<void>;
  /** Resolves when the operator does nothing more. */
  stopOperator(): Promise<void>;
  close(): Promise<void>;
}

const podBehaviors: Readonly<Record<PodFault, PodBehavior>> = {
  hang: { hang: true },
  fail: { exitCode: 1 },
  neverReady: { neverReady: true },
};

const timeoutMs = 15 * 60_000;

/** Ring 0: a world in this process, on virtual time. */
export async function openSandboxCluster(kinds: readonly KindDefinition[]): Promise<ModelCluster> {
  const cluster = await createTestCluster({ kinds });
  const { clock, world, admin, random } = cluster;
  const transitions: { kind: string; from: string; to: string }[] = [];
  let operator: Operator | undefined;
  let digest: ((text: string) => string) | undefined;
  const advanceUntilSettled = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const markSettled = () => void (isSettled = true);
    promise.then(markSettled, markSettled);
    if (!(await clock.advanceUntil(() => isSettled, timeoutMs)))
      throw new Error('the operator neither starts nor stops');
    return await promise;
  };
  return {
    kinds,
    namespace,
    settings: defaultOperatorConfig,
    client: admin,
    transitions,
    now: () => clock.now(),
    digest: (text) => {
      if (digest === undefined) throw new Error('the operator has not been started yet');
      return digest(text);
    },
    get: (type, name) => cluster.get(type, name),
    list: (type, labels) => world.api.store.list(type, namespace).filter((object) => hasLabels(object, labels)),
    injectPodFault: (component, fault) => {
      const removeFault = world.overridePodBehavior((pod) => hasLabels(pod, component), podBehaviors[fault]);
      return Promise.resolve(() => Promise.resolve(removeFault()));
    },
    waitFor: (predicate) => clock.advanceUntil(predicate, timeoutMs),
    startOperator: async () => {
      const hooks = {
        onTransition: (kind: string, from: string, to: string) => void transitions.push({ kind, from, to }),
      };
      operator = await advanceUntilSettled(cluster.start({ hooks }));
      digest ??= await loadDigestFunction(admin, 'operator', random, new AbortController().signal);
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
