/** The cloud of the health campaign, and the operator process that manages it. */

import type { KubeClient } from '../../../src/kube/client.ts';
import type { KubeObject } from '../../../src/kube/object.ts';
import { observeCustomResource } from '../../../src/machines/engine/promotion.ts';
import { kinds } from '../../../src/machines/index.ts';
import { defaultOperatorConfig } from '../../../src/machines/openstack/operator.ts';
import type { Operator } from '../../../src/runtime/operator.ts';
import { createReadyCluster, namespace, type TestCluster } from '../../support/test-cluster.ts';
import { createFaultyClient } from '../faulty-client.ts';
import { SimulatedNetwork } from '../network.ts';
import { SimulatedProcess } from '../process.ts';

export const controlPlaneKind = 'OpenStackControlPlane';
export const settings = { ...defaultOperatorConfig, allowPrivileged: true };
export const gateways = ['gateway-1', 'gateway-2'];
export const hypervisors = ['hypervisor-1', 'hypervisor-2'];

const taints = [{ key: 'dedicated', effect: 'NoSchedule' }] as const;
const chassis = { 'openstack.k8s.io/network': `${namespace}.cloud-ovn` };
const compute = { ...chassis, 'openstack.k8s.io/compute': `${namespace}.cloud-nova` };
const nodes = [
  { name: 'control-1' },
  ...gateways.map((name) => ({ name, taints, labels: { ...chassis, role: 'gateway' } })),
  ...hypervisors.map((name) => ({ name, taints, labels: { ...compute, role: 'hypervisor' } })),
];
const networkMappings = [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }];
const spec = {
  ovnNetwork: {},
  nodeGroups: [{ name: 'edge', selector: { matchLabels: { role: 'gateway' } }, roles: ['gateway'], networkMappings }],
};

/** Runs one operator process, and restarts it after a crash, as the kubelet does. */
class OperatorProcess {
  /** Carries the requests while its faults are enabled, and always carries the watches. */
  readonly network: SimulatedNetwork;
  /** Undefined while no operator has started. */
  current: Operator | undefined;
  readonly #cluster: TestCluster;
  #process: SimulatedProcess | undefined;

  constructor(cluster: TestCluster) {
    const ignore = (): void => {};
    const observer = { onRequestSent: ignore, onRequestSettled: ignore, onRequestProcessed: ignore };
    this.network = new SimulatedNetwork(cluster.clock, cluster.world.api.store, observer);
    this.#cluster = cluster;
  }

  async start(): Promise<void> {
    if (this.#process === undefined) this.#spawn();
    await this.#cluster.waitFor(() => this.current !== undefined);
  }

  stop(): void {
    const process = this.#process;
    this.#process = undefined;
    process?.kill();
  }

  #spawn(): void {
    const { clock, world } = this.#cluster;
    const process = new SimulatedProcess('test', clock);
    this.#process = process;
    process.onDeath = () => {
      this.current?.kill();
      this.current = undefined;
      clock.after(1_000, () => this.#process === process && this.#spawn());
    };
    const direct = world.client({ manager: 'openstack-operator' });
    const faulty = createFaultyClient(process, this.network, direct);
    const client = new Proxy<KubeClient>(direct, {
      get: (_, name) => Reflect.get(name === 'watch' || this.network.areFaultsEnabled ? faulty : direct, name),
    });
    // The default of a test cluster would observe each resource twice.
    this.#cluster.start({ client, clock: process.clock, settings, observe: observeCustomResource }).then(
      (operator) => (process.isDead ? operator.kill() : (this.current = operator)),
      () => process.kill(),
    );
  }
}

export interface Cloud extends TestCluster {
  readonly operator: OperatorProcess;
  /** The latest version of the OpenStackControlPlane. */
  readonly controlPlane: KubeObject;
  readonly listResources: () => KubeObject[];
  /** Changes the spec of the control plane with a merge patch. */
  readonly edit: (patch: object, manager?: string) => Promise<unknown>;
}

/** Returns a copy of a Ready cloud with a running operator. Each test process deploys the cloud only once. */
export async function openCloud(): Promise<Cloud> {
  const cluster = await createReadyCluster([[controlPlaneKind, 'cloud', spec]], {
    nodes,
    settings,
    monitorChecksPods: true,
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
  });
  const { world, typeOf } = cluster;
  const operator = new OperatorProcess(cluster);
  await operator.start();
  return {
    ...cluster,
    operator,
    get controlPlane() {
      return world.api.get(typeOf(controlPlaneKind), { namespace, name: 'cloud' });
    },
    listResources: () => kinds.flatMap(({ type }) => world.api.store.list(type)),
    edit: (patch, manager = 'kubectl') =>
      world.client({ manager }).mergePatch(typeOf(controlPlaneKind), { namespace, name: 'cloud' }, { spec: patch }),
    stop: () => {
      operator.stop();
      cluster.stop();
    },
  };
}
