/** The Raft election timer and the inactivity probes of OVN. */

import * as z from 'zod';

export const ovnTuningFields = {
  electionTimerSeconds: z
    .int()
    .min(1)
    .max(60)
    .optional()
    .describe(
      'Time without a heartbeat after which the members of a clustered OVN database elect a new leader. A higher value tolerates a busy leader, but delays failover. Requires Raft clustering. Defaults to 5.',
    ),
  inactivityProbeSeconds: z
    .int()
    .min(5)
    .max(600)
    .optional()
    .describe(
      'Idle time after which the OVN databases and ovn-controller probe a connection. They close the connection if the probe is not answered within the same time. Defaults to 10 with Raft clustering, and to 60 otherwise.',
    ),
};

export type OvnTuningSpec = z.output<z.ZodObject<typeof ovnTuningFields>> & { readonly enableRaftClustering: boolean };

/**
 * Returns the Raft election timer in milliseconds. It defaults to 5 s, because a busy leader loses its leadership with
 * OVN's own default of 1 s.
 */
export function electionTimerMs({ electionTimerSeconds = 5 }: OvnTuningSpec): string {
  return String(electionTimerSeconds * 1000);
}

/**
 * Returns the inactivity probe interval in milliseconds. The default is lower with Raft clustering, because the
 * interval also determines failover time: how soon a standby ovn-northd takes over, and how soon ovn-controller
 * switches from a failed database member to another one.
 */
export function inactivityProbeMs({ inactivityProbeSeconds, enableRaftClustering }: OvnTuningSpec): string {
  return String((inactivityProbeSeconds ?? (enableRaftClustering ? 10 : 60)) * 1000);
}
