import type { KubeObject } from '../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from './annotations.ts';
import { memoizedDigest, type KeyedDigestFn } from './digest.ts';
import { isSameInputValue, type Checkpoint } from './ledger.ts';
import { matchesSecretDigest, type CachedSecret } from './scope.ts';

/** Whose a proof is: the resource, and how this operator makes keyed digests of names. */
export interface SigningContext {
  readonly sign: KeyedDigestFn;
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

/** Proves that an object is of this resource. Nobody can make it who has not the operator's key. */
export function ownershipSignature(
  { sign, namespace, kind, name }: SigningContext,
  objectKind: string,
  objectName: string,
): string {
  return memoizedDigest(sign, `proof of ${namespace}/${kind}/${name}/${objectKind}/${objectName}`);
}

/** Proves that a record is of this resource, and as it was written. */
export function checkpointSignature({ sign, namespace, kind, name }: SigningContext, text: string): string {
  return sign(`proof of the record of ${namespace}/${kind}/${name}: ${text}`);
}

/** It bears a proof that this operator made, and for something else. */
export function isSignedForOtherObject(live: KubeObject, desired: KubeObject): boolean {
  const [actual, expected] = [live, desired].map(({ metadata }) => metadata.annotations?.[Annotation.proof]);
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
 * It holds what was in it when it was last looked at, or at least one key of it, where keys are rotated. Digests of
 * another key than the operator has now cannot be compared, and are believed.
 */
function matchesRecordedDigest(statusCheckpoint: Checkpoint | undefined, id: string, live: KubeObject): boolean {
  const recorded = Object.entries(statusCheckpoint?.digests ?? {}).filter(
    ([path]) => path.startsWith(`${id}/`) && !path.startsWith(`${id}/@`),
  );
  return recorded.some(([path, digest]) =>
    matchesSecretDigest(live as CachedSecret, path.slice(id.length + 1), digest),
  );
}
