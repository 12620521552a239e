/** The Job of the recovery. Its observation also stores the records of the hosts, and reports what they wait for. */

import * as z from 'zod';
import { pythonProgram } from '../../../../engine/asset.ts';
import { unkeyedHash } from '../../../../engine/digest.ts';
import type { ManagedResource, Report, ResourceObservation } from '../../../../engine/managed-resource.ts';
import type { PythonProgram } from '../../../../engine/programs.ts';
import type { RenderContext } from '../../../../engine/render-context.ts';
import { warning } from '../../../../engine/status/problem.ts';
import { jobRetryDelayMs } from '../../../../resources/jobs/job-failure.ts';
import { describeJobFailure } from '../../../../resources/jobs/job-phase.ts';
import { jobResource } from '../../../../resources/jobs/job.ts';
import { getLiveJob, isJobFinished, hasJobPodSucceeded } from '../../../../resources/jobs/live-job.ts';
import { optionalResource } from '../../../../resources/optional-resource.ts';
import type { ContainerOptions } from '../../../../resources/pods/pod-spec.ts';
import { isServing, listComponentPods } from '../../../../resources/pods/pods.ts';
import { defineResult } from '../../../../resources/pods/result.ts';
import { skipWhile, withPrecondition, withReport } from '../../../../resources/refinement.ts';
import { dependencyApiRef } from '../../../clients/api.ts';
import { Annotation } from '../../../operator.ts';
import { relatedServiceImage } from '../../../pods/images.ts';
import { cinderApiUrl } from '../../cinder/client.ts';
import { computeNodeId } from '../compute-hosts.ts';
import { allNodes, isNodeCordoned } from '../drain-tools.ts';
import { placementApiUrl } from '../host-jobs.ts';
import { hostNameField, joinHostList } from '../host-list.ts';
import type { NovaSpec } from '../spec.ts';
import { listHostsIn, listUnreachableHosts, readRecovery, type FailedHost } from './hosts.ts';
import {
  recordsEntry,
  recoveryJobId as id,
  type EvacuationScope,
  type HostRecord,
} from '../../../nodes/recovery-records.ts';
import { causes, describeReport, needs, HostReport } from '../../../nodes/recovery-report.ts';
import { describeStorage } from './storage.ts';
import { describeBlocked, describeEvacuation, describeHold, describeStopped, describeUnconfirmed } from './workflow.ts';

type Scope = RenderContext<NovaSpec>;

/** Returns a container that runs a program with credentials for the Nova API. */
export type ApiClientContainer = (
  scope: Scope,
  name: string,
  script: PythonProgram,
  env: Record<string, string>,
) => ContainerOptions;

export const recoveryScript = pythonProgram(import.meta.url, 'scripts/recover_instances.py');

const recoveryResult = defineResult({ hosts: z.record(hostNameField, HostReport) });

/** The work of the Job for one host. */
export interface Task {
  readonly host: string;
  readonly action: 'evacuate' | 'release';
  readonly addresses: readonly string[];
  readonly scope: EvacuationScope;
  /** True if a person has confirmed that the node is powered off. A lockout is then not required. */
  readonly isConfirmed: boolean;
  readonly isCordoned: boolean;
}

/** Bounds the checkpoint. */
const maxHostsWithNames = 4;

const listDueHosts = (scope: Scope): FailedHost[] => listHostsIn(scope, 'evacuating', 'releasing');

function toTask(scope: Scope, { host, phase, addresses, isConfirmed = false, scope: requested }: FailedHost): Task {
  return {
    host,
    action: phase === 'evacuating' ? 'evacuate' : 'release',
    addresses,
    scope: requested ?? 'shared',
    isConfirmed,
    isCordoned: phase === 'releasing' && isNodeCordoned(scope, host) === true,
  };
}

function jobInputs(scope: Scope) {
  const hosts = listDueHosts(scope);
  const runs = hosts.map((each) => [toTask(scope, each), each.outage, each.request, each.stalePod, each.runs]);
  return {
    evacuating: joinHostList(listHostsIn(scope, 'evacuating').map(({ host }) => host)),
    requests: hosts.flatMap((each) => (each.scope && each.request) ?? []).join(),
    tasks: unkeyedHash(JSON.stringify(runs)),
  };
}

/** The desired image may be held because it does not exist. */
function findRunningImage(scope: Scope, component: string): string | undefined {
  const containers = listComponentPods(scope, component).find(isServing)?.status?.containerStatuses;
  return containers?.find(({ name }) => name === component || name === 'nova-compute')?.image;
}

