import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { findDrainingPod, findUnfinishedRollout } from '../workloads/outdated.ts';
import { rotateAction } from './secret.ts';

/**
 * Removes the previous password from a Secret when the `clients` no longer use it (ADR 19). A resource without a
 * `previousPasswordKey` is returned unchanged.
 */
export function withPreviousPasswordRemoval<Spec>(
  secret: ManagedResource<Spec>,
  clients: readonly ManagedResource<Spec>[],
): ManagedResource<Spec> {
  const key = secret.previousPasswordKey;
  if (key === undefined) return secret;
  return {
    ...secret,
    observe: (scope) => {
      const observation = secret.observe(scope);
      const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: secret.name(scope) });
      if (live?.digests[key] === undefined || observation.health !== 'ready') return observation;
      if (findUnfinishedRollout(scope, clients) !== undefined) return observation;
      const pod = findDrainingPod(scope, clients);
      if (pod !== undefined) {
        const message = `The previous password in Secret/${live.metadata.name} stays valid until Pod/${pod.name} has terminated`;
        return { ...observation, health: 'progressing', reason: 'Waiting', message };
      }
      // This action replaces that of a further rotation request, which waits for the end of the current rotation.
      const why = 'removing the previous password, because all reachable Pods have the new one';
      return { ...observation, action: rotateAction(scope, live, { [key]: { generate: 'none' } }, why) };
    },
  };
}
