/** The JSON shapes of Kubernetes objects. This module performs no I/O. */
import type * as k8s from '@kubernetes/client-node';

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
  managedFields?: Wire<k8s.V1ManagedFieldsEntry>[];
}

/** Any Kubernetes API object. Kind-specific fields are untyped. */
export interface KubeObject {
  apiVersion: string;
  kind: string;
  metadata: ObjectMeta;
  [field: string]: unknown;
}

/**
 * Converts a `@kubernetes/client-node` model type to the raw JSON type that the operator uses. Timestamps become RFC
 * 3339 strings instead of `Date`s. Escaped field names lose their prefix, so `_from` becomes `from`. The
 * `x-kubernetes-*` fields of a CRD schema are not converted.
 */
export type Wire<Model> = Model extends Date
  ? string
  : Model extends readonly (infer Item)[]
    ? Wire<Item>[]
    : Model extends object
      ? { [Field in keyof Model as Field extends `_${infer Name}` ? Name : Field]: Wire<Model[Field]> }
      : Model;

/** An API object of the given kind, with the fields of its `@kubernetes/client-node` model. */
export type ApiObject<Kind extends string, Model> = KubeObject & { kind: Kind } & Wire<
    Omit<Model, 'apiVersion' | 'kind' | 'metadata'>
  >;

/**
 * A Kubernetes Event with only the fields that the operator uses. Some are deprecated, but kubelets and older
 * controllers write them. An unset timestamp is null.
 */
export type KubeEvent = KubeObject & Partial<Wire<Omit<k8s.EventsV1Event, 'apiVersion' | 'kind' | 'metadata'>>>;

export type Secret = ApiObject<'Secret', k8s.V1Secret>;
export type Service = ApiObject<'Service', k8s.V1Service>;
export type Pod = ApiObject<'Pod', k8s.V1Pod>;
export type PersistentVolumeClaim = ApiObject<'PersistentVolumeClaim', k8s.V1PersistentVolumeClaim>;
export type Deployment = ApiObject<'Deployment', k8s.V1Deployment>;
export type StatefulSet = ApiObject<'StatefulSet', k8s.V1StatefulSet>;
export type DaemonSet = ApiObject<'DaemonSet', k8s.V1DaemonSet>;
export type Job = ApiObject<'Job', k8s.V1Job>;
export type Ingress = ApiObject<'Ingress', k8s.V1Ingress>;
export type Lease = ApiObject<'Lease', k8s.V1Lease>;
export type Workload = Deployment | StatefulSet | DaemonSet;

