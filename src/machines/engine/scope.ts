import type { KubeObject, ObjectRef, ResourceType } from '../../kube/object.ts';
import type { Annotation } from './annotations.ts';
import type { SecretCertificates } from './certificates.ts';
import type { KeyedDigestFn } from './digest.ts';
import { isSameInputValue, type Checkpoint } from './ledger.ts';
import type { ResolvedIngressRules } from './reached.ts';
import type { CustomResource } from './resource.ts';

/** What the person who installed the operator decided for every cloud. */
export interface OperatorConfig {
  /** `quay.io/openstack.kolla`: where images come from when a CR names none. */
  readonly imagePrefix: string;
  /** What may run besides that: beginnings of images, each with its registry. */
  readonly allowedImages: readonly string[];
  /** `ubuntu-noble`, `rocky-9`, `debian-bookworm`: the second half of Kolla's tags. */
  readonly distro: string;
  /** Of OpenStack, for new clouds; undefined: the newest that is supported for long. */
  readonly release: string | undefined;
  readonly pullSecret: string | undefined;
  readonly jobDeadlineSeconds: number;
  /** Whether parts that need root on a node may be run, in namespaces that admit them. */
  readonly allowPrivileged: boolean;
}

/** Whether an annotation `rotate` has more than one request in it: one is done at a time. */
export function hasMultipleRotationTargets(request: string): boolean {
  return request.includes(',');
}

/** A Secret as the cache keeps it: a keyed digest for each key, never the data. */
export interface CachedSecret extends KubeObject {
  digests: Readonly<Record<string, string>>;
  /** When somebody else than the operator has last written what is in it. */
  externallyModifiedAt?: string;
  /** Set if the checkpoint annotation comes from a restore, so it can be older than the status. */
  hasRestoredCheckpoint?: true;
  /** Where a person has written it: keys whose value is no line of text, or, called by a number, no Fernet key. */
  invalidKeys?: readonly string[];
  certificates?: SecretCertificates;
  /** For each key of an operator-managed Secret that holds certificates: their `certificateID` values. */
  certificateIDs?: Readonly<Record<string, readonly string[]>>;
}

/** The keys that Secrets of users are read by: the cache has them, however many others there are. */
export const userSecretKeys = ['password', 'transport_url'] as const;

/** What the cache has of an object of ours into which somebody has written more than is read of any. */
export interface OversizedObject extends KubeObject {
  readonly unreadBytes: number;
}

/** Child → how often the run for this key has failed. */
export type FailedJobAttempts = Readonly<Record<string, { readonly key: string; readonly failures: number }>>;

/** Another custom resource that this one uses. */
export interface ResolvedDependency {
  readonly kind: string;
  readonly name: string;
  /** Undefined while it does not exist. */
  readonly object: KubeObject | undefined;
}

/** How the pure part reads the cluster: the cache, at one instant. */
export interface CacheReader {
  get(type: ResourceType, ref: ObjectRef): KubeObject | undefined;
  /** Of a foreign object that `get` does not know: nobody can tell whether it is there, for it may not be read, or was not yet. */
  isExistenceUnknown(type: ResourceType, ref: ObjectRef): boolean;
  /** Whether the cluster knows this type, of those that it may go without. */
  isServed(type: ResourceType): boolean;
  /** Why the cluster lets no Pod of this workload or Job in, or what the probe of this Pod says; where it was asked for and told. */
  diagnosis(uid: string): string | undefined;
  /** Objects of this type that carry the labels of this resource, whoever made them. */
  listLabeled(type: ResourceType): readonly KubeObject[];
  /** Returns the names of the nodes that have a Pod of a component of another resource in the namespace. */
  nodesRunning(resource: Pick<ResolvedDependency, 'kind' | 'name'>, component: string): readonly string[];
  /** Pods of the resources that depend on this one. Their changes trigger no reconcile, and their messages are not redacted. */
  podsOfDependents(): readonly KubeObject[];
  /** Pods that carry all these labels. */
  pods(namespace: string, labels: Readonly<Record<string, string>>): readonly KubeObject[];
  /** The Pods of all custom resources in the namespace. Their status messages are not redacted, so never quote them. */
  namespacePods(): readonly KubeObject[];
}

/** Everything a child may know when it says what it wants and what it sees. The same scope always gives the same answer. */
export interface RenderContext<Spec> {
  readonly kind: string;
  readonly cr: CustomResource<Spec>;
  readonly name: string;
  readonly namespace: string;
  readonly settings: OperatorConfig;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly lookup: CacheReader;
  /** What is known to have happened; survives the loss of the status. */
  readonly checkpoint: Checkpoint;
  /** What the status alone says of it: of all records the one that only an operator can write. Undefined where there is none. */
  readonly statusCheckpoint: Checkpoint | undefined;
  /** With which images a resource, this one or another, is known to have been complete. */
  readonly deployedImages: (cr: KubeObject) => readonly string[];
  /** Failed runs so far, by child. */
  readonly attempts: FailedJobAttempts;
  /** The value of one of our annotations on the CR, unless it was acted on already. */
  readonly pendingRequest: (annotation: keyof typeof Annotation) => string | undefined;
  readonly ingressRules: ResolvedIngressRules;
  /** Whether this resource uses such a one. */
  readonly hasDependency: (name: string) => boolean;
  /** Throws where it goes without. */
  readonly dependency: (name: string) => ResolvedDependency;
  /** Another custom resource of the namespace, also one that it does not use. */
  readonly getCustomResource: (kind: string, name: string) => KubeObject | undefined;
  readonly namespaceTerminating: boolean;
  /** For contents: another in each namespace. */
  readonly digest: KeyedDigestFn;
  /** For text that says itself of which namespace it is, such as proofs: the same in all. */
  readonly sign: KeyedDigestFn;
}

/** Whether this digest on record is of what that key of the Secret holds. */
export function matchesSecretDigest(
  { digests = {} }: Partial<CachedSecret>,
  key: string,
  recordedDigest: string,
): boolean {
  return isSameInputValue(recordedDigest, digests[key]);
}

/** `<cr>-<suffix>`, or the CR's own name where the suffix is empty. */
export function managedResourceName(scope: { readonly name: string }, suffix: string): string {
  return suffix === '' ? scope.name : `${scope.name}-${suffix}`;
}
