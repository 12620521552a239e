import type { ManagedResource, ResourceObservation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';

/**
 * Adapts a `userSecret` whose last valid value the operator copies. While the copy exists, a missing or invalid Secret
 * is reported, but no other work waits for it. Without a copy, the operator does not accept the spec (ADR 9).
 */
export function copiedUserSecret<Spec>(
  secret: ManagedResource<Spec>,
  hasCopy: (scope: RenderContext<Spec>) => boolean,
): ManagedResource<Spec> {
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    // The accepted revision does not watch the Secrets that only the newest spec names.
    const observation = { ...secret.observe(scope), watches: secret.watches?.(scope) ?? [] };
    if (observation.completed) return observation;
    if (!hasCopy(scope)) return { ...observation, stalled: observation.reason !== 'SecretUnreadable' };
    const message = `${observation.message}. Until then, the Pods keep the previous value`;
    return { ...observation, message, completed: true, isTolerated: true };
  };
  return { ...secret, observe, checksSpec: true };
}
