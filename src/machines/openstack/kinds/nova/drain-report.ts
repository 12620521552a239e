/** The progress of node drains, as the maintenance Job reports it. */

import * as z from 'zod';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import { defineResult } from '../../../resources/pods/result.ts';
import { hostNameField } from './host-list.ts';

/** The state of one draining compute host. */
const HostDrainReport = z.object({
  host: hostNameField,
  /** The number of instances that are still on the host. */
  remaining: z.number(),
  /** The highest number of instances on the host since the drain started. */
  total: z.number(),
  /** Some of the instances that cannot move. `cause` is a key of `explanations`, or a Nova status in lowercase. */
  blocked: z.array(z.object({ instance: z.guid(), cause: z.string().regex(/^[a-z_]{1,20}$/) })),
});
export type HostDrainReport = z.output<typeof HostDrainReport>;

/** The Job drains all hosts, but reports at most this many in one run. It equals `MAX_REPORTED_HOSTS` of the script. */
export const maxReportedHosts = 10;

/** The latest reports of the draining hosts whose guards are not released yet. */
export const drainReportsEntry = defineEntry('drain-reports', 'resource', z.array(HostDrainReport));

export const drainResult = defineResult({ hosts: z.array(HostDrainReport) });

const explanations: Readonly<Record<string, string>> = {
  failed: 'its last migration failed, for example because no other compute node has capacity',
  no_target: 'no other compute service is enabled and up',
  rejected: 'Nova rejected the request to migrate it',
  unconfirmed: 'its node has not confirmed it since a restore. Run kubectl openstack audit',
  down: 'the compute service of the node is down',
};

/** Returns one clause for each instance that cannot move. The clause names the instance, its node and the cause. */
export function describeBlockedInstances(reports: readonly HostDrainReport[]): string[] {
  return reports.flatMap(({ host, blocked }) =>
    blocked.map(({ instance, cause }) => {
      const explanation = explanations[cause] ?? `its status is ${cause.toUpperCase()}`;
      return `Instance ${instance} cannot leave Node/${host}, because ${explanation}`;
    }),
  );
}
