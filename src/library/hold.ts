/** The public way to declare a gate. */
import { withGates } from '../machines/engine/gate.ts';
import type { Action, ManagedResource } from '../machines/engine/managed-resource.ts';
import type { Observation } from '../machines/engine/observation.ts';
import type { RenderContext } from '../machines/engine/render-context.ts';

/** Returns the status to report while a pending action must wait, or undefined if it may run. It must be pure. */
export type Hold<Spec> = (pending: {
  readonly scope: RenderContext<Spec>;
  readonly managed: Pick<ManagedResource<unknown>, 'id' | 'type'>;
  readonly action: Pick<Action, 'verb'>;
}) => Pick<Observation, 'reason' | 'message' | 'stalled' | 'requeueAt'> | undefined;

/**
 * Adds a gate that delays the actions of a managed resource while `hold` returns a status. While an action waits, its
 * step is incomplete, and the custom resource is not Ready. `why` and the web UI show `name`.
 */
export function withHold<Spec>(
  resource: ManagedResource<Spec>,
  hold: Hold<Spec>,
  name = 'hold',
): ManagedResource<Spec> {
  return withGates(resource, {
    name,
    until: (pending) => {
      const wait = hold(pending);
      return wait && { health: 'progressing', impact: { completed: false }, ...wait };
    },
  });
}
