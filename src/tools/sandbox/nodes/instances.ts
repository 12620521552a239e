/**
 * The simulated instances of the compute nodes. Their state is in these annotations of each Node:
 *
 * - `sim/instances`: the number of instances. Migrations and evacuations update it.
 * - `sim/capacity`: the highest number of instances that fit. Defaults to no limit.
 * - `sim/stuck-instances`: how many of the instances cannot be migrated.
 */

import { Builtin, ofType, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';

const computeLabel = 'openstack.k8s.io/compute';
const readNumber = (node: KubeObject | undefined, name: string) => Number(node?.metadata.annotations?.[`sim/${name}`]);

export const countStuckInstances = (node: KubeObject | undefined): number => readNumber(node, 'stuck-instances') || 0;

export function countInstances(node: KubeObject | undefined): number {
  return Math.max(readNumber(node, 'instances') || 0, countStuckInstances(node));
}

export function isOutOfService(node: KubeObject): boolean {
  const { taints = [] } = ofType(Builtin.Node, node)?.spec ?? {};
  return taints.some(({ key }) => key === 'node.kubernetes.io/out-of-service');
}

export function isNodeReady(node: KubeObject): boolean {
  const { conditions = [] } = ofType(Builtin.Node, node)?.status ?? {};
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

const isAvailable = (node: KubeObject): boolean =>
  isNodeReady(node) && ofType(Builtin.Node, node)?.spec?.unschedulable !== true && !isOutOfService(node);

/** The new number of instances of each node that a Job changes. */
export type InstanceCounts = Record<string, number>;

/** Plans the moves of one Job. Like Nova's scheduler, it prefers the emptiest host. */
export class InstanceScheduler {
  readonly counts: InstanceCounts = {};
  readonly #nodes: ReadonlyMap<string, KubeObject>;
  readonly #disabled: readonly string[];

  constructor(nodes: readonly KubeObject[], disabled: readonly string[]) {
    this.#nodes = new Map(nodes.map((node) => [node.metadata.name, node]));
    this.#disabled = disabled;
  }

  getNode(host: string): KubeObject | undefined {
    return this.#nodes.get(host);
  }

  count(host: string): number {
    return this.counts[host] ?? countInstances(this.getNode(host));
  }

  /** Returns the host that would take an instance of `source`, or undefined if there is none. */
  findTarget(source: string): string | undefined {
    const cloud = this.getNode(source)?.metadata.labels?.[computeLabel];
    const hosts = [...this.#nodes].flatMap(([name, node]) => {
      const isMember = cloud !== undefined && node.metadata.labels?.[computeLabel] === cloud;
      const isFull = this.count(name) >= readNumber(node, 'capacity');
      return isMember && name !== source && !this.#disabled.includes(name) && isAvailable(node) && !isFull ? name : [];
    });
    return hosts.toSorted((a, b) => this.count(a) - this.count(b))[0];
  }

  /** Moves one instance. Returns false if `source` has none, or if no host can take it. */
  move(source: string): boolean {
    const target = this.count(source) > 0 ? this.findTarget(source) : undefined;
    if (target === undefined) return false;
    Object.assign(this.counts, { [source]: this.count(source) - 1, [target]: this.count(target) + 1 });
    return true;
  }
}

export function storeInstanceCounts(api: SandboxApi, counts: InstanceCounts = {}): void {
  for (const [name, count] of Object.entries(counts)) {
    if (api.find(Builtin.Node, { name }) === undefined) continue;
    const metadata = { annotations: { 'sim/instances': String(count) } };
    api.mergePatch(Builtin.Node, { name }, { metadata }, { manager: 'nova' });
  }
}
