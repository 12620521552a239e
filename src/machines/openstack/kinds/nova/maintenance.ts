/** The NodeMaintenance workflow, which reacts to `kubectl cordon`, `drain` and `uncordon` of compute nodes (ADR 21). */

import * as z from 'zod';
import { invalidateJobRun, isJobRunInvalidated } from '../../../engine/checkpoint.ts';
import type { ManagedResource, ResourceObservation, Report } from '../../../engine/managed-resource.ts';
import { cachedPerContext, hasPassed, type RenderContext } from '../../../engine/render-context.ts';
import type { WorkflowProgress } from '../../../engine/status/workflow-status.ts';
import { defineWorkflow } from '../../../engine/workflow.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { cordonToleration, type ContainerOptions, type PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { findPodFailure, listComponentPods } from '../../../resources/pods/pods.ts';
import {
  drainGuards,
  findUnguardedHosts,
  hasDrainStarted,
  hasRunningGuard,
  isGuardReleased,
  listUntoleratedTaints,
} from './drain-guard.ts';
import { auditJobId, auditResult } from '../../service/audit.ts';
import { describeBlockedInstances, drainReportsEntry, maxReportedHosts, drainResult } from './drain-report.ts';
import { allNodes, areAllNodesCordoned, isNodeCordoned } from './drain-tools.ts';
import { listRegisteredHosts } from './host-jobs.ts';
import { isHashOfHosts, isHostListHash, splitHostList, toHostListInput } from './host-list.ts';
import { defineEntry } from '../../../engine/checkpoint-entry.ts';
import type { LibvirtSpec } from './libvirt.ts';
import { listReadyComputeHosts } from './compute-hosts.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import type { PythonProgram } from '../../../engine/programs.ts';
import { withReport, skipWhile, withPrecondition } from '../../../resources/refinement.ts';
import { describeJobFailure } from '../../../resources/jobs/job-phase.ts';
import { warning } from '../../../engine/status/problem.ts';

type Scope = RenderContext<LibvirtSpec>;

const jobId = 'node-maintenance';

/** When the instances of the drained hosts are counted again. Kubernetes does not show that a user has enabled one. */
const recountTimeEntry = defineEntry('recount-time', 'resource', z.number());
const recountIntervalMs = 900_000;

export const nodeMaintenanceScript = pythonProgram(import.meta.url, 'scripts/node_maintenance.py');

function listComputeHosts(scope: Scope): readonly string[] {
  return scope.cr.spec.virtType === 'fake' ? [] : listRegisteredHosts(scope);
}

const readMaintenance = cachedPerContext((scope: Scope) => {
  const lastRun = scope.checkpoint.jobs[jobId];
  const recorded = lastRun?.['cordoned'] ?? '';
  const isHashed = isHostListHash(recorded);
  const disabled = isHashed ? [] : splitHostList(recorded);
  const stored = drainReportsEntry.read(scope.checkpoint) ?? [];
  const hosts = listComputeHosts(scope);
  // Until the Node watch has synced, assume that the cordoned nodes are the same as in the last maintenance Job. If it
  // has recorded only a hash, just the nodes with a drain report or a released guard are known.
  const wasCordoned = (host: string) =>
    isHashed ? isGuardReleased(scope, host) || stored.some((each) => each.host === host) : disabled.includes(host);
  const cordoned = hosts.filter((host) => isNodeCordoned(scope, host) ?? wasCordoned(host));
  const isIncomplete = isHashed && hosts.some((host) => isNodeCordoned(scope, host) === undefined);
  const draining = cordoned.filter((host) => hasDrainStarted(scope, host));
  const hasInstances = (host: string) => stored.some((each) => each.host === host && each.remaining > 0);
  const released = hasUnrecordedGuests(scope)
    ? []
    : draining.filter((host) => isGuardReleased(scope, host) && !hasInstances(host));
  const reports = stored.filter(({ host }) => draining.includes(host) && !released.includes(host));
  const drained = hasUnrecordedGuests(scope)
    ? []
    : [...released, ...reports.filter(({ remaining }) => remaining === 0).map(({ host }) => host)].sort();
  return {
    lastRun,
    /** The hosts that are cordoned, or that a drain tool has tainted instead. */
    cordoned,
    /** The cordoned hosts that are being drained or have been drained. */
    draining,
    drained,
    reports,
    /** True if `cordoned` may lack some hosts. A Job would enable them. */
    isIncomplete,
    areDisabled: isHashed
      ? isIncomplete || isHashOfHosts(recorded, cordoned)
      : cordoned.every((host) => disabled.includes(host)),
    /**
     * True if the maintenance Job may have left a nova-compute service disabled. A Job that started but did not report
     * success may have disabled any host.
     */
    mayHaveDisabled: recorded !== '' || (lastRun !== undefined && isJobRunInvalidated(lastRun)),
  };
});

