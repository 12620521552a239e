import type { KubeObject } from '../../kube/object.ts';

export type ResourceIdentity = Readonly<Record<'kind' | 'namespace' | 'name', string>>;

/**
 * Returns `Kind/namespace/name`, which identifies a resource in the event stream, in links and in pagination cursors.
 */
export function formatResourceKey({ kind, namespace, name }: ResourceIdentity): string {
  return `${kind}/${namespace}/${name}`;
}

export function parseResourceKey(key: string): ResourceIdentity {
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
