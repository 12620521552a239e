import * as z from 'zod';
import { pythonProgram } from '../../../engine/asset.ts';
import { type ManagedResource, unneeded, type Report } from '../../../engine/managed-resource.ts';
import { isJobRunInvalidated, invalidateJobRun, parseJobInputs, type JobInputs } from '../../../engine/checkpoint.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { dependencyApiRef, internalApiUrl } from '../../clients/api.ts';
import { databaseJobMutex } from '../../database/database.ts';
import { apiCABundleEnv } from '../../tls/api-tls.ts';
import { keystoneDependencyUrl } from '../../clients/identity.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { formatNodeList } from '../../../resources/workloads/daemon-set-rollout.ts';
import { kollaVenvBinary, configFileMounts } from '../../pods/service-container.ts';
import { neutronApiUrl } from '../neutron/client.ts';
import { hasLeftNetwork } from './network-label.ts';
import { placementApiPort } from '../placement/client.ts';
import { listHostsWithGuard } from './drain-guard.ts';
import { Annotation } from '../../operator.ts';
import { listMemberHosts, listNodesWithComputePod, listReadyComputeHosts } from './compute-hosts.ts';
import {
  isHashOfHosts,
  isHostListHash,
  joinHostList,
  splitHostList,
  toHostListInput,
  hostNameField,
} from './host-list.ts';
import type { PythonProgram } from '../../../engine/programs.ts';
import { defineResult } from '../../../resources/pods/result.ts';
import { withReport, skipWhile } from '../../../resources/refinement.ts';
import { getLiveJob, readJobInputs } from '../../../resources/jobs/live-job.ts';

const discoverHostsScript = pythonProgram(import.meta.url, 'scripts/discover_hosts.py');
const discoverHostsCommand = [kollaVenvBinary('python3'), discoverHostsScript, '/etc/nova/nova.conf', '300'];

/** Options for the Jobs that map and deregister compute hosts. Hosts are identified by their Nova host names. */
interface ComputeHostJobOptions<Spec> {
  /** Returns the hosts that must be mapped to the cell. */
  readonly desiredHosts: (scope: RenderContext<Spec>) => readonly string[];
  /** Returns the hosts that belong to the cloud, whether or not they have a Pod. */
  readonly presentHosts: (scope: RenderContext<Spec>) => readonly string[];
  /**
   * Returns true if every compute Pod is ready or tolerated. Only then does a host without a Pod count as permanently
   * removed.
   */
  readonly isComplete: (scope: RenderContext<Spec>) => boolean;
  /** The workload that runs the compute Pods. */
  readonly computes: ManagedResource<Spec>;
  readonly buildContainer: (
    scope: RenderContext<Spec>,
    name: string,
    command: readonly string[],
    env: Record<string, string>,
  ) => ContainerOptions;
  readonly apiUrl: (scope: RenderContext<Spec>) => string;
}

/**
 * Returns two Jobs: `-discover-hosts` maps new compute hosts to the cell, and `-deregister-hosts` deregisters permanently
 * removed hosts.
 */
export function computeHostJobs<Spec>(
  options: ComputeHostJobOptions<Spec>,
): readonly [discovery: ManagedResource<Spec>, deregistration: ManagedResource<Spec>] {
  const discoveryJob = optionalResource(
    jobResource<Spec>({
      id: 'discover-hosts',
      mutex: databaseJobMutex,
      after: options.computes,
      inputs: (scope) => discoveryJobInputs(scope, options.desiredHosts(scope)),
      container: (scope) =>
        options.buildContainer(scope, 'discover-hosts', discoverHostsCommand, {
          CELL_UUID: getCellUuid(scope),
          HOSTS: options.desiredHosts(scope).join(' '),
        }),
    }),
    (scope) =>
      discoveryJobInputs(scope, options.desiredHosts(scope))['hosts'] === ''
        ? 'There are no compute hosts to map to the Nova cell'
        : undefined,
  );
  return [discoveryJob, deregistrationJob(options, discoveryJob)];
}

export const cellResult = defineResult({ uuid: z.guid() });

/** Returns the UUID of the cell, or an empty string until the Job `-cell-setup` has succeeded. */
export function getCellUuid<Spec>(scope: RenderContext<Spec>): string {
  return cellResult.read(scope, 'cell-setup')?.uuid ?? '';
}

