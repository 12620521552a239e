import { Builtin, qualifiedResourceName, type ResourceType } from '../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { isPodFinished } from '../controllers/pods.ts';
import { recordAt } from '../json.ts';
import { type PodBehavior, EVICTION_BEHAVIOR, OOM_KILL_BEHAVIOR } from '../nodes/behavior.ts';
import type { Kubelet } from '../nodes/kubelet.ts';
import type { MonitorSimulator } from '../nodes/monitor.ts';
import { markNodeUnreachable, applyMemoryPressure } from '../nodes/node-faults.ts';
import { badRequestError, internalServerError, forbiddenError } from '../status-errors.ts';
import { listComponentNames, componentNamesFromLabels } from './components.ts';
import {
  type FaultName,
  type SandboxFaultSpec,
  cephExitCodes,
  isCloudFault,
  parseFaultSpec,
  faultTargetPlaceholder,
} from './fault-spec.ts';

/** Injects faults into a simulated cluster and clears them. */
export class SandboxFaultInjector {
  readonly #api: SandboxApi;
  readonly #kubelet: Pick<Kubelet, 'overridePodBehavior' | 'disconnectNode'>;
  readonly #monitor: MonitorSimulator;
  readonly #active = new Map<string, { readonly spec: SandboxFaultSpec; readonly stop: () => void }>();
  #delayFactor = 1;

  constructor(
    api: SandboxApi,
    kubelet: Pick<Kubelet, 'overridePodBehavior' | 'disconnectNode'>,
    monitor: MonitorSimulator,
  ) {
    this.#monitor = monitor;
    this.#api = api;
    this.#kubelet = kubelet;
  }

  /** The factor by which all simulated delays are multiplied. */
  get delayFactor(): number {
    return this.#delayFactor;
  }

  /** The specifications of the active faults, as passed to `inject`. */
  get list(): readonly string[] {
    return [...this.#active.keys()];
  }

  /** One warning for each active fault whose target component does not exist. Such a fault has no effect. */
  get warnings(): readonly string[] {
    const components = listComponentNames(this.#api);
    const names = formatNames(new Set(components.map((aliases) => aliases.at(-1) ?? '')));
    return [...this.#active].flatMap(([text, { spec }]) =>
      faultTargetPlaceholder(spec.name) !== 'COMPONENT' ||
      components.some((aliases) => aliases.includes(spec.target ?? ''))
        ? []
        : [
            `The fault ${text} has no effect yet because no component is named '${spec.target}'. Existing components: ${names}`,
          ],
    );
  }

  /** Starts a fault. Does nothing if a fault with the same specification is already active. */
  inject(text: string): void {
    if (this.#active.has(text)) return;
    const spec = parseFaultSpec(text);
    this.#active.set(text, { spec, stop: this.#start(spec) });
  }

  /** Stops the given fault, or all faults if `text` is omitted. Returns true if any fault was stopped. */
  clear(text?: string): boolean {
    const matching = [...this.#active].filter(([name]) => text === undefined || name === text);
    for (const [name, { stop }] of matching) {
      this.#active.delete(name);
      stop();
    }
    return matching.length > 0;
  }

  /** Returns the fraction of requests that a fault affects, from 0 to 1. */
  rateOf(name: FaultName): number {
    const active = [...this.#active.values()].find(({ spec }) => spec.name === name);
    return active === undefined ? 0 : Number(active.spec.target ?? (name.startsWith('watch') ? 1 : 0.5));
  }

  #start({ name, target = '', times }: SandboxFaultSpec): () => void {
    if (isCloudFault(name)) return this.#monitor.inject({ name, service: target });
    switch (name) {
      case 'image-missing':
        return this.#overridePods(target, { imageMissing: true });
      case 'pod-crash':
        return this.#overridePods(target, { crash: true, log: 'Simulated crash (sandbox fault pod-crash)' });
      case 'pod-oom':
        return this.#overridePods(target, OOM_KILL_BEHAVIOR);
      case 'pod-evicted':
        return this.#evict(target);
      case 'pod-not-ready':
        return this.#overridePods(target, { neverReady: true });
      case 'job-hang':
        return this.#overridePods(target, { hang: true });
      case 'job-fail':
        return this.#overridePods(target, { exitCode: 1, log: 'Simulated failure (sandbox fault job-fail)' }, times);
      case 'ceph-fail':
        return this.#failCephChecks(target);
      case 'slow':
        if (target !== '' && !(Number(target) > 0))
          throw badRequestError(`FACTOR must be a positive number, but is '${target}'`);
        this.#delayFactor = Number(target === '' ? 10 : target);
        return () => (this.#delayFactor = 1);
      case 'volume-lost':
        return this.#loseVolume(target);
      case 'node-lost':
        return this.#loseNode(target);
      case 'quota-exceeded':
        return this.#rejectCreates(target, (type, name) => {
          const { plural } = type;
          const detail = `exceeded quota: sandbox, requested: ${plural}=1, used: ${plural}=12, limited: ${plural}=9`;
          return forbiddenError(qualifiedResourceName(type), name, detail);
        });
      case 'webhook-dead':
        return this.#rejectCreates(target, () => internalServerError(WEBHOOK_UNREACHABLE_MESSAGE));
      case 'api-410':
        return this.#compactPeriodically();
      // The API faults below need no setup. The HTTP request and watch handlers call `rateOf` to decide when to inject
      // them.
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

  /** Applies `behavior` to at most `times` Pods of a component. Returns a function that removes the override. */
  #overridePods(component: string, behavior: PodBehavior, times = Number.POSITIVE_INFINITY): () => void {
    const affected = new Set<string>();
    return this.#kubelet.overridePodBehavior((pod) => {
      const { labels, uid = '' } = pod.metadata;
      if (!componentNamesFromLabels(labels).includes(component)) return false;
      if (affected.size < times && !isPodFinished(pod)) affected.add(uid);
      return affected.has(uid);
    }, behavior);
  }

  #failCephChecks(cause: string): () => void {
    const [, exitCode] = Object.entries(cephExitCodes).find(([name]) => name === cause) ?? [];
    if (exitCode === undefined)
      throw badRequestError(`Unknown cause '${cause}'. Valid causes: ${formatNames(Object.keys(cephExitCodes))}`);
    const behavior = { crash: true, neverReady: true, exitCode, log: 'Simulated failure (sandbox fault ceph-fail)' };
    const cleanups = ['ceph-check', 'ceph-claim'].map((component) => this.#overridePods(component, behavior));
    return () => {
      for (const stop of cleanups) stop();
    };
  }

  /** Evicts the component's Pods. A node that has evicted a Pod accepts no new Pods until the fault is cleared. */
  #evict(component: string): () => void {
    const pressuredNodes = new Map<string, () => void>();
    const applyPressure = (name: string): void => {
      if (!pressuredNodes.has(name)) pressuredNodes.set(name, applyMemoryPressure(this.#api, name));
    };
    const cleanups = [
      this.#overridePods(component, EVICTION_BEHAVIOR),
      this.#api.store.subscribe(Builtin.Pod, ({ object }) => {
        if (recordAt(object, 'status')['reason'] !== 'Evicted') return;
        if (!componentNamesFromLabels(object.metadata.labels).includes(component)) return;
        this.#api.clock.after(
          0,
          () => cleanups.length > 0 && applyPressure(String(recordAt(object, 'spec')['nodeName'])),
        );
      }),
    ];
    return () => {
      for (const stop of [...cleanups.splice(0), ...pressuredNodes.values()]) stop();
    };
  }

