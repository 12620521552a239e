import type { BundleFindings } from '../../kube/pem.ts';
import type { V1PodStatus } from '@kubernetes/client-node';
import type { StoredResource, FailedJobAttempts } from './status/stored-status.ts';
import type { KubeObject, ObjectRef, ResourceType, Job, Secret, Wire } from '../../kube/object.ts';
import type { SecretCertificates } from './certificates.ts';
import type { KeyedDigestFn } from './digest.ts';
import { isSameInputValue, type Checkpoint } from './checkpoint.ts';
import type { ResolvedIngressRules } from './ingress-rules.ts';
import type { ReplacementVerdict } from './pod-replacement.ts';
import type { CustomResource } from './custom-resource.ts';
import type { OperatorConfig, OperatorDefinition } from './operator-definition.ts';
import type { PodOverrides } from './pod-override.ts';

/** Returns true if a `rotate` annotation lists more than one request. Only one is supported at a time. */
export function hasMultipleRotationTargets(request: string): boolean {
  return request.includes(',');
}

/** A Secret as the cache stores it. It has a keyed digest of each value instead of the data. */
export interface CachedSecret extends KubeObject, Pick<Secret, 'type' | 'immutable'> {
  digests: Readonly<Record<string, string>>;
  /** Set if the Secret has more keys than `digests` may have. It is a digest of all data. */
  overflowDigest?: string;
  /** The time at which a client other than the operator last wrote the data. */
  externallyModifiedAt?: string;
  /**
   * Set if a restore from backup wrote the Secret's checkpoint annotation. The annotation may then be older than the
   * copy in the custom resource's status.
   */
  hasRestoredCheckpoint?: true;
  /**
   * The keys of the Secret to which a user wrote an invalid value. A valid value is one line of text. Under a numeric
   * key name, it must be a Fernet key.
   */
  invalidKeys?: readonly string[];
  /** The problems of the certificates and keys in a user-provided Secret, by key. */
  pemFindings?: Readonly<Record<string, BundleFindings>>;
  /** The TCP ports of the hosts in the key `transport_url`. No other part of the URL is cached. */
  transportPorts?: readonly number[];
  certificates?: SecretCertificates;
  /** Maps each key of an operator-managed Secret to the IDs (`certificateID`) of the certificates under that key. */
  certificateIDs?: Readonly<Record<string, readonly string[]>>;
}

/** A Pod as the cache stores it. It has no spec, and only the `PodScheduled` and `Ready` conditions. */
export interface CachedPod extends KubeObject {
  /** The value of `spec.nodeName`. */
  nodeName?: string;
  /** For a DaemonSet Pod that is not scheduled yet: the node that it is meant for. */
  targetNodeName?: string;
  /** Set if the Pod is terminating and has no owner, so that no rollout waits for it. */
  isDetached?: true;
  /**
   * The cached fields of the Pod's status. In each container status, `image` comes from the Pod spec, not from the
   * container runtime. `hostIP` is cached only for host-network Pods, and is normalized to its canonical text form.
   */
  status?: Pick<
    Wire<V1PodStatus>,
    'phase' | 'hostIP' | 'reason' | 'message' | 'conditions' | 'containerStatuses' | 'initContainerStatuses'
  >;
}

export interface CachedJob extends KubeObject, Pick<Job, 'status'> {
  /**
   * The cache keeps the Job's spec only if `spec.parallelism` is 0. The operator creates a cleanup Job with that value,
   * so that the Job runs no Pod until the operator starts it.
   */
  readonly spec?: { readonly parallelism?: number };
}

/**
 * The cached form of an object of type `T`. For all types, `cacheTransform` removes the managed fields and most
 * third-party labels and annotations. An oversized object becomes an `OversizedObject`.
 */
export type Cached<T extends KubeObject> = T extends { kind: 'Secret' }
  ? CachedSecret
  : T extends { kind: 'Pod' }
    ? CachedPod
    : T extends { kind: 'Job' }
      ? CachedJob
      : T;

/**
 * The keys that the operator reads from user-provided Secrets. The cache limits how many keys it tracks for a Secret,
 * but always includes these.
 */
