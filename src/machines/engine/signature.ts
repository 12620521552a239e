import type { KubeObject } from '../../kube/object.ts';
import { Label } from './annotations.ts';
import { memoizedDigest, signRecord } from './digest.ts';
import { isSameInputValue, type Checkpoint } from './checkpoint.ts';
import { matchesSecretDigest, type RenderContext } from './render-context.ts';
import type { OperatorDefinition } from './operator-definition.ts';

/** The custom resource that a signature is for, and the operator's signing function. */
export type SigningContext = Pick<RenderContext<unknown>, 'sign' | 'namespace' | 'kind' | 'name'>;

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
  return signRecord(sign, `checkpoint of ${namespace}/${kind}/${name}: ${text}`);
}

export function readSignature({ annotations }: OperatorDefinition, { metadata }: KubeObject): string | undefined {
  return metadata.annotations?.[annotations.signature];
}

/**
 * Returns true if the ownership signature of `live` uses the operator's current key but differs from `expected`. Such a
 * signature was made for another object or custom resource.
 */
export function isSignedForOtherObject(operator: OperatorDefinition, live: KubeObject, expected?: string): boolean {
  const actual = readSignature(operator, live);
  return actual !== undefined && !isSameInputValue(actual, expected);
}

/**
 * Returns true if the custom resource's status lists this Secret or volume as its own. The operator can then sign the
 * object again after losing the signing key.
 *
 * The object must also have the operator's label, because setting a label requires write access to the object. The
 * status alone is not proof: it may come from an adopted checkpoint annotation or from another client.
 */
export function isRecordedInStatus(
  operator: OperatorDefinition,
  statusCheckpoint: Checkpoint | undefined,
  id: string,
  live: KubeObject,
): boolean {
  const { uid = '', labels } = live.metadata;
  if (labels?.[Label.managedBy] !== operator.name) return false;
  if (live.kind === 'Secret') return matchesRecordedDigest(statusCheckpoint, id, live);
  return (
    uid !== '' && (statusCheckpoint?.dataID === uid || Object.values(statusCheckpoint?.volumes ?? {}).includes(uid))
  );
}

/**
 * Returns true if any value of the Secret matches its digest in the custom resource's status. One match is enough,
 * because other values may have been rotated. Digests from an earlier operator key cannot be compared, so they count as
 * matches.
 */
function matchesRecordedDigest(statusCheckpoint: Checkpoint | undefined, id: string, live: KubeObject): boolean {
  const recorded = Object.entries(statusCheckpoint?.digests ?? {}).filter(
    ([path]) => path.startsWith(`${id}/`) && !path.startsWith(`${id}/@`),
  );
  return recorded.some(([path, digest]) => matchesSecretDigest(live, path.slice(id.length + 1), digest));
}
