/** Derives the phase of each failed compute host from its Node, its Pods and its record. */

import * as z from 'zod';
import { Builtin, ofType } from '../../../../../kube/object.ts';
import { cachedPerContext, hasPassed, type CachedPod, type RenderContext } from '../../../../engine/render-context.ts';
import { getLiveJob, readJobInputs } from '../../../../resources/jobs/live-job.ts';
import { hasPodFinished, isServing, listComponentPods } from '../../../../resources/pods/pods.ts';
import { Annotation } from '../../../operator.ts';
import { computeNodeId } from '../compute-hosts.ts';
import { allNodes } from '../drain-tools.ts';
import { listRegisteredHosts } from '../host-jobs.ts';
import { splitHostList } from '../host-list.ts';
import {
  getOutage,
  outOfServiceTaint,
  parseRequest,
  recordsEntry,
  recoveryJobId,
  type HostRecord,
  type Node,
} from '../../../nodes/recovery-records.ts';
import { needs } from '../../../nodes/recovery-report.ts';

type Scope = RenderContext<unknown>;

/**
 * - `evacuating`, `releasing`: the Job has a task for the host.
 * - `unconfirmed`, `blocked`: instances are left, and wait for a person or for the next run.
 * - `recovered`: the operator waits for the node.
 * - `cleaning`, `returned`: the node is back, and waits for the restart of nova-compute or the removal of the taint.
 * - `removed`: the Node is deleted. Only its return ends the lockout.
 */
export type Phase =
  'evacuating' | 'unconfirmed' | 'blocked' | 'recovered' | 'cleaning' | 'returned' | 'releasing' | 'removed';

export interface FailedHost extends HostRecord {
  readonly phase: Phase;
}

/** Bounds the checkpoint and the result of the Job (ADR 20). */
export const maxRecords = 32;
/** Outages that start within this time count as one failure. */
const simultaneousMs = 600_000;

const hasTaint = (node: Node | undefined): boolean =>
  node?.spec?.taints?.some(({ key }) => key === outOfServiceTaint) === true;

/** A kubelet that reports a problem sets the status False instead. */
const isUnreachable = (node: Node | undefined): boolean =>
  node?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'Unknown') === true;

/** Returns the Nodes by name, or undefined if the operator has not listed them. */
const readNodes = cachedPerContext((scope: Scope) => {
  const nodes = scope.lookup.query(allNodes);
  return nodes && new Map(nodes.map((node) => [node.metadata.name, ofType(Builtin.Node, node)]));
});

export const listUnreachableHosts = cachedPerContext((scope: Scope) =>
  listRegisteredHosts(scope).filter((host) => isUnreachable(readNodes(scope)?.get(host))),
);

/** A host of the fake driver has the name of its Pod. */
export function findComputePod(scope: Scope, host: string): CachedPod | undefined {
  return (
    listComponentPods(scope, computeNodeId).find(({ nodeName }) => nodeName === host) ??
    listComponentPods(scope, 'compute').find(({ metadata }) => metadata.name === host)
  );
}

/** Returns the addresses from which a host connects to Ceph. It omits those of other hosts. */
function listAddresses(scope: Scope, host: string): string[] {
  const pods = listComponentPods(scope, computeNodeId);
  const [own, others] = [true, false].map((isOwn) =>
    pods.flatMap(({ nodeName, status }) => ((nodeName === host) === isOwn && status?.hostIP) || []),
  );
  const annotated = (readNodes(scope)?.get(host)?.metadata.annotations?.[Annotation.storageAddresses] ?? '')
    .split(',', 4)
    .map((text) => text.trim())
    .flatMap((text) => z.ipv4().safeParse(text).data ?? URL.parse(`http://[${text}]`)?.hostname.slice(1, -1) ?? []);
  return [...(own ?? []), ...annotated].filter((address) => !others?.includes(address));
}

/** Many failures at once suggest a fault of the network or of the fencing, which evacuations would make worse. */
function isMassFailure(scope: Scope, outage: string): boolean {
  const simultaneous = listUnreachableHosts(scope).filter(
    (host) => Math.abs(Date.parse(getOutage(readNodes(scope)?.get(host)) ?? '') - Date.parse(outage)) <= simultaneousMs,
  );
  return simultaneous.length > Math.max(1, Math.min(5, listRegisteredHosts(scope).length / 3));
}

function mayBeEvacuating(scope: Scope, host: string): boolean {
  const inputs = readJobInputs(scope, getLiveJob(scope, recoveryJobId));
  const hasTask = inputs === undefined || splitHostList(inputs['evacuating']).includes(host);
  return hasTask && !listComponentPods(scope, recoveryJobId).every(hasPodFinished);
}

