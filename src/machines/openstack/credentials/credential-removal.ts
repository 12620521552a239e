import { Builtin } from '../../../kube/object.ts';
import type { Observation } from '../../engine/managed-resource.ts';
import { serializeJobInputs, invalidateJobRun, type JobInputs } from '../../engine/checkpoint.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { hasOwnedSecret } from '../service/cleanup.ts';
import { buildDeleteAction } from '../../resources/delete-action.ts';

/*
 * Removal of a credential that the spec no longer requests:
 *
 *     Pods are replaced ──► Job -revoke deletes all credentials of the service ──► the Secret is deleted
 */

/** Whether a credential may still exist in Keystone or RabbitMQ. */
export function mayCredentialExist<Spec>(scope: RenderContext<Spec>, id: string): boolean {
  return scope.checkpoint.jobs[`${id}-grant`] !== undefined || hasOwnedSecret(scope, id);
}

/**
 * Returns the inputs of the Job that removes a disabled credential. They include `metadata.generation`, so the Job runs
 * again each time the credential is disabled.
 */
export function credentialRemovalInputs<Spec>({ cr: { metadata } }: RenderContext<Spec>): JobInputs {
  return { removal: `${metadata.uid}/${metadata.generation}` };
}

/**
 * Deletes a disabled credential's Secret once the removal Job has completed. Returns the delete action or an update to
 * the checkpoint (the record of completed Jobs).
 */
export function observeRemovedCredentialSecret<Spec>(
  scope: RenderContext<Spec>,
  id: string,
): Pick<Observation, 'action' | 'checkpointPatch'> {
  const { jobs, digests } = scope.checkpoint;
  const grantJobId = `${id}-grant`;
  if (serializeJobInputs(jobs[`${id}-revoke`] ?? {}) !== serializeJobInputs(credentialRemovalInputs(scope))) {
    // Invalidate the last run of the grant Job while the removal is pending. The removal may already have taken effect,
    // so the grant Job must run again if the credential is re-enabled.
    return { checkpointPatch: { jobs: { [grantJobId]: jobs[grantJobId] && invalidateJobRun(jobs[grantJobId]) } } };
  }
  const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: managedResourceName(scope, id) });
  if (live !== undefined && live.metadata.deletionTimestamp === undefined && hasOwnedSecret(scope, id))
    return {
      action: buildDeleteAction(
        Builtin.Secret,
        live,
        'Background',
        'deleting the Secret because the credential that it stores has been revoked',
      ),
    };
  const ownDigests = Object.keys(digests).filter((path) => path.startsWith(`${id}/`));
  return {
    checkpointPatch: {
      jobs: { [grantJobId]: undefined },
      digests: Object.fromEntries(ownDigests.map((path) => [path, undefined])),
    },
  };
}
