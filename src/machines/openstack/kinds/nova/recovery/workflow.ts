/** The InstanceRecovery workflow, which starts the instances of a failed compute node on other nodes (ADR 21). */

import type { RenderContext } from '../../../../engine/render-context.ts';
import { defineWorkflow } from '../../../../engine/workflow.ts';
import { formatNodeList } from '../../../../resources/workloads/daemon-set-rollout.ts';
import { listRegisteredHosts } from '../host-jobs.ts';
import { computeRestartId } from './compute-restart.ts';
import { listHostsIn, maxRecords, readRecovery, type FailedHost, type Phase } from './hosts.ts';
import { recoveryJobId } from '../../../nodes/recovery-records.ts';
import { describeReport, needs } from '../../../nodes/recovery-report.ts';

type Scope = RenderContext<unknown>;

const back: readonly Phase[] = ['cleaning', 'returned', 'releasing'];

const nameHosts = (hosts: readonly FailedHost[]): string => formatNodeList(hosts.map(({ host }) => host));
const hasHostIn = (scope: Scope, ...phases: readonly Phase[]): boolean => listHostsIn(scope, ...phases).length > 0;

function hostGuard(scope: Scope, phases: readonly Phase[], state: string) {
  const hosts = listHostsIn(scope, ...phases);
  return hosts.length > 0 && { satisfied: true, message: `${nameHosts(hosts)}: ${state}` };
}

const describeHosts = (hosts: readonly FailedHost[]): string =>
  hosts
    .slice(0, 2)
    .flatMap(({ host, report }) => (report ? describeReport(host, report) : []))
    .join('. ');

/** Includes the hosts that are being retried, so that their problem does not end with each run. */
const listWaitingHosts = (scope: Scope, remedy: 'retry' | 'person'): FailedHost[] =>
  listHostsIn(scope, 'evacuating', 'unconfirmed', 'blocked', 'releasing').filter(
    ({ report, runs }) => runs > 0 && needs(report, remedy),
  );

const command = (scope: Scope, host = 'NODE'): string => `kubectl openstack evacuate -n ${scope.namespace} ${host}`;

export function describeHold(scope: Scope): string {
  const { held, hosts } = readRecovery(scope);
  const cause =
    hosts.length < maxRecords ? 'many compute nodes have failed at once' : `${maxRecords} nodes are out of service`;
  return `The operator does not recover ${formatNodeList(held)}, because ${cause}. For each node that is powered off, run: ${command(scope)} --shared-only`;
}

/** Returns an empty string if no instance waits for a person. */
export function describeUnconfirmed(scope: Scope): string {
  const hosts = listWaitingHosts(scope, 'person');
  const [first] = hosts;
  if (first === undefined) return '';
  const flag = first.report?.causes.includes('unfenced') === true ? ' --shared-only' : '';
  return `${describeHosts(hosts)}. If the node is powered off, run: ${command(scope, first.host)}${flag}`;
}

/** Returns an empty string if no host waits for another run. */
export const describeBlocked = (scope: Scope): string => describeHosts(listWaitingHosts(scope, 'retry'));

/** Returns an empty string unless a recovery has lost its taint or its Node before the instances had moved. */
export function describeStopped(scope: Scope): string {
  const hosts = listHostsIn(scope, 'recovered', 'removed').filter(
    ({ host, report }) =>
      (report === undefined || (report.left > 0 && (needs(report, 'person') || needs(report, 'retry')))) &&
      listRegisteredHosts(scope).includes(host),
  );
  const [first] = hosts;
  if (first === undefined) return '';
  return `The recovery of ${nameHosts(hosts)} stopped before all instances had moved. If the node is powered off, run: ${command(scope, first.host)} --shared-only`;
}

/** Returns an empty string if no host is being evacuated. */
export function describeEvacuation(scope: Scope): string {
  const hosts = listHostsIn(scope, 'evacuating');
  return hosts.length === 0 ? '' : `The instances of ${nameHosts(hosts)} are down until they start on other nodes`;
}

