import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { kinds } from '../../src/machines/index.ts';
import { systemClock, systemRandom } from '../../src/runtime/system.ts';
import { type HttpApi, startHttp } from '../../src/sandbox/http/server.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import { startWorld, type World } from '../../src/sandbox/world.ts';
import { isReady, nameOf, statusOf, typeOf } from './objects.ts';
import { Operator } from './operator.ts';
import type { Version } from './version.ts';

const own = 'openstack-operator';

/** A simulated cluster on loopback, which outlives the operators that run on it one after another. */
export class Cluster {
  readonly person: KubeClient;
  readonly #world: World;
  readonly #http: HttpApi;
  readonly #folder = mkdtempSync(join(tmpdir(), 'openstack-versions-'));
  readonly #operators: Operator[] = [];
  readonly #log: StoreEvent[] = [];

  static async start(): Promise<Cluster> {
    const world = startWorld({ clock: systemClock, random: systemRandom, delays: 'instant' });
    const cluster = new Cluster(world, await startHttp({ world }));
    await cluster.namespace(own);
    return cluster;
  }

  private constructor(world: World, http: HttpApi) {
    this.#world = world;
    this.#http = http;
    this.person = world.client({ manager: 'kubectl' });
    writeFileSync(this.kubeconfig, kubeconfigFor(http.url), { mode: 0o600 });
    world.api.store.subscribe(undefined, (event) => {
      if (event.resource.kind !== 'Lease') this.#log.push(event);
    });
  }

  get kubeconfig(): string {
    return join(this.#folder, 'kubeconfig');
  }

  async namespace(name: string): Promise<void> {
    await this.person.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }

  /** What `kubectl apply -k crds/` of that version would do. */
  async install({ folder }: Version): Promise<void> {
    for (const file of readdirSync(join(folder, 'crds'))) {
      const crd = parse(readFileSync(join(folder, 'crds', file), 'utf8')) as KubeObject;
      if (crd.kind === Builtin.CustomResourceDefinition.kind) {
        await this.person.apply(Builtin.CustomResourceDefinition, crd);
      }
    }
  }

  /** As `kubectl delete`; resolves when it is gone, and with it what it owned. */
  async remove(kind: string, namespace: string, name: string): Promise<void> {
    const { store } = this.#world.api;
    await this.person.delete(typeOf(kind), { namespace, name }, { propagationPolicy: 'Background' });
    await this.until(`${kind}/${name} is gone`, () =>
      this.contents(namespace).every(
        (object) =>
          nameOf(object) !== `${kind}/${namespace}/${name}` &&
          (object.metadata.ownerReferences ?? []).every(({ uid }) => store.byUid(uid) !== undefined),
      ),
    );
  }

  async apply(namespace: string, ...objects: readonly KubeObject[]): Promise<void> {
    for (const object of objects) {
      await this.person.apply(typeOf(object.kind), { ...object, metadata: { ...object.metadata, namespace } });
    }
  }

  /** Starts an operator; whether it leads is another matter. */
  run(version: Version): Operator {
    const operator = new Operator(version, this.kubeconfig);
    this.#operators.push(operator);
    return operator;
  }

  async leads(operator: Operator): Promise<void> {
    await this.until(`${operator.version.name} leads`, () => this.holder.includes(operator.mark));
  }

  /** Who has the lead, by the Lease. */
  get holder(): string {
    const lease = this.#world.api.find(Builtin.Lease, { namespace: own, name: own });
    return (lease?.['spec'] as { holderIdentity?: string } | undefined)?.holderIdentity ?? '';
  }

  /** Every resource of ours, of every kind. */
  resources(namespace?: string): KubeObject[] {
    const types = kinds.map(({ type }) => type);
    return types
      .flatMap((type) => this.#world.api.store.list(type))
      .filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace);
  }

  /** Everything in a namespace. */
  contents(namespace: string): KubeObject[] {
    return this.#world.api.store.contents(namespace).map(({ object }) => object);
  }

  /** What happened since, but for the Lease: writes of the operator, of people and of the cluster itself. */
  get now(): number {
    return this.#log.length;
  }

  since(moment: number): readonly StoreEvent[] {
    return this.#log.slice(moment);
  }

  /** Kills it as a change happens whose `TYPE Kind/namespace/name` begins so; then its Lease has run out. */
  async killsAt(operator: Operator, moment: string): Promise<void> {
    const killed = new Promise<void>((resolve) => {
      const end = this.#world.api.store.subscribe(undefined, ({ type, object }) => {
        if (!`${type} ${nameOf(object)}`.startsWith(moment)) return;
        end();
        resolve(operator.kill());
      });
    });
    await this.until(moment, () => operator.hasEnded);
    await killed;
    this.#world.api.delete(Builtin.Lease, { namespace: own, name: own }, {});
  }

  /** The reason why a resource is not Ready. */
  reasonOf(kind: string, namespace: string, name: string): string | undefined {
    return statusOf(this.#world.api.get(typeOf(kind), { namespace, name })).cause?.reason;
  }

  /** Undefined where there is no such Job. */
  imageOfJob(namespace: string, name: string): string | undefined {
    const job = this.#world.api.find(Builtin.Job, { namespace, name });
    const spec = job?.['spec'] as { template: { spec: { containers: { image: string }[] } } } | undefined;
    return spec?.template.spec.containers[0]?.image;
  }

  /** As a backup that was put back has none. */
  async loseStatuses(): Promise<void> {
    for (const cr of this.resources()) {
      await this.person.replace(typeOf(cr.kind), { ...cr, status: {} }, { subresource: 'status' });
    }
  }

  async allReady(namespace?: string): Promise<void> {
    await this.until('all is Ready', () => this.resources(namespace).every(isReady));
  }

  /** Waits until the operator has reconciled every resource and its queue is empty. */
  async idle(operator: Operator): Promise<void> {
    const counts = Map.groupBy(this.resources(), ({ kind }) => kind);
    const wanted = new Map([...counts].map(([kind, resources]) => [kind, resources.length]));
    await this.until(`${operator.version.name} is idle`, () => operator.hasLookedAt(wanted));
  }

  /** Waits until the operator is idle and every resource is Ready. */
  async settled(operator: Operator): Promise<void> {
    await this.allReady();
    await this.idle(operator);
    // The first check may have seen the statuses that the previous operator wrote.
    await this.allReady();
  }

  /** Throws with what is to be seen when it does not come true in time, or the operators have ended. */
  async until(what: string, holds: () => boolean | Promise<boolean>, limitMs = 120_000): Promise<void> {
    const last = systemClock.monotonic() + limitMs;
    while (!(await holds())) {
      const isOver = systemClock.monotonic() > last || this.#operators.every(({ hasEnded }) => hasEnded);
      if (isOver) throw new Error(`it never came that ${what}:\n${this.#seen()}`);
      await pause(50);
    }
  }

  async end(): Promise<void> {
    await Promise.all(this.#operators.map((operator) => operator.kill()));
    await this.#http.close();
    this.#world.stop();
    rmSync(this.#folder, { recursive: true });
  }

  #seen(): string {
    const lines = this.resources().map(({ kind, metadata, status }) => {
      const { state, waitingFor } = (status ?? {}) as { state?: string; waitingFor?: string };
      return `${kind} ${metadata.namespace}/${metadata.name}: ${state ?? 'no status'} ${waitingFor ?? ''}`;
    });
    const said = this.#operators.map(({ version, output }) => `--- ${version.name}\n${output.slice(-3_000)}`);
    return [...lines, `the lead: ${this.holder}`, ...said].join('\n');
  }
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