export const userSecretKeys = [
  'username',
  'password',
  'transport_url',
  'userKey',
  'bindPassword',
  'clientSecret',
  'ca.crt',
  'public.pem',
  'private.pem',
  'authenticationKey',
  'accessKeyID',
  'secretAccessKey',
] as const;

/** The cache entry for an owned object that exceeds the size limit for reading. */
export interface OversizedObject extends KubeObject {
  readonly unreadBytes: number;
  /** For a custom resource, the name of the largest field of its spec. */
  readonly largestField?: string;
}

/** A dependency of a custom resource, together with its cached object. */
export interface ResolvedDependency<Spec = unknown, Status = unknown> {
  readonly kind: string;
  readonly name: string;
  /** Undefined if the dependency does not exist. */
  readonly object: StoredResource<Spec, Status> | undefined;
}

/** The latest image pull of a Pod, according to its Events. Times are in milliseconds since the epoch. */
export interface ImagePull {
  /** The container whose image the node is pulling. Undefined if the last attempt has ended. */
  readonly container: string | undefined;
  readonly attempts: number;
  /** The start of the first attempt. */
  readonly startedAt: number;
  readonly failingSince: number | undefined;
  readonly finishedAt: number | undefined;
}

/** Read-only access to the cache at one instant. Pure code reads the cluster only through this interface. */
export interface CacheReader {
  get<T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef): Cached<T> | undefined;
  /**
   * Returns true if the existence of an external object is unknown: the operator has not read it yet, or lacks
   * permission. Call this method when `get` returns undefined.
   */
  isExistenceUnknown(type: ResourceType, ref: ObjectRef): boolean;
  /**
   * Returns all objects of a cluster-scoped type, or undefined until the operator has listed them once. A managed
   * resource must return the same query from `watches`, which starts the watch.
   */
  query(query: { readonly type: ResourceType }): readonly KubeObject[] | undefined;
  /** Returns true while the operator is listing the objects of a query. It is false if permission was denied. */
  isLoading?(query: { readonly type: ResourceType }): boolean;
  /** Returns true if the API server serves this optional resource type. */
  isServed(type: ResourceType): boolean;
  /**
   * Returns the cause of an object's problem, taken from Kubernetes Events. The cause explains a rejected Pod creation
   * or a failing probe. Returns undefined if no cause has been fetched.
   */
  diagnosis(uid: string): string | undefined;
  /** Returns the image pull of the Pod with this UID, once a `pendingDiagnosis` has found one. */
  imagePull(uid: string): ImagePull | undefined;
  /** Returns the result for the `pendingDiagnosis` with this key, or undefined until the operator has checked it. */
  replacementVerdict(key: string): ReplacementVerdict | undefined;
  /**
   * Returns the objects of this type whose labels assign them to the custom resource `owner`, even if the operator did
   * not create them. `owner` defaults to the custom resource that is being reconciled.
   */
  listLabeled<T extends KubeObject>(
    type: ResourceType<T>,
    owner?: Pick<ResolvedDependency, 'kind' | 'name'>,
  ): readonly Cached<T>[];
  /**
   * Returns the names of the nodes that run a Pod of `component`. Only the Pods of `resource`, a custom resource in
   * this namespace, count.
   */
  nodesRunning(resource: Pick<ResolvedDependency, 'kind' | 'name'>, component: string): readonly string[];
  /** Returns all custom resources in the namespace. A change to them does not trigger a reconcile. */
  namespaceResources(): readonly StoredResource[];
  /** Returns the Pods that have all of these labels. */
  pods(namespace: string, labels: Readonly<Record<string, string>>): readonly CachedPod[];
  /** The Pods of all custom resources in the namespace. Their status messages are not redacted, so never quote them. */
  namespacePods(): readonly CachedPod[];
}

/** CAs that a container trusts in addition to the public CAs of its image. */
export interface CABundle {
  /** The Secret that has the certificates in the key `site.crt`. */
  readonly secret: string;
  /** A new value restarts the Pods. */
  readonly digest?: string;
  /** The paths of further CA files. A container trusts those that it has. */
  readonly otherFiles?: readonly string[];
}

