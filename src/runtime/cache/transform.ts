import { isUtf8 } from 'node:buffer';
import type { V1ContainerStatus, V1Container } from '@kubernetes/client-node';
import {
  Builtin,
  getBase64Data,
  qualifiedResourceName,
  type KubeObject,
  type ResourceType,
  type Wire,
  type WithPodTemplate,
  type Pod,
  type Secret,
  ofType,
  omitUndefined,
} from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { namespacedDigest, type KeyedDigestFn } from '../../machines/engine/digest.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { fileCopyComponent } from '../../machines/engine/pod-override.ts';
import { programAnnotationPrefix, shareProgramText } from '../../machines/engine/programs.ts';
import { ownershipSignature } from '../../machines/engine/signature.ts';
import {
  userSecretKeys,
  type CachedSecret,
  type OversizedObject,
  type CachedPod,
  type CachedJob,
} from '../../machines/engine/render-context.ts';
import { checkCABundle, readPem } from '../../kube/pem.ts';
import { isPem } from '../../machines/engine/secret-template.ts';
import { canonicalIPAddress } from '../../kube/ip-address.ts';
import { certificateIDsByKey, parseTlsSecretData } from './certificates.ts';
import { listFieldWriters } from '../history/changes.ts';
import { truncateName, trimMetadata } from './trim-metadata.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { maskIncompatibleStatus } from '../../machines/engine/state-version.ts';
import { maxRevisionLength } from '../../machines/engine/status/accepted-revision.ts';
import { maxRevisionsLength } from '../../machines/engine/status/run.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { withResults } from '../../machines/engine/termination.ts';

/**
 * Returns the pure function that trims objects of a type before they are cached. It replaces Secret data with digests,
 * drops unused fields of Pods, Jobs and Nodes, drops metadata that the operator does not read, and bounds the size of
 * every object.
 */
export function cacheTransform(
  operator: OperatorDefinition,
  digest: KeyedDigestFn,
): (type: ResourceType) => (object: KubeObject) => KubeObject {
  return (type) => {
    if (type.group === operator.group) return (object) => trimCustomResource(operator, object);
    switch (qualifiedResourceName(type)) {
      case qualifiedResourceName(Builtin.Secret):
        return (secret) => trimSecret(operator, secret, digest);
      case qualifiedResourceName(Builtin.ConfigMap):
        return (object) => trimConfigMap(operator, object, digest);
      case qualifiedResourceName(Builtin.Pod):
        return (object) => trimPod(operator, object);
      case qualifiedResourceName(Builtin.Job):
        return (object) => trimJob(operator, object);
      case qualifiedResourceName(Builtin.Node):
        return (object) => trimNode(operator, object);
      default:
        return (object) => trimOtherObject(trimMetadata(operator, object));
    }
  };
}

/**
 * The programs in a Pod template do not count toward the size limit. The API server limits them to 256 KiB, and those of
 * this operator version share their memory.
 */
function trimOtherObject(object: KubeObject): KubeObject {
  const { spec }: WithPodTemplate = object;
  const entries = Object.entries(spec?.template?.metadata?.annotations ?? {});
  const others = entries.filter(([name]) => !name.startsWith(programAnnotationPrefix));
  if (others.length === entries.length) return limitObjectSize(object);
  const withAnnotations = (annotations: readonly [string, string][]): KubeObject => {
    const metadata = { ...spec?.template?.metadata, annotations: Object.fromEntries(annotations) };
    return { ...object, spec: { ...spec, template: { ...spec?.template, metadata } } };
  };
  const limited = limitObjectSize(withAnnotations(others));
  if ('unreadBytes' in limited) return limited;
  return withAnnotations(entries.map(([name, text]) => [name, shareProgramText(name, text)]));
}

function trimNode(operator: OperatorDefinition, node: KubeObject): KubeObject {
  const { conditions = [], allocatable } = ofType(Builtin.Node, node)?.status ?? {};
  const ready = conditions.flatMap(({ type, status, lastTransitionTime }) =>
    type === 'Ready' ? [omitUndefined({ type, status, lastTransitionTime })] : [],
  );
  const trimmed = trimMetadata(operator, node);
  // A node selector can name any label.
  const metadata = { ...trimmed.metadata, ...omitUndefined({ labels: node.metadata.labels }) };
  const cached = limitObjectSize({ ...trimmed, metadata, status: omitUndefined({ conditions: ready, allocatable }) });
  return 'unreadBytes' in cached ? { ...cached, metadata: trimmed.metadata } : cached;
}