  #loseNode(name: string): () => void {
    const nodes = this.#api.store.list(Builtin.Node);
    const node = nodes.find(({ metadata }) => metadata.name === name);
    if (node === undefined) {
      throw badRequestError(
        `Node '${name}' does not exist. Existing nodes: ${formatNames(nodes.map(({ metadata }) => metadata.name))}`,
      );
    }
    const reconnect = this.#kubelet.disconnectNode(name);
    const markReachable = markNodeUnreachable(this.#api, node);
    return () => {
      markReachable();
      reconnect();
    };
  }

  /** Makes the API server reject all create requests for the resource type `plural`. An empty `plural` means Pods. */
  #rejectCreates(plural: string, buildError: (type: ResourceType, name: string) => Error): () => void {
    const resource = plural === '' ? 'pods' : plural;
    const validTypes = this.#api.registry.all().map(({ type }) => qualifiedResourceName(type));
    if (!validTypes.includes(resource))
      throw badRequestError(`Unknown resource type '${resource}'. Valid types: ${formatNames(validTypes)}`);
    const hook = (type: ResourceType, name: string): void => {
      if (qualifiedResourceName(type) === resource) throw buildError(type, name);
    };
    this.#api.admissionHooks.add(hook);
    return () => void this.#api.admissionHooks.delete(hook);
  }

  /** Marks a PVC as `Lost`. The returned function marks it as `Bound` again, unless the PVC has been recreated. */
  #loseVolume(claim: string): () => void {
    const all = this.#api.store.list(Builtin.PersistentVolumeClaim);
    const matching = all.filter(
      ({ metadata }) => metadata.name === claim || `${metadata.namespace}/${metadata.name}` === claim,
    );
    if (matching.length === 0) {
      const names = formatNames(all.map(({ metadata }) => metadata.name));
      throw badRequestError(`PersistentVolumeClaim '${claim}' does not exist. Existing PVCs: ${names}`);
    }
    const setPhase = (phase: string): void => {
      for (const { metadata } of matching) {
        const live = this.#api.find(Builtin.PersistentVolumeClaim, metadata);
        if (live?.metadata.uid !== metadata.uid) continue;
        this.#api.update(
          Builtin.PersistentVolumeClaim,
          metadata,
          (current) => ({ ...current, status: { ...recordAt(current, 'status'), phase } }),
          { subresource: 'status' },
        );
      }
    };
    setPhase('Lost');
    return () => setPhase('Bound');
  }

  #compactPeriodically(): () => void {
    let cancel = (): void => {};
    const compact = (): void => {
      this.#api.compact();
      cancel = this.#api.clock.after(2000, compact);
    };
    compact();
    return () => cancel();
  }
}

/** The API server's error message when a webhook has no running Pods. */
const WEBHOOK_UNREACHABLE_MESSAGE =
  'Internal error occurred: failed calling webhook "dead.sandbox.example": failed to call webhook: Post ' +
  '"https://dead.sandbox.svc:443/validate?timeout=10s": dial tcp 10.96.0.99:443: connect: connection refused';

function formatNames(names: Iterable<string>): string {
  const all = [...names].sort();
  return all.length === 0 ? 'none' : all.join(', ');
}
