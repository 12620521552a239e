import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { membersOf } from './child.ts';
import { digestIn, type Digest } from './digest.ts';
import { imagesOf, isAllowed } from './images.ts';
import type { Kind } from './kind.ts';
import type { Ledger } from './ledger.ts';
import { controllerOf } from './ownership.ts';
import { GROUP } from './resource.ts';
import type { Lookup, Scope, Settings } from './scope.ts';
import { storedLedger, storedStatus } from './status/stored.ts';

type Settled = Ledger['completed'];

/** Proves that a status says of a resource what an operator wrote there: with which images its children were complete. */
export function settledProof(prove: Digest, cr: KubeObject, settled: Settled): string {
  const { namespace = '', name } = cr.metadata;
  const entries = Object.entries(settled).sort(([a], [b]) => (a < b ? -1 : 1));
  return prove(`proof of what was complete in ${namespace}/${cr.kind}/${name}: ${JSON.stringify(entries)}`);
}

/**
 * With which image each child was once complete, by the status, as far as that can be believed: an image that ran before
 * goes on though it is not allowed, and who may write a status is not to choose one. So it bears a proof; where it does
 * not, because the key was lost, that counts which is allowed anyhow or runs now.
 */
export function settledIn(
  kind: Kind,
  cr: KubeObject,
  { prove, lookup, settings }: { readonly prove: Digest; readonly lookup: Lookup; readonly settings: Settings },
): Settled {
  const settled = storedLedger(cr)?.completed ?? {};
  const entries = Object.entries(settled);
  if (entries.length === 0 || storedStatus(cr)?.machine.signature === settledProof(prove, cr, settled)) return settled;
  // The members of a child can depend on the spec, the live objects and the checkpoint, as those of a cluster do.
  const { name, namespace = '' } = cr.metadata;
  const [record, digest] = [storedLedger(cr), digestIn(prove, namespace)];
  const scope = { kind: cr.kind, name, namespace, cr, lookup, settings, record, digest } as Scope<unknown>;
  const children = membersOf(kind.children, scope);
  const isBelieved = ([id, image]: readonly [string, string]): boolean => {
    const child = children.find((one) => one.id === id);
    if (child === undefined) return false;
    // Of a resource it says that it was Ready, and no image.
    if (child.type.group === GROUP || isAllowed(image, settings)) return true;
    const live = lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
    const isOwn = live !== undefined && controllerOf(live)?.uid === cr.metadata.uid;
    return isOwn && imagesOf(live).some((each) => isSameImage(image, each));
  };
  return Object.fromEntries(entries.filter(isBelieved));
}
