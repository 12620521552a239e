import { Builtin, resourceName, type ResourceType } from '../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { isFinished } from '../controllers/pods.ts';
import { recordAt } from '../json.ts';
import { type Behaviour, EVICTION, OUT_OF_MEMORY } from '../nodes/behaviour.ts';
import type { Kubelet } from '../nodes/kubelet.ts';
import { missNode, strainNode } from '../nodes/node-trouble.ts';
import { badRequest, failure, forbidden } from '../refusal.ts';
import { componentsIn, namesOfComponent } from './components.ts';
import { type FaultName, type FaultOrder, orderFrom, wantedBy } from './fault-order.ts';

/** The faults of a world, from their beginning to their end. */
export class Faults {
  readonly #api: SandboxApi;
  readonly #kubelet: Pick<Kubelet, 'behave' | 'lose'>;
  readonly #active = new Map<string, { readonly order: FaultOrder; readonly end: () => void }>();
  #slowness = 1;

  constructor(api: SandboxApi, kubelet: Pick<Kubelet, 'behave' | 'lose'>) {
    this.#api = api;
    this.#kubelet = kubelet;
  }

  /** What every delay of the nodes is multiplied by. */
  get slowness(): number {
    return this.#slowness;
  }

  /** Those that are going on, as they were ordered. */
  get list(): readonly string[] {
    return [...this.#active.keys()];
  }

  /** What is to be said of faults that go on and do nothing: there is no component of that name. */
  get warnings(): readonly string[] {
    const there = componentsIn(this.#api);
    const names = listOf(new Set(there.map((each) => each.at(-1) ?? '')));
    return [...this.#active].flatMap(([text, { order }]) =>
      wantedBy(order.name) !== 'COMPONENT' || there.some((each) => each.includes(order.of ?? ''))
        ? []
        : [
            `The fault ${text} has no effect yet because no component is named '${order.of}'. Existing components: ${names}`,
          ],
    );
  }

  /** Begins it; one that was ordered in the same words goes on as it is. */
  begin(text: string): void {
    if (this.#active.has(text)) return;
    const order = orderFrom(text);
    this.#active.set(text, { order, end: this.#start(order) });
  }

  /** Ends it, or all; true when there was one. */
  end(text?: string): boolean {
    const ended = [...this.#active].filter(([name]) => text === undefined || name === text);
    for (const [name, { end }] of ended) {
      this.#active.delete(name);
      end();
    }
    return ended.length > 0;
  }

  /** The share of requests that suffer from it: 0 to 1. */
  shareOf(name: FaultName): number {
    const found = [...this.#active.values()].find(({ order }) => order.name === name);
    return found === undefined ? 0 : Number(found.order.of ?? (name.startsWith('watch') ? 1 : 0.5));
  }

  #start({ name, of = '', times }: FaultOrder): () => void {
    switch (name) {
      case 'image-missing':
        return this.#pods(of, { imageMissing: true });
      case 'pod-crash':
        return this.#pods(of, { crash: true, log: 'Simulated crash (sandbox fault pod-crash)' });
      case 'pod-oom':
        return this.#pods(of, OUT_OF_MEMORY);
      case 'pod-evicted':
        return this.#evict(of);
      case 'pod-not-ready':
        return this.#pods(of, { neverReady: true });
      case 'job-hang':
        return this.#pods(of, { hang: true });
      case 'job-fail':
        return this.#pods(of, { exitCode: 1, log: 'Simulated failure (sandbox fault job-fail)' }, times);
      case 'slow':
        this.#slowness = Number(of === '' ? 10 : of);
        return () => (this.#slowness = 1);
      case 'volume-lost':
        return this.#loseVolume(of);
      case 'node-lost':
        return this.#loseNode(of);
      case 'quota-exceeded':
        return this.#refuse(of, (type, name) => {
          const { plural } = type;
          const why = `exceeded quota: sandbox, requested: ${plural}=1, used: ${plural}=9, limited: ${plural}=9`;
          return forbidden(resourceName(type), name, why);
        });
      case 'webhook-dead':
        return this.#refuse(of, () => failure(DEAD));
      case 'api-410':
        return this.#expire();
      // Requests and streams ask for themselves, by `shareOf`.
      case 'api-409':
      case 'api-429':
      case 'api-500':
      case 'api-timeout-before':
      case 'api-timeout-after':
      case 'watch-stop':
      case 'watch-drop':
      case 'watch-repeat':
        return () => {};
    }
  }

  /** Of `times` Pods at most. */
  #pods(component: string, behaviour: Behaviour, times = Number.POSITIVE_INFINITY): () => void {
    const hit = new Set<string>();
    return this.#kubelet.behave((pod) => {
      const { labels, uid = '' } = pod.metadata;
      if (!namesOfComponent(labels).includes(component)) return false;
      if (hit.size < times && !isFinished(pod)) hit.add(uid);
      return hit.has(uid);
    }, behaviour);
  }

