/** The stored state of the recovery, and the requests of `kubectl openstack evacuate`. The plugin reads both too. */

import * as z from 'zod';
import type { Builtin, ResourceType } from '../../../kube/object.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { evacuationRequestPattern } from '../operator.ts';
import { HostReport } from './recovery-report.ts';

export type Node = typeof Builtin.Node extends ResourceType<infer T> ? T : never;

export const recoveryJobId = 'instance-recovery';
export const outOfServiceTaint = 'node.kubernetes.io/out-of-service';

/** The instances to evacuate: those on shared storage, all that Nova can rebuild, or also the paused ones. */
const EvacuationScope = z.enum(['shared', 'all', 'paused']);
export type EvacuationScope = z.output<typeof EvacuationScope>;

const HostRecord = z.object({
  host: z.string(),
  /** The outage that the confirmation and the report belong to. See `getOutage`. */
  outage: z.string(),
  /** The addresses that a Job may have added to the blocklist of Ceph. */
  addresses: z.array(z.string()),
  /** The ID of the last request. */
  request: z.string().optional(),
  /** True if a request has confirmed that the node is powered off, and Nova has not contradicted it. */
  isConfirmed: z.boolean().optional(),
  /** The scope of a request that has not run yet. A local disk is given up only for that one run. */
  scope: EvacuationScope.optional(),
  /** The number of finished runs since the outage, the request or the return of the node. */
  runs: z.int(),
  report: HostReport.optional(),
  /** When the next run is due, in milliseconds since the epoch. */
  retryAt: z.number().optional(),
  /** The UID of the nova-compute Pod with which the node has returned. It may have missed an evacuation. */
  stalePod: z.string().optional(),
});
export type HostRecord = z.output<typeof HostRecord>;

/** The hosts that are out of service, oldest first. A record ends when the host has been released. */
export const recordsEntry = defineEntry('recovery', 'data', z.array(HostRecord));

/**
 * Identifies the current outage of a node by its start. Returns `deleted` if there is no Node, and undefined if it is
 * Ready. A request names the outage, so that it cannot confirm a later one.
 */
export function getOutage(node: Node | undefined): string | undefined {
  if (node === undefined) return 'deleted';
  const ready = node.status?.conditions?.find(({ type }) => type === 'Ready');
  return ready?.status === 'True' ? undefined : (ready?.lastTransitionTime ?? node.metadata.creationTimestamp);
}

export interface EvacuationRequest {
  readonly host: string;
  readonly outage: string;
  readonly scope: EvacuationScope;
  readonly id: string;
}

export const formatRequest = ({ host, outage, scope, id }: EvacuationRequest): string =>
  [host, outage, scope, id].join();

export function parseRequest(value = ''): EvacuationRequest | undefined {
  const [, host, outage = '', scope, id = ''] = evacuationRequestPattern.exec(value) ?? [];
  return host === undefined ? undefined : { host, outage, scope: EvacuationScope.parse(scope), id };
}
