import { Builtin } from '../../../kube/object.ts';
import type { Finding } from '../../engine/child.ts';
import { keyText, overtake, type Key } from '../../engine/ledger.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { hasOwnSecret } from '../data/clean-up.ts';
import { deletionOf } from '../deletion-of.ts';

/*
 * Removal of a credential that the spec no longer requests:
 *
 *     Pods are replaced ──► Job -revoke deletes all credentials of the service ──► the Secret is deleted
 */

/** Whether a credential may still exist in Keystone or RabbitMQ. */
export function mayBeGranted<Spec>(scope: Scope<Spec>, id: string): boolean {
  return scope.record.jobs[`${id}-grant`] !== undefined || hasOwnSecret(scope, id);
}

/** Inputs of the removal Job. With the generation, an earlier removal does not count for a credential that was granted again. */
export function removalKey<Spec>({ cr: { metadata } }: Scope<Spec>): Key {
  return { removal: `${metadata.uid}/${metadata.generation}` };
}

/** Returns the next action or checkpoint change for the Secret of a credential that is being removed. */
export function observeRemovedSecret<Spec>(scope: Scope<Spec>, id: string): Pick<Finding, 'due' | 'learned'> {
  const { jobs, digests } = scope.record;
  const grant = `${id}-grant`;
  if (keyText(jobs[`${id}-revoke`] ?? {}) !== keyText(removalKey(scope))) {
    // If the credential is requested again, the removal may already have run, so the grant Job must run again.
    return { learned: { jobs: { [grant]: jobs[grant] && overtake(jobs[grant]) } } };
  }
  const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: childName(scope, id) });
  if (live !== undefined && live.metadata.deletionTimestamp === undefined && hasOwnSecret(scope, id))
    return {
      due: deletionOf(
        Builtin.Secret,
        live,
        'Background',
        'deleting the Secret because the credential that it stores has been revoked',
      ),
    };
  const ownDigests = Object.keys(digests).filter((path) => path.startsWith(`${id}/`));
  return {
    learned: { jobs: { [grant]: undefined }, digests: Object.fromEntries(ownDigests.map((path) => [path, undefined])) },
  };
}
