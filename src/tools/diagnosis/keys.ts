import type { KubeObject } from '../../kube/object.ts';

/**
 * Returns `Kind/namespace/name`, which identifies a resource in the event stream, in links and in pagination cursors.
 */
export function formatResourceKey({
  kind,
  namespace,
  name,
}: {
  kind: string;
  namespace: string;
  name: string;
}): string {
  return `${kind}/${namespace}/${name}`;
}

export function parseResourceKey(key: string): { kind: string; namespace: string; name: string } {
  const [kind = '', namespace = '', name = ''] = key.split('/');
  return { kind, namespace, name };
}

/**
 * Returns the kind, namespace and name of a Kubernetes object as one flat record. Resource keys and page links are
 * built from this record.
 */
export function getResourceIdentity({ kind, metadata: { namespace = '', name } }: KubeObject) {
  return { kind, namespace, name };
}
