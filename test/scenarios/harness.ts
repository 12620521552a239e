import type { KubeClient } from '../../src/kube/client.ts';
import { isApiError } from '../../src/kube/errors.ts';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import type { Clock } from '../../src/kube/clock.ts';
import { kinds } from '../../src/machines/index.ts';
import { conditionOf, type ResourceManifest } from '../support/test-cluster.ts';

/** A fault that applies to the Pods of one component until it is cleared. */
export interface PodFaultSpec {
  readonly fail?: { readonly exitCode: number; readonly log: string };
  readonly hang?: boolean;
  readonly neverReady?: boolean;
}

/** A cluster with a running operator: the sandbox or a real API server. The same scenarios run on both. */
export interface ScenarioHarness {
  /** A client with admin permissions. */
  readonly client: KubeClient;
  readonly clock: Clock;
  /** Creates a namespace and returns its name. Generates a name if none is given. */
  createNamespace(name?: string): Promise<string>;
  /**
   * Restores a cluster snapshot in which `resources` are Ready, and returns their namespace. The snapshot replaces the
   * whole cluster. Only the simulated cluster supports this method.
   */
  restoreReady?(resources: readonly ResourceManifest[]): Promise<string>;
  /** Waits until `predicate` is true. After `seconds`, throws an error that includes a dump of the namespace. */
  waitFor(description: string, namespace: string, predicate: () => Promise<boolean>, seconds?: number): Promise<void>;
  /** Waits for `seconds` on the cluster's clock. */
  sleep(seconds: number): Promise<void>;
  /** Waits until the operator has no pending work in a namespace. Call it before asserting that nothing happened. */
  settle(namespace: string): Promise<void>;
  /** Injects a fault into the Pods of a component. Pass undefined to clear it. */
  fault(namespace: string, component: string, fault: PodFaultSpec | undefined): Promise<void>;
  /** Returns all writes that the operator has made in a namespace, as `verb kind/name`. */
  writes(namespace: string): Promise<readonly string[]>;
  /** Returns the operator's log and metrics. Available only if the operator runs in a separate process. */
  logsAndMetrics?(): Promise<readonly string[]>;
  /** Kills the operator and starts a new instance. */
  crashOperator(): Promise<void>;
  /**
   * Stops the operator gracefully and removes its RBAC permissions, like `kubectl delete -k config/`. `installOperator`
   * reverses this.
   */
  removeOperator(): Promise<void>;
  installOperator(): Promise<void>;
}

export function resourceTypeOf(kind: string): ResourceType {
  const found =
    kinds.find((candidate) => candidate.declaration.kind === kind)?.type ??
    Object.values(Builtin).find((candidate) => candidate.kind === kind);
  if (found === undefined) throw new Error(`unknown kind ${kind}`);
  return found;
}

/** Helpers that read, write and wait for objects in the namespace of one scenario. */
export class ScenarioContext {
  readonly harness: ScenarioHarness;
  readonly namespace: string;

  constructor(harness: ScenarioHarness, namespace: string) {
    this.harness = harness;
    this.namespace = namespace;
  }