/** The workflow has one state for all nodes. The work of the operator takes precedence over a wait. */
export const instanceRecovery = defineWorkflow({
  name: 'InstanceRecovery',
  description: 'Starts the instances of a powered-off compute node on other nodes, and returns the node to service.',
  activity: 'Progressing',
  guards: {
    'many nodes failed': (scope: Scope) => {
      const isHeld = readRecovery(scope).held.length > 0 && !hasHostIn(scope, 'evacuating', 'cleaning', 'releasing');
      return isHeld && { satisfied: true, message: describeHold(scope) };
    },
    'node out of service': (scope: Scope) =>
      hostGuard(scope, ['evacuating', 'unconfirmed', 'blocked', 'recovered', ...back], 'out of service'),
    'instance needs confirmation': (scope: Scope) =>
      isWaiting(scope, 'unconfirmed') && { satisfied: true, message: describeUnconfirmed(scope) },
    'instance cannot start elsewhere': (scope: Scope) =>
      isWaiting(scope, 'blocked') && { satisfied: true, message: describeBlocked(scope) },
    'evacuation finished': (scope: Scope) => {
      const message = describeHosts(listHostsIn(scope, 'recovered'));
      return !hasHostIn(scope, 'evacuating') && (message === '' || { satisfied: true, message });
    },
    'node returned': (scope: Scope) => hostGuard(scope, back, 'returned'),
    'nova-compute restarted': (scope: Scope) => !hasHostIn(scope, 'cleaning'),
    'taint removed': (scope: Scope) => hostGuard(scope, ['releasing'], 'back in service'),
  },
  states: {
    Idle: {
      description: 'No compute node is out of service.',
      transitions: [
        { guard: 'many nodes failed', target: 'Held' },
        { guard: 'node out of service', target: 'Evacuating' },
      ],
    },
    Held: {
      description: 'Many nodes have failed at once. The operator moves no instance without a confirmation.',
      waitsUntil: 'nodes confirmed or back',
      progress: (scope: Scope) => ({ message: describeHold(scope) }),
    },
    Evacuating: {
      description: 'A Job locks the node out of the disks, and starts its instances on other nodes.',
      runs: [recoveryJobId],
      progress: (scope: Scope) => ({
        step: 1,
        total: 1,
        message: `Evacuating ${nameHosts(listHostsIn(scope, 'evacuating'))}`,
      }),
      transitions: [
        { guard: 'instance needs confirmation', target: 'Unconfirmed' },
        { guard: 'instance cannot start elsewhere', target: 'Blocked' },
        { guard: 'evacuation finished', target: 'Recovered' },
      ],
    },
    Unconfirmed: {
      description: 'An instance would lose a local disk, or the node could still write to its disks.',
      waitsUntil: 'evacuation confirmed',
      progress: (scope: Scope) => ({ message: describeUnconfirmed(scope) }),
    },
    Blocked: {
      description: 'An instance cannot start on another node. The operator retries it.',
      waitsUntil: 'retry due',
      progress: (scope: Scope) => ({ message: describeBlocked(scope) }),
    },
    Recovered: {
      description: 'The instances run on other nodes. The failed node stays locked out of the disks.',
      category: 'idle',
      transitions: [{ guard: 'node returned', target: 'Cleaning' }],
    },
    Cleaning: {
      description: 'nova-compute restarts on the returned node, and removes the guests that have moved.',
      runs: [computeRestartId],
      transitions: [{ guard: 'nova-compute restarted', target: 'Returned' }],
    },
    Returned: {
      description: 'The node is clean. It gets no instances until the taint is removed.',
      category: 'idle',
      transitions: [{ guard: 'taint removed', target: 'Releasing' }],
    },
    Releasing: {
      description: 'A Job removes the node from the blocklist, and enables its compute service.',
      runs: [recoveryJobId],
    },
  },
});

function isWaiting(scope: Scope, phase: Phase): boolean {
  return hasHostIn(scope, phase) && !hasHostIn(scope, 'evacuating', 'cleaning', 'releasing');
}
