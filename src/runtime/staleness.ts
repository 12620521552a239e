import type { KubeObject } from '../kube/object.ts';
import type { LeaderInfo } from './leader-info.ts';

/** What a reader knows about the leader. It is undefined if no operator process renews the Lease. */
export type Leader = Pick<LeaderInfo, 'firstPass'> | undefined;

/**
 * Decides whether the stored status of a custom resource is current. Returns undefined if it is, and otherwise one
 * sentence that says why not. A leader that reports no first pass, such as version 0.3.0, is trusted.
 */
export function explainStaleness(leader: Leader, { metadata: { uid = '' } }: KubeObject): string | undefined {
  if (leader === undefined) return 'No operator replica is known to be the leader, so the status may be out of date.';
  const { firstPass } = leader;
  if (firstPass === undefined) return undefined;
  if (firstPass.finishedAt === undefined)
    return 'The operator has just started and has not reconciled every resource yet, so the status may be out of date.';
  return firstPass.pending?.includes(uid)
    ? 'The operator has not been able to reconcile some resources since it started, so their status may be out of date.'
    : undefined;
}
