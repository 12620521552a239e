import type { KubeObject } from '../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from './annotations.ts';
import { remembered, type Digest } from './digest.ts';
import { isSameTerm, type Ledger } from './ledger.ts';
import { hasDigest, type SecretView } from './scope.ts';

/** Whose a proof is: the resource, and how this operator makes keyed digests of names. */
export interface Prover {
  readonly prove: Digest;
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

/** Proves that an object is of this resource. Nobody can make it who has not the operator's key. */
export function proofOf({ prove, namespace, kind, name }: Prover, type: string, called: string): string {
  return remembered(prove, `proof of ${namespace}/${kind}/${name}/${type}/${called}`);
}

/** Proves that a record is of this resource, and as it was written. */
export function recordProof({ prove, namespace, kind, name }: Prover, text: string): string {
  return prove(`proof of the record of ${namespace}/${kind}/${name}: ${text}`);
}

/** It bears a proof that this operator made, and for something else. */
export function provesOther(live: KubeObject, wanted: KubeObject): boolean {
  const [found, ours] = [live, wanted].map(({ metadata }) => metadata.annotations?.[Annotation.proof]);
  return found !== undefined && !isSameTerm(found, ours);
}

/**
 * Returns true if the status records this data object. The operator can then sign the object again after its key was lost.
 * The status may come from an adopted checkpoint or from anyone who can write statuses, so the object must also have the
 * operator's label, which requires write access to the object.
 */
export function isKnown(stored: Ledger | undefined, id: string, live: KubeObject): boolean {
  const { uid = '', labels } = live.metadata;
  if (labels?.[Label.managedBy] !== MANAGED_BY) return false;
  if (live.kind === 'Secret') return knowsSecret(stored, id, live);
  return uid !== '' && (stored?.dataID === uid || Object.values(stored?.volumes ?? {}).includes(uid));
}

/**
 * It holds what was in it when it was last looked at, or at least one key of it, where keys are rotated. Digests of
 * another key than the operator has now cannot be compared, and are believed.
 */
function knowsSecret(stored: Ledger | undefined, id: string, live: KubeObject): boolean {
  const known = Object.entries(stored?.digests ?? {}).filter(
    ([path]) => path.startsWith(`${id}/`) && !path.startsWith(`${id}/@`),
  );
  return known.some(([path, digest]) => hasDigest(live as SecretView, path.slice(id.length + 1), digest));
}
