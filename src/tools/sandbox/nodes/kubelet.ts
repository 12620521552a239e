import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { SimulatedController, type RequeueHandle, enqueueObject, objectRefFromKey } from '../controllers/controller.ts';
import { recordEvent, recordWarningEvent } from '../controllers/events.ts';
import { isPodFinished, isPodReady, isSidecar, isTerminating, hasNodeChanged } from '../controllers/pods.ts';
import { isJsonEqual, recordAt, recordsAt } from '../json.ts';
import { objectStoreKey, type StoreEvent } from '../store/store.ts';
import { behaviorFromAnnotations } from './annotations.ts';
import { type PodBehavior, hasReadinessOrStartupProbe, runsToCompletion } from './behavior.ts';
import {
  exitContainer,
  isContainerTransitionDue,
  isImageMissing,
  killWithNode,
  newSimulatedContainer,
  upcomingTransitionTimes,
  type SimulatedContainer,
  stopContainer,
} from './container.ts';
import { BackupStorageSimulator, type StoredBackups } from './backup-behavior.ts';
import { readMountedCertificates, reloadTimeoutMs, type LoadedCertificate } from './certificates.ts';
import type { DelaySampler } from './delays.ts';
import { storeInstanceCounts } from './instances.ts';
import { unfinishedPodsOnNode } from './node-faults.ts';
import { getNodeAddress } from './nodes.ts';
import { buildPodStatus } from './pod-status.ts';
import { isMemberCountSecret, emulateComponentBehavior } from './component-behavior.ts';
import { findContainerConfigError, findVolumeMountError } from './references.ts';

/** The kubelet's state for one Pod. */
interface SimulatedPod {
  readonly uid: string;
  readonly init: readonly SimulatedContainer[];
  readonly main: readonly SimulatedContainer[];
  readonly ip: string;
  readonly hostIP: string;
  stopAt: number | undefined;
  /** Set if the Pod keeps its status until it is deleted. */
  isFrozen?: boolean;
}

/** A point-in-time copy of the containers on all nodes. Faults and behavior overrides are not included. */
export interface KubeletSnapshot {
  readonly pods: ReadonlyMap<string, SimulatedPod>;
  readonly allocatedIpCount: number;
  readonly backups: StoredBackups;
}

type BehaviorOverride = (pod: KubeObject) => PodBehavior | undefined;
/** Returns a Pod's default behavior, given the annotations of its namespace. */
type BehaviorResolver = (pod: KubeObject, namespaceAnnotations?: Readonly<Record<string, string>>) => PodBehavior;

/**
 * Simulates the kubelet of every node. It mounts volumes, pulls images, and runs and probes containers. If a referenced
 * Secret or ConfigMap is missing, the Pod waits and shows the real kubelet's error.
 */
export class Kubelet {
  readonly #api: SandboxApi;
  readonly #delay: DelaySampler;
  readonly #defaultBehavior: BehaviorResolver;
  readonly #pods = new Map<string, SimulatedPod>();
  readonly #blockedPods = new Set<string>();
  readonly #backups = new BackupStorageSimulator();
  readonly #overrides: BehaviorOverride[] = [];
  /** The unreachable nodes. The kubelet skips the Pods on these nodes, so the Pod status does not change. */
  readonly #unreachableNodes = new Set<string>();
  readonly controller: SimulatedController;
  #allocatedIpCount = 0;

