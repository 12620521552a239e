/** Compares what the custom resources offer before, during and after a change (ADR 9). */
import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import {
  buildCapability,
  listLostMembers,
  toStatusCapability,
  type Capability,
} from '../../machines/engine/status/capability.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { describeObject } from './manifests.ts';
import type { Plan } from './schema.ts';

type CapabilityChange = Plan['capabilities'][number];

export function getAvailability(cr: StoredResource | undefined) {
  return cr?.status?.conditions?.find(({ type }) => type === 'Available');
}

/** Returns the service of a resource and the entries of `status.capabilities`. A parent repeats those of its children. */
function listOffered({ type, plan, operator }: KindDefinition, cr: StoredResource): Capability[] {
  const availability = plan.operation || type.kind === operator.root?.kind ? undefined : getAvailability(cr);
  const name = plan.api === undefined ? type.kind : `${type.kind} API`;
  return [
    ...(availability ? [buildCapability(name, 'Service', Number(availability.status === 'True'))] : []),
    ...(getControllerRef(cr)?.apiVersion === cr.apiVersion ? [] : (cr.status?.capabilities ?? [])),
  ];
}

/** Returns the observed capability if the status has omitted its members. */
function withMembers(stored: Capability, observed: Capability | undefined): Capability {
  return stored.members === undefined ? (observed ?? stored) : stored;
}

/** Follows the capabilities of the custom resources in a simulation. */
export class CapabilityTracker {
  /** The capabilities of each resource at the start and now, by `Kind/name`. */
  readonly #resources = new Map<string, { before: readonly Capability[]; after: readonly Capability[] }>();
  /** The lowest count of each capability that existed at the start. */
  readonly #lowest = new Map<Capability, number>();
  /** The first and the latest observation of each list that the status omits, by `Kind/name/capability`. */
  readonly #named = new Map<string, { first: Capability; last: Capability }>();

  /** Records a resource as it is before the change. */
  start(kind: KindDefinition, cr: StoredResource): void {
    const before = listOffered(kind, cr);
    this.#resources.set(describeObject(cr), { before, after: before });
  }

  update(kind: KindDefinition, cr: StoredResource, isDeleted: boolean): void {
    const { before = [] } = this.#resources.get(describeObject(cr)) ?? {};
    // Data can outlive its resource. The plan lists the deleted data separately.
    const offered = listOffered(kind, cr).filter(({ type }) => !isDeleted || type === 'Data');
    // A resource can count its data through children, which are deleted before it.
    const isCounted = ({ type, members }: Capability): boolean => type === 'Data' && members === undefined;
    const after =
      cr.metadata.deletionTimestamp === undefined
        ? offered
        : [...offered.filter((each) => !isCounted(each)), ...before.filter(isCounted)];
    this.#resources.set(describeObject(cr), { before, after });
    for (const each of before) {
      const count = after.find(({ name }) => name === each.name)?.count ?? 0;
      this.#lowest.set(each, Math.min(count, this.#lowest.get(each) ?? count));
    }
  }

  /** Records the long lists of members that the controller has observed. Those of a child count for its parent. */
  recordMembers(cr: KubeObject, capabilities: readonly Capability[]): void {
    const parent = getControllerRef(cr);
    const resource = parent?.apiVersion === cr.apiVersion ? `${parent.kind}/${parent.name}` : describeObject(cr);
    for (const last of capabilities.filter((each) => each.members && !toStatusCapability(each).members)) {
      const key = `${resource}/${last.name}`;
      this.#named.set(key, { first: this.#named.get(key)?.first ?? last, last });
    }
  }

  /** Returns the capabilities that differ at any time. */
  summarize(): CapabilityChange[] {
    return [...this.#resources].flatMap(([resource, { before, after }]) =>
      [...new Map([...before, ...after].map(({ name, type }) => [name, type]))].flatMap(([name, type]) => {
        const [first, last] = [before, after].map((list) => list.find((each) => each.name === name));
        const [from, to] = [first?.count ?? 0, last?.count ?? 0];
        const during = Math.min(from, (first && this.#lowest.get(first)) ?? from);
        const named = this.#named.get(`${resource}/${name}`);
        const lost = first
          ? listLostMembers(withMembers(first, named?.first), last && withMembers(last, named?.last))
          : [];
        const isSame = from === to && during === from && lost.length === 0;
        return isSame ? [] : { resource, name, type, before: from, during, after: to, lost };
      }),
    );
  }
}
