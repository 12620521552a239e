import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, refOf, qualifiedResourceName, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { buildCrd } from '../../src/tools/codegen/crd.ts';
import { buildRbacRules } from '../../src/tools/codegen/rbac.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { Reflector } from '../../src/runtime/cache/reflector.ts';
import { Store } from '../../src/runtime/cache/store.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { loadDigestFunction } from '../../src/runtime/digest.ts';
import { createOperator, type Operator } from '../../src/runtime/operator.ts';
import { systemClock as clock, systemRandom as random } from '../../src/runtime/system.ts';
import { silentLogger } from '../support/test-cluster.ts';
import type { RealCluster } from '../support/real-cluster.ts';
import {
  hasLabels,
  type ModelCluster,
  type ComponentSelector,
  modelPodFaults,
  type PodFault,
} from '../../src/testing/model/cluster.ts';
import { ignoreNotFound } from '../../src/testing/model/fault-target.ts';
import {
  defaultOperatorConfig,
  MANAGED_BY,
  openStackOperator,
  ENABLED_LABEL,
} from '../../src/machines/openstack/operator.ts';

const timeoutMs = 180_000;

/**
 * Returns a function that opens a test cluster on a real API server with controllers and simulated nodes. Each test
 * cluster is a new namespace and runs in real time. It has its own in-process operator, which watches only that
 * namespace. The operator has the RBAC permissions that its kinds require.
 */
export async function realClusterOpener(
  real: RealCluster,
): Promise<(kinds: readonly KindDefinition[]) => Promise<ModelCluster>> {
  const admin = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig: real.kubeconfig }), {
    fieldManager: MANAGED_BY,
    clock,
  });
  const operatorClient = new HttpKubeClient(await loadKubeConfig({ clock, kubeconfig: real.operatorKubeconfig }), {
    fieldManager: MANAGED_BY,
    clock,
  });
  let namespaceCount = 0;
  return async (kinds) => {
    namespaceCount += 1;
    const namespace = `model-${namespaceCount}`;
    await installKinds(admin, kinds);
    await admin.create(Builtin.Namespace, {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: namespace, labels: { [ENABLED_LABEL]: 'true' } },
    });
    const cluster = new NamespacedCluster(kinds, namespace, admin, operatorClient);
    await cluster.open();
    return cluster;
  };
}

/** Applies the CRDs of the kinds and grants the operator the RBAC permissions for them. Idempotent. */
async function installKinds(admin: KubeClient, kinds: readonly KindDefinition[]): Promise<void> {
  const api = 'rbac.authorization.k8s.io';
  const type = (kind: string, plural: string): ResourceType => ({
    group: api,
    version: 'v1',
    kind,
    plural,
    namespaced: false,
  });
  for (const kind of kinds) {
    const name = `test-model-${kind.type.plural}`;
    const metadata = { name };
    const apiVersion = `${api}/v1`;
    await admin.apply(Builtin.CustomResourceDefinition, buildCrd(kind));
    await admin.apply(type('ClusterRole', 'clusterroles'), {
      apiVersion,
      kind: 'ClusterRole',
      metadata,
      rules: Object.values(buildRbacRules([kind])).flat(),
    });
    await admin.apply(type('ClusterRoleBinding', 'clusterrolebindings'), {
      apiVersion,
      kind: 'ClusterRoleBinding',
      metadata,
      roleRef: { apiGroup: api, kind: 'ClusterRole', name },
      subjects: [{ kind: 'ServiceAccount', name: 'openstack-operator', namespace: 'openstack-operator' }],
    });
  }
}

class NamespacedCluster implements ModelCluster {
  readonly kinds: readonly KindDefinition[];
  readonly namespace: string;
  readonly settings = defaultOperatorConfig;
  readonly client: KubeClient;
  readonly transitions: { kind: string; from: string; to: string }[] = [];
  readonly #admin: KubeClient;
  readonly #operatorClient: KubeClient;
  readonly #stores = new Map<string, { readonly type: ResourceType; readonly store: Store }>();
  readonly #watchAbort = new AbortController();
  readonly #faults: { readonly component: ComponentSelector; readonly fault: PodFault }[] = [];
  readonly #reflectorRuns: Promise<void>[] = [];
  #annotationQueue: Promise<unknown> = Promise.resolve();
  #operator: Operator | undefined;
  #digest: ((text: string) => string) | undefined;