/** The hosts that a Job has not changed, each with the cause. */
export const retainedHostsResult = defineResult({
  hosts: z.record(hostNameField, z.enum(['servers', 'up', 'aggregates'])),
});

/** Lists which compute hosts are mapped to the Nova cell and which are deregistered. The source is the checkpoint. */
interface HostMappingState {
  /** The hosts that the last `-discover-hosts` Job mapped to the Nova cell. */
  readonly mapped: readonly string[];
  /** The hosts whose deregistration has started since the last host discovery. Some of them may still exist in Nova. */
  readonly deregistrationRequested: readonly string[];
  /** The hosts in `deregistrationRequested` that Nova has definitely deleted. */
  readonly deregistered: readonly string[];
  /**
   * The hosts that could not be deregistered, each with the reason: it still has instances (`servers`), its compute
   * service is still running (`up`), or an administrator has added it to `aggregates`.
   */
  readonly retained: ReadonlyMap<string, string>;
  /**
   * A counter in the discovery Job's inputs. It increases when a discovery follows a deregistration. The increase
   * reruns the Job even if the host list is unchanged.
   */
  readonly round: number;
  /** The inputs of the last deregistration Job, or undefined if none has started in the current `round`. */
  readonly lastDeregistration: JobInputs | undefined;
}

const readHostMappingState = cachedPerContext((scope: RenderContext<unknown>): HostMappingState => {
  const { checkpoint } = scope;
  const cell = getCellUuid(scope);
  const [discoveryInputs = {}, deregistrationInputs = {}] = [
    checkpoint.jobs['discover-hosts'],
    checkpoint.jobs['deregister-hosts'],
  ];
  const isSameCell = discoveryInputs['cell'] === cell;
  const isSameRound =
    isSameCell && deregistrationInputs['cell'] === cell && deregistrationInputs['round'] === discoveryInputs['round'];
  const removed = isSameRound ? listRequestedHosts(scope, deregistrationInputs['hosts']) : [];
  const mapped = isSameCell ? listMappedHosts(scope, discoveryInputs['hosts'] ?? '', removed ?? []) : [];
  // If the hosts are unknown, any host may have been deregistered. A discovery then maps the present ones again.
  const deregistrationRequested = removed ?? mapped;
  const isResultValid = isSameRound && removed !== undefined && !isJobRunInvalidated(deregistrationInputs);
  const retained = isResultValid
    ? toHostMap(retainedHostsResult.read(scope, 'deregister-hosts'))
    : new Map<string, string>();
  return {
    mapped,
    deregistrationRequested,
    deregistered: isResultValid ? deregistrationRequested.filter((host) => !retained.has(host)) : [],
    retained,
    round: isSameCell ? Number(discoveryInputs['round'] ?? 0) : 0,
    lastDeregistration: isSameRound ? deregistrationInputs : undefined,
  };
});

/** The checkpoint stores only a hash of a longer list of mapped hosts. */
const maxMappedListLength = 2048;

/**
 * Returns the hosts that the input `recorded` of the last deregistration stands for. A hash stands for the hosts that
 * have a drain guard but have left. Returns undefined once these have changed, for example after a successful run.
 */
function listRequestedHosts(scope: RenderContext<unknown>, recorded = ''): string[] | undefined {
  if (!isHostListHash(recorded)) return splitHostList(recorded);
  const present = new Set(listMemberHosts(scope));
  const removed = listHostsWithGuard(scope).filter((host) => !present.has(host));
  return isHashOfHosts(recorded, removed) ? removed : undefined;
}

/**
 * Returns the hosts that the input `recorded` of the last discovery stands for. For a hash, they are derived from
 * the cluster: a mapped host has a drain guard, unless it is deregistered or was mapped a moment ago.
 */
function listMappedHosts(scope: RenderContext<unknown>, recorded: string, deregistering: readonly string[]): string[] {
  if (!isHostListHash(recorded)) return splitHostList(recorded);
  const known = [...listHostsWithGuard(scope), ...deregistering];
  const hosts = [listReadyComputeHosts, listNodesWithComputePod]
    .map((list) => [...known, ...list(scope)])
    .find((candidates) => isHashOfHosts(recorded, candidates));
  return splitHostList(joinHostList(hosts ?? known));
}