/** A ConfigMap has digests as a Secret does, so that it can be compared with its copy whatever its size. */
function trimConfigMap(operator: OperatorDefinition, configMap: KubeObject, digest: KeyedDigestFn): KubeObject {
  const cached = limitObjectSize(trimMetadata(operator, configMap));
  return { ...cached, ...digestValues(configMap, getBase64Data(configMap), digest) };
}

function digestValues(
  { metadata }: KubeObject,
  data: Readonly<Record<string, string>>,
  digest: KeyedDigestFn,
): Pick<CachedSecret, 'digests' | 'overflowDigest'> {
  const digestOf = namespacedDigest(digest, metadata.namespace ?? '');
  const names = Object.keys(data);
  const entries = selectSecretKeys(names).flatMap((key) =>
    data[key] === undefined ? [] : [[key, digestOf(data[key])]],
  );
  return {
    digests: Object.fromEntries(entries),
    ...(entries.length < names.length && { overflowDigest: digestOf(JSON.stringify(data, names.toSorted())) }),
  };
}

function trimJob(operator: OperatorDefinition, job: KubeObject): KubeObject {
  const { spec, ...rest } = trimMetadata(operator, job) as CachedJob;
  return limitObjectSize(spec?.parallelism === 0 ? { ...rest, spec: { parallelism: 0 } } : rest);
}

/**
 * Returns a predicate that tests whether a labeled object may belong to the operator. The predicate accepts:
 * - an object whose controller is one of the operator's custom resources
 * - an object with a valid ownership signature
 * - any Secret or PVC, because a status may track its data
 * - any Pod, because a Pod is identified through its controller
 *
 * Other objects count as unowned. The operator reads them by name if they cause a name conflict.
 */
export function possiblyOwnedFilter(
  operator: OperatorDefinition,
  digest: KeyedDigestFn,
): (object: KubeObject) => boolean {
  return (object) => {
    const { kind } = object;
    if (kind === 'Pod' || kind === 'Secret' || kind === 'PersistentVolumeClaim') return true;
    if (getControllerRef(object)?.apiVersion.startsWith(`${operator.group}/`) === true) return true;
    return ownershipSignatureVerifier(operator, digest)(object);
  };
}

/** Returns a predicate for whether an object has a valid ownership signature, which only this operator can create. */
export function ownershipSignatureVerifier(
  operator: OperatorDefinition,
  digest: KeyedDigestFn,
): (object: KubeObject) => boolean {
  return ({ kind, metadata }) => {
    const { [operator.annotations.owner]: owner = '', [operator.annotations.signature]: signature } =
      metadata.annotations ?? {};
    const [ownerKind = '', name = ''] = owner.split('/');
    const { namespace = '' } = metadata;
    return (
      signature !== undefined &&
      signature === ownershipSignature({ sign: digest, namespace, kind: ownerKind, name }, kind, metadata.name)
    );
  };
}

/** The size limit for one cached managed object. Only a DaemonSet that lists its nodes uses most of it. */
export const maxObjectBytes = 131_072;
/** The size limit for a status without the specs that it stores. The runs use at most three quarters of it. */
const maxStatusBytes = 131_072;
/**
 * The size limit for the spec of a custom resource. The API server bounds each string but not their sum. The spec, its
 * copies in the status and `metadata.managedFields` share the 1.5 MiB that etcd accepts.
 */
export const maxSpecBytes: number = maxRevisionLength;
/** When a spec exceeds `maxSpecBytes`, only its top-level fields up to this size are cached. */
const maxSpecFieldBytes = 4_096;
/** The size limit for a trimmed Pod. */
const maxPodBytes = 16_384;
/**
 * The maximum cached length, in characters, of the annotation that lists a Pod's certificates. During a CA rollover the
 * annotation reaches about a quarter of this limit.
 */
const maxCertificateAnnotation = 1_024;
const maxDigestLength = 64;
/**
 * Limits on the number of keys in one Secret and on the total length of their names. The operator's Secrets have about
 * 12 keys, and one more for each node group or account.
 */