export function recoveryJob(apiClient: ApiClientContainer): ManagedResource<NovaSpec> {
  const job = jobResource<NovaSpec>({
    id,
    role: 'background',
    inputs: jobInputs,
    cancel: (scope, { inputs }) =>
      inputs?.['tasks'] === jobInputs(scope).tasks ? undefined : 'a compute node has failed or returned',
    result: { type: recoveryResult, missingMessage: 'the Job did not report the instances of the failed nodes' },
    container: (scope) => {
      const { settings, mounts } = describeStorage(scope);
      const container = apiClient(scope, id, recoveryScript, {
        TASKS: JSON.stringify(listDueHosts(scope).map((each) => toTask(scope, each))),
        UNREACHABLE: listUnreachableHosts(scope).join(' '),
        EXPLANATIONS: JSON.stringify(Object.fromEntries(Object.entries(causes).map(([key, [, text]]) => [key, text]))),
        STORAGE: JSON.stringify(settings),
        PLACEMENT_URL: placementApiUrl(scope),
        ...(scope.hasDependency('volumes') && { CINDER_URL: cinderApiUrl(dependencyApiRef(scope, 'volumes')) }),
      });
      // Only the image of nova-compute has the Ceph libraries.
      const image =
        mounts.length === 0
          ? (findRunningImage(scope, 'api') ?? container.image)
          : (findRunningImage(scope, computeNodeId) ?? relatedServiceImage(scope, 'nova-api', 'nova-compute'));
      return { ...container, image, mounts: [...container.mounts, ...mounts] };
    },
  });
  const isIdle = (scope: Scope): boolean => listDueHosts(scope).length === 0;
  // A finished Job stays, because its log names every instance.
  const needed = skipWhile(job, (scope) =>
    isIdle(scope) ? { message: 'No compute node needs a recovery' } : undefined,
  );
  const canceled = optionalResource(needed, (scope) => {
    const live = isIdle(scope) ? getLiveJob(scope, id) : undefined;
    if (live === undefined || isJobFinished(live) || hasJobPodSucceeded(live, listComponentPods(scope, id)))
      return undefined;
    return { reason: 'NotNeeded', message: 'the node is no longer out of service', propagation: 'Foreground' };
  });
  const listed = withPrecondition(canceled, 'node-list', (scope) => {
    if (!hasState(scope) || !readRecovery(scope).isLoading) return undefined;
    return { reason: 'Waiting', message: 'The operator is listing the Nodes', requeueAt: scope.now + 1000 };
  });
  // Node maintenance watches the Nodes while the cloud has a real compute host.
  return {
    ...[storeRecords, reportProblem].reduce(withReport, listed),
    watches: (s) => (hasState(s) ? [allNodes] : []),
  };
}

function hasState({ checkpoint, cr }: Scope): boolean {
  const request = cr.metadata.annotations?.[Annotation.evacuate];
  const isPending = request !== undefined && request !== checkpoint.handledRequests['evacuate'];
  return isPending || recordsEntry.read(checkpoint) !== undefined;
}

/** Returns the record of a host after a run, or nothing if the host has been released. */
function applyResult(scope: Scope, failed: FailedHost, report: HostReport): HostRecord | [] {
  const { phase, scope: _, retryAt: _retryAt, ...record } = failed;
  if (phase === 'releasing' && report.causes.length === 0) return [];
  const runs = record.runs + 1;
  return {
    ...record,
    runs,
    report,
    ...(report.causes.includes('up') && { isConfirmed: false }),
    ...(needs(report, 'retry') && { retryAt: scope.now + jobRetryDelayMs(runs) }),
  };
}

function storeRecords(scope: Scope, { checkpointPatch }: ResourceObservation): Report | undefined {
  const { hosts, handledRequest, isLoading } = readRecovery(scope);
  if (isLoading) return undefined;
  const results = new Map(Object.entries(recoveryResult.read(scope, id, checkpointPatch ?? {})?.hosts ?? {}));
  const records = hosts.flatMap((each) => {
    const [report, { phase: _, ...record }] = [results.get(each.host), each];
    return report === undefined ? record : applyResult(scope, each, report);
  });
  const named = records.filter(({ report }) => report?.left).slice(0, maxHostsWithNames);
  const bounded = records.map((each) =>
    each.report && !named.includes(each) ? { ...each, report: { ...each.report, instances: [] } } : each,
  );
  const patch = {
    entries: recordsEntry.write(records.length === 0 ? undefined : bounded),
    ...(handledRequest !== undefined && { handledRequests: { evacuate: handledRequest } }),
  };
  const retryTimes = records.flatMap(({ retryAt }) => (retryAt !== undefined && retryAt > scope.now ? retryAt : []));
  return {
    checkpointPatch: { ...patch, jobOutputs: { [id]: undefined } },
    // Without its record, a host would stay in the blocklist.
    writeAhead: patch,
    ...(retryTimes.length > 0 && { requeueAt: Math.min(...retryTimes) }),
    events: listHostsIn(scope, 'evacuating').flatMap(({ host }) => {
      const report = results.get(host);
      return report ? { type: 'Normal', reason: 'NodeEvacuated', message: describeReport(host, report) } : [];
    }),
  };
}

/** Sets `InstancesRecovered` to False while instances wait on a node that is out of service. */
function reportProblem(scope: Scope, observation: ResourceObservation): Report | undefined {
  const problem = findProblem(scope, observation);
  return (
    problem && {
      condition: { type: 'InstancesRecovered', status: 'False', ...problem, problem: warning },
      events: [{ type: 'Warning', ...problem }],
    }
  );
}

function findProblem(scope: Scope, observation: ResourceObservation) {
  if (readRecovery(scope).held.length > 0) return { reason: 'RecoveryUnconfirmed', message: describeHold(scope) };
  const failure = describeJobFailure(observation);
  if (failure !== undefined) return { reason: 'RecoveryBlocked', message: failure.message };
  return [
    { reason: 'RecoveryUnconfirmed', message: describeUnconfirmed(scope) || describeStopped(scope) },
    { reason: 'RecoveryBlocked', message: describeBlocked(scope) },
    { reason: 'RecoveryInProgress', message: describeEvacuation(scope) },
  ].find(({ message }) => message !== '');
}