  constructor(kinds: readonly KindDefinition[], namespace: string, admin: KubeClient, operatorClient: KubeClient) {
    this.kinds = kinds;
    this.namespace = namespace;
    this.#admin = admin;
    this.#operatorClient = operatorClient;
    this.client = this.#withWriteThroughCache(admin);
    const managedTypes = kinds.flatMap((kind) => kind.managedResources.map(({ type }) => type));
    for (const type of [...kinds.map(({ type }) => type), ...managedTypes, Builtin.Pod, Builtin.StorageClass])
      this.#stores.set(qualifiedResourceName(type), { type, store: new Store() });
  }

  /**
   * Waits until the CRDs are served and the cache has synced. Also waits for the default ServiceAccount, which Pod
   * admission requires.
   */
  async open(): Promise<void> {
    const reflectors = [...this.#stores.values()].map(({ type, store }) => {
      const scope = type.namespaced ? { namespace: this.namespace } : {};
      return new Reflector({ client: this.#admin, clock, random, store, type, ...scope, onError: () => {} });
    });
    for (const reflector of reflectors) this.#reflectorRuns.push(reflector.start(this.#watchAbort.signal));
    // Wait until every cache has synced. The API server briefly returns NotFound for a new CRD, and the reflector
    // retries in that case.
    await Promise.all(reflectors.map((reflector) => reflector.synced));
    this.#stores.get('pods')?.store.onChange(({ new: pod }) => {
      if (pod !== undefined) void this.#syncPodFault(pod);
    });
    const ready = Promise.withResolvers<void>();
    const accountStore = new Store();
    accountStore.onChange(() => ready.resolve());
    const accountFilter = { namespace: this.namespace, fieldSelector: 'metadata.name=default', onError: () => {} };
    const watching = new AbortController();
    const type = Builtin.ServiceAccount;
    const reflector = new Reflector({
      client: this.#admin,
      clock,
      random,
      store: accountStore,
      type,
      ...accountFilter,
    });
    this.#reflectorRuns.push(reflector.start(watching.signal));
    await ready.promise;
    watching.abort();
  }

  now(): number {
    return clock.now();
  }

  digest(text: string): string {
    if (this.#digest === undefined) throw new Error('the operator has not been started yet');
    return this.#digest(text);
  }

  get<T extends KubeObject>(type: ResourceType<T>, name: string): T | undefined {
    return this.#store(type).get(type.namespaced ? { namespace: this.namespace, name } : { name }) as T | undefined;
  }

  list<T extends KubeObject>(type: ResourceType<T>, labels: Readonly<Record<string, string>>): readonly T[] {
    return this.#store(type)
      .list()
      .filter((object) => hasLabels(object, labels)) as T[];
  }

  async injectPodFault(component: ComponentSelector, fault: PodFault): Promise<() => Promise<void>> {
    const entry = { component, fault };
    this.#faults.push(entry);
    await this.#syncComponentFaults(component);
    return async () => {
      this.#faults.splice(this.#faults.indexOf(entry), 1);
      await this.#syncComponentFaults(component);
    };
  }

  /** A watch does not report who made a change. */
  onChange(listener: Parameters<ModelCluster['onChange']>[0]): void {
    for (const { store } of this.#stores.values())
      store.onChange(({ old, new: current }) => {
        const [object, type] = [current ?? old, old === undefined ? 'ADDED' : 'MODIFIED'] as const;
        if (object !== undefined)
          listener({ type: current ? type : 'DELETED', object, actor: 'cluster', at: clock.now() });
      });
  }

  async waitFor(predicate: () => boolean): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const check = (): void => {
      if (predicate()) resolve(true);
    };
    const cleanups = [...this.#stores.values()].map(({ store }) => store.onChange(() => setImmediate(check)));
    // Check the predicate on a timer as well as on cache events. Time-based changes, such as the end of a retry
    // back-off, cause no event.
    const timer = setInterval(check, 250);
    cleanups.push(
      () => clearInterval(timer),
      clock.after(timeoutMs, () => resolve(false)),
    );
    check();
    try {
      return await promise;
    } finally {
      for (const cleanup of cleanups) cleanup();
    }
  }

  async startOperator(): Promise<void> {
    this.#digest ??= await loadDigestFunction(
      openStackOperator,
      this.#operatorClient,
      'openstack-operator',
      random,
      this.#watchAbort.signal,
    );
    const operator = await createOperator({
      client: this.#operatorClient,
      clock,
      random,
      kinds: this.kinds,
      settings: this.settings,
      identity: this.namespace,
      ownNamespace: 'openstack-operator',
      namespace: this.namespace,
      log: silentLogger,
      hooks: { onTransition: (kind, from, to) => void this.transitions.push({ kind, from, to }) },
    });
    this.#operator = operator;
    void operator.runAsLeader();
  }

  /** Stops the operator and refreshes the cache, so that it contains all of the operator's writes. */
  async stopOperator(): Promise<void> {
    await this.#operator?.stop();
    this.#operator = undefined;
    for (const { type, store } of this.#stores.values()) {
      if (!type.namespaced || type.isOptional === true) continue;
      const { items } = await this.#admin.list(type, { namespace: this.namespace });
      for (const object of items) store.upsert(object);
    }
  }

  async close(): Promise<void> {
    this.#operator?.kill();
    this.#watchAbort.abort();
    await Promise.all(this.#reflectorRuns);
    await ignoreNotFound(this.#admin.delete(Builtin.Namespace, { name: this.namespace }));
    // Remove the finalizers of all custom resources, because the stopped operator cannot remove them.
    for (const { type } of this.kinds) {
      for (const cr of this.list(type, {})) {
        const patch = { metadata: { finalizers: null } };
        await ignoreNotFound(this.#admin.mergePatch(type, refOf(cr), patch));
      }
    }
  }

  #store(type: ResourceType): Store {
    const found = this.#stores.get(qualifiedResourceName(type));
    if (found === undefined) throw new Error(`${qualifiedResourceName(type)} is not watched`);
    return found.store;
  }

  async #syncComponentFaults(component: ComponentSelector): Promise<void> {
    const prefix = `${component[Label.instance]}-${component[Label.component]}.sim/`;
    const activeFault = this.#faults.findLast((entry) => isSameComponent(entry.component, component))?.fault;
    const annotations = annotationsFor(activeFault, prefix);
    const annotate = () =>
      this.#admin.mergePatch(Builtin.Namespace, { name: this.namespace }, { metadata: { annotations } });
    this.#annotationQueue = this.#annotationQueue.then(annotate);
    await this.#annotationQueue;
    // Annotate the existing Pods with the fault directly, because namespace annotations reach Pods only after a delay.
    // The Pod watch annotates any Pods created during that delay.
    for (const pod of this.list(Builtin.Pod, component)) await this.#syncPodFault(pod);
  }

  async #syncPodFault(pod: KubeObject): Promise<void> {
    const activeFault = this.#faults.findLast(({ component }) => hasLabels(pod, component))?.fault;
    const desired = annotationsFor(activeFault, 'sim/');
    const { annotations = {} } = pod.metadata;
    const isUpToDate = Object.entries(desired).every(([name, value]) => (annotations[name] ?? null) === value);
    if (isUpToDate || pod.metadata.deletionTimestamp !== undefined) return;
    await ignoreNotFound(this.#admin.mergePatch(Builtin.Pod, refOf(pod), { metadata: { annotations: desired } }));
  }

  /** Wraps a client so that each write updates the cache immediately. */
  #withWriteThroughCache(admin: KubeClient): KubeClient {
    const cacheResult = async <T extends KubeObject>(type: ResourceType, request: Promise<T>): Promise<T> => {
      const object = await request;
      this.#stores.get(qualifiedResourceName(type))?.store.upsert(object);
      return object;
    };
    return {
      get: (...args) => admin.get(...args),
      list: (...args) => admin.list(...args),
      watch: (...args) => admin.watch(...args),
      delete: (...args) => admin.delete(...args),
      create: (type, ...rest) => cacheResult(type, admin.create(type, ...rest)),
      apply: (type, ...rest) => cacheResult(type, admin.apply(type, ...rest)),
      replace: (type, ...rest) => cacheResult(type, admin.replace(type, ...rest)),
      mergePatch: (type, ...rest) => cacheResult(type, admin.mergePatch(type, ...rest)),
    };
  }
}

function annotationsFor(fault: PodFault | undefined, prefix: string): Record<string, string | null> {
  return Object.fromEntries(
    Object.entries(modelPodFaults).map(([name, { annotation }]) => [
      `${prefix}${annotation}`,
      name === fault ? 'true' : null,
    ]),
  );
}

function isSameComponent(a: ComponentSelector, b: ComponentSelector): boolean {
  return a[Label.instance] === b[Label.instance] && a[Label.component] === b[Label.component];
}