export const maxSecretKeys = 128;
const maxSecretKeysLength = 4_096;

/**
 * Returns the cached form of a custom resource. An oversized status is dropped, and the next reconcile rewrites it. An
 * oversized spec keeps only its small fields, because dependent resources read those. The spec's original size and
 * its largest field are recorded.
 */
function trimCustomResource(operator: OperatorDefinition, resource: KubeObject): KubeObject {
  const { spec, status, ...rest } = maskIncompatibleStatus(operator, trimMetadata(operator, resource));
  const unreadBytes = jsonSize(spec);
  const fieldWriters = listFieldWriters(operator, resource);
  return {
    ...rest,
    ...(fieldWriters.length > 0 && { fieldWriters }),
    ...(spec === undefined ? {} : unreadBytes <= maxSpecBytes ? { spec } : { ...trimOversizedSpec(spec), unreadBytes }),
    ...(status === undefined || isStatusOversized(status) ? {} : { status }),
  };
}

function trimOversizedSpec(spec: unknown): Pick<OversizedObject, 'spec' | 'largestField'> {
  const fields = Object.entries(spec ?? {}).map(([name, value]) => ({ name, value, size: jsonSize(value) }));
  const small = fields.filter(({ size }) => size <= maxSpecFieldBytes);
  return {
    spec: Object.fromEntries(small.map(({ name, value }) => [name, value])),
    largestField: truncateName(fields.toSorted((a, b) => b.size - a.size)[0]?.name ?? ''),
  };
}

function isStatusOversized(status: StoredResource['status'] | null): boolean {
  const sizeWithin = (limit: number, text: unknown): number =>
    typeof text === 'string' && text.length <= limit ? jsonSize(text) : 0;
  const { revision, recorder } = status?.machine ?? {};
  const specBytes = sizeWithin(maxRevisionLength, revision?.spec) + sizeWithin(maxRevisionsLength, recorder?.revisions);
  return jsonSize(status) > maxStatusBytes + specBytes;
}

function jsonSize(value: unknown): number {
  try {
    return value === undefined ? 0 : Buffer.byteLength(JSON.stringify(value));
  } catch (error) {
    // The value is nested too deeply to serialize. Treat it as oversized, so that one object cannot fail the whole
    // list.
    if (error instanceof RangeError) return maxSpecBytes + 1;
    throw error;
  }
}

function limitObjectSize(object: KubeObject): KubeObject {
  const unreadBytes = jsonSize(object);
  if (unreadBytes <= maxObjectBytes) return object;
  const { apiVersion, kind, metadata } = object;
  return { apiVersion, kind, metadata, unreadBytes } satisfies OversizedObject;
}

/**
 * Returns the time of the last external write to a Secret's data, according to `managedFields`. External means any
 * client except the operator.
 */
export function lastExternalDataWriteTime(
  operator: OperatorDefinition,
  { metadata: { managedFields = [] } }: KubeObject,
): string | undefined {
  return managedFields
    .filter(({ manager, fieldsV1 = {} }) => manager !== operator.name && 'f:data' in fieldsV1)
    .map(({ time = '' }) => time)
    .sort()
    .at(-1);
}

/**
 * Returns true if the Secret's checkpoint annotation was last written by another client. That happens when the Secret
 * is restored from a backup.
 */
function hasRestoredCheckpoint(
  operator: OperatorDefinition,
  { metadata: { managedFields = [] } }: KubeObject,
): boolean {
  const managers = managedFields.filter(
    ({ fieldsV1 }) => `f:${operator.annotations.record}` in (fieldsV1?.['f:metadata']?.['f:annotations'] ?? {}),
  );
  return managers.length > 0 && managers.every(({ manager }) => manager !== operator.name);
}

