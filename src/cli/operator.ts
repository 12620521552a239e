import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { sleep, type Clock } from '../kube/ports.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import type { Advice } from '../web/advice.ts';

/** Where an operator lives that nobody has put elsewhere. Its Deployment and its Lease are called the same. */
export const home = 'openstack-operator';

/** What is known of the operator that looks after a resource. */
export type Pulse =
  | { readonly is: 'there'; readonly at: string }
  /** It leads no more; `since` is when it spoke last. */
  | { readonly is: 'silent'; readonly since?: string }
  /** None has ever led there. */
  | { readonly is: 'absent' }
  /** Who asks may not read its Lease. */
  | { readonly is: 'unread' };

interface Lease extends KubeObject {
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly renewTime?: string;
    readonly leaseDurationSeconds?: number;
  };
}

/** The namespace of the operator that looks after a resource: it writes that on each. */
export function homeOf({ metadata }: KubeObject): string {
  return metadata.annotations?.[Annotation.operator] ?? home;
}

/**
 * Whether an operator leads, by the Lease that it renews every two seconds. The clock of this machine may be wrong: before
 * somebody is said to be silent, he is listened to.
 */
export async function pulseOf(client: KubeClient, clock: Clock, namespace: string): Promise<Pulse> {
  const read = () => client.get<Lease>(Builtin.Lease, { namespace, name: home });
  try {
    const first = await read();
    if (isFresh(first, clock.now())) return { is: 'there', at: first.spec?.renewTime ?? '' };
    for (let tries = 0; tries < 4; tries++) {
      await sleep(clock, 1000);
      const { spec } = await read();
      if (!!spec?.holderIdentity && spec.renewTime !== first.spec?.renewTime)
        return { is: 'there', at: new Date(clock.now()).toISOString() };
    }
    const since = first.spec?.renewTime;
    return since === undefined ? { is: 'silent' } : { is: 'silent', since };
  } catch (error) {
    if (isApiError(error, 'NotFound')) return { is: 'absent' };
    if (isApiError(error, 'Forbidden')) return { is: 'unread' };
    throw error;
  }
}

function isFresh({ spec = {} }: Lease, now: number): boolean {
  const { holderIdentity, renewTime = '', leaseDurationSeconds = 15 } = spec;
  const age = now - Date.parse(renewTime);
  return !!holderIdentity && age > -2000 && age < leaseDurationSeconds * 1000;
}

/** Why no operator speaks, and what to do, as far as its Deployment tells. */
export async function remedyOf(client: KubeClient, namespace: string): Promise<Advice> {
  const logs = `kubectl -n ${namespace} logs deployment/${home} --tail=50`;
  const lead = {
    description: 'The operator Pods are running, but none is the leader. Check their logs.',
    commands: [logs],
  };
  return (await lackOf(client, namespace)) ?? lead;
}

/** What its Deployment lacks to answer; undefined where its Pods are ready. */
export async function lackOf(client: KubeClient, namespace: string): Promise<Advice | undefined> {
  const look = [`kubectl -n ${namespace} get deployment,pods`, `kubectl -n ${namespace} describe pods`];
  try {
    const { spec, status } = await client.get<Workload>(Builtin.Deployment, { namespace, name: home });
    if (spec?.replicas === 0) {
      const start = `kubectl -n ${namespace} scale deployment/${home} --replicas=2`;
      return { description: 'The operator is scaled to zero. Scale it up.', commands: [start] };
    }
    const isUp = (status?.readyReplicas ?? 0) > 0;
    return isUp ? undefined : { description: 'No operator Pod is ready. Inspect the Pods.', commands: look };
  } catch (error) {
    if (isApiError(error, 'NotFound')) {
      const description = `Deployment/${home} does not exist in namespace ${namespace}. Install the operator.`;
      return { description, commands: ['kubectl apply -k config/'] };
    }
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

interface Workload extends KubeObject {
  readonly spec?: { readonly replicas?: number };
  readonly status?: { readonly readyReplicas?: number };
}
