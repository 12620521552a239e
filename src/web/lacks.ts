import type { KubeObject } from '../kube/object.ts';
import { misread } from '../machines/engine/asked.ts';
import type { Kind } from '../machines/engine/kind.ts';
import { ROTATION_PENDING } from '../machines/engine/rotation-gate.ts';
import { storedStatus } from '../machines/engine/status/stored.ts';

/** What a resource cannot do though it may be Ready, such as start a server, and what is asked of it that it cannot read. */
export function lacksOf(kind: Kind, cr: KubeObject): string[] {
  const unable = (storedStatus(cr)?.conditions ?? []).filter(
    ({ type, reason }) =>
      type === ROTATION_PENDING || (type.endsWith('Available') && type !== 'Available' && reason !== 'Available'),
  );
  return [...unable, ...misread(kind, cr)].map(({ message }) => message);
}

/** The same of several: what one lacks, whoever is made of it says, too, and is told once. */
export function lacksAmong(
  resources: readonly { readonly kind: Kind; readonly cr: KubeObject }[],
): { readonly of: KubeObject; readonly message: string }[] {
  const told = new Set<string>();
  return resources.flatMap(({ kind, cr }) =>
    lacksOf(kind, cr).flatMap((message) => {
      const said = `${cr.metadata.namespace ?? ''}/${message}`;
      if (told.has(said)) return [];
      told.add(said);
      return [{ of: cr, message }];
    }),
  );
}
