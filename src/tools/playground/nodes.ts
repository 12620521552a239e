/** The sample site, and the node operations of the workbench. */
import { isApiError } from '../../kube/errors.ts';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { KubernetesLabel } from '../../machines/engine/annotations.ts';
import { outOfServiceTaint } from '../../machines/openstack/nodes/recovery-records.ts';
import { API_GROUP } from '../../machines/openstack/operator.ts';
import type { SandboxApi } from '../sandbox/api/api.ts';
import { evictPod } from '../sandbox/http/eviction.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { unfinishedPodsOnNode } from '../sandbox/nodes/node-faults.ts';
import { manager } from './manifest.ts';
import { kubeletLabels } from '../sandbox/nodes/nodes.ts';

/** The control plane of the sample site. */
export const site = { namespace: 'site', name: 'site' };
export const computeLabel = `${API_GROUP}/compute`;

/**
 * Deploys a highly available control plane with three hypervisors, each of which runs four simulated instances on Ceph. It
 * extends the cluster to three nodes for control plane Pods. Existing objects stay unchanged.
 */
export function deploySite(api: SandboxApi, controlPlaneType: ResourceType): void {
  const create = (type: ResourceType, metadata: KubeObject['metadata'], fields: object): void => {
    if (api.find(type, metadata) === undefined)
      api.create(type, { apiVersion: apiVersionOf(type), kind: type.kind, metadata, ...fields }, { manager });
  };
  const prefix = `${site.namespace}.${site.name}`;
  for (const name of ['sandbox-node-2', 'sandbox-node-3'])
    create(Builtin.Node, { name, labels: kubeletLabels(name) }, { spec: {} });
  for (const name of ['compute-1', 'compute-2', 'compute-3']) {
    const labels = {
      ...kubeletLabels(name),
      [computeLabel]: `${prefix}-nova`,
      [`${API_GROUP}/network`]: `${prefix}-ovn`,
    };
    const taints = [{ key: 'compute', effect: 'NoSchedule' }];
    create(
      Builtin.Node,
      { name, labels, annotations: { 'sim/instances': '4', 'sim/capacity': '8' } },
      { spec: { taints } },
    );
  }
  create(
    Builtin.Namespace,
    { name: site.namespace, labels: { [KubernetesLabel.podSecurity]: 'privileged' } },
    { spec: {} },
  );
  // The key is made up, because the sandbox has no Ceph cluster.
  const stringData = { userKey: 'AQAAAAAAAAAAABAAbm92YSBzYW1wbGUgICAgIA==' };
  create(Builtin.Secret, { namespace: site.namespace, name: 'ceph-nova' }, { stringData });
  const ceph = { fsid: '11111111-2222-4333-8444-555555555555', monitors: ['ceph.example.org'] };
  create(controlPlaneType, site, {
    spec: { availability: 'HA', ceph, ovnNetwork: {}, nova: { virtType: 'qemu', rbd: {} } },
  });
}

/** Adds or removes the taint with which an administrator confirms that a node is powered off. */
export function setOutOfService(api: SandboxApi, name: string, isSet: boolean): void {
  const others = recordsAt(api.get(Builtin.Node, { name }), 'spec', 'taints').filter(
    ({ key }) => key !== outOfServiceTaint,
  );
  const taints = isSet ? [...others, { key: outOfServiceTaint, value: 'nodeshutdown', effect: 'NoExecute' }] : others;
  api.mergePatch(Builtin.Node, { name }, { spec: { taints } }, { manager });
}

export function isCordoned(node: KubeObject | undefined): boolean {
  return recordAt(node, 'spec')['unschedulable'] === true;
}

const evictionRetryMs = 1_000;

/** Drains nodes in the background, like `kubectl drain --ignore-daemonsets`. Evictions respect disruption budgets. */
export class NodeDrainer {
  readonly #api: SandboxApi;
  /** Maps each node that is being drained to the function that cancels the next attempt. */
  readonly #drains = new Map<string, () => void>();

  constructor(api: SandboxApi) {
    this.#api = api;
  }

  isDraining(name: string): boolean {
    return this.#drains.has(name);
  }

  /** Cordons a node, and evicts its Pods until all are gone or the node is uncordoned. */
  drain(name: string): void {
    this.#setCordon(name, true);
    const pods = unfinishedPodsOnNode(this.#api, name);
    this.#evict(
      name,
      pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'DaemonSet'),
    );
  }

  uncordon(name: string): void {
    this.#setCordon(name, false);
  }

  stop(): void {
    for (const cancel of this.#drains.values()) cancel();
  }

  #setCordon(name: string, unschedulable: boolean): void {
    this.#api.mergePatch(Builtin.Node, { name }, { spec: { unschedulable: unschedulable || null } }, { manager });
    this.#drains.get(name)?.();
    this.#drains.delete(name);
  }

  #evict(name: string, pods: readonly KubeObject[]): void {
    const api = this.#api;
    const remaining = pods.filter(({ metadata }) => api.find(Builtin.Pod, metadata)?.metadata.uid === metadata.uid);
    this.#drains.delete(name);
    if (remaining.length === 0 || !isCordoned(api.find(Builtin.Node, { name }))) return;
    for (const { metadata } of remaining) {
      try {
        if (api.get(Builtin.Pod, metadata).metadata.deletionTimestamp === undefined)
          evictPod(api, metadata, { dryRun: false });
      } catch (error) {
        // A disruption budget rejects the eviction until it is safe. The next attempt repeats it.
        if (!isApiError(error)) throw error;
      }
    }
    this.#drains.set(
      name,
      api.clock.after(evictionRetryMs, () => this.#evict(name, remaining)),
    );
  }
}
