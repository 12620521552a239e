import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { jobOutputPatterns } from '../../engine/answers.ts';
import type { ManagedResource, Observation } from '../../engine/child.ts';
import { isJobRunInvalidated, invalidateJobRun, parseJobInputs, type JobInputs } from '../../engine/ledger.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import { databaseJobMutex } from '../data/database.ts';
import { buildDeleteAction } from '../deletion-of.ts';
import { apiCABundleEnv } from '../tls/api-tls.ts';
import { keystoneClientPrelude } from '../openstack/identity-script.ts';
import { keystoneDependencyUrl } from '../openstack/identity.ts';
import { optionalResource } from '../optional.ts';
import { jobResource, getLiveJob } from '../pods/job.ts';
import type { ContainerOptions } from '../pods/pod-spec.ts';
import { kollaVenvBinary, configFileMounts } from '../pods/program.ts';

/** Computes, by the names that Nova knows them by. */
interface ComputeHostJobOptions<Spec> {
  /** Those that have to be mapped. */
  readonly desiredHosts: (scope: RenderContext<Spec>) => readonly string[];
  /** Those that have a Pod, in whatever state, or are to have one. */
  readonly presentHosts: (scope: RenderContext<Spec>) => readonly string[];
  /** Each that is to have a Pod has one that is ready: only then is one that has none gone for good. */
  readonly isComplete: (scope: RenderContext<Spec>) => boolean;
  /** The workload that they are Pods of. */
  readonly computes: ManagedResource<Spec>;
  readonly buildContainer: (
    scope: RenderContext<Spec>,
    name: string,
    script: string,
    env: Record<string, string>,
  ) => ContainerOptions;
  readonly apiUrl: (scope: RenderContext<Spec>) => string;
}

/** The Job by which the cell learns of computes, and the one by which Nova forgets those that are gone for good. */
export function computeHostJobs<Spec>(options: ComputeHostJobOptions<Spec>): readonly ManagedResource<Spec>[] {
  const discoveryJob = optionalResource(
    jobResource<Spec>({
      id: 'discover-hosts',
      mutex: databaseJobMutex,
      after: options.computes,
      inputs: (scope) => discoveryJobInputs(scope, options.desiredHosts(scope)),
      container: (scope) =>
        options.buildContainer(scope, 'discover-hosts', 'discover.sh', {
          CELL_UUID: getCellUuid(scope),
          HOSTS: options.desiredHosts(scope).join(' '),
        }),
    }),
    (scope) =>
      // mutation-site: host-discovery-job-skipped
      discoveryJobInputs(scope, options.desiredHosts(scope))['hosts'] === ''
        ? { reason: 'NotNeeded', message: 'There are no compute hosts to map to the Nova cell' }
        : undefined,
  );
  return [discoveryJob, deregistrationJob(options, discoveryJob)];
}

function getCellUuid<Spec>(scope: RenderContext<Spec>): string {
  return scope.checkpoint.jobOutputs['cell-setup'] ?? '';
}

/** What is on record of the computes. */
interface HostMappingState {
  /** All that were mapped. */
  readonly mapped: readonly string[];
  /** Those of them that Nova was told to forget since, and may have forgotten. */
  readonly deregistrationRequested: readonly string[];
  /** Those of `asked` that it certainly has. */
  readonly deregistered: readonly string[];
  /** Why it kept others of them, by host. */
  readonly retained: ReadonlyMap<string, string>;
  /** Counts up with each mapping after one was forgotten: it is another run, though the hosts may be the same. */
  readonly round: number;
  /** What Nova was last told to forget in this round. */
  readonly lastDeregistration: JobInputs | undefined;
}

function readHostMappingState<Spec>(scope: RenderContext<Spec>): HostMappingState {
  const { checkpoint } = scope;
  const cell = getCellUuid(scope);
  const [discoveryInputs = {}, deregistrationInputs = {}] = [
    checkpoint.jobs['discover-hosts'],
    checkpoint.jobs['forget-hosts'],
  ];
  const isSameCell = discoveryInputs['cell'] === cell;
  const isSameRound =
    isSameCell && deregistrationInputs['cell'] === cell && deregistrationInputs['round'] === discoveryInputs['round'];
  const deregistrationRequested = isSameRound ? splitHostList(deregistrationInputs['hosts']) : [];
  const isResultValid = isSameRound && !isJobRunInvalidated(deregistrationInputs);
  const retained = isResultValid
    ? parseRetainedHosts(checkpoint.jobOutputs['forget-hosts'])
    : new Map<string, string>();
  return {
    mapped: isSameCell ? splitHostList(discoveryInputs['hosts']) : [],
    deregistrationRequested,
    deregistered: isResultValid ? deregistrationRequested.filter((host) => !retained.has(host)) : [],
    retained,
    round: isSameCell ? Number(discoveryInputs['round'] ?? 0) : 0,
    lastDeregistration: isSameRound ? deregistrationInputs : undefined,
  };
}

