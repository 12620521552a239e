import type { KubeClient } from '../kube/client.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { DEFAULT_STORAGE_CLASS_ANNOTATION } from './api/admission.ts';
import { type ApiServerSnapshot, SandboxApi, type SandboxApiOptions } from './api/api.ts';
import { createSandboxClient, type SandboxClientOptions } from './api/client.ts';
import { startPdbController } from './controllers/budgets.ts';
import { startDaemonSetController } from './controllers/daemonset.ts';
import { startCrdController } from './controllers/definitions.ts';
import { startDeploymentController } from './controllers/deployment.ts';
import { startEndpointSliceController } from './controllers/endpoints.ts';
import { startTaintEvictionController } from './controllers/evictions.ts';
import { startGarbageCollector } from './controllers/garbage.ts';
import { startJobControllers } from './controllers/job.ts';
import { startNamespaceController } from './controllers/namespaces.ts';
import { startReplicaSetController } from './controllers/replicaset.ts';
import { startScheduler } from './controllers/scheduler.ts';
import { startStatefulSetController } from './controllers/statefulset.ts';
import { startVolumeController } from './controllers/volumes.ts';
import { SandboxFaultInjector } from './faults/faults.ts';
import type { PodBehavior } from './nodes/behaviour.ts';
import { createDelaySampler, type SimulationDelays, INSTANT_DELAYS, REALISTIC_DELAYS } from './nodes/delays.ts';
import { Kubelet, type KubeletSnapshot } from './nodes/kubelet.ts';
import { type SimulatedNode, startNodeController } from './nodes/nodes.ts';

export interface SimulatedClusterOptions extends SandboxApiOptions {
  delays?: 'instant' | 'real-looking' | Partial<SimulationDelays>;
  /** Divides every delay, now and then; 1 by default. */
  speed?: () => number;
  /** By default one, `sandbox-node`. */
  nodes?: readonly SimulatedNode[];
  /** What Pods do; by default what their `sim/…` annotations say. */
  behavior?: (pod: KubeObject, namespaceAnnotations?: Readonly<Record<string, string>>) => PodBehavior;
}

/** The stored objects and running containers of a world. Contains no faults and no controller back-offs. */
export interface SimulatedClusterSnapshot {
  readonly api: ApiServerSnapshot;
  readonly kubelet: KubeletSnapshot;
}

/** A cluster in this process. */
export interface SimulatedCluster {
  readonly api: SandboxApi;
  readonly client: (options?: SandboxClientOptions) => KubeClient;
  /** Makes the Pods that `match` behave so until the returned function is called; running ones follow at once. */
  readonly overridePodBehavior: (match: (pod: KubeObject) => boolean, behavior: PodBehavior) => () => void;
  /** What goes wrong on demand. */
  readonly faults: SandboxFaultInjector;
  readonly snapshot: () => SimulatedClusterSnapshot;
  /** Replaces all objects and containers with those of a snapshot. The clock must not be earlier than the snapshot. */
  readonly restore: (snapshot: SimulatedClusterSnapshot) => void;
  /** Ends every controller. Leaves no timer but those of open watches. */
  readonly stop: () => void;
}

/** An API with all its controllers, its nodes, and the StorageClass `standard`. */
export function startSimulatedCluster(options: SimulatedClusterOptions): SimulatedCluster {
  const api = new SandboxApi(options);
  const delayFactor = (): number => faults.delayFactor;
  const { speed = () => 1 } = options;
  const delay = createDelaySampler(resolveDelays(options.delays), options.random, () => speed() / delayFactor());
  const controllerDelayMs = (): number => delay('controller');
  const kubelet = new Kubelet(api, delay, options.behavior);
  const faults = new SandboxFaultInjector(api, kubelet);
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
    startTaintEvictionController(api, controllerDelayMs, () => delay('second')),
    kubelet,
  ];
  api.create(Builtin.StorageClass, STANDARD_STORAGE_CLASS);
  return {
    api,
    client: (clientOptions) => createSandboxClient(api, clientOptions),
    overridePodBehavior: (match, behavior) => kubelet.overridePodBehavior(match, behavior),
    faults,
    snapshot: () => ({ api: api.snapshot(), kubelet: kubelet.snapshot() }),
    restore: (snapshot) => {
      kubelet.restore(snapshot.kubelet);
      api.restore(snapshot.api);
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
  return delays === 'real-looking' ? REALISTIC_DELAYS : { ...INSTANT_DELAYS, ...delays };
}