function trimSecret(
  operator: OperatorDefinition,
  secret: KubeObject & Pick<Secret, 'data'>,
  digest: KeyedDigestFn,
): CachedSecret {
  const data = secret.data ?? {};
  const keys = selectSecretKeys(Object.keys(data));
  const isManaged = secret.metadata.labels?.[Label.managedBy] === operator.name;
  const { apiVersion, kind, metadata, type, immutable } = trimMetadata(operator, secret);
  const externalWriteTime = isManaged ? lastExternalDataWriteTime(operator, secret) : undefined;
  const isUserProvided = !isManaged || externalWriteTime !== undefined;
  const pemFindings = isManaged ? {} : checkPemValues(data);
  const isValid = (key: string, value: string): boolean =>
    !isManaged && pemKeyPattern.test(key) ? pemFindings[key]?.defect === undefined : isValidSecretValue(key, value);
  const invalidKeys = isUserProvided ? keys.filter((key) => data[key] !== undefined && !isValid(key, data[key])) : [];
  return {
    apiVersion,
    kind,
    metadata,
    ...(typeof type === 'string' ? { type: truncateName(type) } : {}),
    ...(immutable === true ? { immutable } : {}),
    ...digestValues(secret, data, digest),
    ...(invalidKeys.length === 0 ? {} : { invalidKeys }),
    ...(Object.keys(pemFindings).length > 0 && { pemFindings }),
    ...parseTransportPorts(data['transport_url']),
    ...omitUndefined(
      isManaged ? parseManagedCertificates(operator, data, keys, metadata) : parseUserCertificates(data),
    ),
    ...omitUndefined({ externallyModifiedAt: externalWriteTime?.slice(0, 32) }),
    ...(isManaged && hasRestoredCheckpoint(operator, secret) ? { hasRestoredCheckpoint: true } : {}),
  };
}

const maxTransportPorts = 16;

/** Returns the ports of a base64-encoded URL of the form `scheme://user:password@host:port,…/path`. */
function parseTransportPorts(value: string | undefined): Pick<CachedSecret, 'transportPorts'> {
  if (value === undefined) return {};
  const [, hosts = ''] = /^\w+:\/\/([^/?]*)/.exec(Buffer.from(value, 'base64').toString()) ?? [];
  const ports = hosts.split(',').map((host) => Number(/^[^@:]+:[^@]*@[\w.-]+:(\d+)$/.exec(host)?.[1]));
  if (!ports.every((port) => port >= 1 && port <= 65_535)) return {};
  return { transportPorts: [...new Set(ports)].slice(0, maxTransportPorts) };
}

type CachedCertificates = {
  readonly [Key in 'certificates' | 'certificateIDs']?: CachedSecret[Key] | undefined;
};

function parseUserCertificates(data: Readonly<Record<string, string>>): CachedCertificates {
  return 'tls.crt' in data || 'ca.crt' in data ? { certificates: parseTlsSecretData(data) } : {};
}

const pemKeyPattern = /^((tls|ca)\.(crt|key)|(public|private)\.pem)$/;

/** Returns the problems of the certificates and keys in a user-provided Secret, by key. */
function checkPemValues(data: Readonly<Record<string, string>>): NonNullable<CachedSecret['pemFindings']> {
  const entries = Object.entries(data).flatMap(([key, value]) => {
    if (!pemKeyPattern.test(key)) return [];
    const text = Buffer.from(value, 'base64').toString();
    const findings = key === 'ca.crt' ? checkCABundle(text) : omitUndefined({ defect: readPem(text).defect });
    return Object.keys(findings).length === 0 ? [] : [[key, findings] as const];
  });
  return Object.fromEntries(entries);
}

/**
 * Parses the certificates of an operator-managed Secret. When `certificateIDs` changes, the operator restarts the Pods
 * that mount the Secret. The field is omitted for the certificates that do not need this restart.
 */
function parseManagedCertificates(
  operator: OperatorDefinition,
  data: Readonly<Record<string, string>>,
  keys: readonly string[],
  { labels }: KubeObject['metadata'],
): CachedCertificates {
  const component = labels?.[Label.component] ?? '';
  // The operator neither renews the certificates in a user's files nor waits for their replacement.
  if (component === fileCopyComponent) return {};
  const declared = operator.certificateSecrets?.get(component);
  return {
    certificates: declared && parseTlsSecretData(data, declared.maxBytes),
    certificateIDs: declared?.needsNoRestart === true ? undefined : certificateIDsByKey(data, keys),
  };
}

/**
 * Selects which keys of a Secret to cache. If the keys exceed the count or length limit, only some are kept. Keys that
 * the operator requires in user-provided Secrets have priority.
 */
