import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { systemClock, systemRandom } from '../../src/runtime/system.ts';
import { type SandboxHttpServer, startSandboxHttpServer } from '../../src/tools/sandbox/http/server.ts';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import { startSimulatedCluster, type SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import { conditionStatusOf, isReadyAtCurrentGeneration, qualifiedNameOf, statusOf, resourceTypeOf } from './objects.ts';
import { VersionedOperatorProcess } from './operator.ts';
import { currentOperatorVersion, type OperatorVersion } from './version.ts';
import type { PodBehavior } from '../../src/tools/sandbox/nodes/behavior.ts';
import { behaviorFromAnnotations } from '../../src/tools/sandbox/nodes/annotations.ts';
import { Label } from '../../src/machines/engine/annotations.ts';

const operatorName = 'openstack-operator';
const crdFolder = 'charts/openstack-operator/charts/crds/definitions';

/** A highly available control plane needs three nodes. */
const nodes = ['a', 'b', 'c'].map((name) => ({ name }));

/** Returns the result of a Job in the format of version 0.3.0. */
function emulateTextResult({ metadata: { uid = '', labels } }: KubeObject): PodBehavior {
  const texts: Record<string, string> = {
    'cell-setup': uid,
    audit: 'audit none',
    verify: 'verified 1048576 keystone=2026.1',
    'availability-zones': 'none',
    'deregister-hosts': 'none',
    'node-maintenance': 'none',
  };
  const terminationMessage = texts[labels?.[Label.component] ?? ''];
  return terminationMessage === undefined ? {} : { terminationMessage };
}

/** A simulated cluster that is served on loopback. It keeps its state while operator processes are replaced. */
export class UpgradeTestCluster {
  readonly admin: KubeClient;
  readonly #world: SimulatedCluster;
  readonly #http: SandboxHttpServer;
  readonly #folder = mkdtempSync(join(tmpdir(), 'openstack-versions-'));
  readonly #operators: VersionedOperatorProcess[] = [];
  readonly #events: StoreEvent[] = [];

  static async start(): Promise<UpgradeTestCluster> {
    // Parse the CRDs before an operator runs, because it would lose its Lease in the meantime.
    readCrds(currentOperatorVersion.folder);
    const behavior = (pod: KubeObject, annotations?: Readonly<Record<string, string>>): PodBehavior => ({
      ...(cluster.#expectsText() && emulateTextResult(pod)),
      ...behaviorFromAnnotations(pod, annotations),
    });
    const world = startSimulatedCluster({
      clock: systemClock,
      random: systemRandom,
      delays: 'instant',
      nodes,
      behavior,
    });
    const cluster: UpgradeTestCluster = new UpgradeTestCluster(world, await startSandboxHttpServer({ world }));
    await cluster.createNamespace(operatorName);
    return cluster;
  }

  private constructor(world: SimulatedCluster, http: SandboxHttpServer) {
    this.#world = world;
    this.#http = http;
    this.admin = world.client({ manager: 'kubectl' });
    writeFileSync(this.kubeconfig, kubeconfigFor(http.url), { mode: 0o600 });
    world.api.store.subscribe(undefined, (event) => {
      if (event.resource.kind !== 'Lease') this.#events.push(event);
    });
  }

  /** Returns true if the leader, and therefore the program in a new Pod, has a version without JSON results. */
  #expectsText(): boolean {
    const leader = this.#operators.findLast(({ leaseIdentityPart }) => this.leaseHolder.includes(leaseIdentityPart));
    return leader !== undefined && existsSync(join(leader.version.folder, 'src/machines/openstack/job-outputs.ts'));
  }

  get kubeconfig(): string {
    return join(this.#folder, 'kubeconfig');
  }

  async createNamespace(name: string): Promise<void> {
    await this.admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }

  /** Applies the CRDs of a version, like `kubectl apply --server-side -k crds/`. */
  async installCrds({ folder }: OperatorVersion): Promise<void> {
    for (const crd of readCrds(folder)) {
      await this.admin.apply(Builtin.CustomResourceDefinition, crd);
      // Serve the requests of a running operator.
      await sleep(0);
    }
  }

  /** Deletes a resource. Resolves when it and the objects that it owned no longer exist. */
  async remove(kind: string, namespace: string, name: string): Promise<void> {
    const { store } = this.#world.api;
    await this.admin.delete(resourceTypeOf(kind), { namespace, name }, { propagationPolicy: 'Background' });
    await this.waitFor(`${kind}/${name} is deleted`, () =>
      this.contents(namespace).every(
        (object) =>
          qualifiedNameOf(object) !== `${kind}/${namespace}/${name}` &&
          (object.metadata.ownerReferences ?? []).every(({ uid }) => store.byUid(uid) !== undefined),
      ),
    );
  }

  async apply(namespace: string, ...objects: readonly KubeObject[]): Promise<void> {
    for (const object of objects) {
      await this.admin.apply(resourceTypeOf(object.kind), { ...object, metadata: { ...object.metadata, namespace } });
    }
  }

  /** Starts an operator process without waiting for it to become the leader. */
  startOperator(version: OperatorVersion, ...flags: string[]): VersionedOperatorProcess {
    const operator = new VersionedOperatorProcess(version, this.kubeconfig, flags);
    this.#operators.push(operator);
    return operator;
  }

  async waitForLeader(operator: VersionedOperatorProcess): Promise<void> {
    await this.waitFor(`${operator.version.name} is the leader`, () =>
      this.leaseHolder.includes(operator.leaseIdentityPart),
    );
  }

  /** The holder identity of the leader election Lease, or an empty string. */
  get leaseHolder(): string {
    const lease = this.#world.api.find(Builtin.Lease, { namespace: operatorName, name: operatorName });
    return (lease?.['spec'] as { holderIdentity?: string } | undefined)?.holderIdentity ?? '';
  }

  /** Returns the custom resources of all kinds. */
  resources(namespace?: string): KubeObject[] {
    const types = kinds.map(({ type }) => type);
    return types
      .flatMap((type) => this.#world.api.store.list(type))
      .filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace);
  }

  /** Returns all objects in a namespace. */
  contents(namespace: string): KubeObject[] {
    return this.#world.api.store.listNamespace(namespace).map(({ object }) => object);
  }

  /**
   * The number of writes so far, from all clients. Lease writes do not count. Pass the number to `eventsSince` to get
   * later events.
   */
  get eventCount(): number {
    return this.#events.length;
  }

  eventsSince(index: number): readonly StoreEvent[] {
    return this.#events.slice(index);
  }

  /**
   * Kills the operator at the first event whose `TYPE Kind/namespace/name` starts with `eventPrefix`. Then deletes the
   * Lease to simulate its expiry.
   */
  async killAtEvent(operator: VersionedOperatorProcess, eventPrefix: string): Promise<void> {
    const killed = new Promise<void>((resolve) => {
      const unsubscribe = this.#world.api.store.subscribe(undefined, ({ type, object }) => {
        if (!`${type} ${qualifiedNameOf(object)}`.startsWith(eventPrefix)) return;
        unsubscribe();
        resolve(operator.kill());
      });
    });
    await this.waitFor(eventPrefix, () => operator.hasExited);
    await killed;
    this.#world.api.delete(Builtin.Lease, { namespace: operatorName, name: operatorName }, {});
  }

  /** The reason why a resource is not Ready. */
  reasonOf(kind: string, namespace: string, name: string): string | undefined {
    return statusOf(this.#world.api.get(resourceTypeOf(kind), { namespace, name })).cause?.reason;
  }

  /** Returns the image of a Job, or undefined if the Job does not exist. */
  imageOfJob(namespace: string, name: string): string | undefined {
    const job = this.#world.api.find(Builtin.Job, { namespace, name });
    const spec = job?.['spec'] as { template: { spec: { containers: { image: string }[] } } } | undefined;
    return spec?.template.spec.containers[0]?.image;
  }

  /** Clears the status of every custom resource, as a restore from a backup does. */
  async clearStatuses(): Promise<void> {
    for (const cr of this.resources()) {
      await this.admin.replace(resourceTypeOf(cr.kind), { ...cr, status: {} }, { subresource: 'status' });
    }
  }

  async waitForAllReady(namespace?: string): Promise<void> {
    await this.waitFor('all resources are Ready', () => this.resources(namespace).every(isReadyAtCurrentGeneration));
  }

  /** Waits until the operator has reconciled every resource and its queue is empty. */
  async waitForIdle(operator: VersionedOperatorProcess): Promise<void> {
    const counts = Map.groupBy(this.resources(), ({ kind }) => kind);
    const expectedCounts = new Map([...counts].map(([kind, resources]) => [kind, resources.length]));
    await this.waitFor(`${operator.version.name} is idle`, () => operator.hasReconciled(expectedCounts));
  }

  /** Waits until the operator is idle and every resource is Ready. */
  async waitForSettled(operator: VersionedOperatorProcess): Promise<void> {
    await this.waitForAllReady();
    // The monitor of a control plane can start after the control plane is Ready.
    await this.waitFor('the monitors have reported', () =>
      this.resources().every((cr) => conditionStatusOf(cr, 'ChecksPassing') !== 'Unknown'),
    );
    await this.waitForIdle(operator);
    // Checks readiness again. The first check may have read stale statuses from the previous operator process.
    await this.waitForAllReady();
  }

  /** Polls until the predicate is true. Throws with the cluster state on timeout or if all operators have exited. */
  async waitFor(description: string, predicate: () => boolean | Promise<boolean>, timeoutMs = 420_000): Promise<void> {
    const deadline = systemClock.monotonic() + timeoutMs;
    while (!(await predicate())) {
      const shouldGiveUp = systemClock.monotonic() > deadline || this.#operators.every(({ hasExited }) => hasExited);
      if (shouldGiveUp) throw new Error(`gave up waiting until ${description}:\n${this.#describeState()}`);
      await sleep(50);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#operators.map((operator) => operator.kill()));
    await this.#http.close();
    this.#world.stop();
    rmSync(this.#folder, { recursive: true });
  }

  #describeState(): string {
    const lines = this.resources().map(({ kind, metadata, status }) => {
      const { state, waitingFor } = (status ?? {}) as { state?: string; waitingFor?: string };
      return `${kind} ${metadata.namespace}/${metadata.name}: ${state ?? 'no status'} ${waitingFor ?? ''}`;
    });
    const logs = this.#operators.map(({ version, output }) => `--- ${version.name}\n${output.slice(-3_000)}`);
    return [...lines, `leader: ${this.leaseHolder}`, ...logs].join('\n');
  }
}

const crdsByFolder = new Map<string, readonly KubeObject[]>();

/** Parses the CRDs of a source tree once. Parsing takes seconds, during which the API server does not respond. */
function readCrds(folder: string): readonly KubeObject[] {
  const crds =
    crdsByFolder.get(folder) ??
    readdirSync(join(folder, crdFolder))
      .map((file) => parse(readFileSync(join(folder, crdFolder, file), 'utf8')) as KubeObject)
      .filter(({ kind }) => kind === Builtin.CustomResourceDefinition.kind);
  crdsByFolder.set(folder, crds);
  return crds;
}

function kubeconfigFor(server: string): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'sandbox', cluster: { server } }],
    users: [{ name: 'sandbox', user: {} }],
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'sandbox' } }],
    'current-context': 'sandbox',
  });
}