/**
 * Returns the compute hosts that are mapped to the Nova cell and have not been deregistered. A host stays in the list
 * while its Pod restarts.
 */
export function listRegisteredHosts<Spec>(scope: RenderContext<Spec>): string[] {
  const { mapped, deregistered } = readHostMappingState(scope);
  return mapped.filter((host) => !deregistered.includes(host));
}

function buildJobInputs(cell: string, hosts: string, round: number): JobInputs {
  return { cell, hosts, ...(round === 0 ? {} : { round: String(round) }) };
}

/**
 * Returns the inputs of the Job that maps compute hosts to the cell. Changed inputs rerun the Job. They change only if
 * a desired host is unmapped or its deregistration has started. Removing a host does not change them.
 */
function discoveryJobInputs<Spec>(scope: RenderContext<Spec>, desiredHosts: readonly string[]): JobInputs {
  const cell = getCellUuid(scope);
  const { mapped, deregistrationRequested, round } = readHostMappingState(scope);
  const mappedSet = new Set(mapped);
  if (desiredHosts.every((host) => mappedSet.has(host) && !deregistrationRequested.includes(host))) {
    const recorded = mapped.length === 0 ? undefined : scope.checkpoint.jobs['discover-hosts']?.['hosts'];
    return buildJobInputs(cell, recorded ?? '', round);
  }
  // Hosts of the fake driver have no drain guards. Their number is small.
  const maxLength = listReadyComputeHosts(scope).length === 0 ? Infinity : maxMappedListLength;
  return buildJobInputs(
    cell,
    toHostListInput([...listRegisteredHosts(scope), ...desiredHosts], maxLength),
    deregistrationRequested.length === 0 ? round : round + 1,
  );
}

/**
 * Returns the Job `-deregister-hosts`, which removes permanently deleted compute hosts from Nova's service list, the
 * cell and Placement. The Job does not block readiness.
 *
 * The operator records the hosts before it creates the Job. A returning host is therefore mapped to the cell again,
 * even if the Job failed.
 */
function deregistrationJob<Spec>(
  options: ComputeHostJobOptions<Spec>,
  discoveryJob: ManagedResource<Spec>,
): ManagedResource<Spec> {
  const removedHosts = (scope: RenderContext<Spec>): readonly string[] => {
    const presentHosts = new Set(options.presentHosts(scope));
    return readHostMappingState(scope).mapped.filter((host) => !presentHosts.has(host));
  };
  const baseJob = jobResource<Spec>({
    id: 'deregister-hosts',
    role: 'background',
    mutex: databaseJobMutex,
    after: discoveryJob,
    inputs: (scope) => {
      const { retained, round, lastDeregistration } = readHostMappingState(scope);
      // Include the retry annotation in the Job inputs if a previous run left some hosts registered. An administrator
      // can then move the instances off those hosts and rerun the Job.
      const canRetry = lastDeregistration === undefined || retained.size > 0;
      const retry = canRetry ? scope.cr.metadata.annotations?.[Annotation.retry] : lastDeregistration['retry'];
      // A list of mapped hosts already bounds its part that is removed.
      const maxLength = isHostListHash(scope.checkpoint.jobs['discover-hosts']?.['hosts']) ? undefined : Infinity;
      return {
        ...buildJobInputs(getCellUuid(scope), toHostListInput(removedHosts(scope), maxLength), round),
        ...(retry === undefined ? {} : { retry }),
      };
    },
    result: {
      missingMessage: 'the Job that deregisters removed compute hosts from Nova finished without reporting its result',
      type: retainedHostsResult,
    },
    container: (scope) =>
      novaApiClientContainer(scope, options, 'deregister-hosts', deregisterComputeHostsScript, {
        HOSTS: removedHosts(scope).join(' '),
        WITHOUT_NETWORK: removedHosts(scope)
          .filter((host) => hasLeftNetwork(scope, host))
          .join(' '),
        NEUTRON_URL: neutronApiUrl(dependencyApiRef(scope, 'network')),
        PLACEMENT_URL: placementApiUrl(scope),
      }),
  });
  const { id } = baseJob;
  const reported = withReport(baseJob, (scope, { completed, jobInputs, checkpointPatch }) => {
    const impact = { isUnneeded: false };
    if (!completed)
      return { impact, writeAhead: { jobs: { [id]: invalidateJobRun(parseJobInputs(jobInputs) ?? {}) } } };
    const result = retainedHostsResult.read(scope, id, checkpointPatch) ?? retainedHostsResult.read(scope, id);
    return { impact, ...describeRetainedHosts(scope, toHostMap(result)) };
  });
  const needed = skipWhile(reported, (scope) =>
    removedHosts(scope).length === 0 || !options.isComplete(scope)
      ? { message: 'No compute service needs to be deregistered' }
      : undefined,
  );
  // The Job would delete the service record of a host that has returned.
  return optionalResource(needed, (scope) => {
    const jobHosts = readJobInputs(scope, getLiveJob(scope, id))?.['hosts'];
    const { deregistrationRequested, lastDeregistration } = readHostMappingState(scope);
    const presentHosts = new Set(options.presentHosts(scope));
    const returned = [...deregistrationRequested, ...splitHostList(jobHosts)].find((host) => presentHosts.has(host));
    if (returned === undefined) return undefined;
    return {
      ...unneeded,
      message: isHostListHash(jobHosts)
        ? 'the set of removed compute hosts has changed'
        : `canceling the deregistration from Nova because compute host ${returned} has rejoined the cloud`,
      propagation: 'Foreground',
      ...(lastDeregistration && { checkpointPatch: { jobs: { [id]: invalidateJobRun(lastDeregistration) } } }),
    };
  });
}

