import type { KubeObject } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';

/** `Kind/namespace/name`. */
export function reconcileKey(kind: string, cr: KubeObject): string {
  return `${kind}/${cr.metadata.namespace ?? ''}/${cr.metadata.name}`;
}

/** The key of the resource that an object with our labels belongs to. */
export function ownerReconcileKey(kinds: readonly KindDefinition[], object: KubeObject): string | undefined {
  const label = object.metadata.labels?.[Label.name];
  const name = object.metadata.labels?.[Label.instance];
  const kind = kinds.find((candidate) => candidate.declaration.kind.toLowerCase() === label);
  return kind === undefined || name === undefined
    ? undefined
    : `${kind.declaration.kind}/${object.metadata.namespace ?? ''}/${name}`;
}

/** Of `Kind/namespace/name`. */
export function parseReconcileKey(key: string): { namespace: string; name: string } {
  const [, namespace = '', name = ''] = key.split('/');
  return { namespace, name };
}