/** Returns true if the last audit found a guest on a node for which Nova does not list it. A reboot would stop it. */
function hasUnrecordedGuests(scope: Scope): boolean {
  return (auditResult.read(scope, auditJobId)?.differences ?? []).some(
    ({ type, difference }) => type === 'instance' && ['moved', 'orphaned', 'duplicated'].includes(difference),
  );
}

function listDrainObstacles(scope: Scope): string[] {
  const unrecorded =
    'The audit has found instances on nodes for which Nova does not list them. Run kubectl openstack audit, and repair them';
  const missingTarget = describeMissingTarget(scope);
  return [
    ...(missingTarget === undefined ? describeBlockedInstances(readMaintenance(scope).reports) : [missingTarget]),
    ...(hasUnrecordedGuests(scope) ? [unrecorded] : []),
  ];
}

/**
 * Explains a drain for which no compute node is left. If no other node can run the Nova API either, the drain evicts
 * it, so the Job cannot even count the instances.
 */
function describeMissingTarget(scope: Scope): string | undefined {
  const { cordoned, draining, drained, reports } = readMaintenance(scope);
  const hosts = listComputeHosts(scope);
  const waiting = draining.filter((host) => !drained.includes(host));
  if (waiting.length === 0 || cordoned.length < hosts.length) return undefined;
  if (!reports.some(({ remaining }) => remaining > 0) && !areAllNodesCordoned(scope, scope.cr.spec)) return undefined;
  const cause = hosts.length === 1 ? 'no other compute node exists' : 'all compute nodes are cordoned';
  return `The drain of ${formatNodeList(waiting)} cannot finish, because ${cause}. Cancel it with kubectl uncordon. A reboot needs no drain: the instances shut down with the node, and start again afterward`;
}

/** Names the Pod of the maintenance Job if it cannot run, for example because it cannot be scheduled. */
function describeJobPod(scope: Scope): Partial<WorkflowProgress> {
  const failure = findPodFailure(listComponentPods(scope, jobId));
  return failure === undefined ? {} : { message: `The maintenance Job is blocked: ${failure.message}` };
}

const hostGuard = (hosts: readonly string[], state: string) =>
  hosts.length > 0 && { satisfied: true, message: `${formatNodeList(hosts)}: ${state}` };

/**
 * The workflow for cordoned and drained compute nodes. It has one state for all nodes. If several nodes are in
 * maintenance, the state is that of the node with the least progress.
 */
export const nodeMaintenance = defineWorkflow({
  name: 'NodeMaintenance',
  description: 'Disables cordoned compute nodes, and moves their instances to other nodes during a drain.',
  activity: 'Progressing',
  guards: {
    'compute node cordoned': (scope: Scope) => hostGuard(readMaintenance(scope).cordoned, 'cordoned'),
    'compute services disabled': (scope: Scope) => readMaintenance(scope).areDisabled,
    'drain started': (scope: Scope) => hostGuard(readMaintenance(scope).draining, 'drain started'),
    'no instances left': (scope: Scope) => {
      const { draining, drained } = readMaintenance(scope);
      return drained.length === draining.length && hostGuard(drained, 'no instances left');
    },
    'instance cannot move': (scope: Scope) => {
      const [message] = listDrainObstacles(scope);
      return message !== undefined && { satisfied: true, message };
    },
    'last node uncordoned': (scope: Scope) => readMaintenance(scope).mayHaveDisabled,
  },
  states: {
    Idle: {
      description: 'No compute node is cordoned.',
      transitions: [
        { guard: 'compute node cordoned', target: 'Disabling' },
        { guard: 'last node uncordoned', target: 'Enabling' },
      ],
    },
    Disabling: {
      description: 'A Job disables the compute services of the cordoned nodes.',
      runs: [jobId],
      progress: (scope: Scope) => {
        const message = describeMissingTarget(scope);
        return message === undefined ? describeJobPod(scope) : { message };
      },
      transitions: [{ guard: 'compute services disabled', target: 'Cordoned' }],
    },
    Cordoned: {
      description: 'Nova schedules no instances to the cordoned nodes. Their instances keep running.',
      category: 'idle',
      transitions: [{ guard: 'drain started', target: 'Migrating' }],
    },
    Migrating: {
      description: 'A Job migrates the instances to other nodes. The drain waits.',
      runs: [jobId],
      progress: drainProgress,
      transitions: [
        { guard: 'no instances left', target: 'Drained' },
        { guard: 'instance cannot move', target: 'Blocked' },
      ],
    },
    Drained: { description: 'The drained nodes have no instances and can be rebooted.', category: 'idle' },
    Blocked: {
      description: 'An instance cannot move. The drain waits, and the Job retries the migration.',
      waitsUntil: 'instance can move',
      runs: [jobId],
      progress: (scope: Scope) => ({ ...drainProgress(scope), message: describeBlockedDrain(scope) }),
    },
    Enabling: { description: 'A Job enables the compute services that the operator disabled.', runs: [jobId] },
  },
});

