import type { RenderInputs } from './cluster-snapshot.ts';
import { createRenderContext } from './observe.ts';
import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { expandInstances } from './managed-resource.ts';
import type { KeyedDigestFn } from './digest.ts';
import { podTemplateImages, isImageAllowed } from './images.ts';
import type { KindDefinition } from './kind.ts';
import type { Checkpoint } from './checkpoint.ts';
import { getControllerRef } from './ownership.ts';
import { API_GROUP } from './custom-resource.ts';
import { readStatusCheckpoint, readStoredStatus } from './status/stored-status.ts';

type CompletedImages = Checkpoint['completed'];

/** Returns the signature that proves that the operator wrote the completed images in a resource's status. */
export function signCompletedImages(sign: KeyedDigestFn, cr: KubeObject, completed: CompletedImages): string {
  const { namespace = '', name } = cr.metadata;
  const entries = Object.entries(completed).sort(([a], [b]) => (a < b ? -1 : 1));
  return sign(`completed images of ${namespace}/${cr.kind}/${name}: ${JSON.stringify(entries)}`);
}

/**
 * Returns the trusted entries of `completed` in the status, which maps resource IDs to images.
 *
 * A completed image bypasses the allow list, so a user who can write the status must not be able to add one. With a
 * valid signature, all entries are trusted. Without one, as after the loss of the digest key, only images that are
 * allowed or currently running are trusted.
 */
export function trustedCompletedImages(kind: KindDefinition, cr: KubeObject, inputs: RenderInputs): CompletedImages {
  const { digest: sign, lookup, settings } = inputs;
  const statusCheckpoint = readStatusCheckpoint(cr);
  if (statusCheckpoint === undefined) return {};
  const { completed } = statusCheckpoint;
  const entries = Object.entries(completed);
  if (entries.length === 0 || readStoredStatus(cr)?.machine.signature === signCompletedImages(sign, cr, completed))
    return completed;
  // The instances of a resource, such as cluster members, can depend on the spec, the live objects and the checkpoint.
  const scope = createRenderContext(kind, { spec: {}, ...cr }, { ...inputs, statusCheckpoint }, statusCheckpoint);
  const resources = expandInstances(kind.managedResources, scope);
  const isTrusted = ([id, image]: readonly [string, string]): boolean => {
    const managed = resources.find((candidate) => candidate.id === id);
    if (managed === undefined) return false;
    // The entry of a nested custom resource records only that it was Ready. It contains no image.
    if (managed.type.group === API_GROUP || isImageAllowed(image, settings)) return true;
    const live = lookup.get(managed.type, { namespace: scope.namespace, name: managed.name(scope) });
    const isControlled = live !== undefined && getControllerRef(live)?.uid === cr.metadata.uid;
    return isControlled && podTemplateImages(live).some((each) => isSameImage(image, each));
  };
  return Object.fromEntries(entries.filter(isTrusted));
}
