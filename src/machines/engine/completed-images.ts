import type { RenderInputs } from './cluster-snapshot.ts';
import { createRenderContext } from './observe.ts';
import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { expandInstances } from './managed-resource.ts';
import { signRecord, type KeyedDigestFn } from './digest.ts';
import { podTemplateImages, isImageAllowed } from './images.ts';
import type { KindDefinition } from './kind.ts';
import type { Checkpoint } from './checkpoint.ts';
import { getControllerRef } from './ownership.ts';
import { readStatusCheckpoint, readStoredStatus } from './status/stored-status.ts';

type CompletedImages = Checkpoint['completed'];

/**
 * Signs the status field that lists the images of completed rollouts. The signature proves that the operator wrote the
 * list.
 */
export function signCompletedImages(sign: KeyedDigestFn, cr: KubeObject, completed: CompletedImages): string {
  const { namespace = '', name } = cr.metadata;
  const entries = Object.entries(completed).sort(([a], [b]) => (a < b ? -1 : 1));
  return signRecord(sign, `completed images of ${namespace}/${cr.kind}/${name}: ${JSON.stringify(entries)}`);
}

/**
 * Returns the trusted entries of the status field `completed`. That field records each workload's last deployed image.
 *
 * A recorded image bypasses the image allow list, so the operator must reject entries that a user wrote. With a valid
 * signature, all entries are trusted. Without one, only allowed or currently running images are trusted. This happens,
 * for example, after the signing key is lost.
 */
export function trustedCompletedImages(kind: KindDefinition, cr: KubeObject, inputs: RenderInputs): CompletedImages {
  const { digest: sign, lookup, settings } = inputs;
  const statusCheckpoint = readStatusCheckpoint(cr);
  if (statusCheckpoint === undefined) return {};
  const { completed } = statusCheckpoint;
  const entries = Object.entries(completed);
  if (entries.length === 0 || readStoredStatus(cr)?.machine.signature === signCompletedImages(sign, cr, completed))
    return completed;
  // Build a full render context to list the managed objects. The list can depend on the spec, the live objects and the
  // checkpoint. For example, there may be one object per database replica.
  const scope = createRenderContext(kind, { spec: {}, ...cr }, { ...inputs, statusCheckpoint }, statusCheckpoint);
  const resources = expandInstances(kind.managedResources, scope);
  const isTrusted = ([id, image]: readonly [string, string]): boolean => {
    const managed = resources.find((candidate) => candidate.id === id);
    if (managed === undefined) return false;
    // Trust an allowed image, and trust any entry for a child custom resource. A child's entry holds no image. It only
    // records that the child was Ready.
    if (managed.type.group === kind.operator.group || isImageAllowed(image, settings)) return true;
    const live = lookup.get(managed.type, { namespace: scope.namespace, name: managed.name(scope) });
    const isControlled = live !== undefined && getControllerRef(live)?.uid === cr.metadata.uid;
    return isControlled && podTemplateImages(live).some((each) => isSameImage(image, each));
  };
  return Object.fromEntries(entries.filter(isTrusted));
}
