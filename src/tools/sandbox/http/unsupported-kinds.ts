import { type ResourceType, qualifiedResourceName } from '../../../kube/object.ts';
import { type StatusError, notEmulatedError } from '../status-errors.ts';
import { builtInTypeNames } from '../store/names.ts';
import type { ServedResourceType } from '../store/registry.ts';
import type { ResourcePath } from './request.ts';

/** The information about a resource type that API discovery reports. */
export type DiscoverableType = Pick<ServedResourceType, 'type' | 'names' | 'custom' | 'hasStatus' | 'definition'> & {
  readonly verbs?: readonly string[];
};

/**
 * Returns the served types plus the unimplemented standard kinds, such as CronJob. If discovery omitted these kinds,
 * kubectl would wrongly advise the user to install CRDs.
 */
export function withUnsupportedKinds(served: readonly DiscoverableType[]): DiscoverableType[] {
  const names = new Set(served.map(({ type }) => qualifiedResourceName(type)));
  return [...served, ...UNSUPPORTED_TYPES.filter(({ type }) => !names.has(qualifiedResourceName(type)))];
}

/**
 * Returns an error if the path refers to a standard kind that the sandbox does not implement. Returns undefined for any
 * other kind.
 */
export function unsupportedKindError({ group, version, plural }: ResourcePath): StatusError | undefined {
  const found = UNSUPPORTED_TYPES.find(
    ({ type }) => type.plural === plural && type.group === group && type.version === version,
  );
  return found && notEmulatedError(qualifiedResourceName(found.type));
}

const UNSUPPORTED_KINDS_BY_VERSION: Readonly<Record<string, readonly string[]>> = {
  v1: ['LimitRange', 'PersistentVolume', 'ReplicationController', 'ResourceQuota'],
  'autoscaling/v2': ['HorizontalPodAutoscaler'],
  'batch/v1': ['CronJob'],
  'rbac.authorization.k8s.io/v1': ['ClusterRole', 'ClusterRoleBinding'],
};
const CLUSTER_SCOPED_KINDS = new Set(['ClusterRole', 'ClusterRoleBinding', 'PersistentVolume']);

const UNSUPPORTED_TYPES: readonly DiscoverableType[] = Object.entries(UNSUPPORTED_KINDS_BY_VERSION).flatMap(
  ([apiVersion, kinds]) =>
    kinds.map((kind) => {
      const [version = '', group = ''] = apiVersion.split('/').reverse();
      const plural = `${kind.toLowerCase()}${kind.endsWith('s') ? 'es' : 's'}`.replace(/cys$/, 'cies');
      const type: ResourceType = { group, version, kind, plural, namespaced: !CLUSTER_SCOPED_KINDS.has(kind) };
      return { type, names: builtInTypeNames(type), custom: false, hasStatus: false, verbs: ['create', 'get'] };
    }),
);