function drainProgress(scope: Scope): WorkflowProgress {
  const { draining, drained, reports } = readMaintenance(scope);
  const nodes = formatNodeList(draining.filter((host) => !drained.includes(host)));
  const total = reports.reduce((sum, report) => sum + report.total, 0);
  const moved = reports.reduce((sum, report) => sum + report.total - report.remaining, 0);
  if (total === 0) return { step: 1, total: 1, message: `Draining ${nodes}: listing the instances` };
  const message = `Draining ${nodes}: ${moved} of ${total} instances migrated`;
  return { step: Math.min(moved + 1, total), total, message };
}

function describeBlockedDrain(scope: Scope): string {
  return listDrainObstacles(scope).slice(0, 3).join('. ');
}

/** Returns the maintenance Job, and the objects that make a drain wait until the Job reports an empty node. */
export function nodeMaintenanceResources<Spec extends LibvirtSpec>(options: {
  readonly user: number;
  /** Returns a container that runs a program with credentials for the Nova API. */
  readonly container: (
    scope: RenderContext<Spec>,
    name: string,
    script: PythonProgram,
    env: Record<string, string>,
  ) => ContainerOptions;
}): ManagedResource<Spec>[] {
  const job = jobResource<Spec>({
    id: jobId,
    role: 'background',
    inputs: jobInputs,
    cancel: (scope, { inputs, hasStarted }) => {
      const { cordoned, draining } = jobInputs(scope);
      const hasSameHosts = inputs?.['cordoned'] === cordoned && inputs['draining'] === draining;
      return hasStarted && !hasSameHosts ? 'a compute node was cordoned, drained or uncordoned' : undefined;
    },
    result: {
      missingMessage: 'the Job did not report the number of instances on the drained nodes',
      type: drainResult,
    },
    container: (scope) => {
      const { lastRun, cordoned, draining, drained, reports } = readMaintenance(scope);
      const unfinished = jobInputs(scope).draining === '' ? [] : draining.filter((host) => !drained.includes(host));
      const container = options.container(scope, jobId, nodeMaintenanceScript, {
        CORDONED: cordoned.join(','),
        DRAINING: unfinished.join(','),
        RECOUNT: jobInputs(scope).recount === lastRun?.['recount'] ? '' : drained.join(','),
        PREVIOUS_HOSTS: JSON.stringify(reports.filter(({ host }) => unfinished.includes(host))),
        WAIT_SECONDS: String(Math.min(600, Math.floor(scope.settings.jobDeadlineSeconds / 2))),
      });
      // Otherwise, the Pod avoids cordoned nodes, because a drain would evict it.
      const { scheduling = scope.cr.spec as PodScheduling } = container;
      if (!areAllNodesCordoned(scope, scheduling)) return container;
      const tolerations = [...(scheduling.tolerations ?? []), cordonToleration];
      return { ...container, scheduling: { ...scheduling, tolerations } };
    },
  });
  const listed = withPrecondition(job, 'node-list', (scope) => {
    if (!readMaintenance(scope).isIncomplete) return undefined;
    return { reason: 'Waiting', message: 'The operator is listing the Nodes', requeueAt: scope.now + 1000 };
  });
  const active = skipWhile(listed, (scope) =>
    scope.workflowState(nodeMaintenance) === 'Idle' ? { message: 'No compute node is cordoned' } : undefined,
  );
  const drainedHosts = (scope: Scope) => readMaintenance(scope).drained;
  return [
    {
      ...[reportProgress, scheduleRecount, warnAboutGuards].reduce(withReport<Spec>, active),
      watches: (scope) => (listComputeHosts(scope).length === 0 ? [] : [allNodes]),
    },
    ...drainGuards<Spec>({ hosts: listComputeHosts, drainedHosts, user: options.user }),
  ];
}

/**
 * Returns the inputs of the maintenance Job, which reruns whenever they change. The Job exits each time it has progress
 * to report, so `round` increases after each run until the draining hosts have no instances.
 */
