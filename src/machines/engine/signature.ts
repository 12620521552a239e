import type { KubeObject } from '../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from './annotations.ts';
import { memoizedDigest, type KeyedDigestFn } from './digest.ts';
import { isSameInputValue, type Checkpoint } from './checkpoint.ts';
import { matchesSecretDigest } from './render-context.ts';

/** The custom resource that a signature is for, and the operator's signing function. */
export interface SigningContext {
  readonly sign: KeyedDigestFn;
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

/**
 * Returns the signature that ties an object to a custom resource. It cannot be computed without the operator's digest
 * key.
 */
export function ownershipSignature(
  { sign, namespace, kind, name }: SigningContext,
  objectKind: string,
  objectName: string,
): string {
  return memoizedDigest(sign, `ownership of ${namespace}/${kind}/${name}/${objectKind}/${objectName}`);
}

/** Returns the signature that ties a serialized checkpoint to a custom resource and protects it against changes. */
export function checkpointSignature({ sign, namespace, kind, name }: SigningContext, text: string): string {
  return sign(`checkpoint of ${namespace}/${kind}/${name}: ${text}`);
}

/** Returns true if `live` is signed with the current key, but for a different object or custom resource. */
export function isSignedForOtherObject(live: KubeObject, desired: KubeObject): boolean {
  const [actual, expected] = [live, desired].map(({ metadata }) => metadata.annotations?.[Annotation.signature]);
  return actual !== undefined && !isSameInputValue(actual, expected);
}

/**
 * Returns true if the status records this data object. The operator can then sign the object again after its key was lost.
 * The status may come from an adopted checkpoint or from anyone who can write statuses, so the object must also have the
 * operator's label, which requires write access to the object.
 */
export function isRecordedInStatus(statusCheckpoint: Checkpoint | undefined, id: string, live: KubeObject): boolean {
  const { uid = '', labels } = live.metadata;
  if (labels?.[Label.managedBy] !== MANAGED_BY) return false;
  if (live.kind === 'Secret') return matchesRecordedDigest(statusCheckpoint, id, live);
  return (
    uid !== '' && (statusCheckpoint?.dataID === uid || Object.values(statusCheckpoint?.volumes ?? {}).includes(uid))
  );
}

/**
 * Returns true if at least one key of the Secret matches its recorded digest. One is enough because keys can be
 * rotated. Digests from an earlier digest key cannot be compared and count as a match.
 */
function matchesRecordedDigest(statusCheckpoint: Checkpoint | undefined, id: string, live: KubeObject): boolean {
  const recorded = Object.entries(statusCheckpoint?.digests ?? {}).filter(
    ([path]) => path.startsWith(`${id}/`) && !path.startsWith(`${id}/@`),
  );
  return recorded.some(([path, digest]) => matchesSecretDigest(live, path.slice(id.length + 1), digest));
}