function selectSecretKeys(names: readonly string[]): readonly string[] {
  if (names.length <= maxSecretKeys && names.join('').length <= maxSecretKeysLength) return names;
  let remainingLength = maxSecretKeysLength;
  return [...new Set([...userSecretKeys, ...names.slice(0, maxSecretKeys)])].filter(
    (name) => (remainingLength -= name.length) >= 0,
  );
}

/**
 * Returns true if a base64-encoded Secret value has the right format for its key. TLS keys and certificates must be
 * PEM. Numeric key names must hold a 32-byte Fernet key. All other values must be one line of text.
 */
function isValidSecretValue(key: string, value: string): boolean {
  const bytes = Buffer.from(value, 'base64');
  const text = bytes.toString();
  if (pemKeyPattern.test(key)) return isPem(text);
  // A byte order mark would become part of a password, and decoding would replace the bytes of another encoding.
  return isUtf8(bytes) && (/^-?[0-9]+$/.test(key) ? /^[-\w]{43}=$/ : /^(?!\uFEFF)[^\r\n\0]+$/).test(text);
}

function trimPod(operator: OperatorDefinition, pod: KubeObject & Pick<Pod, 'spec' | 'status'>): CachedPod {
  const { spec, status = {} } = pod;
  const trimmed = trimMetadata(operator, pod).metadata;
  const { name, namespace, uid, resourceVersion, labels, creationTimestamp, deletionTimestamp } = trimmed;
  const { annotations: all = {} } = pod.metadata;
  const certificates = all[operator.annotations.certificates]?.slice(0, maxCertificateAnnotation);
  const config = all[operator.annotations.config]?.slice(0, maxDigestLength);
  const annotations =
    (certificates ?? config) === undefined
      ? undefined
      : {
          ...(certificates !== undefined && { [operator.annotations.certificates]: certificates }),
          ...(config !== undefined && { [operator.annotations.config]: config }),
        };
  const metadata = {
    name,
    ...omitUndefined({ namespace, uid, resourceVersion, labels, annotations, creationTimestamp, deletionTimestamp }),
    ...omitUndefined({ deletionGracePeriodSeconds: pod.metadata.deletionGracePeriodSeconds }),
  };
  const nodeAddress = hostNetworkAddress(pod);
  // The container runtime may report any other name for the image in the spec.
  const trimContainers = (statuses?: readonly Wire<V1ContainerStatus>[], containers?: readonly Wire<V1Container>[]) =>
    statuses?.map((each) => {
      const image = containers?.find((container) => container.name === each.name)?.image;
      return withResults(operator, pod, image === undefined ? each : { ...each, image });
    });
  const view: CachedPod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    ...podPlacement(spec),
    ...(deletionTimestamp !== undefined && getControllerRef(pod) === undefined && { isDetached: true }),
    status: {
      ...omitUndefined({ phase: status.phase, reason: status.reason, message: status.message }),
      ...nodeAddress,
      conditions: (status.conditions ?? []).filter(({ type }) => type === 'PodScheduled' || type === 'Ready'),
      ...omitUndefined({
        initContainerStatuses: trimContainers(status.initContainerStatuses, spec?.initContainers),
        containerStatuses: trimContainers(status.containerStatuses, spec?.containers),
      }),
    },
  };
  if (JSON.stringify(view).length <= maxPodBytes) return view;
  return { ...view, status: { phase: truncateName(status.phase ?? 'Unknown'), ...nodeAddress } };
}

function hostNetworkAddress({ spec, status }: Pick<Pod, 'spec' | 'status'>): { hostIP?: string } {
  const hostIP = spec?.hostNetwork === true ? canonicalIPAddress(status?.hostIP) : undefined;
  return hostIP === undefined ? {} : { hostIP };
}

/**
 * Returns `nodeName` for a scheduled Pod. For an unscheduled DaemonSet Pod, returns the intended node as
 * `targetNodeName`. The DaemonSet controller stores that name in the Pod's node affinity.
 */
function podPlacement(spec: Pod['spec']): Pick<CachedPod, 'nodeName' | 'targetNodeName'> {
  if (spec?.nodeName !== undefined) return { nodeName: truncateName(spec.nodeName) };
  const required = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const target = required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0];
  return target === undefined ? {} : { targetNodeName: truncateName(target) };
}