/** Settings that apply to all Pods of a custom resource. */
export interface PodDefaults {
  /** The `host:port` addresses for which a container waits before it starts its program. */
  readonly servers?: readonly string[];
  /** The TCP ports of servers outside the namespace that the Pods need. An egress policy allows them. */
  readonly externalPorts?: readonly number[];
  /** Kernel parameters of long-running Pods. Jobs keep the kernel defaults. */
  readonly sysctls?: { name: string; value: string }[] | undefined;
  /** Environment variables of all containers. A container's own variables take precedence. */
  readonly env?: Readonly<Record<string, string | { readonly secret: string; readonly key: string }>> | undefined;
  readonly caBundle?: CABundle | undefined;
  /** Environment variables of Job containers. A container's own variables take precedence. */
  readonly jobEnv?: Readonly<Record<string, string>> | undefined;
  /** The user's settings for single Pods and containers. They take precedence over all other settings. */
  readonly overrides?: PodOverrides;
}

/**
 * The inputs for rendering a managed resource's desired state and observing its live object. Equal contexts give equal
 * results.
 */
export interface RenderContext<Spec> {
  readonly operator: OperatorDefinition;
  readonly kind: string;
  readonly cr: CustomResource<Spec>;
  readonly name: string;
  readonly namespace: string;
  readonly settings: OperatorConfig;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly lookup: CacheReader;
  /**
   * The operator's persisted record of completed work, such as Job runs. It is preserved even if the custom resource's
   * status is lost.
   */
  readonly checkpoint: Checkpoint;
  /**
   * The status's copy of the checkpoint. Normally only the operator can write this copy. Undefined if there is no
   * status.
   */
  readonly statusCheckpoint: Checkpoint | undefined;
  /** Returns the images with which the given custom resource has completed a rollout. */
  readonly deployedImages: (cr: KubeObject) => readonly string[];
  /** The failed Job runs so far, by resource ID. */
  readonly attempts: FailedJobAttempts;
  /**
   * Returns the value of a request annotation, such as `rotate`. Returns undefined if the operator has already handled
   * that request.
   */
  readonly pendingRequest: (annotation: 'retry' | 'rotate' | 'acceptData') => string | undefined;
  readonly ingressRules: ResolvedIngressRules;
  readonly podDefaults: () => PodDefaults;
  /** Returns true if the spec refers to the named dependency. */
  readonly hasDependency: (name: string) => boolean;
  /** Resolves the named dependency. Throws if the spec does not refer to it. */
  readonly dependency: (name: string) => ResolvedDependency;
  /** Returns any custom resource in the namespace, even one that is not a dependency. */
  readonly getCustomResource: (kind: string, name: string) => StoredResource | undefined;
  /** Returns the custom resources whose spec refers to this one. A change to them does not trigger a reconcile. */
  readonly dependents: () => readonly KubeObject[];
  /**
   * Returns the first reconcile step that is incomplete or unhealthy, ignoring any request in the `rotate` annotation.
   * Each call evaluates all managed resources again, so call it only while a password rotation is in progress.
   */
  readonly findUnhealthyStep: () => { readonly message: string } | undefined;
  /** Returns the current state of a workflow. Throws if the kind does not list it in `workflows`. */
  readonly workflowState: <State extends string>(workflow: {
    readonly name: string;
    readonly states: Readonly<Record<State, unknown>>;
  }) => State;
  readonly namespaceTerminating: boolean;
  /** True if `cr.spec` is the accepted revision. The check Jobs then belong to a newer spec, so do not wait for them. */
  readonly isSpecChecked?: boolean;
  /** True if `cr.spec` is the accepted revision, because the newest spec would cause a loss that needs an approval. */
  readonly isAwaitingApproval?: boolean;
  /** Computes a keyed digest of content. The same content has a different digest in each namespace. */
  readonly digest: KeyedDigestFn;
  /**
   * Computes the keyed digest that is used for signatures. The function is the same in all namespaces, so callers must
   * include the namespace in its input.
   */
  readonly sign: KeyedDigestFn;
}

/** Returns the result of `compute` for one context, which may be an earlier result. */
export type ResultStore = <Key, Result>(
  compute: (scope: RenderContext<unknown>, key: Key) => Result,
  key: Key,
) => Result;

/** The symbol is global, so that a kind from a second copy of the library also records its reads. */
const storeKey = Symbol.for('RenderContext.resultStore');

