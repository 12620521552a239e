/** The Raft election timer and the inactivity probes of OVN. */

import * as z from 'zod';
import { durationField } from '../../../resources/field-validation.ts';
import { durationToSeconds } from '../../../../kube/time.ts';

export const ovnTuningFields = {
  electionTimer: durationField(
    { min: '1s', max: '60s' },
    'Time without a heartbeat after which the members of a clustered OVN database elect a new leader. A higher value tolerates a busy leader, but delays failover. Requires Raft clustering. Defaults to 5s.',
  ).optional(),
  inactivityProbe: durationField(
    { min: '5s', max: '10m' },
    'Idle time after which the OVN databases and ovn-controller probe a connection. They close the connection if the probe is not answered within the same time. Defaults to 10s with Raft clustering, and to 60s otherwise.',
  ).optional(),
};

export type OvnTuningSpec = z.output<z.ZodObject<typeof ovnTuningFields>> & { readonly enableRaftClustering: boolean };

/**
 * Returns the Raft election timer in milliseconds. It defaults to 5 s, because a busy leader loses its leadership with
 * OVN's own default of 1 s.
 */
export function electionTimerMs({ electionTimer = '5s' }: OvnTuningSpec): string {
  return String(durationToSeconds(electionTimer) * 1000);
}

/**
 * Returns the inactivity probe interval in milliseconds. The default is lower with Raft clustering, because the
 * interval also determines failover time: how soon a standby ovn-northd takes over, and how soon ovn-controller
 * switches from a failed database member to another one.
 */
export function inactivityProbeMs({ inactivityProbe, enableRaftClustering }: OvnTuningSpec): string {
  return String(durationToSeconds(inactivityProbe ?? (enableRaftClustering ? '10s' : '60s')) * 1000);
}
