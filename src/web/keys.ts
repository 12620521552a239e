import type { KubeObject } from '../kube/object.ts';

/** `Kind/namespace/name`: names a resource in the stream, in links and as a place in a list. */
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

/** What names a resource, in the form that keys and links are made of. */
export function getResourceIdentity({ kind, metadata: { namespace = '', name } }: KubeObject) {
  return { kind, namespace, name };
}