/** A Kubernetes object of any kind, with an optional Pod template and replica count. */
export interface WithPodTemplate extends KubeObject {
  spec?: Partial<Pick<Wire<k8s.V1DeploymentSpec>, 'template' | 'replicas' | 'selector'>>;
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

/** Associates a kind with `T`, the TypeScript type of its objects. */
export interface KindRef<T extends KubeObject> {
  readonly kind: string;
  /** A type-only field that lets the compiler infer `T`. It is never set at run time. */
  readonly objectType?: T;
}

/** Returns the object with its specific type if it is of the given kind. Otherwise returns undefined. */
export function ofType<T extends KubeObject>({ kind }: KindRef<T>, object: KubeObject | undefined): T | undefined {
  return object?.kind === kind ? (object as T) : undefined;
}

/** Returns the object if it is a Deployment, StatefulSet or DaemonSet. Otherwise returns undefined. */
export function asWorkload(object: KubeObject | undefined): Workload | undefined {
  return ofType(Builtin.Deployment, object) ?? ofType(Builtin.StatefulSet, object) ?? ofType(Builtin.DaemonSet, object);
}

/**
 * Identifies a Kubernetes resource type whose objects have the TypeScript type `T`. `group` is empty for the core API
 * group.
 */
export interface ResourceType<T extends KubeObject = KubeObject> extends KindRef<T> {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly namespaced: boolean;
  /** True if the type is defined by a CRD that may not be installed. */
  readonly isOptional?: true;
}

export interface ObjectRef {
  /** The object's namespace. Undefined for cluster-scoped objects. */
  readonly namespace?: string;
  readonly name: string;
}

export function apiVersionOf(type: ResourceType): string {
  return type.group === '' ? type.version : `${type.group}/${type.version}`;
}

/** Returns the cluster-unique resource name that kubectl uses, such as `deployments.apps` or `secrets`. */
export function qualifiedResourceName(type: ResourceType): string {
  // Every cache read needs the name.
  let name = resourceNames.get(type);
  if (name === undefined) resourceNames.set(type, (name = formatResourceName(type)));
  return name;
}

const resourceNames = new WeakMap<ResourceType, string>();
const formatResourceName = ({ group, plural }: ResourceType): string => (group === '' ? plural : `${plural}.${group}`);

/** Returns the namespace and name of an object. */
export function refOf(object: KubeObject): ObjectRef {
  const { name, namespace } = object.metadata;
  return namespace === undefined ? { name } : { namespace, name };
}

/** Returns a copy of the object with more annotations. They replace those with the same keys. */
export function withAnnotations(object: KubeObject, added: Readonly<Record<string, string>>): KubeObject {
  return { ...object, metadata: { ...object.metadata, annotations: { ...object.metadata.annotations, ...added } } };
}

function builtin<T extends KubeObject>(
  group: string,
  version: string,
  kind: T['kind'],
  plural: string,
  namespaced = true,
): ResourceType<T> {
  return { group, version, kind, plural, namespaced };
}

/** The built-in Kubernetes resource types that the operator reads or writes. */
export const Builtin = {
  Namespace: builtin<ApiObject<'Namespace', k8s.V1Namespace>>('', 'v1', 'Namespace', 'namespaces', false),
  Secret: builtin<Secret>('', 'v1', 'Secret', 'secrets'),
  ConfigMap: builtin<ApiObject<'ConfigMap', k8s.V1ConfigMap>>('', 'v1', 'ConfigMap', 'configmaps'),
  Service: builtin<Service>('', 'v1', 'Service', 'services'),
  ServiceAccount: builtin<ApiObject<'ServiceAccount', k8s.V1ServiceAccount>>(
    '',
    'v1',
    'ServiceAccount',
    'serviceaccounts',
  ),
  Role: builtin<ApiObject<'Role', k8s.V1Role>>('rbac.authorization.k8s.io', 'v1', 'Role', 'roles'),
  RoleBinding: builtin<ApiObject<'RoleBinding', k8s.V1RoleBinding>>(
    'rbac.authorization.k8s.io',
    'v1',
    'RoleBinding',
    'rolebindings',
  ),
  Pod: builtin<Pod>('', 'v1', 'Pod', 'pods'),
  PersistentVolumeClaim: builtin<PersistentVolumeClaim>('', 'v1', 'PersistentVolumeClaim', 'persistentvolumeclaims'),
  Deployment: builtin<Deployment>('apps', 'v1', 'Deployment', 'deployments'),
  StatefulSet: builtin<StatefulSet>('apps', 'v1', 'StatefulSet', 'statefulsets'),
  ReplicaSet: builtin<ApiObject<'ReplicaSet', k8s.V1ReplicaSet>>('apps', 'v1', 'ReplicaSet', 'replicasets'),
  Job: builtin<Job>('batch', 'v1', 'Job', 'jobs'),
  DaemonSet: builtin<DaemonSet>('apps', 'v1', 'DaemonSet', 'daemonsets'),
  StorageClass: builtin<ApiObject<'StorageClass', k8s.V1StorageClass>>(
    'storage.k8s.io',
    'v1',
    'StorageClass',
    'storageclasses',
    false,
  ),
  Lease: builtin<Lease>('coordination.k8s.io', 'v1', 'Lease', 'leases'),
  Event: builtin<ApiObject<'Event', k8s.EventsV1Event>>('events.k8s.io', 'v1', 'Event', 'events'),
  PodDisruptionBudget: builtin<ApiObject<'PodDisruptionBudget', k8s.V1PodDisruptionBudget>>(
    'policy',
    'v1',
    'PodDisruptionBudget',
    'poddisruptionbudgets',
  ),
  Ingress: builtin<Ingress>('networking.k8s.io', 'v1', 'Ingress', 'ingresses'),
  NetworkPolicy: builtin<ApiObject<'NetworkPolicy', k8s.V1NetworkPolicy>>(
    'networking.k8s.io',
    'v1',
    'NetworkPolicy',
    'networkpolicies',
  ),
  EndpointSlice: builtin<ApiObject<'EndpointSlice', k8s.V1EndpointSlice>>(
    'discovery.k8s.io',
    'v1',
    'EndpointSlice',
    'endpointslices',
  ),
  Node: builtin<ApiObject<'Node', k8s.V1Node>>('', 'v1', 'Node', 'nodes', false),
  CustomResourceDefinition: builtin<ApiObject<'CustomResourceDefinition', k8s.V1CustomResourceDefinition>>(
    'apiextensions.k8s.io',
    'v1',
    'CustomResourceDefinition',
    'customresourcedefinitions',
    false,
  ),
} as const satisfies Record<string, ResourceType>;

/** The fields of an HTTPRoute that the operator reads. `@kubernetes/client-node` has no models for CRDs. */
export interface HTTPRoute extends KubeObject {
  spec?: {
    parentRefs?: { name: string; namespace?: string; sectionName?: string }[];
    hostnames?: string[];
    rules?: { backendRefs?: { port?: number }[] }[];
  };
  status?: { parents?: (GatewayStatus & { parentRef: { name: string; namespace?: string } })[] };
}

/** The status that one Gateway reports for a route or policy. */
interface GatewayStatus {
  conditions?: Condition[];
}

/** The fields of a BackendTLSPolicy that the operator reads. */
export interface BackendTLSPolicy extends KubeObject {
  status?: { ancestors?: GatewayStatus[] };
}

/** The fields of a cert-manager Certificate that the operator reads. */
export interface Certificate extends KubeObject {
  status?: { conditions?: Condition[] };
}

/** The HTTPRoute type of the Gateway API, which may not be installed. */
export const HTTPRoute: ResourceType<HTTPRoute> = {
  ...builtin<HTTPRoute>('gateway.networking.k8s.io', 'v1', 'HTTPRoute', 'httproutes'),
  isOptional: true,
};

/** The BackendTLSPolicy type, available since Gateway API 1.4. */
export const BackendTLSPolicy: ResourceType<BackendTLSPolicy> = {
  ...builtin<BackendTLSPolicy>('gateway.networking.k8s.io', 'v1', 'BackendTLSPolicy', 'backendtlspolicies'),
  isOptional: true,
};

/** Not a member of `Builtin`, because the sandbox does not serve it. */
export const PersistentVolume = builtin<ApiObject<'PersistentVolume', k8s.V1PersistentVolume>>(
  '',
  'v1',
  'PersistentVolume',
  'persistentvolumes',
  false,
);

/** The Certificate type of cert-manager. */
export const Certificate: ResourceType<Certificate> = {
  ...builtin<Certificate>('cert-manager.io', 'v1', 'Certificate', 'certificates'),
  isOptional: true,
};

/** Returns a shallow copy without the properties that are undefined. */
export function omitUndefined<T extends object>(object: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as never;
}

/** Returns the entries of a Secret or a ConfigMap in the form of a Secret's `data`, sorted by key. */
export function getBase64Data(object: KubeObject): Record<string, string> {
  const { data: texts = {}, binaryData = ofType(Builtin.Secret, object)?.data } =
    ofType(Builtin.ConfigMap, object) ?? {};
  const encoded = Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString('base64')] as const);
  return Object.fromEntries([...encoded, ...Object.entries(binaryData ?? {})].toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
