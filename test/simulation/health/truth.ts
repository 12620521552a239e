/** What a user of the simulated cloud can do. Only the simulator is read, never the status of a custom resource. */

import { Builtin, type KubeObject } from '../../../src/kube/object.ts';
import type { SimulatedCluster } from '../../../src/tools/sandbox/cluster.ts';
import { isPodReady, isTerminating } from '../../../src/tools/sandbox/controllers/pods.ts';
import { recordAt } from '../../../src/tools/sandbox/json.ts';

/** A time span in milliseconds since the epoch. `end` is `Infinity` while it lasts. */
export interface Period {
  readonly start: number;
  readonly end: number;
}

const apis = { keystone: 'api', glance: 'api', placement: 'api', neutron: 'server', nova: 'api' };
const labelOf = ({ metadata }: KubeObject, name: string): string =>
  metadata.labels?.[`app.kubernetes.io/${name}`] ?? '';
const componentOf = (pod: KubeObject): string => `${labelOf(pod, 'name')}/${labelOf(pod, 'component')}`;
const listReadyPods = ({ api }: SimulatedCluster): KubeObject[] =>
  api.store.list(Builtin.Pod).filter((pod) => isPodReady(pod) && !isTerminating(pod));

/** Returns false if no client can get a token, and therefore none can learn anything about the other services. */
export function isKeystoneRunning(world: SimulatedCluster): boolean {
  const running = listReadyPods(world).map(componentOf);
  return running.includes('keystone/api') && running.includes('mariadb/server');
}

/** Returns the actions that fail for a user right now. */
export function listLostCapabilities(world: SimulatedCluster): string[] {
  const { api, monitor } = world;
  const running = new Set(
    listReadyPods(world).flatMap((pod) => {
      const component = componentOf(pod);
      return [component, `${component}@${String(recordAt(pod, 'spec')['nodeName'])}`];
    }),
  );
  const runs = (...components: string[]): boolean => components.every((component) => running.has(component));
  const services = new Set(api.store.list(Builtin.Service).map(({ metadata }) => metadata.name));
  const serves = (service: keyof typeof apis): boolean =>
    runs(`${service}/${apis[service]}`, 'mariadb/server') &&
    services.has(`cloud-${service}-${apis[service]}`) &&
    ['read', 'write', 'catalog'].every((name) => !monitor.isBroken({ service, name }));
  /** A cloud without nodes of a role has no such capability to lose. */
  const hasWorkingNode = (role: string, ...components: string[]): boolean => {
    const nodes = api.store.list(Builtin.Node).filter(({ metadata }) => metadata.labels?.['role'] === role);
    const all = ['ovnnetwork/controller', 'ovnnetwork/ovs', ...components];
    return nodes.length === 0 || nodes.some(({ metadata }) => runs(...all.map((each) => `${each}@${metadata.name}`)));
  };
  const capabilities = {
    'log in': serves('keystone'),
    'use Glance': serves('glance'),
    'use Placement': serves('placement'),
    'use Neutron': serves('neutron'),
    'use Nova': serves('nova'),
    'start an instance':
      runs('rabbitmq/server', 'nova/conductor', 'nova/scheduler', 'ovnnetwork/nb-db', 'ovnnetwork/sb-db') &&
      !monitor.isBroken({ service: 'nova', name: 'queue' }) &&
      hasWorkingNode('hypervisor', 'nova/compute-node', 'nova/libvirt'),
    'reach an instance': hasWorkingNode('hypervisor') && hasWorkingNode('gateway'),
  };
  return Object.entries(capabilities).flatMap(([name, works]) => (works ? [] : name));
}

/** Records the periods in which a user has lost any capability. */
export class OutageRecorder {
  readonly outages: Period[] = [];
  readonly #world: SimulatedCluster;

  constructor(world: SimulatedCluster) {
    this.#world = world;
    for (const type of [Builtin.Pod, Builtin.Node, Builtin.Service])
      world.api.store.subscribe(type, () => this.sample());
  }

  /** Call it after a fault has started or ended, because some faults change no object. */
  sample(): void {
    const now = this.#world.api.clock.now();
    const last = this.outages.at(-1);
    const isDown = listLostCapabilities(this.#world).length > 0;
    if (isDown && last?.end !== Infinity) this.outages.push({ start: now, end: Infinity });
    if (!isDown && last?.end === Infinity) this.outages.splice(-1, 1, { start: last.start, end: now });
  }
}
