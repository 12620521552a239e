import { isApiError } from '../../kube/errors.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { Cause } from '../../machines/engine/status/stored.ts';
import type { ReconcileContext } from './context.ts';
import type { Outcome } from './run.ts';

/** A spec that today's rules refuse, though it was admitted once: said in the status, and nothing is touched. */
export async function refuse(
  context: ReconcileContext,
  kind: Kind,
  cr: KubeObject,
  message: string,
  signal: AbortSignal,
): Promise<Outcome> {
  const before = (cr['status'] ?? {}) as Record<string, unknown>;
  const { generation = 0 } = cr.metadata;
  const at = new Date(context.clock.now()).toISOString();
  const lastTransitionTime = at.replace(/\.\d+Z$/, 'Z');
  const condition = (type: string, status: string) => ({
    type,
    status,
    reason: 'InvalidSpec',
    message,
    observedGeneration: generation,
    lastTransitionTime,
  });
  const known = (before['conditions'] ?? []) as { type: string; reason: string }[];
  if (before['observedGeneration'] === generation && known.some(({ reason }) => reason === 'InvalidSpec'))
    return { result: 'settled' };
  const others = known.filter(({ type }) => !['Ready', 'Stalled', 'Reconciling'].includes(type));
  const status = {
    ...before,
    observedGeneration: generation,
    conditions: [condition('Ready', 'False'), condition('Stalled', 'True'), ...others],
    ...(before['state'] === 'Ready' ? { state: 'Degraded', machine: degraded(before['machine'], at) } : {}),
    waitingFor: message,
    cause: {
      kind: cr.kind,
      name: cr.metadata.name,
      reason: 'InvalidSpec',
      since: lastTransitionTime,
      needs: 'UserAction',
    } satisfies Cause,
  };
  try {
    const written = await context.hands.client.replace(kind.type, { ...cr, status }, { subresource: 'status', signal });
    context.hands.remember(kind.type, written);
    return { result: 'settled' };
  } catch (error) {
    return isApiError(error, 'Conflict', 'NotFound')
      ? { result: 'again' }
      : { result: 'failed', error, terminal: false };
  }
}

function degraded(machine: unknown, since: string): object {
  return { ...(machine as object), state: 'Degraded', since };
}
