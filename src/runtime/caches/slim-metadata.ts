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
/** What a person writes there once to ask for something, and the status repeats. */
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
/** Of a record or a list of adoptions, and of all that is kept of one object; ours are a tenth of it. */
const maxAnnotationsLength = 16_384;
/** Of all labels that are read together. */
const maxLabelsLength = 2_048;
/** Of a name with its group: no object has a longer one. */
const maxNameLength = 317;
const maxOwners = 8;
const maxFinalizers = 32;

/**
 * The metadata that somebody here reads: whatever else others write there costs no memory. An annotation that is too long
 * to be one of ours keeps its beginning and a digest, so that another one is still another.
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

/** A name as it is; of what is no name, because it is too long for one, its beginning and a digest. */
export function truncateName(text: string): string {
  return truncateWithDigest(text, maxNameLength);
}

function truncateWithDigest(value: string, maxLength: number): string {
  if (value.length <= maxLength) return value;
  // A copy: a part of a text keeps the whole of it in memory.
  const prefix = Buffer.from(value.slice(0, maxLength / 2)).toString();
  return `${prefix}…${createHash('sha256').update(value).digest('hex')}`;
}

function trimFinalizers({ finalizers }: ObjectMeta): string[] | undefined {
  if (finalizers === undefined) return undefined;
  if (finalizers.length <= maxFinalizers && finalizers.every(({ length }) => length <= maxNameLength))
    return finalizers;
  return [...finalizers.filter((name) => knownFinalizers.has(name)), OMITTED_FINALIZERS_MARKER];
}

/** The one that controls it is never left out. The API server bounds none of their texts. */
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
