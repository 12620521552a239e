import type { KubeClient } from '../kube/client.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { DEFAULT_CLASS } from './api/admission.ts';
import { type ApiCopy, SandboxApi, type SandboxOptions } from './api/api.ts';
import { clientFor, type ClientOptions } from './api/client.ts';
import { startBudgets } from './controllers/budgets.ts';
import { startDaemonSets } from './controllers/daemonset.ts';
import { startDefinitions } from './controllers/definitions.ts';
import { startDeployments } from './controllers/deployment.ts';
import { startEndpointSlices } from './controllers/endpoints.ts';
import { startEvictions } from './controllers/evictions.ts';
import { startGarbageCollector } from './controllers/garbage.ts';
import { startJobs } from './controllers/job.ts';
import { startNamespaces } from './controllers/namespaces.ts';
import { startReplicaSets } from './controllers/replicaset.ts';
import { startScheduler } from './controllers/scheduler.ts';
import { startStatefulSets } from './controllers/statefulset.ts';
import { startVolumes } from './controllers/volumes.ts';
import { Faults } from './faults/faults.ts';
import type { Behaviour } from './nodes/behaviour.ts';
import { delayFrom, type Delays, INSTANT, REAL_LOOKING } from './nodes/delays.ts';
import { Kubelet, type KubeletSnapshot } from './nodes/kubelet.ts';
import { type Node, startNodes } from './nodes/nodes.ts';

export interface WorldOptions extends SandboxOptions {
  delays?: 'instant' | 'real-looking' | Partial<Delays>;
  /** Divides every delay, now and then; 1 by default. */
  speed?: () => number;
  /** By default one, `sandbox-node`. */
  nodes?: readonly Node[];
  /** What Pods do; by default what their `sim/…` annotations say. */
  behaviour?: (pod: KubeObject, ofNamespace?: Readonly<Record<string, string>>) => Behaviour;
}

/** The stored objects and running containers of a world. Contains no faults and no controller back-offs. */
export interface WorldSnapshot {
  readonly api: ApiCopy;
  readonly kubelet: KubeletSnapshot;
}

/** A cluster in this process. */
export interface World {
  readonly api: SandboxApi;
  readonly client: (options?: ClientOptions) => KubeClient;
  /** Makes the Pods that `match` behave so until the returned function is called; running ones follow at once. */
  readonly behave: (match: (pod: KubeObject) => boolean, behaviour: Behaviour) => () => void;
  /** What goes wrong on demand. */
  readonly faults: Faults;
  readonly snapshot: () => WorldSnapshot;
  /** Replaces all objects and containers with those of a snapshot. The clock must not be earlier than the snapshot. */
  readonly restore: (snapshot: WorldSnapshot) => void;
  /** Ends every controller. Leaves no timer but those of open watches. */
  readonly stop: () => void;
}

/** An API with all its controllers, its nodes, and the StorageClass `standard`. */
export function startWorld(options: WorldOptions): World {
  const api = new SandboxApi(options);
  const slowness = (): number => faults.slowness;
  const { speed = () => 1 } = options;
  const delay = delayFrom(delaysOf(options.delays), options.random, () => speed() / slowness());
  const controllerMs = (): number => delay('controller');
  const kubelet = new Kubelet(api, delay, options.behaviour);
  const faults = new Faults(api, kubelet);
  const running = [
    startNamespaces(api, controllerMs),
    startDefinitions(api, controllerMs),
    startGarbageCollector(api, controllerMs),
    startDeployments(api, controllerMs),
    startReplicaSets(api, controllerMs),
    startStatefulSets(api, controllerMs),
    startDaemonSets(api, controllerMs),
    startEndpointSlices(api, controllerMs),
    startBudgets(api, controllerMs),
    ...startJobs(api, controllerMs),
    startVolumes(api, () => delay('bind')),
    startNodes(api, options.nodes ?? [{ name: 'sandbox-node' }], controllerMs),
    startScheduler(api, () => delay('schedule')),
    startEvictions(api, controllerMs, () => delay('second')),
    kubelet,
  ];
  api.create(Builtin.StorageClass, STANDARD);
  return {
    api,
    client: (clientOptions) => clientFor(api, clientOptions),
    behave: (match, behaviour) => kubelet.behave(match, behaviour),
    faults,
    snapshot: () => ({ api: api.copy(), kubelet: kubelet.snapshot() }),
    restore: (snapshot) => {
      kubelet.restore(snapshot.kubelet);
      api.putBack(snapshot.api);
    },
    stop: () => {
      faults.end();
      running.forEach((controller) => controller.stop());
    },
  };
}

const STANDARD: KubeObject = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  metadata: { name: 'standard', annotations: { [DEFAULT_CLASS]: 'true' } },
  provisioner: 'sandbox/volumes',
  allowVolumeExpansion: true,
};

function delaysOf(delays: WorldOptions['delays'] = 'instant'): Delays {
  if (delays === 'instant') return INSTANT;
  return delays === 'real-looking' ? REAL_LOOKING : { ...INSTANT, ...delays };
}