const retentionMessages: Readonly<Record<string, (hosts: string) => string>> = {
  servers: (hosts) => `still have instances: ${hosts}. Evacuate or delete the instances`,
  up: (hosts) =>
    `are still up in Nova: ${hosts}. Their nova-compute Pods are gone. Stop the nova-compute process that is still running on these hosts`,
  aggregates: (hosts) =>
    `belong to host aggregates: ${hosts}. If these hosts will not return, run 'openstack aggregate remove host'`,
};

/**
 * Returns the message and the Warning Event for the hosts that could not be deregistered, or undefined if there are
 * none.
 */
function describeRetainedHosts<Spec>(
  scope: RenderContext<Spec>,
  retained: ReadonlyMap<string, string>,
): Report | undefined {
  if (retained.size === 0) return undefined;
  const message = [
    ...Object.entries(retentionMessages).flatMap(([reason, describe]) => {
      const hosts = [...retained.keys()].filter((host) => retained.get(host) === reason);
      return hosts.length === 0
        ? []
        : `Cannot deregister removed compute hosts that ${describe(formatNodeList(hosts, ''))}`;
    }),
    `After you fix the cause, retry the deregistration of the compute hosts with 'kubectl openstack retry nova/${scope.name}'`,
  ].join('. ');
  return { message, events: [{ type: 'Warning', reason: 'ComputeRemovalBlocked', message }] };
}

const toHostMap = (result?: { hosts: Record<string, string> }) => new Map(Object.entries(result?.hosts ?? {}));

/** Returns the cluster-internal URL of the Placement API that Nova depends on. */
export function placementApiUrl<Spec>(scope: RenderContext<Spec>): string {
  return internalApiUrl(dependencyApiRef(scope, 'placement'), 'api', placementApiPort);
}

/** Returns a Job container that runs a program as Nova's Keystone user. */
export function novaApiClientContainer<Spec>(
  scope: RenderContext<Spec>,
  options: Pick<ComputeHostJobOptions<Spec>, 'buildContainer' | 'apiUrl'>,
  name: string,
  script: PythonProgram,
  env: Record<string, string>,
): ContainerOptions {
  const command = [kollaVenvBinary('python3'), '-u', script];
  const container = options.buildContainer(scope, name, command, {
    AUTH_URL: `${keystoneDependencyUrl(scope)}/v3`,
    NOVA_URL: options.apiUrl(scope),
    ...env,
    ...apiCABundleEnv(scope),
  });
  const secret = managedResourceName(scope, 'service-password');
  return {
    ...container,
    command,
    mounts: [...configFileMounts(scope, {}), { path: '/etc/nova/service-password', secret, file: 'password' }],
  };
}

export const deregisterComputeHostsScript = pythonProgram(import.meta.url, 'scripts/deregister_hosts.py');
