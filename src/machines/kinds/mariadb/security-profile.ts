/** Stores the security profile with the retained data, so that it outlives the custom resources (ADR 67). */

import { Builtin } from '../../../kube/object.ts';
import { readCheckpoint } from '../../engine/checkpoint.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { isHardened, type SecurityProfile, type SecurityProfileSpec } from '../../resources/security-profile.ts';

/** Makes a resource also record `spec.securityProfile` in the checkpoint. */
export function recordSecurityProfile<Spec extends SecurityProfileSpec>(
  resource: ManagedResource<Spec>,
): ManagedResource<Spec> {
  return {
    ...resource,
    observe: (scope) => {
      const observation = resource.observe(scope);
      const patch = observation.checkpointPatch;
      const jobOutputs = { ...patch?.jobOutputs, securityProfile: scope.cr.spec.securityProfile };
      return { ...observation, checkpointPatch: { ...patch, jobOutputs } };
    },
  };
}

/** Returns the profile of the MariaDB `name` or of its retained data, or undefined if neither exists. */
export function findDatabaseSecurityProfile(scope: RenderContext<unknown>, name: string): SecurityProfile | undefined {
  const live = scope.getCustomResource('MariaDB', name);
  if (live !== undefined) return isHardened(live.spec) ? 'Hardened' : 'Legacy';
  const secret = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: `${name}-root-password` });
  // The signature is not checked, because the profile must also survive the loss of the operator's signing key.
  const record = secret?.metadata.annotations?.[scope.operator.annotations.record];
  if (record === undefined) return undefined;
  return isHardened(readCheckpoint(record, undefined).jobOutputs) ? 'Hardened' : 'Legacy';
}