function splitHostList(text = ''): string[] {
  return text.split(',').filter((name) => name !== '');
}

function buildJobInputs(cell: string, hosts: readonly string[], round: number): JobInputs {
  return { cell, hosts: [...new Set(hosts)].sort().join(','), ...(round === 0 ? {} : { round: String(round) }) };
}

/** While all that are wanted have been mapped, and none was forgotten since, the last run stands: fewer need no Job. */
function discoveryJobInputs<Spec>(scope: RenderContext<Spec>, desiredHosts: readonly string[]): JobInputs {
  const cell = getCellUuid(scope);
  const { mapped, deregistrationRequested, deregistered, round } = readHostMappingState(scope);
  if (desiredHosts.every((host) => mapped.includes(host) && !deregistrationRequested.includes(host)))
    return buildJobInputs(cell, mapped, round);
  const stillMapped = mapped.filter((host) => !deregistered.includes(host));
  return buildJobInputs(
    cell,
    [...stillMapped, ...desiredHosts],
    deregistrationRequested.length === 0 ? round : round + 1,
  );
}

/**
 * Job `-forget-hosts`: takes computes that are gone for good out of Nova's list, their cell and Placement. Nothing waits
 * for it. That it begins is on record before it does, so that one that comes back is mapped anew, however it ended.
 */
function deregistrationJob<Spec>(
  options: ComputeHostJobOptions<Spec>,
  discoveryJob: ManagedResource<Spec>,
): ManagedResource<Spec> {
  const removedHosts = (scope: RenderContext<Spec>): readonly string[] => {
    const presentHosts = options.presentHosts(scope);
    return readHostMappingState(scope).mapped.filter((host) => !presentHosts.includes(host));
  };
  const baseJob = jobResource<Spec>({
    id: 'forget-hosts',
    mutex: databaseJobMutex,
    after: discoveryJob,
    inputs: (scope) => {
      const { retained, round, lastDeregistration } = readHostMappingState(scope);
      // Who has moved the servers away asks for another try.
      const canRetry = lastDeregistration === undefined || retained.size > 0;
      const retry = canRetry ? scope.cr.metadata.annotations?.[Annotation.retry] : lastDeregistration['retry'];
      return {
        ...buildJobInputs(getCellUuid(scope), removedHosts(scope), round),
        ...(retry === undefined ? {} : { retry }),
      };
    },
    output: { description: 'the list of compute services that could not be deleted', pattern: jobOutputPatterns.hosts },
    container: (scope) => deregistrationContainer(scope, options, removedHosts(scope)),
  });
  const observeJob = (scope: RenderContext<Spec>): Observation => {
    const jobRef = { kind: Builtin.Job.kind, name: baseJob.name(scope) };
    const notNeeded = {
      health: 'ready',
      completed: true,
      reason: 'NotNeeded',
      message: 'No compute service needs to be deregistered',
      involvedObject: jobRef,
    } as const;
    const live = getLiveJob(scope, baseJob.id);
    const runningJobHosts = parseJobInputs(live?.metadata.annotations?.[Annotation.key])?.['hosts'];
    const { deregistrationRequested, lastDeregistration } = readHostMappingState(scope);
    const returnedHost = [...deregistrationRequested, ...splitHostList(runningJobHosts)].find((host) =>
      options.presentHosts(scope).includes(host),
    );
    if (returnedHost !== undefined) {
      const invalidation =
        lastDeregistration === undefined
          ? {}
          : { checkpointPatch: { jobs: { [baseJob.id]: invalidateJobRun(lastDeregistration) } } };
      if (live === undefined || live.metadata.deletionTimestamp !== undefined) return { ...notNeeded, ...invalidation };
      // Its service would be taken away under a compute that has just started.
      return {
        ...notNeeded,
        ...invalidation,
        action: buildDeleteAction(
          Builtin.Job,
          live,
          'Foreground',
          `canceling the deregistration because compute host ${returnedHost} has returned`,
        ),
      };
    }
    // mutation-site: compute-removed-during-rollout
    if (removedHosts(scope).length === 0 || !options.isComplete(scope)) return notNeeded;
    const observation = baseJob.observe(scope);
    if (observation.action?.verb === 'create') {
      const inputs = parseJobInputs(observation.jobInputs) ?? {};
      return {
        ...observation,
        action: { ...observation.action, writeAhead: { jobs: { [baseJob.id]: invalidateJobRun(inputs) } } },
      };
    }
    const jobOutput = observation.checkpointPatch?.jobOutputs?.[baseJob.id] ?? scope.checkpoint.jobOutputs[baseJob.id];
    return observation.health === 'ready'
      ? { ...observation, ...describeRetainedHosts(scope, parseRetainedHosts(jobOutput)) }
      : observation;
  };
  return { ...baseJob, observe: (scope) => ({ ...observeJob(scope), nonBlocking: true }) };
}