  constructor(api: SandboxApi, delay: DelaySampler, behavior: BehaviorResolver = behaviorFromAnnotations) {
    this.#api = api;
    this.#defaultBehavior = behavior;
    this.#delay = delay;
    const blockedPodsInNamespace = ({ object }: { object: KubeObject }): string[] =>
      [...this.#blockedPods].filter((key) => key.startsWith(`${object.metadata.namespace}/`));
    const delayMs = (): number => delay('kubelet');
    this.controller = new SimulatedController({ api, delayMs, reconcile: (key, queue) => this.#reconcile(key, queue) })
      .on(Builtin.Pod, (event) => (isBindingOrDeletion(event) ? enqueueObject(event) : []))
      .on(Builtin.Secret, (event) => {
        if (isMemberCountSecret(event.object)) this.#refreshBehaviors();
        if ('tls.crt' in recordAt(event.object, 'data')) this.#reloadCertificates(event.object.metadata.name);
        return blockedPodsInNamespace(event);
      })
      .on(Builtin.ConfigMap, blockedPodsInNamespace)
      .on(Builtin.Namespace, ({ object, previous }) => {
        if (isJsonEqual(object.metadata.annotations, previous?.metadata.annotations)) return [];
        this.#refreshBehaviors();
        return [];
      });
  }

  /**
   * Overrides the behavior of matching Pods, including running ones, until the returned function is called. The newest
   * override takes precedence.
   */
  overridePodBehavior(match: (pod: KubeObject) => boolean, behavior: PodBehavior): () => void {
    const override: BehaviorOverride = (pod) => (match(pod) ? behavior : undefined);
    this.#overrides.unshift(override);
    this.#refreshBehaviors();
    return () => {
      this.#overrides.splice(this.#overrides.indexOf(override), 1);
      this.#refreshBehaviors();
    };
  }

  /** Disconnects a node from the API server until the returned function is called. */
  disconnectNode(node: string): () => void {
    this.#unreachableNodes.add(node);
    return () => {
      this.#unreachableNodes.delete(node);
      this.#reloadCertificates();
      for (const key of this.#pods.keys()) this.controller.add(key);
      for (const pod of this.#api.store.list(Builtin.Pod)) this.controller.add(objectStoreKey(pod));
    };
  }

  /** Stops all containers of a node at once. After `bootMs`, its Pods start again with their init containers. */
  rebootNode(node: string, bootMs: number): void {
    const now = this.#api.clock.now();
    for (const pod of unfinishedPodsOnNode(this.#api, node)) {
      const simulated = this.#pods.get(objectStoreKey(pod));
      const running = simulated?.main.filter(({ state }) => state === 'running') ?? [];
      if (simulated === undefined || running.length === 0) continue;
      const restartAt = recordAt(pod, 'spec')['restartPolicy'] === 'Never' ? undefined : now + bootMs;
      for (const container of running) killWithNode(container, now, restartAt);
      if (restartAt !== undefined)
        for (const container of simulated.init)
          Object.assign(container, { state: 'backOff', reason: 'PodInitializing', nextTransitionAt: restartAt });
      this.controller.add(objectStoreKey(pod));
    }
  }

  /**
   * Takes over a Pod from another cluster. A ready Pod keeps running, and a failing Pod keeps failing. Any other Pod,
   * including the Pod of a Job, starts again.
   */
  adopt(pod: KubeObject): void {
    const simulated = this.#getSimulatedPod(objectStoreKey(pod), pod);
    if (runsToCompletion(pod) || !isPodReady(pod)) {
      simulated.isFrozen = ['initContainerStatuses', 'containerStatuses']
        .flatMap((field) => recordsAt(pod, 'status', field))
        .some((status) => /BackOff|Err|OOM|Invalid/.test(JSON.stringify(status['state'] ?? {})));
      return;
    }
    const startedAt = Date.parse(pod.metadata.creationTimestamp ?? '');
    for (const container of simulated.init) exitContainer(container, startedAt, 0);
    for (const container of simulated.main) Object.assign(container, { state: 'running', ready: true, startedAt });
  }

  /** Returns the certificates that the running containers of a Pod use. */
  loadedCertificates(pod: KubeObject): LoadedCertificate[] {
    const simulated = this.#pods.get(objectStoreKey(pod));
    if (simulated === undefined || simulated.uid !== pod.metadata.uid) return [];
    return simulated.main.flatMap(({ state, certificates }) => (state === 'running' ? certificates : []));
  }

  /** Returns the time at which a crashed container of a Pod restarts, if no fault makes it crash again. */
  findRecoveryTime(pod: KubeObject): number | undefined {
    if (this.#overrides.some((override) => override(pod)?.crash === true)) return undefined;
    const { main = [] } = this.#pods.get(objectStoreKey(pod)) ?? {};
    return main.find(({ state }) => state === 'backOff')?.nextTransitionAt;
  }

  snapshot(): KubeletSnapshot {
    return {
      pods: new Map([...this.#pods].map(([key, simulated]) => [key, cloneSimulatedPod(simulated)])),
      allocatedIpCount: this.#allocatedIpCount,
      backups: this.#backups.snapshot(),
    };
  }

  restore({ pods, allocatedIpCount, backups }: KubeletSnapshot): void {
    this.#backups.restore(backups);
    this.#pods.clear();
    for (const [key, simulated] of pods) this.#pods.set(key, cloneSimulatedPod(simulated));
    this.#allocatedIpCount = allocatedIpCount;
  }

  #readCertificates(pod: KubeObject, { spec }: SimulatedContainer): LoadedCertificate[] {
    const { namespace = '' } = pod.metadata;
    return readMountedCertificates(pod, spec, (name) => this.#api.find(Builtin.Secret, { namespace, name }));
  }

  /** Updates the containers that reload a certificate from a Secret with this name, or by default from any Secret. */
  #reloadCertificates(name?: string): void {
    const isAffected = ({ isReloaded, secret }: LoadedCertificate) => isReloaded && secret === (name ?? secret);
    for (const [key, { main }] of this.#pods) {
      for (const container of main.filter(({ certificates }) => certificates.some(isAffected))) {
        const pod = this.#api.find(Builtin.Pod, objectRefFromKey(key));
        if (pod === undefined || this.#unreachableNodes.has(String(recordAt(pod, 'spec')['nodeName']))) continue;
        const mounted = this.#readCertificates(pod, container).filter(isAffected);
        const reloaded = container.certificates.map(
          (old) => mounted.find((each) => old.isReloaded && each.secret === old.secret && each.key === old.key) ?? old,
        );
        if (container.behavior.reloadFails !== true) container.certificates = reloaded;
        else if (!isJsonEqual(reloaded, container.certificates)) {
          const ordinal = Number(/-(\d)$/.exec(key)?.[1] ?? 0);
          container.exitsAt ??= this.#api.clock.now() + reloadTimeoutMs * (ordinal + 1);
          this.controller.add(key);
        }
      }
    }
  }

  #resolveBehavior(pod: KubeObject): PodBehavior {
    const matched = this.#overrides.map((override) => override(pod)).find((behavior) => behavior !== undefined);
    const namespace = this.#api.find(Builtin.Namespace, { name: pod.metadata.namespace ?? '' });
    const configured = { ...this.#defaultBehavior(pod, namespace?.metadata.annotations), ...matched };
    const getSecret = (name: string): KubeObject | undefined =>
      this.#api.find(Builtin.Secret, { namespace: pod.metadata.namespace ?? '', name });
    if (configured.exitCode !== undefined) return configured;
    const listNodes = () => this.#api.store.list(Builtin.Node);
    const isOverridden = configured.terminationMessage !== undefined;
    const backup = isOverridden ? undefined : this.#backups.run(pod, getSecret);
    return {
      ...(backup ?? emulateComponentBehavior(pod, getSecret, listNodes)),
      ...(isOverridden && { instanceCounts: {} }),
      ...configured,
    };
  }

  #reconcile(key: string, queue: RequeueHandle): void {
    const pod = this.#api.find(Builtin.Pod, objectRefFromKey(key));
    this.#blockedPods.delete(key);
    if (pod === undefined) {
      this.#pods.delete(key);
      return;
    }
    const { nodeName } = recordAt(pod, 'spec');
    if (nodeName === undefined || this.#unreachableNodes.has(String(nodeName))) return;
    const now = this.#api.clock.now();
    const simulated = this.#getSimulatedPod(key, pod);
    if (isTerminating(pod)) {
      this.#stop(pod, simulated, now, queue);
      return;
    }
    if (isPodFinished(pod) || simulated.isFrozen) return;
    const problem = findVolumeMountError(this.#api, pod);
    if (problem !== undefined && [...simulated.init, ...simulated.main].every(({ state }) => state === 'created')) {
      this.#blockedPods.add(key);
      recordWarningEvent(this.#api, pod, 'FailedMount', problem, 'kubelet');
    } else {
      this.#advance(pod, simulated, now);
    }
    this.#writeStatus(pod, simulated, now);
    const currentInit = simulated.init.find(({ state }) => state !== 'terminated');
    const transitionTimes = (currentInit ? [currentInit] : simulated.main).flatMap(upcomingTransitionTimes);
    if (problem === undefined && transitionTimes.length > 0)
      queue.addAfter(key, Math.max(0, Math.min(...transitionTimes) - now));
  }

  #getSimulatedPod(key: string, pod: KubeObject): SimulatedPod {
    const { uid = '' } = pod.metadata;
    let simulated = this.#pods.get(key);
    if (simulated?.uid !== uid) {
      const usesHostNetwork = recordAt(pod, 'spec')['hostNetwork'] === true;
      const n = usesHostNetwork ? 0 : this.#allocatedIpCount++;
      const hostIP = getNodeAddress(this.#api.find(Builtin.Node, { name: String(recordAt(pod, 'spec')['nodeName']) }));
      const initContainers = recordsAt(pod, 'spec', 'initContainers');
      simulated = {
        uid,
        init: initContainers.filter((each) => !isSidecar(each)).map(newSimulatedContainer),
        // A sidecar starts and stops together with the app containers.
        main: [...recordsAt(pod, 'spec', 'containers'), ...initContainers.filter(isSidecar)].map(newSimulatedContainer),
        ip: usesHostNetwork ? hostIP : `10.244.${Math.floor(n / 254) % 256}.${(n % 254) + 1}`,
        hostIP,
        stopAt: undefined,
      };
      this.#pods.set(key, simulated);
    }
    return simulated;
  }

  #advance(pod: KubeObject, { init, main }: SimulatedPod, now: number): void {
    for (const container of init) {
      this.#advanceContainer(pod, container, now, true);
      if (container.state !== 'terminated') return;
    }
    for (const container of main) this.#advanceContainer(pod, container, now, false);
  }

  /** Performs all state transitions of a container that are due. */
  #advanceContainer(pod: KubeObject, container: SimulatedContainer, now: number, isInit: boolean): void {
    if (container.state === 'created') {
      container.behavior = this.#resolveBehavior(pod);
      this.#pull(pod, container, now);
    }
    if (container.state === 'pulling' && isContainerTransitionDue(container, now)) {
      if (container.behavior.imageMissing === true || isImageMissing(container.spec['image']))
        this.#failImagePull(pod, container, now);
      else {
        if (isSlowPull(container)) this.#recordPull(pod, container, 'Pulled', 'Successfully pulled image');
        this.#start(pod, container, now, isInit);
      }
    } else if (container.state === 'imagePullFailed' && isContainerTransitionDue(container, now)) {
      container.reason = 'ImagePullBackOff';
      container.message = `Back-off pulling image "${String(container.spec['image'])}"`;
      container.nextTransitionAt = undefined;
    } else if (
      container.state === 'configError' ||
      (container.state === 'backOff' && isContainerTransitionDue(container, now))
    ) {
      this.#start(pod, container, now, isInit);
    }
    if (container.state === 'running') this.#advanceRunningContainer(pod, container, now, isInit);
  }

  #advanceRunningContainer(pod: KubeObject, container: SimulatedContainer, now: number, isInit: boolean): void {
    if (container.readyAt !== undefined && container.readyAt <= now) container.ready = true;
    if (container.exitsAt === undefined || container.exitsAt > now) return;
    const { crash, exitCode = crash === true ? 1 : 0, instanceCounts } = container.behavior;
    exitContainer(container, now, isInit ? 0 : exitCode);
    if (!isInit && exitCode === 0) storeInstanceCounts(this.#api, instanceCounts);
    if (!isInit && shouldRestart(pod, container)) this.#backOff(pod, container, now);
  }

  #pull(pod: KubeObject, container: SimulatedContainer, now: number): void {
    container.state = 'pulling';
    container.nextTransitionAt = now + (container.behavior.pullMs ?? this.#delay('pull'));
    if (isSlowPull(container)) this.#recordPull(pod, container, 'Pulling', 'Pulling image');
  }

  #recordPull(pod: KubeObject, { name, spec }: SimulatedContainer, reason: string, text: string, detail = ''): void {
    const isInit = recordsAt(pod, 'spec', 'initContainers').some((each) => each['name'] === name);
    recordEvent(this.#api, pod, {
      type: reason === 'Failed' ? 'Warning' : 'Normal',
      reason,
      note: `${text} "${String(spec['image'])}"${detail}`,
      reporter: 'kubelet',
      fieldPath: `spec.${isInit ? 'initContainers' : 'containers'}{${name}}`,
    });
  }

  #failImagePull(pod: KubeObject, container: SimulatedContainer, now: number): void {
    const image = String(container.spec['image']);
    container.state = 'imagePullFailed';
    container.reason = 'ErrImagePull';
    container.message = `failed to pull and unpack image "${image}": failed to resolve reference "${image}": ${image}: not found`;
    container.nextTransitionAt = now + this.#delay('pullRetry');
    this.#recordPull(pod, container, 'Failed', 'Failed to pull image', ': not found');
  }

  #start(pod: KubeObject, container: SimulatedContainer, now: number, isInit: boolean): void {
    const problem = findContainerConfigError(this.#api, pod, container.spec);
    if (problem !== undefined) {
      container.state = 'configError';
      container.reason = 'CreateContainerConfigError';
      container.message = problem;
      container.nextTransitionAt = undefined;
      this.#blockedPods.add(objectStoreKey(pod));
      return;
    }
    if (container.state === 'backOff') container.restarts++;
    container.state = 'running';
    container.nextTransitionAt = undefined;
    container.startedAt = now;
    container.certificates = this.#readCertificates(pod, container);
    container.ready = false;
    container.behavior = this.#resolveBehavior(pod);
    this.#scheduleTransitions(pod, container, isInit, now);
  }

  /** Uses a running container's behavior to schedule when the container becomes ready and when it exits. */
  #scheduleTransitions(pod: KubeObject, container: SimulatedContainer, isInit: boolean, now: number): void {
    const { readyAfterMs, runMs, neverReady, hang, crash, evicted } = container.behavior;
    if (isInit) {
      container.exitsAt = container.startedAt + this.#delay('init');
      return;
    }
    container.readyAt =
      neverReady === true
        ? undefined
        : now + (readyAfterMs ?? (hasReadinessOrStartupProbe(pod) ? this.#delay('ready') : 0));
    if (neverReady === true) {
      container.ready = false;
      const note = 'Readiness probe failed: simulated failure (sandbox fault)';
      if (hasReadinessOrStartupProbe(pod)) recordWarningEvent(this.#api, pod, 'Unhealthy', note, 'kubelet');
    }
    if (hang === true) container.exitsAt = undefined;
    else if (crash === true || evicted === true) container.exitsAt = now + (runMs ?? this.#delay('crash'));
    else if (runMs !== undefined) container.exitsAt = now + runMs;
    else container.exitsAt = runsToCompletion(pod) ? now + this.#delay('run') : undefined;
    if (crash === true && (container.readyAt ?? Infinity) >= (container.exitsAt ?? Infinity))
      container.readyAt = undefined;
  }

  #backOff(pod: KubeObject, container: SimulatedContainer, now: number): void {
    // Compute the restart back-off. The first restart is immediate. Later delays start at `backOff` and double each
    // time, up to 30 times `backOff`. The real kubelet's range is 10 seconds to 5 minutes.
    const backOffMs =
      container.restarts === 0 ? 0 : Math.min(2 ** (container.restarts - 1), 30) * this.#delay('backOff');
    container.state = 'backOff';
    container.reason = 'CrashLoopBackOff';
    container.message = `back-off ${formatGoDuration(backOffMs)} restarting failed container=${container.name} pod=${pod.metadata.name}_${pod.metadata.namespace ?? ''}(${pod.metadata.uid ?? ''})`;
    container.nextTransitionAt = now + backOffMs;
  }

  #stop(pod: KubeObject, simulated: SimulatedPod, now: number, queue: RequeueHandle): void {
    const { uid = '' } = pod.metadata;
    if (simulated.stopAt === undefined) {
      const graceMs = (pod.metadata.deletionGracePeriodSeconds ?? 30) * 1000;
      simulated.stopAt = isPodFinished(pod) ? now : now + Math.min(graceMs, this.#delay('stop'));
    }
    if (now < simulated.stopAt) {
      queue.addAfter(objectStoreKey(pod), simulated.stopAt - now);
      return;
    }
    if (!isPodFinished(pod)) {
      for (const container of [...simulated.init, ...simulated.main]) stopContainer(container, now);
      this.#writeStatus(pod, simulated, now);
    }
    this.#pods.delete(objectStoreKey(pod));
    if ((pod.metadata.deletionGracePeriodSeconds ?? 0) > 0) {
      this.#api.delete(Builtin.Pod, pod.metadata, { preconditions: { uid }, graceSeconds: 0 });
    }
  }

  #writeStatus(pod: KubeObject, simulated: SimulatedPod, now: number): void {
    const isEvicted = simulated.main.some(({ behavior, state }) => behavior.evicted === true && state === 'terminated');
    if (isEvicted) for (const container of simulated.main) stopContainer(container, now);
    const status = {
      ...buildPodStatus(pod, simulated.init, simulated.main, now, simulated),
      ...(isEvicted ? EVICTED_STATUS : {}),
    };
    this.#api.setStatus(Builtin.Pod, pod.metadata, status);
  }

  /**
   * Recomputes the simulated behavior of existing containers and applies any change immediately. Containers whose
   * behavior is unchanged are not affected.
   */
  #refreshBehaviors(): void {
    const now = this.#api.clock.now();
    for (const [key, { init, main }] of this.#pods) {
      const pod = this.#api.find(Builtin.Pod, objectRefFromKey(key));
      if (pod === undefined) continue;
      const behavior = this.#resolveBehavior(pod);
      for (const container of [...init.filter(({ state }) => state === 'imagePullFailed'), ...main]) {
        if (isSameBehavior(container.behavior, behavior)) continue;
        if (container.state === 'running') {
          container.behavior = behavior;
          this.#scheduleTransitions(pod, container, false, now);
        } else if (container.state === 'imagePullFailed') {
          container.behavior = behavior;
          this.#pull(pod, container, now);
        }
      }
      this.controller.add(key);
    }
  }
}

/** The default delay stands for an image that the node already has, so only a pull with `pullMs` records its progress. */
const isSlowPull = ({ behavior }: SimulatedContainer): boolean => behavior.pullMs !== undefined;

const EVICTED_STATUS = {
  phase: 'Failed',
  reason: 'Evicted',
  message: 'The node was low on resource: memory. Threshold quantity: 100Mi, available: 52Mi. ',
};

/**
 * Returns true if a Pod was just bound to a node or marked for deletion. Status updates are ignored because the kubelet
 * writes them.
 */
function isBindingOrDeletion(event: StoreEvent): boolean {
  const { object, previous } = event;
  return hasNodeChanged(event) || object.metadata.deletionTimestamp !== previous?.metadata.deletionTimestamp;
}

function formatGoDuration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${seconds < 60 ? '' : `${Math.floor(seconds / 60)}m`}${seconds % 60}s`;
}

function shouldRestart(pod: KubeObject, container: SimulatedContainer): boolean {
  if (container.behavior.evicted === true) return false;
  const policy = recordAt(pod, 'spec')['restartPolicy'];
  return policy === 'Always' || (policy === 'OnFailure' && container.exit?.exitCode !== 0);
}

function isSameBehavior(a: PodBehavior, b: PodBehavior): boolean {
  const queue = Object.keys({ ...a, ...b }) as (keyof PodBehavior)[];
  return queue.every((key) => key === 'instanceCounts' || a[key] === b[key]);
}

function cloneSimulatedPod(simulated: SimulatedPod): SimulatedPod {
  const copy = (container: SimulatedContainer): SimulatedContainer => ({ ...container });
  return { ...simulated, init: simulated.init.map(copy), main: simulated.main.map(copy) };
}
