import type { KubeObject } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';

/** Returns the work queue key of a custom resource: `Kind/namespace/name`. */
export function reconcileKey(kind: string, cr: KubeObject): string {
  return `${kind}/${cr.metadata.namespace ?? ''}/${cr.metadata.name}`;
}

/**
 * Returns the work queue key of an object's owner, based on the object's labels. Returns undefined if the labels match
 * no kind.
 */
export function ownerReconcileKey(kinds: readonly KindDefinition[], object: KubeObject): string | undefined {
  const label = object.metadata.labels?.[Label.name];
  const name = object.metadata.labels?.[Label.instance];
  const kind = kinds.find((candidate) => candidate.declaration.kind.toLowerCase() === label);
  return kind === undefined || name === undefined
    ? undefined
    : `${kind.declaration.kind}/${object.metadata.namespace ?? ''}/${name}`;
}

/** Extracts the namespace and name from a `Kind/namespace/name` key. */
export function parseReconcileKey(key: string): { namespace: string; name: string } {
  const [, namespace = '', name = ''] = key.split('/');
  return { namespace, name };
}