  /** A node that has thrown one out takes no others until the fault ends. */
  #evict(component: string): () => void {
    const strained = new Map<string, () => void>();
    const strain = (name: string): void => {
      if (!strained.has(name)) strained.set(name, strainNode(this.#api, name));
    };
    const ends = [
      this.#pods(component, EVICTION),
      this.#api.store.subscribe(Builtin.Pod, ({ object }) => {
        if (recordAt(object, 'status')['reason'] !== 'Evicted') return;
        if (!namesOfComponent(object.metadata.labels).includes(component)) return;
        this.#api.clock.after(0, () => ends.length > 0 && strain(String(recordAt(object, 'spec')['nodeName'])));
      }),
    ];
    return () => {
      for (const end of [...ends.splice(0), ...strained.values()]) end();
    };
  }

  #loseNode(name: string): () => void {
    const nodes = this.#api.store.list(Builtin.Node);
    const node = nodes.find(({ metadata }) => metadata.name === name);
    if (node === undefined) {
      throw badRequest(
        `Node '${name}' does not exist. Existing nodes: ${listOf(nodes.map(({ metadata }) => metadata.name))}`,
      );
    }
    const reach = this.#kubelet.lose(name);
    const welcome = missNode(this.#api, node);
    return () => {
      welcome();
      reach();
    };
  }

  /** New objects of a resource, Pods if none is named. */
  #refuse(plural: string, refusal: (type: ResourceType, name: string) => Error): () => void {
    const resource = plural === '' ? 'pods' : plural;
    const known = this.#api.registry.all().map(({ type }) => resourceName(type));
    if (!known.includes(resource))
      throw badRequest(`Unknown resource type '${resource}'. Valid types: ${listOf(known)}`);
    const gate = (type: ResourceType, name: string): void => {
      if (resourceName(type) === resource) throw refusal(type, name);
    };
    this.#api.gates.add(gate);
    return () => void this.#api.gates.delete(gate);
  }

  /** Returns what brings the volume back, where the claim is still the same. */
  #loseVolume(claim: string): () => void {
    const all = this.#api.store.list(Builtin.PersistentVolumeClaim);
    const found = all.filter(
      ({ metadata }) => metadata.name === claim || `${metadata.namespace}/${metadata.name}` === claim,
    );
    if (found.length === 0) {
      const names = listOf(all.map(({ metadata }) => metadata.name));
      throw badRequest(`PersistentVolumeClaim '${claim}' does not exist. Existing PVCs: ${names}`);
    }
    const setPhase = (phase: string): void => {
      for (const { metadata } of found) {
        const live = this.#api.find(Builtin.PersistentVolumeClaim, metadata);
        if (live?.metadata.uid !== metadata.uid) continue;
        this.#api.update(
          Builtin.PersistentVolumeClaim,
          metadata,
          (now) => ({ ...now, status: { ...recordAt(now, 'status'), phase } }),
          { subresource: 'status' },
        );
      }
    };
    setPhase('Lost');
    return () => setPhase('Bound');
  }

  #expire(): () => void {
    let cancel = (): void => {};
    const again = (): void => {
      this.#api.compact();
      cancel = this.#api.clock.after(2000, again);
    };
    again();
    return () => cancel();
  }
}

/** As the server says it of a webhook whose Pods are gone. */
const DEAD =
  'Internal error occurred: failed calling webhook "dead.sandbox.example": failed to call webhook: Post ' +
  '"https://dead.sandbox.svc:443/validate?timeout=10s": dial tcp 10.96.0.99:443: connect: connection refused';

function listOf(names: Iterable<string>): string {
  const all = [...names].sort();
  return all.length === 0 ? 'none' : all.join(', ');
}
