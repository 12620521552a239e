import { Annotation } from '../../engine/annotations.ts';
import type { Told } from '../../engine/kind.ts';
import type { Scope } from '../../engine/scope.ts';

/** When the databases were last copied, by what whoever copied them has noted on the resource; the operator copies nothing. */
export function backedUp<Spec>({ cr }: Scope<Spec>): Told {
  const at = Date.parse(cr.metadata.annotations?.[Annotation.backedUpAt] ?? '');
  if (Number.isNaN(at)) {
    const message = 'no copy of its databases is known of: kubectl openstack backup > cloud.sql makes one';
    return { type: 'BackedUp', status: 'Unknown', reason: 'NoCopyKnown', message };
  }
  const message = `the last copy of its databases that is known of was made at ${new Date(at).toISOString().slice(0, 16)}Z`;
  return { type: 'BackedUp', status: 'True', reason: 'CopyKnown', message };
}
