import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { DEFAULT_STORAGE_CLASS_ANNOTATION } from './api/admission.ts';
import { type ApiServerSnapshot, SandboxApi, type SandboxApiOptions } from './api/api.ts';
import { createSandboxClient, type SandboxClientOptions } from './api/client.ts';
import { startPdbController } from './controllers/pdb.ts';
import { startDaemonSetController } from './controllers/daemonset.ts';
import { startCrdController } from './controllers/crd.ts';
import { startDeploymentController } from './controllers/deployment.ts';
import { startEndpointSliceController } from './controllers/endpoints.ts';
import { startTaintEvictionController } from './controllers/evictions.ts';
import { startGarbageCollector } from './controllers/garbage-collector.ts';
import { startJobControllers } from './controllers/job.ts';
import { startNamespaceController } from './controllers/namespaces.ts';
import { startReplicaSetController } from './controllers/replicaset.ts';
import { startScheduler } from './controllers/scheduler.ts';
import { startStatefulSetController } from './controllers/statefulset.ts';
import { startVolumeController } from './controllers/volumes.ts';
import type { FaultControls } from './faults/fault.ts';
import { SandboxFaultInjector } from './faults/injector.ts';
import { importObjects } from './import.ts';
import type { PodBehavior } from './nodes/behavior.ts';
import { createDelaySampler, type SimulationDelays, INSTANT_DELAYS, REALISTIC_DELAYS } from './nodes/delays.ts';
import { Kubelet, type KubeletSnapshot } from './nodes/kubelet.ts';
import { MonitorSimulator } from './nodes/monitor.ts';
import { type SimulatedNode, startNodeController } from './nodes/nodes.ts';

export interface SimulatedClusterOptions extends SandboxApiOptions {
  delays?: 'instant' | 'realistic' | Partial<SimulationDelays>;
  /** Returns the current speed of the simulation. Every simulated delay is divided by this factor. Defaults to 1. */
  speed?: () => number;
  /** The nodes of the simulated cluster. Defaults to a single node named `sandbox-node`. */
  nodes?: readonly SimulatedNode[];
  /** If true, the simulated monitor also reports an API without a ready Pod. By default it reports only its faults. */
  monitorChecksPods?: boolean;
  /** Returns the simulated behavior of a Pod. By default it is read from the `sim/…` annotations. */
  behavior?: (pod: KubeObject, namespaceAnnotations?: Readonly<Record<string, string>>) => PodBehavior;
}

/**
 * The stored objects and running containers of a simulated cluster. Faults and controller back-offs are not included.
 */
export interface SimulatedClusterSnapshot {
  readonly api: ApiServerSnapshot;
  readonly kubelet: KubeletSnapshot;
}

/** An in-process Kubernetes cluster with an API server, controllers and nodes. */
export interface SimulatedCluster extends FaultControls {
  readonly client: (options?: SandboxClientOptions) => KubeClient;
  readonly kubelet: Pick<Kubelet, 'loadedCertificates' | 'findRecoveryTime'>;
  /** Starts and stops injected faults. */
  readonly faults: SandboxFaultInjector;
  readonly snapshot: () => SimulatedClusterSnapshot;
  /**
   * Replaces all objects and containers with those of a snapshot. The clock must be at or after the time of the
   * snapshot.
   */
  readonly restore: (snapshot: SimulatedClusterSnapshot) => void;
  /** Adds the objects of another cluster. See `importObjects`. */
  readonly import: (objects: readonly KubeObject[]) => void;
  /** Pauses the controllers and nodes until the returned function is called. The API server keeps running. */
  readonly pause: () => () => void;
  /** Stops all faults and controllers. The timers of watches that are still open keep running. */
  readonly stop: () => void;
}

/** Starts an API server with its controllers and nodes, and creates the default StorageClass `standard`. */
export function startSimulatedCluster(options: SimulatedClusterOptions): SimulatedCluster {
  const api = new SandboxApi(options);
  let delayFactor = 1;
  const { speed = () => 1 } = options;
  const delay = createDelaySampler(resolveDelays(options.delays), options.random, () => speed() / delayFactor);
  const controllerDelayMs = (): number => delay('controller');
  const kubelet = new Kubelet(api, delay, options.behavior);
  const monitor = new MonitorSimulator(api, options.monitorChecksPods === true, options.isCopy === true);
  const controls: FaultControls = {
    api,
    monitor,
    overridePodBehavior: (match, behavior) => kubelet.overridePodBehavior(match, behavior),
    disconnectNode: (name) => kubelet.disconnectNode(name),
    rebootNode: (name, bootMs) => kubelet.rebootNode(name, bootMs),
    setDelayFactor: (factor) => void (delayFactor = factor),
  };
  const faults = new SandboxFaultInjector(controls);
  const controllers = [
    startNamespaceController(api, controllerDelayMs),
    startCrdController(api, controllerDelayMs),
    startGarbageCollector(api, controllerDelayMs),
    startDeploymentController(api, controllerDelayMs),
    startReplicaSetController(api, controllerDelayMs),
    startStatefulSetController(api, controllerDelayMs),
    startDaemonSetController(api, controllerDelayMs),
    startEndpointSliceController(api, controllerDelayMs),
    startPdbController(api, controllerDelayMs),
    ...startJobControllers(api, controllerDelayMs),
    startVolumeController(api, () => delay('bind')),
    startNodeController(api, options.nodes ?? [{ name: 'sandbox-node' }], controllerDelayMs),
    startScheduler(api, () => delay('schedule')),
    startTaintEvictionController(api, controllerDelayMs, () => delay('tolerationSecond')),
    kubelet.controller,
    monitor.controller,
  ];
  api.create(Builtin.StorageClass, STANDARD_STORAGE_CLASS);
  return {
    ...controls,
    client: (clientOptions) => createSandboxClient(api, clientOptions),
    kubelet,
    faults,
    snapshot: () => ({ api: api.snapshot(), kubelet: kubelet.snapshot() }),
    restore: (snapshot) => {
      kubelet.restore(snapshot.kubelet);
      api.restore(snapshot.api);
    },
    import: (objects) => importObjects(api, kubelet, objects),
    pause: () => {
      const resumers = controllers.map((controller) => controller.pause());
      return () => resumers.forEach((resume) => resume());
    },
    stop: () => {
      faults.clear();
      controllers.forEach((controller) => controller.stop());
    },
  };
}

const STANDARD_STORAGE_CLASS: KubeObject = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'standard', annotations: { [DEFAULT_STORAGE_CLASS_ANNOTATION]: 'true' } },
  provisioner: 'sandbox/volumes',
  allowVolumeExpansion: true,
};

function resolveDelays(delays: SimulatedClusterOptions['delays'] = 'instant'): SimulationDelays {
  if (delays === 'instant') return INSTANT_DELAYS;
  return delays === 'realistic' ? REALISTIC_DELAYS : { ...INSTANT_DELAYS, ...delays };
}
