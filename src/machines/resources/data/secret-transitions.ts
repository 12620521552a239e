/** The later steps of a rotation, which the operator takes when the Pods are ready for them (ADR 19). */

import { Builtin } from '../../../kube/object.ts';
import type { Action, ManagedResource } from '../../engine/managed-resource.ts';
import type { CachedSecret, RenderContext } from '../../engine/render-context.ts';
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

/** Runs the action from `findNext` while a generated Secret is ready and needs no other action. */
export function withTransitions<Spec>(
  secret: ManagedResource<Spec>,
  findNext: (scope: RenderContext<Spec>, live: CachedSecret) => Action | undefined,
): ManagedResource<Spec> {
  return {
    ...secret,
    observe: (scope) => {
      const observation = secret.observe(scope);
      const live = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name: secret.name(scope) });
      if (live === undefined || observation.health !== 'ready') return observation;
      const action = observation.action ?? findNext(scope, live);
      return action === undefined ? observation : { ...observation, action: withIncreasingTime(action) };
    },
  };
}

/**
 * Ensures that the timestamp of a rotation is later than that of the previous rotation, even if the clock has gone
 * back. The operator would mistake an earlier timestamp for a Secret that was restored from a backup.
 */
function withIncreasingTime(action: Action): Action {
  if (action.verb !== 'rotate') return action;
  const earliest = Date.parse(action.previous ?? '') + 1;
  return earliest > Date.parse(action.at) ? { ...action, at: new Date(earliest).toISOString() } : action;
}
