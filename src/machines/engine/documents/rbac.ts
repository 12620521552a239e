import {
  BackendTLSPolicy,
  Builtin,
  Certificate,
  HTTPRoute,
  qualifiedResourceName,
  type ResourceType,
} from '../../../kube/object.ts';
import type { ManagedResource } from '../child.ts';
import type { KindDefinition } from '../kind.ts';
import { API_GROUP } from '../resource.ts';

/** rbac.authorization.k8s.io/v1 PolicyRule. */
export interface PolicyRule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  /** Only the objects of these names. */
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

/** What each verb of a child asks of the API; an apply that creates needs `create` too. */
const apiVerbsByEffect: Readonly<Record<ManagedResource<unknown>['verb'], readonly string[]>> = {
  generate: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
  require: ['get', 'list', 'watch'],
  apply: ['get', 'list', 'watch', 'create', 'patch'],
  run: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
  claim: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
};

/**
 * Workloads are deleted to be made again with a larger volume, and before their data goes; budgets with the second Pod; what
 * leads in from outside as another way is asked for; what an issuer is asked for as another one signs.
 */
const deletable: readonly string[] = [
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
  Builtin.PodDisruptionBudget,
  Builtin.Service,
  Builtin.NetworkPolicy,
  HTTPRoute,
  BackendTLSPolicy,
  Builtin.ConfigMap,
  Certificate,
  Builtin.Ingress,
].map(qualifiedResourceName);

const verbOrder = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete'];

/** What the operator does with the resources of these kinds: a Role is enough for the first, only a ClusterRole gives the second. */
export interface RbacRules {
  /** In the namespace of a cloud. */
  readonly namespaced: readonly PolicyRule[];
  /** With what is in no namespace. It only reads there, and goes on without. */
  readonly clusterScoped: readonly PolicyRule[];
}

/** Exactly what it does, and nothing else; the same for any namespace. */
export function buildRbacRules(kinds: readonly KindDefinition[]): RbacRules {
  const verbs = new Map<string, { type: ResourceType; verbs: Set<string> }>();
  const grant = (type: ResourceType, ...list: readonly string[]): void => {
    const name = qualifiedResourceName(type);
    const entry = verbs.get(name) ?? { type, verbs: new Set() };
    list.forEach((verb) => entry.verbs.add(verb));
    verbs.set(name, entry);
  };
  const nestedPlurals = new Set<string>();
  for (const managed of kinds.flatMap((kind) => [...kind.managedResources, ...(kind.plan.cleanUp ?? [])])) {
    if (managed.type.group === API_GROUP) {
      nestedPlurals.add(managed.type.plural);
      continue;
    }
    grant(managed.type, ...apiVerbsByEffect[managed.verb]);
    if (deletable.includes(qualifiedResourceName(managed.type))) grant(managed.type, 'delete');
    if (managed.type === Builtin.StatefulSet) grant(Builtin.Pod, 'delete');
    if (managed.verb === 'claim') grant(Builtin.StorageClass, 'list', 'watch');
    if (managed.type === Builtin.DaemonSet)
      for (const type of [Builtin.Namespace, Builtin.Node]) grant(type, 'list', 'watch');
  }
  grant(Builtin.Pod, 'list', 'watch');
  grant(Builtin.Namespace, 'get');
  // Written for `kubectl describe`, read for the web view.
  grant(Builtin.Event, 'list', 'create', 'patch');
  const plurals = kinds.map((kind) => kind.type.plural).sort();
  const builtinRules = (isNamespaced: boolean): PolicyRule[] =>
    [...verbs.values()]
      .filter(({ type }) => type.namespaced === isNamespaced)
      .map(({ type, verbs: set }) => ({
        apiGroups: [type.group],
        resources: [type.plural],
        verbs: verbOrder.filter((verb) => set.has(verb)),
      }));
  const namespaced = [
    ...[
      { resources: plurals.filter((plural) => !nestedPlurals.has(plural)), verbs: ['get', 'list', 'watch', 'patch'] },
      // Those that another resource is made of.
      { resources: [...nestedPlurals].sort(), verbs: ['get', 'list', 'watch', 'create', 'patch', 'delete'] },
    ]
      .filter(({ resources }) => resources.length > 0)
      .map((rule) => ({ apiGroups: [API_GROUP], ...rule })),
    { apiGroups: [API_GROUP], resources: plurals.map((plural) => `${plural}/status`), verbs: ['update'] },
    // For clusters that let only those block an owner's deletion who may change its finalizers.
    { apiGroups: [API_GROUP], resources: plurals.map((plural) => `${plural}/finalizers`), verbs: ['update'] },
    ...builtinRules(true),
  ];
  const clusterScoped = [
    ...builtinRules(false),
    // Whether a kind is being taken away with all of its resources.
    {
      apiGroups: [Builtin.CustomResourceDefinition.group],
      resources: [Builtin.CustomResourceDefinition.plural],
      resourceNames: kinds.map(({ type }) => qualifiedResourceName(type)).sort(),
      verbs: ['get'],
    },
    // Who looks at the web view, and what they may see.
    { apiGroups: ['authentication.k8s.io'], resources: ['tokenreviews'], verbs: ['create'] },
    { apiGroups: ['authorization.k8s.io'], resources: ['subjectaccessreviews'], verbs: ['create'] },
  ];
  return { namespaced, clusterScoped };
}

/** The lock of the leader, in the operator's own namespace. */
export const leaderElectionRules: readonly PolicyRule[] = [
  { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['create'] },
  {
    apiGroups: ['coordination.k8s.io'],
    resources: ['leases'],
    resourceNames: ['openstack-operator'],
    verbs: ['get', 'update'],
  },
];

/** What it does in its own namespace, where that is no cloud's: the lock of the leader, and the key of its digests. */
export const operatorNamespaceRules: readonly PolicyRule[] = [
  ...leaderElectionRules,
  { apiGroups: [''], resources: ['secrets'], verbs: ['create'] },
  {
    apiGroups: [''],
    resources: ['secrets'],
    resourceNames: ['openstack-operator-digest-key'],
    verbs: ['get', 'list', 'watch'],
  },
];
