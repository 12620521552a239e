import type { StepFact } from '../machine/facts.ts';
import type { Peer } from '../scope.ts';

/** Whether a resource does its work for those who use it, whatever of it is being changed or missing. */
export interface Serving {
  readonly is: boolean;
  readonly reason: string;
  readonly message: string;
  readonly by?: { readonly kind: string; readonly name: string };
  /** Since when it does, or does not, by the objects' own times; unknown where several Pods share the work. */
  readonly since?: number;
  readonly brokeOffAt?: number;
}

interface PeerStatus {
  readonly state?: string;
  readonly conditions?: readonly {
    readonly type: string;
    readonly status: string;
    readonly message?: string;
    readonly observedGeneration?: number;
    readonly lastTransitionTime?: string;
  }[];
  readonly waitingFor?: string;
  readonly cause?: { readonly reason?: string };
}

/** Why another resource is not Ready at its current generation, as a fact. */
export function peerTrouble(peer: Peer): StepFact | undefined {
  const by = { kind: peer.kind, name: peer.name };
  const at = `${peer.kind}/${peer.name}`;
  const no = (message: string, since?: number): StepFact => ({
    is: 'blocked',
    healthy: false,
    reason: 'DependencyNotReady',
    message,
    by,
    ...(since === undefined || Number.isNaN(since) ? {} : { since }),
  });
  if (peer.object === undefined) return no(`${at} does not exist`);
  const status = statusOf(peer);
  if (peer.object.metadata.deletionTimestamp !== undefined)
    return no(`${at} is being deleted${status.waitingFor === undefined ? '' : `: ${status.waitingFor}`}`);
  const ready = status.conditions?.find(({ type }) => type === 'Ready');
  const generation = peer.object.metadata.generation ?? 0;
  if (ready === undefined) return no(`${at} has not been reconciled yet`);
  if ((ready.observedGeneration ?? 0) < generation) return no(`${at} is being updated`);
  if (ready.status === 'True') return undefined;
  const since = Date.parse(ready.lastTransitionTime ?? '');
  // Its own status tells more, in words that change: all who use it would write theirs anew each time.
  if (status.state === 'Degraded')
    return no(`${at} is ${status.cause?.reason === 'RollingOut' ? 'being updated' : 'Degraded'}`, since);
  return no(`${at} is not Ready: ${ready.message ?? 'no reason given'}`, since);
}

/** Why another resource does not do its work; one that says nothing of it does so while it is Ready. */
export function availabilityOf(peer: Peer): Omit<Serving, 'is'> | undefined {
  const by = { kind: peer.kind, name: peer.name };
  const at = `${peer.kind}/${peer.name}`;
  const { conditions = [] } = statusOf(peer);
  const said = conditions.find(({ type }) => type === 'Available') ?? conditions.find(({ type }) => type === 'Ready');
  if (said?.status === 'True') return undefined;
  const since = Date.parse(said?.lastTransitionTime ?? '');
  const message = peer.object === undefined ? `${at} does not exist` : `${at} is not Available`;
  return { reason: 'DependencyNotAvailable', message, by, ...(Number.isNaN(since) ? {} : { since }) };
}

function statusOf({ object }: Peer): PeerStatus {
  return (object?.['status'] ?? {}) as PeerStatus;
}
