import type { KubeObject } from '../../kube/object.ts';
import { mergeAppliedConfig } from '../sandbox/apply/merge.ts';
import { isJsonEqual, recordAt } from '../sandbox/json.ts';
import type { ServedResourceType } from '../sandbox/store/registry.ts';
import { describeObject, lastAppliedAnnotation, toAppliedManifest, withRemovals } from './manifests.ts';
import { PlanError } from './schema.ts';

/**
 * Returns the merge patch of a client-side `kubectl apply`. It removes the fields that the last-applied annotation has
 * and the manifest omits. Field managers have no effect on it.
 *
 * @throws PlanError if the annotation is not valid JSON.
 */
export function buildApplyPatch(
  { custom, topology }: ServedResourceType,
  live: KubeObject,
  manifest: KubeObject,
): KubeObject {
  const previous = toAppliedManifest(readLastApplied(live), { name: live.metadata.name }, undefined);
  // kubectl always sends its own annotation, so it never removes the annotations as a whole.
  const next: KubeObject = { ...manifest, metadata: { annotations: {}, ...manifest.metadata } };
  // kubectl merges the lists of a built-in kind by key, which keeps defaults and injected items. A merge patch replaces
  // a list. That is necessary only if the manifest can have lost an item.
  const isMerged = !custom && 'spec' in manifest && isJsonEqual(previous['spec'] ?? manifest['spec'], manifest['spec']);
  const merged = isMerged && { spec: recordAt(mergeAppliedConfig(live, manifest, topology), 'spec') };
  return withRemovals(previous, { ...next, ...merged }) as KubeObject;
}

function readLastApplied(live: KubeObject): KubeObject {
  try {
    return { metadata: {}, ...JSON.parse(live.metadata.annotations?.[lastAppliedAnnotation] || '{}') };
  } catch {
    // The SyntaxError quotes the annotation, which can contain Secret values.
    throw new PlanError(
      `${describeObject(live)}: the annotation ${lastAppliedAnnotation} is not valid JSON. Replace it with kubectl apply set-last-applied`,
    );
  }
}