function jobInputs(scope: Scope) {
  const { lastRun, cordoned, draining } = readMaintenance(scope);
  const state = scope.workflowState(nodeMaintenance);
  const needsAnotherRound = state === 'Migrating' || state === 'Blocked';
  const time = recountTimeEntry.read(scope.checkpoint);
  const recount = time !== undefined && hasPassed(scope, time) ? String(time) : lastRun?.['recount'];
  return {
    ...(recount !== undefined && { recount }),
    cordoned: toHostListInput(cordoned),
    draining: needsAnotherRound || state === 'Drained' ? toHostListInput(draining) : '',
    round: String(Number(lastRun?.['round'] ?? 0) + Number(needsAnotherRound)),
  };
}

/** Schedules the next recount while a host is drained. */
function scheduleRecount(scope: Scope): Report | undefined {
  const { lastRun, drained } = readMaintenance(scope);
  if (drained.length === 0) return { checkpointPatch: { entries: recountTimeEntry.write(undefined) } };
  const stored = recountTimeEntry.read(scope.checkpoint);
  const time = stored === undefined || String(stored) === lastRun?.['recount'] ? scope.now + recountIntervalMs : stored;
  if (hasPassed(scope, time)) return undefined;
  return { requeueAt: time, checkpointPatch: { entries: recountTimeEntry.write(time) } };
}

/**
 * Saves the latest drain reports in the checkpoint, in place of the Job's output. Sets `NodesDrainable` to False if the Job fails or an
 * instance cannot move. The report of an uncordoned host is dropped immediately, so that the next drain does not rely
 * on an outdated report of zero instances.
 */
function reportProgress(scope: Scope, observation: ResourceObservation): Report {
  const { checkpointPatch } = observation;
  const { lastRun, reports } = readMaintenance(scope);
  const latest = drainResult.read(scope, jobId, checkpointPatch ?? {})?.hosts ?? [];
  // The report of an empty host is needed until its guard is released. Later runs omit that host.
  const kept = reports.filter(
    ({ host, remaining }) => latest.length === 0 || (remaining === 0 && !latest.some((each) => each.host === host)),
  );
  const merged = [...latest, ...kept].slice(0, maxReportedHosts).toSorted((a, b) => (a.host < b.host ? -1 : 1));
  const isBlocked = scope.workflowState(nodeMaintenance) === 'Blocked';
  const blocked = { reason: 'DrainBlocked', message: describeBlockedDrain(scope) };
  // Without a target, a repair of the Job would not let the drain finish.
  const problem =
    describeMissingTarget(scope) === undefined
      ? (describeJobFailure(observation) ?? (isBlocked ? blocked : undefined))
      : blocked;
  return {
    checkpointPatch: {
      jobOutputs: { [jobId]: undefined },
      entries: drainReportsEntry.write(merged.length === 0 ? undefined : merged),
    },
    // The first Job may disable a compute service and then fail. With this record, an uncordon enables the service again.
    ...(lastRun === undefined && { writeAhead: { jobs: { [jobId]: invalidateJobRun({}) } } }),
    ...(problem && {
      condition: { type: 'NodesDrainable', status: 'False', ...problem, problem: warning },
      events: [{ type: 'Warning', ...problem }],
    }),
  };
}

/**
 * Sets `NodesDrainable` to False if a drain may not wait for the instances of a ready host. An uncordoned host needs
 * two ready guard Pods, and a cordoned host needs one until it is empty. A condition that `observation` already has
 * takes precedence, unless a cordoned host is unguarded.
 */
function warnAboutGuards(scope: Scope, observation: ResourceObservation): Report {
  const { cordoned, drained } = readMaintenance(scope);
  const ready = new Set(listReadyComputeHosts(scope));
  const hosts = listComputeHosts(scope).filter(
    (host) => ready.has(host) && !drained.includes(host) && !(cordoned.includes(host) && hasRunningGuard(scope, host)),
  );
  const { unguarded, requeueAt } = findUnguardedHosts(scope, hosts);
  const [taintAdvice = ''] = unguarded.flatMap((host) =>
    listUntoleratedTaints(scope, host).map(
      (key) =>
        `. The Pods do not tolerate the taint ${key} of Node/${host}. To migrate the instances, cordon the node. Otherwise, add a toleration with that key`,
    ),
  );
  const message = `A drain may not wait for the instances of ${formatNodeList(unguarded)}, because fewer than two drain-guard Pods are ready there${taintAdvice}`;
  const isReported = unguarded.some((host) => observation.condition === undefined || cordoned.includes(host));
  return {
    ...(isReported && {
      condition: { type: 'NodesDrainable', status: 'False', reason: 'DrainGuardMissing', message, problem: warning },
    }),
    ...(requeueAt !== undefined && { requeueAt }),
  };
}