  async get(kind: string, name: string): Promise<KubeObject | undefined> {
    try {
      return await this.harness.client.get(resourceTypeOf(kind), this.#ref(kind, name));
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  async getOrThrow(kind: string, name: string): Promise<KubeObject> {
    const found = await this.get(kind, name);
    if (found === undefined) throw new Error(`${kind}/${name} does not exist`);
    return found;
  }

  async list(kind: string, labelSelector?: string): Promise<KubeObject[]> {
    const selection = labelSelector === undefined ? {} : { labelSelector };
    return (await this.harness.client.list(resourceTypeOf(kind), { namespace: this.namespace, ...selection })).items;
  }

  create(kind: string, name: string, rest: object = {}): Promise<KubeObject> {
    const { metadata, ...fields } = rest as { metadata?: object };
    return this.harness.client.create(resourceTypeOf(kind), {
      apiVersion: apiVersionOf(resourceTypeOf(kind)),
      kind,
      metadata: { namespace: this.namespace, name, ...metadata },
      ...fields,
    });
  }

  patch(kind: string, name: string, patch: object): Promise<KubeObject> {
    return this.harness.client.mergePatch(resourceTypeOf(kind), this.#ref(kind, name), patch);
  }

  delete(
    kind: string,
    name: string,
    propagationPolicy: 'Background' | 'Foreground' | 'Orphan' = 'Background',
  ): Promise<void> {
    return this.harness.client.delete(resourceTypeOf(kind), this.#ref(kind, name), { propagationPolicy });
  }

  /**
   * Deletes the status. The patch has no resourceVersion precondition, so it also discards concurrent writes of the
   * operator.
   */
  async wipeStatus(kind: string, name: string): Promise<void> {
    const subresource = 'status';
    const patched = await this.harness.client.mergePatch(
      resourceTypeOf(kind),
      this.#ref(kind, name),
      { status: null },
      { subresource },
    );
    if (conditionOf(patched, 'Ready') !== undefined)
      throw new Error(`${kind}/${name} kept its status: ${JSON.stringify(patched['status'])}`);
  }

  waitFor(description: string, predicate: () => Promise<boolean>, seconds?: number): Promise<void> {
    return this.harness.waitFor(description, this.namespace, predicate, seconds);
  }

  settle(): Promise<void> {
    return this.harness.settle(this.namespace);
  }

  /** Waits until the resource is Ready at its current generation. */
  waitForReady(kind: string, name: string, seconds?: number): Promise<void> {
    return this.waitFor(
      `${kind}/${name} is Ready`,
      async () => {
        const object = await this.get(kind, name);
        const ready = conditionOf(object, 'Ready');
        return ready?.status === 'True' && ready.observedGeneration === object?.metadata.generation;
      },
      seconds,
    );
  }

  /** Waits until each of `words` occurs in the status, reason or message of the condition. */
  waitForCondition(kind: string, name: string, type: string, ...words: string[]): Promise<void> {
    return this.waitFor(`${type} of ${kind}/${name} contains ${words.join(', ')}`, async () => {
      const condition = conditionOf(await this.get(kind, name), type);
      const text = `${condition?.status} ${condition?.reason} ${condition?.message}`;
      return words.every((word) => text.includes(word));
    });
  }

  waitForDeletion(kind: string, name: string): Promise<void> {
    return this.waitFor(`${kind}/${name} is deleted`, async () => (await this.get(kind, name)) === undefined);
  }

  /** Creates a MariaDB, a Memcached and a Keystone, and waits until they are Ready. */
  async createKeystoneStack(spec: { mariadb?: object; memcached?: object; keystone?: object } = {}): Promise<void> {
    await this.create('MariaDB', 'mariadb', { spec: spec.mariadb ?? {} });
    await this.create('Memcached', 'memcached', { spec: spec.memcached ?? {} });
    await this.create('Keystone', 'keystone', { spec: spec.keystone ?? {} });
    await this.waitForReady('Keystone', 'keystone');
    await this.waitForReady('MariaDB', 'mariadb');
    await this.waitForReady('Memcached', 'memcached');
  }

  /** Returns the UID of each existing Job, by name. A changed UID means that the Job ran again. */
  async jobUids(): Promise<Record<string, string | undefined>> {
    return Object.fromEntries((await this.list('Job')).map((job) => [job.metadata.name, job.metadata.uid]));
  }

  /** Returns the data of each generated Secret, by name. */
  async generatedSecretData(): Promise<Record<string, unknown>> {
    const secrets = (await this.list('Secret')).filter((secret) => !secret.metadata.name.endsWith('-config'));
    return Object.fromEntries(secrets.map((secret) => [secret.metadata.name, secret['data']]));
  }

  #ref(kind: string, name: string): { namespace?: string; name: string } {
    return resourceTypeOf(kind).namespaced ? { namespace: this.namespace, name } : { name };
  }
}

/**
 * Returns a scenario context in which `resources` are Ready. The call can replace the whole simulated cluster, which
 * invalidates earlier contexts.
 */
export async function createReadyScenario(
  harness: ScenarioHarness,
  resources: readonly ResourceManifest[],
): Promise<ScenarioContext> {
  if (harness.restoreReady !== undefined) return new ScenarioContext(harness, await harness.restoreReady(resources));
  const ctx = new ScenarioContext(harness, await harness.createNamespace());
  for (const [kind, name, spec = {}] of resources) await ctx.create(kind, name, { spec });
  for (const [kind, name] of resources) await ctx.waitForReady(kind, name, 300);
  return ctx;
}

/** Returns the value at a dot-separated path such as `spec.replicas`, or undefined if the path does not exist. */
export function valueAtPath(object: unknown, path: string): unknown {
  return path.split('.').reduce<unknown>((value, key) => (value as Record<string, unknown> | undefined)?.[key], object);
}

export const keystoneJobNames = ['keystone-bootstrap', 'keystone-db-create', 'keystone-db-sync'];