/** nova-compute destroys its evacuated guests only when it starts, so it must start after the last evacuation. */
function observeReturn(scope: Scope, { scope: _, ...record }: HostRecord, node: Node | undefined): FailedHost {
  const pod = findComputePod(scope, record.host);
  if (record.stalePod === undefined) {
    if (pod === undefined || mayBeEvacuating(scope, record.host)) return { ...record, phase: 'cleaning' };
    const { retryAt: _retryAt, ...kept } = record;
    return { ...kept, runs: 0, stalePod: pod.metadata.uid ?? '', phase: 'cleaning' };
  }
  if (pod === undefined || pod.metadata.uid === record.stalePod || !isServing(pod))
    return { ...record, phase: 'cleaning' };
  if (hasTaint(node)) return { ...record, phase: 'returned' };
  return { ...record, phase: hasPassed(scope, record.retryAt ?? 0) ? 'releasing' : 'blocked' };
}

function observeHost(scope: Scope, record: HostRecord): FailedHost {
  const node = readNodes(scope)?.get(record.host);
  const pod = findComputePod(scope, record.host);
  // A host of the fake driver has no Node, and the operator may lack the permission to list the Nodes.
  const hasRestarted = record.scope === undefined && (record.stalePod !== undefined || (pod && isServing(pod)));
  if (node ? getOutage(node) === undefined : hasRestarted) {
    // A node that is no longer a compute node may still run the old guests.
    const hasLeft = pod === undefined && (node === undefined || !listRegisteredHosts(scope).includes(record.host));
    return hasLeft ? { ...record, phase: 'removed' } : observeReturn(scope, record, node);
  }
  return observeOutage(scope, record, node);
}

function observeOutage(scope: Scope, { stalePod: _, ...down }: HostRecord, node: Node | undefined): FailedHost {
  const isSameOutage = readNodes(scope) === undefined || getOutage(node) === down.outage;
  const mayRun = isSameOutage && (down.isConfirmed === true || (hasTaint(node) && isUnreachable(node)));
  if (mayRun && (down.report === undefined || hasPassed(scope, down.retryAt ?? Infinity)))
    return { ...down, phase: 'evacuating' };
  if (mayRun && needs(down.report, 'person')) return { ...down, phase: 'unconfirmed' };
  if (mayRun && needs(down.report, 'retry')) return { ...down, phase: 'blocked' };
  return { ...down, phase: node === undefined ? 'removed' : 'recovered' };
}

/** The state of the recovery. `hosts` includes the records that the checkpoint does not have yet. */
export const readRecovery = cachedPerContext((scope: Scope) => {
  const stored = recordsEntry.read(scope.checkpoint) ?? [];
  const value = scope.cr.metadata.annotations?.[Annotation.evacuate];
  const request = scope.checkpoint.handledRequests['evacuate'] === value ? undefined : parseRequest(value);
  const nodes = readNodes(scope);
  // Without the Nodes, a host that has returned would look like a deleted one.
  const isLoading = scope.lookup.isLoading?.(allNodes) === true;
  if (isLoading) {
    const hosts = stored.map((record): FailedHost => ({ ...record, phase: getPhaseWhileLoading(record) }));
    return { hosts, held: [], isLoading, handledRequest: undefined };
  }
  const hosts = new Map(stored.map((record) => [record.host, observeHost(scope, record)]));
  const start = (
    host: string,
    outage: string,
    confirmation?: Pick<HostRecord, 'request' | 'scope' | 'isConfirmed'>,
  ): boolean => {
    if (!hosts.has(host) && hosts.size >= maxRecords) {
      const oldest = hosts.values().find(({ phase }) => phase === 'removed');
      if (oldest === undefined) return false;
      hosts.delete(oldest.host);
    }
    const addresses = [...new Set([...(hosts.get(host)?.addresses ?? []), ...listAddresses(scope, host)])];
    hosts.set(host, { host, outage, addresses, runs: 0, ...confirmation, phase: 'evacuating' });
    return true;
  };
  if (request !== undefined && (nodes === undefined || getOutage(nodes.get(request.host)) === request.outage))
    start(request.host, request.outage, { request: request.id, scope: request.scope, isConfirmed: true });
  const held = listUnreachableHosts(scope).filter((host) => {
    const outage = getOutage(nodes?.get(host)) ?? '';
    if (!hasTaint(nodes?.get(host)) || hosts.get(host)?.outage === outage) return false;
    return isMassFailure(scope, outage) || !start(host, outage);
  });
  return { hosts: [...hosts.values()], held, isLoading, handledRequest: request && value };
});

/** Keeps the state of the workflow after a restart of the operator. Nothing runs until the Nodes are listed. */
function getPhaseWhileLoading({ stalePod, report, outage }: HostRecord): Phase {
  if (stalePod !== undefined) return 'cleaning';
  if (report === undefined) return 'evacuating';
  if (needs(report, 'person')) return 'unconfirmed';
  return needs(report, 'retry') ? 'blocked' : outage === 'deleted' ? 'removed' : 'recovered';
}

export const listHostsIn = (scope: Scope, ...phases: readonly Phase[]): FailedHost[] =>
  readRecovery(scope).hosts.filter(({ phase }) => phases.includes(phase));