/** What is to be done about computes that Nova was not let forget. */
function describeRetainedHosts<Spec>(
  scope: RenderContext<Spec>,
  retained: ReadonlyMap<string, string>,
): Pick<Observation, 'message' | 'events'> | undefined {
  if (retained.size === 0) return undefined;
  const hostsWithReason = (reason: string): string =>
    [...retained].flatMap(([host, hostReason]) => (hostReason === reason ? [host] : [])).join(', ');
  const [withInstances, stillUp] = [hostsWithReason('servers'), hostsWithReason('up')];
  const message = [
    ...(withInstances === ''
      ? []
      : [
          `Cannot deregister removed compute hosts that still have instances: ${withInstances}. Evacuate or delete the instances`,
        ]),
    ...(stillUp === ''
      ? []
      : [
          `Cannot deregister compute hosts that have no Pod but are still up in Nova: ${stillUp}. Stop nova-compute on these hosts`,
        ]),
    `To retry the deregistration afterward, run 'kubectl openstack retry nova/${scope.name}'`,
  ].join('. ');
  return { message, events: [{ type: 'Warning', reason: 'ComputeRemovalBlocked', message }] };
}

function parseRetainedHosts(jobOutput = ''): ReadonlyMap<string, string> {
  return new Map(
    splitHostList(jobOutput).flatMap((entry): [string, string][] => {
      const [host = '', reason] = entry.split('=');
      return reason === undefined ? [] : [[host, reason]];
    }),
  );
}

function deregistrationContainer<Spec>(
  scope: RenderContext<Spec>,
  options: ComputeHostJobOptions<Spec>,
  hosts: readonly string[],
): ContainerOptions {
  const container = options.buildContainer(scope, 'forget-hosts', 'forget.py', {
    AUTH_URL: `${keystoneDependencyUrl(scope)}/v3`,
    NOVA_URL: options.apiUrl(scope),
    HOSTS: hosts.join(' '),
    ...apiCABundleEnv(scope),
  });
  const secret = managedResourceName(scope, 'service-password');
  return {
    ...container,
    command: [kollaVenvBinary('python3'), '/etc/nova/forget.py'],
    mounts: [
      ...configFileMounts(scope, { '/etc/nova/forget.py': 'forget.py' }),
      { path: '/etc/nova/service-password', secret, file: 'password' },
    ],
  };
}

/**
 * Nova takes the service, its place in the cell and in aggregates, and its provider in Placement away at once. It refuses
 * while there are servers. One that reports is left alone: it would go on without a service until it is started anew.
 */
export const deregisterComputeHostsScript = `${keystoneClientPrelude}
import os
import signal

hosts = os.environ["HOSTS"].split()
url = os.environ["NOVA_URL"] + "/os-services"
session = login(os.environ["AUTH_URL"], "nova", read("/etc/nova/service-password"), "service")
signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before all compute services were deregistered"))


def ask(method, url):
    return session.request(url, method, connect_retries=6, timeout=60, headers={"OpenStack-API-Version": "compute 2.69"})


kept = {}
# A compute that has ended counts as up for a minute.
deadline = time.monotonic() + 120
while hosts:
    services = {each["host"]: each for each in ask("GET", url + "?binary=nova-compute").json()["services"]}
    for host in list(hosts):
        service = services.get(host, {"state": "gone"})
        if "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        if service["state"] == "up":
            if time.monotonic() < deadline:
                continue
            kept[host] = "up"
        elif service["state"] == "down":
            try:
                ask("DELETE", f"{url}/{service['id']}")
                print("Deleted the compute service of host", host)
            except exceptions.NotFound:
                pass
            except exceptions.Conflict as error:
                print(f"Cannot delete the compute service of host {host}: {error}")
                kept[host] = "servers"
        hosts.remove(host)
    if hosts:
        time.sleep(2)

said = ""
for host, why in kept.items():
    # Kubernetes cuts what is longer than 4096 bytes.
    if len(said) < 3800:
        said += f",{host}={why}"
with open("/dev/termination-log", "w", encoding="utf-8") as file:
    file.write(said[1:] or "none")
`;
