import type { KubeObject } from '../kube/object.ts';
import { invalidAnnotationEvents } from '../machines/engine/asked.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { ROTATION_PENDING } from '../machines/engine/rotation-gate.ts';
import { readStoredStatus } from '../machines/engine/status/stored.ts';

/** What a resource cannot do though it may be Ready, such as start a server, and what is asked of it that it cannot read. */
export function getResourceWarnings(kind: KindDefinition, cr: KubeObject): string[] {
  const warningConditions = (readStoredStatus(cr)?.conditions ?? []).filter(
    ({ type, reason }) =>
      type === ROTATION_PENDING || (type.endsWith('Available') && type !== 'Available' && reason !== 'Available'),
  );
  return [...warningConditions, ...invalidAnnotationEvents(kind, cr)].map(({ message }) => message);
}

/** The same of several: what one lacks, whoever is made of it says, too, and is told once. */
export function collectUniqueWarnings(
  resources: readonly { readonly kind: KindDefinition; readonly cr: KubeObject }[],
): { readonly resource: KubeObject; readonly message: string }[] {
  const seen = new Set<string>();
  return resources.flatMap(({ kind, cr }) =>
    getResourceWarnings(kind, cr).flatMap((message) => {
      const key = `${cr.metadata.namespace ?? ''}/${message}`;
      if (seen.has(key)) return [];
      seen.add(key);
      return [{ resource: cr, message }];
    }),
  );
}
