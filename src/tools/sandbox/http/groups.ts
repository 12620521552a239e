import type { ServedResourceType } from '../store/registry.ts';
import { CoreV1EventType } from './events.ts';

type HasResourceType = Pick<ServedResourceType, 'type'>;

/**
 * Returns the served types plus the core/v1 Event type, sorted by plural name. Events are served by both the core group
 * and events.k8s.io.
 */
export function withCoreEvents<T extends HasResourceType>(served: readonly T[]): T[] {
  const event = served.find(({ type }) => type.kind === 'Event' && type.group === 'events.k8s.io');
  const hasCoreEvents = served.some(({ type }) => type.group === '' && type.plural === CoreV1EventType.plural);
  const all = event === undefined || hasCoreEvents ? [...served] : [...served, { ...event, type: CoreV1EventType }];
  return all.sort((a, b) => (a.type.plural < b.type.plural ? -1 : 1));
}

/** Returns the named (non-core) API groups, in the order that the real API server lists them. */
export function listApiGroups(types: readonly HasResourceType[]): string[] {
  const groups = new Set(types.map(({ type }) => type.group).filter((group) => group !== ''));
  const others = [...groups].filter((group) => !GROUP_PRIORITY.includes(group)).sort();
  return [...GROUP_PRIORITY.filter((group) => groups.has(group)), ...others];
}

export function listGroupVersions(types: readonly HasResourceType[], group: string): string[] {
  return [...new Set(types.filter(({ type }) => type.group === group).map(({ type }) => type.version))].sort();
}

export function filterByGroupVersion<T extends HasResourceType>(
  types: readonly T[],
  group: string,
  version: string,
): T[] {
  return types.filter(({ type }) => type.group === group && type.version === version);
}

/**
 * The order of the API groups in discovery. If two groups define the same kind name, kubectl uses the earlier group.
 */
const GROUP_PRIORITY = [
  'apps',
  'events.k8s.io',
  'autoscaling',
  'batch',
  'networking.k8s.io',
  'policy',
  'rbac.authorization.k8s.io',
  'storage.k8s.io',
  'apiextensions.k8s.io',
  'coordination.k8s.io',
  'discovery.k8s.io',
];