/** Replaces the default store of a context, whose results last only as long as that context. */
export function setResultStore(scope: RenderContext<unknown>, store: ResultStore): void {
  // The property is not enumerable, because a modified copy of the context must not share its results.
  Object.defineProperty(scope, storeKey, { value: store });
}

function createDefaultStore(scope: RenderContext<unknown>): ResultStore {
  const tables = new Map<unknown, Map<unknown, unknown>>();
  const store: ResultStore = (compute, key) => {
    let results = tables.get(compute);
    if (results === undefined) tables.set(compute, (results = new Map()));
    if (!results.has(key)) results.set(key, compute(scope, key));
    return results.get(key) as ReturnType<typeof compute>;
  };
  setResultStore(scope, store);
  return store;
}

/**
 * Returns a function that runs `compute` again only if a value that it read through the context has changed (ADR 1).
 * The optional `key` is compared by identity, and must be immutable. Errors are not cached.
 *
 * `compute` must be pure: it reads only its arguments and constants. Callers must not modify the result.
 */
export function cachedPerContext<Spec, Result, Key = void>(
  compute: (scope: RenderContext<Spec>, key: Key) => Result,
): (scope: RenderContext<Spec>, key: Key) => Result {
  const computeAny = compute as (scope: RenderContext<unknown>, key: Key) => Result;
  return (scope: RenderContext<Spec> & { readonly [storeKey]?: ResultStore }, key) =>
    (scope[storeKey] ?? createDefaultStore(scope))(computeAny, key);
}

/** Calls a function of a declaration, such as a workflow guard, as if it were declared with `cachedPerContext`. */
export function callCached<Spec, Result>(
  scope: RenderContext<Spec>,
  compute: (scope: RenderContext<Spec>) => Result,
): Result {
  return cachedPerContext(compute)(scope);
}

/**
 * Returns true from `time` on, in milliseconds since the epoch. A cached result that reads `scope.now` is computed again
 * in each evaluation. With this function, it stays valid until the answer changes.
 */
export const hasPassed = cachedPerContext(({ now }: RenderContext<unknown>, time: number) => now >= time);

/** Returns a modified context for one call. Unlike a spread, it does not make the caller depend on every field. */
export function withOverrides<Spec>(
  scope: RenderContext<Spec>,
  overrides: Partial<RenderContext<Spec>>,
): RenderContext<Spec> {
  const fields = { ...Object.getOwnPropertyDescriptors(scope), ...Object.getOwnPropertyDescriptors(overrides) };
  Reflect.deleteProperty(fields, storeKey);
  return Object.defineProperties({}, fields) as RenderContext<Spec>;
}

/** Returns true if a previously stored digest matches the value that the Secret currently has under `key`. */
export function matchesSecretDigest(
  { digests = {} }: Partial<CachedSecret>,
  key: string,
  recordedDigest: string,
): boolean {
  return isSameInputValue(recordedDigest, digests[key]);
}

/** Returns the cached object of a managed resource. */
export function getLiveObject<Spec, T extends KubeObject>(
  scope: RenderContext<Spec>,
  { type, name }: { readonly type: ResourceType<T>; readonly name: (scope: RenderContext<Spec>) => string },
): Cached<T> | undefined {
  return scope.lookup.get(type, { namespace: scope.namespace, name: name(scope) });
}

/** Returns `<cr>-<suffix>`, or the name of the custom resource if the suffix is empty. */
export function managedResourceName(scope: { readonly name: string }, suffix: string): string {
  return suffix === '' ? scope.name : `${scope.name}-${suffix}`;
}

/** Returns the cached object `<cr>-<suffix>`. It does not check who owns the object. */
export function getBySuffix<T extends KubeObject>(
  scope: RenderContext<unknown>,
  type: ResourceType<T>,
  suffix: string,
) {
  return scope.lookup.get(type, { namespace: scope.namespace, name: managedResourceName(scope, suffix) });
}

/** Returns one digest for all data in a cached Secret. The effect that writes the Secret computes the same value. */
export function secretContentDigest(
  scope: { digest: (text: string) => string },
  view: Pick<CachedSecret, 'digests'>,
): string {
  return scope.digest(JSON.stringify(Object.entries(view.digests).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))));
}
