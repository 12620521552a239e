import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { expandInstances } from './child.ts';
import { namespacedDigest, type KeyedDigestFn } from './digest.ts';
import { podTemplateImages, isImageAllowed } from './images.ts';
import type { KindDefinition } from './kind.ts';
import type { Checkpoint } from './ledger.ts';
import { getControllerRef } from './ownership.ts';
import { API_GROUP } from './resource.ts';
import type { CacheReader, RenderContext, OperatorConfig } from './scope.ts';
import { readStatusCheckpoint, readStoredStatus } from './status/stored.ts';

type CompletedImages = Checkpoint['completed'];

/** Proves that a status says of a resource what an operator wrote there: with which images its children were complete. */
export function signCompletedImages(sign: KeyedDigestFn, cr: KubeObject, completed: CompletedImages): string {
  const { namespace = '', name } = cr.metadata;
  const entries = Object.entries(completed).sort(([a], [b]) => (a < b ? -1 : 1));
  return sign(`proof of what was complete in ${namespace}/${cr.kind}/${name}: ${JSON.stringify(entries)}`);
}

/**
 * With which image each child was once complete, by the status, as far as that can be believed: an image that ran before
 * goes on though it is not allowed, and who may write a status is not to choose one. So it bears a proof; where it does
 * not, because the key was lost, that counts which is allowed anyhow or runs now.
 */
export function trustedCompletedImages(
  kind: KindDefinition,
  cr: KubeObject,
  {
    sign,
    lookup,
    settings,
  }: { readonly sign: KeyedDigestFn; readonly lookup: CacheReader; readonly settings: OperatorConfig },
): CompletedImages {
  const completed = readStatusCheckpoint(cr)?.completed ?? {};
  const entries = Object.entries(completed);
  if (entries.length === 0 || readStoredStatus(cr)?.machine.signature === signCompletedImages(sign, cr, completed))
    return completed;
  // The members of a child can depend on the spec, the live objects and the checkpoint, as those of a cluster do.
  const { name, namespace = '' } = cr.metadata;
  const [checkpoint, digest] = [readStatusCheckpoint(cr), namespacedDigest(sign, namespace)];
  const scope = { kind: cr.kind, name, namespace, cr, lookup, settings, checkpoint, digest } as RenderContext<unknown>;
  const resources = expandInstances(kind.managedResources, scope);
  const isTrusted = ([id, image]: readonly [string, string]): boolean => {
    const managed = resources.find((candidate) => candidate.id === id);
    if (managed === undefined) return false;
    // Of a resource it says that it was Ready, and no image.
    if (managed.type.group === API_GROUP || isImageAllowed(image, settings)) return true;
    const live = lookup.get(managed.type, { namespace: scope.namespace, name: managed.name(scope) });
    const isControlled = live !== undefined && getControllerRef(live)?.uid === cr.metadata.uid;
    return isControlled && podTemplateImages(live).some((each) => isSameImage(image, each));
  };
  return Object.fromEntries(entries.filter(isTrusted));
}
