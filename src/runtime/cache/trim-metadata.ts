import { createHash } from 'node:crypto';
import type { KubeObject, ObjectMeta } from '../../kube/object.ts';
import {
  Annotation,
  FINALIZER,
  KubernetesLabel,
  pruneProtectionAnnotations,
  Label,
  OMITTED_FINALIZERS_MARKER,
} from '../../machines/engine/annotations.ts';

const knownLabels = new Set<string>([...Object.values(Label), ...Object.values(KubernetesLabel)]);
const knownAnnotations = new Set<string>([...Object.values(Annotation), ...Object.keys(pruneProtectionAnnotations)]);
/**
 * Annotations that request a one-time action, such as a retry, or that hold a copy of such a request. The operator
 * copies their values into the status.
 */
const requestAnnotations = new Set<string>([
  Annotation.reconcileAt,
  Annotation.retry,
  Annotation.retriedFor,
  Annotation.rotate,
  Annotation.rotatedFor,
  Annotation.acceptData,
]);
const knownFinalizers = new Set([FINALIZER, 'orphan', 'foregroundDeletion']);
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
export function trimMetadata<T extends KubeObject>(object: T): T {
  const { name, namespace, uid, resourceVersion, generation, creationTimestamp, deletionTimestamp } = object.metadata;
  const all: { [Field in keyof ObjectMeta]: ObjectMeta[Field] | undefined } = {
    name,
    namespace,
    uid,
    resourceVersion,
    generation,
    creationTimestamp,
    deletionTimestamp,
    labels: pickBounded(knownLabels, object.metadata.labels, maxLabelsLength),
    annotations: pickBounded(knownAnnotations, object.metadata.annotations, maxAnnotationsLength),
    finalizers: trimFinalizers(object.metadata),
    ownerReferences: trimOwnerReferences(object.metadata),
  };
  const metadata = Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
  return { ...object, metadata: metadata as unknown as ObjectMeta };
}

function pickBounded(
  known: ReadonlySet<string>,
  entries: Readonly<Record<string, string>> | undefined,
  maxLength: number,
): Record<string, string> | undefined {
  if (entries === undefined) return undefined;
  const kept: Record<string, string> = {};
  let remainingLength = maxLength;
  for (const name of known) {
    const value = entries[name];
    if (value === undefined) continue;
    const truncated = truncateWithDigest(
      value,
      Math.min(remainingLength, requestAnnotations.has(name) ? maxRequestLength : maxLength),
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

function trimFinalizers({ finalizers }: ObjectMeta): string[] | undefined {
  if (finalizers === undefined) return undefined;
  if (finalizers.length <= maxFinalizers && finalizers.every(({ length }) => length <= maxNameLength))
    return finalizers;
  return [...finalizers.filter((name) => knownFinalizers.has(name)), OMITTED_FINALIZERS_MARKER];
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
