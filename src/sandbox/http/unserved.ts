import { type ResourceType, resourceName } from '../../kube/object.ts';
import { type Refusal, unsupported } from '../refusal.ts';
import { namesOf } from '../store/names.ts';
import type { Served } from '../store/registry.ts';
import type { Target } from './request.ts';

/** What discovery tells of a kind. */
export type Listed = Pick<Served, 'type' | 'names' | 'custom' | 'hasStatus' | 'definition'> & {
  readonly verbs?: readonly string[];
};

/**
 * With the kinds that every cluster has and the sandbox has not. Were they not told of, kubectl would ask whoever applies
 * a CronJob to install CRDs first.
 */
export function withUnserved(served: readonly Listed[]): Listed[] {
  const names = new Set(served.map(({ type }) => resourceName(type)));
  return [...served, ...UNSERVED.filter(({ type }) => !names.has(resourceName(type)))];
}

/** The refusal of a request about such a kind. */
export function refusalOfUnserved({ group, version, plural }: Target): Refusal | undefined {
  const found = UNSERVED.find(({ type }) => type.plural === plural && type.group === group && type.version === version);
  return found && unsupported(resourceName(found.type));
}

const GROUPS: Readonly<Record<string, readonly string[]>> = {
  v1: ['LimitRange', 'PersistentVolume', 'ReplicationController', 'ResourceQuota'],
  'autoscaling/v2': ['HorizontalPodAutoscaler'],
  'batch/v1': ['CronJob'],
  'rbac.authorization.k8s.io/v1': ['ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
};
const OF_CLUSTER = new Set(['ClusterRole', 'ClusterRoleBinding', 'PersistentVolume']);

const UNSERVED: readonly Listed[] = Object.entries(GROUPS).flatMap(([apiVersion, kinds]) =>
  kinds.map((kind) => {
    const [version = '', group = ''] = apiVersion.split('/').reverse();
    const plural = `${kind.toLowerCase()}${kind.endsWith('s') ? 'es' : 's'}`.replace(/cys$/, 'cies');
    const type: ResourceType = { group, version, kind, plural, namespaced: !OF_CLUSTER.has(kind) };
    return { type, names: namesOf(type), custom: false, hasStatus: false, verbs: ['create', 'get'] };
  }),
);
