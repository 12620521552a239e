/** The JSON shapes of Kubernetes objects. This module performs no I/O. */

export interface OwnerReference {
  apiVersion: string;
  kind: string;
  name: string;
  uid: string;
  controller?: boolean;
  blockOwnerDeletion?: boolean;
}

export interface ObjectMeta {
  name: string;
  namespace?: string;
  uid?: string;
  resourceVersion?: string;
  generation?: number;
  creationTimestamp?: string;
  deletionTimestamp?: string;
  deletionGracePeriodSeconds?: number;
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  finalizers?: string[];
  ownerReferences?: OwnerReference[];
  managedFields?: unknown[];
}

/** Any Kubernetes API object. Kind-specific fields are untyped. */
export interface KubeObject {
  apiVersion: string;
  kind: string;
  metadata: ObjectMeta;
  [field: string]: unknown;
}

/** A status condition, as defined by `metav1.Condition`. */
export interface Condition {
  type: string;
  status: 'True' | 'False' | 'Unknown';
  reason: string;
  message: string;
  lastTransitionTime: string;
  observedGeneration?: number;
}

/** Identifies a Kubernetes resource type. `group` is empty for the core API group. */
export interface ResourceType {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** True if the type is defined by a CRD that may not be installed. */
  readonly isOptional?: true;
}

export interface ObjectRef {
  /** Undefined for cluster-scoped objects. */
  readonly namespace?: string;
  readonly name: string;
}

export function apiVersionOf(type: ResourceType): string {
  return type.group === '' ? type.version : `${type.group}/${type.version}`;
}

/** Returns the cluster-unique resource name that kubectl uses, such as `deployments.apps` or `secrets`. */
export function qualifiedResourceName(type: ResourceType): string {
  let name = resourceNames.get(type);
  if (name === undefined)
    resourceNames.set(type, (name = type.group === '' ? type.plural : `${type.plural}.${type.group}`));
  return name;
}

/** Memoizes `qualifiedResourceName`, which is called on every cache read. */
const resourceNames = new WeakMap<ResourceType, string>();

/** Returns the namespace and name of an object. */
export function refOf(object: KubeObject): ObjectRef {
  const { name, namespace } = object.metadata;
  return namespace === undefined ? { name } : { namespace, name };
}

function builtin(group: string, version: string, kind: string, plural: string, namespaced = true): ResourceType {
  return { group, version, kind, plural, namespaced };
}

/** The built-in Kubernetes resource types that the operator reads or writes. */
export const Builtin = {
  Namespace: builtin('', 'v1', 'Namespace', 'namespaces', false),
  Secret: builtin('', 'v1', 'Secret', 'secrets'),
  ConfigMap: builtin('', 'v1', 'ConfigMap', 'configmaps'),
  Service: builtin('', 'v1', 'Service', 'services'),
  ServiceAccount: builtin('', 'v1', 'ServiceAccount', 'serviceaccounts'),
  Pod: builtin('', 'v1', 'Pod', 'pods'),
  PersistentVolumeClaim: builtin('', 'v1', 'PersistentVolumeClaim', 'persistentvolumeclaims'),
  Deployment: builtin('apps', 'v1', 'Deployment', 'deployments'),
  StatefulSet: builtin('apps', 'v1', 'StatefulSet', 'statefulsets'),
  ReplicaSet: builtin('apps', 'v1', 'ReplicaSet', 'replicasets'),
  Job: builtin('batch', 'v1', 'Job', 'jobs'),
  DaemonSet: builtin('apps', 'v1', 'DaemonSet', 'daemonsets'),
  StorageClass: builtin('storage.k8s.io', 'v1', 'StorageClass', 'storageclasses', false),
  Lease: builtin('coordination.k8s.io', 'v1', 'Lease', 'leases'),
  Event: builtin('events.k8s.io', 'v1', 'Event', 'events'),
  PodDisruptionBudget: builtin('policy', 'v1', 'PodDisruptionBudget', 'poddisruptionbudgets'),
  Ingress: builtin('networking.k8s.io', 'v1', 'Ingress', 'ingresses'),
  NetworkPolicy: builtin('networking.k8s.io', 'v1', 'NetworkPolicy', 'networkpolicies'),
  EndpointSlice: builtin('discovery.k8s.io', 'v1', 'EndpointSlice', 'endpointslices'),
  Node: builtin('', 'v1', 'Node', 'nodes', false),
  CustomResourceDefinition: builtin(
    'apiextensions.k8s.io',
    'v1',
    'CustomResourceDefinition',
    'customresourcedefinitions',
    false,
  ),
} as const satisfies Record<string, ResourceType>;

/** The HTTPRoute type of the Gateway API, which may not be installed. */
export const HTTPRoute: ResourceType = {
  ...builtin('gateway.networking.k8s.io', 'v1', 'HTTPRoute', 'httproutes'),
  isOptional: true,
};

/** The BackendTLSPolicy type, available since Gateway API 1.4. */
export const BackendTLSPolicy: ResourceType = {
  ...builtin('gateway.networking.k8s.io', 'v1', 'BackendTLSPolicy', 'backendtlspolicies'),
  isOptional: true,
};

/** The Certificate type of cert-manager. */
export const Certificate: ResourceType = {
  ...builtin('cert-manager.io', 'v1', 'Certificate', 'certificates'),
  isOptional: true,
};
