import {
  Builtin,
  PersistentVolume,
  qualifiedResourceName,
  type KubeObject,
  type ResourceType,
} from '../../kube/object.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf, type OperatorDefinition } from '../../machines/engine/operator-definition.ts';

/** rbac.authorization.k8s.io/v1 PolicyRule. */
export interface PolicyRule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  /** Restricts the rule to objects with these names. */
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

/**
 * Maps each operator action, such as `generate` or `run`, to the RBAC verbs that it needs. `apply` includes `create`,
 * because a server-side apply may create the object. It includes `delete`, because any object can be optional.
 */
const apiVerbsByEffect: Readonly<Record<ManagedResource<unknown>['verb'], readonly string[]>> = {
  generate: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
  require: ['get', 'list', 'watch'],
  apply: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
  run: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
  claim: ['get', 'list', 'watch', 'create', 'patch', 'delete'],
};

const verbOrder = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete'];

/** The operator's RBAC rules. A Role can grant the namespaced rules. The cluster-scoped rules require a ClusterRole. */
export interface RbacRules {
  /** The rules for the namespace of a control plane. */
  readonly namespaced: readonly PolicyRule[];
  /** The rules for cluster-scoped resources. They allow no changes, and the operator can run without them. */
  readonly clusterScoped: readonly PolicyRule[];
}

/** Derives the minimal RBAC rules from the definitions of the kinds. The rules are the same for every namespace. */
export function buildRbacRules(kinds: readonly KindDefinition[]): RbacRules {
  const { group } = getOperatorOf(kinds);
  const verbs = new Map<string, { type: ResourceType; verbs: Set<string> }>();
  const grant = (type: ResourceType, ...list: readonly string[]): void => {
    const name = qualifiedResourceName(type);
    const entry = verbs.get(name) ?? { type, verbs: new Set() };
    list.forEach((verb) => entry.verbs.add(verb));
    verbs.set(name, entry);
  };
  const nestedPlurals = new Set<string>();
  for (const managed of kinds.flatMap((kind) => [...kind.managedResources, ...(kind.plan.cleanUp ?? [])])) {
    if (managed.type.group === group) {
      if (managed.isForeign !== true) nestedPlurals.add(managed.type.plural);
      continue;
    }
    if (managed.type === Builtin.Pod) grant(Builtin.Pod, 'delete');
    else
      grant(managed.type, ...(managed.isForeign ? ['get', 'list', 'watch', 'patch'] : apiVerbsByEffect[managed.verb]));
    if (managed.type === Builtin.StatefulSet) grant(Builtin.Pod, 'delete');
    // An admission policy limits this to the detachment of a terminating Pod.
    if (managed.type === Builtin.Deployment) grant(Builtin.Pod, 'patch');
    if (managed.verb === 'claim') {
      grant(Builtin.StorageClass, 'list', 'watch');
      grant(PersistentVolume, 'get');
    }
    if (managed.type === Builtin.DaemonSet) grant(Builtin.Namespace, 'list', 'watch');
  }
  // The operator creates Pods only in a dry run. An admission policy enforces this.
  grant(Builtin.Pod, 'list', 'watch', 'create');
  // The preview in the web UI copies the ReplicaSets.
  grant(Builtin.ReplicaSet, 'list');
  grant(Builtin.Namespace, 'get');
  grant(Builtin.Node, 'list', 'watch');
  // The operator writes Events for `kubectl describe` and reads them for the web UI.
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
      // The kinds that the operator creates as parts of another custom resource.
      { resources: [...nestedPlurals].sort(), verbs: ['get', 'list', 'watch', 'create', 'patch', 'delete'] },
    ]
      .filter(({ resources }) => resources.length > 0)
      .map((rule) => ({ apiGroups: [group], ...rule })),
    { apiGroups: [group], resources: plurals.map((plural) => `${plural}/status`), verbs: ['update'] },
    // Grant `update` on finalizers. Some clusters require this permission to set `blockOwnerDeletion` in an owner
    // reference.
    { apiGroups: [group], resources: plurals.map((plural) => `${plural}/finalizers`), verbs: ['update'] },
    ...builtinRules(true),
  ];
  const clusterScoped = [
    ...builtinRules(false),
    // The operator reads its CRDs to detect that a kind is being deleted together with all of its resources.
    {
      apiGroups: [Builtin.CustomResourceDefinition.group],
      resources: [Builtin.CustomResourceDefinition.plural],
      resourceNames: kinds.map(({ type }) => qualifiedResourceName(type)).sort(),
      verbs: ['get'],
    },
    // The web UI needs TokenReviews to authenticate its users and SubjectAccessReviews to authorize them.
    { apiGroups: ['authentication.k8s.io'], resources: ['tokenreviews'], verbs: ['create'] },
    { apiGroups: ['authorization.k8s.io'], resources: ['subjectaccessreviews'], verbs: ['create'] },
  ];
  return { namespaced, clusterScoped };
}

/** The rules for the leader election Lease in the operator's namespace. */
export const leaderElectionRules = (operator: OperatorDefinition): readonly PolicyRule[] => [
  { apiGroups: ['coordination.k8s.io'], resources: ['leases'], verbs: ['create'] },
  {
    apiGroups: ['coordination.k8s.io'],
    resources: ['leases'],
    resourceNames: [operator.name],
    verbs: ['get', 'update'],
  },
];

/**
 * The RBAC rules for the operator's own namespace, if it has no control plane. They cover the leader Lease and the
 * Secret with the operator's signing and digest key.
 */
export const operatorNamespaceRules = (operator: OperatorDefinition): readonly PolicyRule[] => [
  ...leaderElectionRules(operator),
  { apiGroups: [''], resources: ['secrets'], verbs: ['create'] },
  {
    apiGroups: [''],
    resources: ['secrets'],
    resourceNames: [operator.digestKeySecret],
    verbs: ['get', 'list', 'watch'],
  },
];

/**
 * Returns the roles for `plan --remote`, without bindings. The ClusterRole permits plans in the namespace in which it
 * is bound. The Role permits connections to the operator, which authenticates each request.
 */
export function buildPlannerRoles(
  { name, group }: OperatorDefinition,
  namespace: string,
  labels: Record<string, string> = {},
): KubeObject[] {
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  return [
    {
      apiVersion,
      kind: 'ClusterRole',
      metadata: { name: `${name}-planner`, labels },
      rules: [{ apiGroups: [group], resources: ['plans'], verbs: ['list'] }],
    },
    {
      apiVersion,
      kind: 'Role',
      metadata: { name: `${name}-port-forward`, namespace, labels },
      rules: [
        { apiGroups: [''], resources: ['pods'], verbs: ['list'] },
        { apiGroups: [''], resources: ['pods/portforward'], verbs: ['get', 'create'] },
        // The Lease identifies the standby replica.
        { apiGroups: ['coordination.k8s.io'], resources: ['leases'], resourceNames: [name], verbs: ['get'] },
      ],
    },
  ];
}
