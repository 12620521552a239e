/** Converts manifests to the writes that `kubectl apply` would send. */
import { isObject } from '../../kube/difference.ts';
import type { KubeObject, ObjectRef } from '../../kube/object.ts';

/** One write by a user. `apply` is a client-side apply. For `patch`, the object is a JSON merge patch. */
export interface Change {
  readonly verb: 'apply' | 'patch' | 'delete';
  readonly object: KubeObject;
  /** The object that a dry run of the write returned. If set, the simulation stores this object. */
  readonly result?: KubeObject;
}

/** Returns `Kind/name`. */
export const describeObject = ({ kind, metadata }: KubeObject): string => `${kind}/${metadata.name}`;

/** Returns the fields that an API server would reject. The simulated one does not check them. */
export function validateSecret(secret: KubeObject): string[] {
  return ['data', 'stringData'].flatMap((field) => {
    const entries = secret[field] ?? {};
    if (!isObject(entries)) return `${field}: must be a map`;
    return Object.entries(entries).flatMap(([key, value]) => {
      if (value === null) return [];
      if (typeof value !== 'string') return `${field}.${key}: must be a string. Quote the value`;
      const text = value.replaceAll(/[\r\n]/g, '');
      const isBase64 = text.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(text);
      return field === 'data' && !isBase64 ? `data.${key}: must be base64. For plain text, use stringData` : [];
    });
  });
}

/** Matches the labels and annotations that Flux, Argo CD and Helm add to a manifest when they apply it. */
const trackingKey =
  /^(\w+\.toolkit\.fluxcd\.io\/name(space)?|argocd\.argoproj\.io\/tracking-id|meta\.helm\.sh\/.*|app\.kubernetes\.io\/managed-by)$/;

/** Returns true if Flux, Argo CD or Helm has applied the object. These tools can delete it when its manifest is removed. */
export function isTracked({ metadata }: KubeObject): boolean {
  const keys = Object.keys({ ...metadata.labels, ...metadata.annotations });
  return keys.some((key) => trackingKey.test(key) && !key.endsWith('/managed-by'));
}

export const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** Returns the fields of a manifest that a user sets. An exported object also has fields that the server sets. */
export function withoutServerFields({ metadata, status: _, ...rest }: KubeObject): KubeObject {
  const { name, namespace, labels = {} } = metadata;
  const { [lastAppliedAnnotation]: __, ...annotations } = metadata.annotations ?? {};
  return { ...rest, metadata: { name, ...(namespace !== undefined && { namespace }), labels, annotations } };
}

/** Returns the object that an apply sends. It includes the tracking labels and annotations of the live object. */
export function toAppliedManifest(object: KubeObject, ref: ObjectRef, live: KubeObject | undefined): KubeObject {
  const manifest = withoutServerFields(object);
  const metadata: KubeObject['metadata'] = { ...ref };
  for (const field of ['labels', 'annotations'] as const) {
    const tracking = Object.entries(live?.metadata[field] ?? {}).filter(([key]) => trackingKey.test(key));
    if (object.metadata[field] || tracking.length > 0)
      metadata[field] = { ...Object.fromEntries(tracking), ...manifest.metadata[field] };
  }
  return { ...manifest, metadata };
}

/** Returns the merge patch that turns `before` into `after`, except for the fields that the server sets. */
export function buildPatchBetween(before: KubeObject, after: KubeObject): KubeObject {
  return withRemovals(withoutServerFields(before), withoutServerFields(after)) as KubeObject;
}

/** Returns a merge patch that sets the fields of `next`, and removes those that only `previous` has. */
export function withRemovals(previous: unknown, next: unknown): unknown {
  if (!isObject(previous) || !isObject(next)) return next;
  return Object.fromEntries(
    Object.keys({ ...previous, ...next })
      // As in kubectl, an explicit null removes a field only the first time.
      .filter((key) => previous[key] !== null || next[key] !== null)
      .map((key) => [key, withRemovals(previous[key], next[key]) ?? null]),
  );
}
