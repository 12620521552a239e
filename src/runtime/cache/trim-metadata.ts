import { createHash } from 'node:crypto';
import type { KubeObject, ObjectMeta } from '../../kube/object.ts';
import {
  KubernetesLabel,
  pruneProtectionAnnotations,
  Label,
  OMITTED_FINALIZERS_MARKER,
  templateGenerationAnnotation,
} from '../../machines/engine/annotations.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';

/** Returns the metadata keys that an operator reads. */
const knownKeysOf = memoizeByIdentity(({ labels, annotations, finalizer }: OperatorDefinition) => ({
  labels: [Label, labels, KubernetesLabel].flatMap((keys) => Object.values<string>(keys)),
  annotations: [
    ...Object.values<string>(annotations),
    ...Object.keys(pruneProtectionAnnotations),
    templateGenerationAnnotation,
  ],
  // These annotations request a one-time action, such as a retry, or identify such a request. The operator copies their
  // values into the status.
  requests: (['reconcileAt', 'retry', 'retriedFor', 'rotate', 'rotatedFor', 'acceptData', 'change'] as const).map(
    (name): string => annotations[name],
  ),
  finalizers: [finalizer, 'orphan', 'foregroundDeletion'],
}));
const maxRequestLength = 256;
/**
 * The limit on the total length of an object's cached annotations. Long annotations, such as the adoption list, count
 * too. The operator's own annotations use about a tenth of the limit.
 */
const maxAnnotationsLength = 16_384;
/** The limit on the total length of an object's cached label values. */
const maxLabelsLength = 2_048;
/** The maximum length of a Kubernetes qualified name, including its prefix. */
const maxNameLength = 317;
const maxOwners = 8;
const maxFinalizers = 32;

/**
 * Returns a copy with only the metadata that the operator reads, to save memory. An oversized value becomes a prefix
 * plus a digest, so different values stay distinct.
 */
export function trimMetadata<T extends KubeObject>(operator: OperatorDefinition, object: T): T {
  const known = knownKeysOf(operator);
  const { name, namespace, uid, resourceVersion, generation, creationTimestamp, deletionTimestamp } = object.metadata;
  const all: { [Field in keyof ObjectMeta]: ObjectMeta[Field] | undefined } = {
    name,
    namespace,
    uid,
    resourceVersion,
    generation,
    creationTimestamp,
    deletionTimestamp,
    labels: pickBounded(known.labels, object.metadata.labels, maxLabelsLength),
    annotations: pickBounded(known.annotations, object.metadata.annotations, maxAnnotationsLength, known.requests),
    finalizers: trimFinalizers(known.finalizers, object.metadata),
    ownerReferences: trimOwnerReferences(object.metadata),
  };
  const metadata = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
  return { ...object, metadata: metadata as unknown as ObjectMeta };
}

function pickBounded(
  known: readonly string[],
  entries: Readonly<Record<string, string>> | undefined,
  maxLength: number,
  requests: readonly string[] = [],
): Record<string, string> | undefined {
  if (entries === undefined) return undefined;
  const kept: Record<string, string> = {};
  let remainingLength = maxLength;
  for (const name of known) {
    const value = entries[name];
    if (value === undefined) continue;
    const truncated = truncateWithDigest(
      value,
      Math.min(remainingLength, requests.includes(name) ? maxRequestLength : maxLength),
    );
    remainingLength = Math.max(0, remainingLength - truncated.length);
    kept[name] = truncated;
  }
  return kept;
}

/** Returns `text` unchanged if it is short enough to be a Kubernetes name. Otherwise returns a prefix and a digest. */
export function truncateName(text: string): string {
  return truncateWithDigest(text, maxNameLength);
}

function truncateWithDigest(value: string, maxLength: number): string {
  if (value.length <= maxLength) return value;
  // Copy the prefix, because a sliced string keeps the whole original in memory.
  const prefix = Buffer.from(value.slice(0, maxLength / 2)).toString();
  return `${prefix}…${createHash('sha256').update(value).digest('hex')}`;
}

function trimFinalizers(known: readonly string[], { finalizers }: ObjectMeta): string[] | undefined {
  if (finalizers === undefined) return undefined;
  if (finalizers.length <= maxFinalizers && finalizers.every(({ length }) => length <= maxNameLength))
    return finalizers;
  return [...finalizers.filter((name) => known.includes(name)), OMITTED_FINALIZERS_MARKER];
}

/**
 * Bounds the number and size of owner references, because the API server does not limit their strings. The controller
 * reference is always kept.
 */
function trimOwnerReferences({ ownerReferences: all }: ObjectMeta): ObjectMeta['ownerReferences'] {
  const controlling = all?.filter(({ controller }) => controller === true) ?? [];
  const kept = all === undefined || all.length <= maxOwners ? all : [...new Set([...controlling, ...all])];
  return kept?.slice(0, maxOwners).map((owner) => ({
    ...owner,
    apiVersion: truncateName(owner.apiVersion),
    kind: truncateName(owner.kind),
    name: truncateName(owner.name),
    uid: truncateName(owner.uid),
  }));
}
