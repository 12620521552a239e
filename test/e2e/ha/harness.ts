import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { waitForCondition, installOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { kubectl, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import {
  findChangedJobs,
  persistentDataQuery,
  ensureTestImage,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { shouldKeepNode } from '../support/node.ts';
import {
  lostNetworksError,
  readOnlyApiChecks,
  mutatingApiChecks,
  findApiOutages,
  readApiCheckResults,
  startTrafficGenerator,
  stopTrafficGenerator,
  type ApiCheckName,
  type ApiOutage,
} from '../support/requests.ts';
import { applyControlPlane, controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';

/**
 * Harness for a highly available control plane on three real nodes, each of which acts as a separate host. The traffic
 * generator and the API server run on a fourth node, which is never disrupted.
 */

/** The numbers of the nodes that run the control plane: `node2` to `node4`. */
export const workerNodeNumbers = [2, 3, 4];
/** API checks that depend on a single Pod. They fail until that Pod is replaced. */
export const singleReplicaChecks: readonly ApiCheckName[] = ['glance', 'image download'];
/**
 * How long Nova waits for an RPC response. Nova also keeps scheduling instances to a lost compute service for this
 * long.
 */
const rpcTimeoutSeconds = 60;
/** How many seconds requests may keep failing after a process is lost. */
export const failoverWindowSeconds = 10;
export const reportRows: string[] = [];

export const haTestBaseSpec = {
  rabbitmq: { resources: { limits: { memory: '1Gi' } } },
  ovnNetwork: {},
  nova: { virtType: 'fake', computeReplicas: 2 },
};

/**
 * Deploys an HA control plane on the worker nodes and starts the traffic. `timeoutSeconds` is the timeout of each
 * request.
 */
export async function deployHaControlPlane(timeoutSeconds: number, overrides: object = {}): Promise<void> {
  await prepareWorkerNodes();
  await installOperator();
  await applyAndStartTraffic(timeoutSeconds, { ...haTestBaseSpec, availability: 'HA', ...overrides });
}

/** Starts the worker nodes, cordons `node1` and creates the namespace of the control plane. */
export async function prepareWorkerNodes(): Promise<void> {
  runNodeJoinScript(...workerNodeNumbers);
  await kubectl(['cordon', 'node1']);
  await createRestrictedNamespace(controlPlaneNamespace);
}

/** Applies the control plane with the installed operator, waits until it is Ready, and starts the traffic. */
export async function applyAndStartTraffic(timeoutSeconds: number, spec: object): Promise<void> {
  const start = Date.now();
  await applyControlPlane(spec);
  addReportRow(`all is Ready ${formatElapsedSeconds(start, await waitForStableReady(600))} s after it was applied`);
  await ensureTestImage();
  await restartTraffic(timeoutSeconds);
}

/** Restarts the traffic generator on `node1` with write checks and the given request timeout. */
export async function restartTraffic(timeoutSeconds: number): Promise<void> {
  await stopTrafficGenerator(controlPlaneNamespace);
  await startTrafficGenerator(controlPlaneNamespace, `${controlPlaneName}-keystone`, {
    nodeName: 'node1',
    writes: true,
    timeoutSeconds,
  });
}

/** Prints the report and stops the traffic. Deletes the control plane unless `KEEP_NODE` is set. */
export async function tearDownHaControlPlane(): Promise<void> {
  console.log(reportRows.join('\n'));
  await stopTrafficGenerator(controlPlaneNamespace);
  if (shouldKeepNode) return;
  await kubectl(['uncordon', 'node1']);
  await kubectl(['delete', 'namespace', controlPlaneNamespace, kubectlTimeoutFlag(180)]);
}

/** Starts the given nodes if they are off. If the first argument is `--power-off`, simulates a power failure instead. */
export function runNodeJoinScript(...args: readonly (string | number)[]): void {
  execFileSync('bash', ['cluster/node-join.sh', ...args.map(String)], { stdio: 'inherit' });
}

export interface HaFault {
  readonly description: string;
  /**
   * Whether the fault can disrupt MariaDB. If true, the test checks after recovery that all client sessions are on one
   * Galera member.
   */
  readonly canAffectMariaDB: boolean;
  readonly inject: () => unknown;
  /** How long the fault lasts before `revert` is called. */
  readonly durationSeconds?: number;
  readonly revert?: () => unknown;
  /** Set if the fault affects only this Pod. The next fault is then injected as soon as the Pod is ready. */
  readonly pod?: string;
}

/**
 * Injects the faults one at a time and waits for recovery after each. Requests may fail only if they start within
 * `windowSeconds` of a fault. No Job may run again, and each Galera member must keep its rows.
 */
export async function expectFaultsTolerated(windowSeconds: number, faults: readonly HaFault[]): Promise<void> {
  const before = await readPersistentState();
  const longOutages: string[] = [];
  const times: { description: string; start: number; injectedAt: number; readyAt: number }[] = [];
  const firstStart = Date.now();
  for (const { description, canAffectMariaDB, inject: injectFault, durationSeconds = 0, revert, pod } of faults) {
    const start = Date.now();
    await injectFault();
    const injectedAt = Date.now();
    await pause(Math.max(0, start + durationSeconds * 1000 - Date.now()));
    await revert?.();
    if (pod !== undefined) await waitForCondition(controlPlaneNamespace, `pod/${pod}`, 'Ready');
    const readyAt = pod === undefined ? await waitForStableReady(600) : Date.now();
    if (canAffectMariaDB) {
      const writers = await waitFor('a session', 30, async () => (await countMembersWithSessions()) || false);
      expect.soft(writers, description).toBe(1);
    }
    times.push({ description, start, injectedAt, readyAt });
    console.log(
      `  ${description}: ${formatElapsedSeconds(start, readyAt)} s; so far: ${formatOutages(findApiOutages(await readApiCheckResults(controlPlaneNamespace, start)), start)}`,
    );
  }
  await waitForAllChecksToPass(await waitForStableReady(600));
  const results = await readApiCheckResults(controlPlaneNamespace, firstStart);
  for (const [index, { description, start, injectedAt, readyAt }] of times.entries()) {
    const outagesByCheck = findApiOutages(results, start, times[index + 1]?.start);
    for (const [service, { lastFailureAt }] of outagesByCheck) {
      const allowedSeconds = service === 'server' ? Math.max(windowSeconds, rpcTimeoutSeconds) : windowSeconds;
      // The `server` check creates an instance, which needs an image from Glance. Its allowed failure period therefore
      // starts when Glance recovers.
      const from = service === 'server' ? Math.max(outagesByCheck.get('glance')?.to ?? 0, injectedAt) : start;
      if (lastFailureAt - from > allowedSeconds * 1000 && !singleReplicaChecks.includes(service))
        longOutages.push(`${description}: ${service}`);
    }
    const successfulReads = results.filter(
      ({ at, ok, service }) =>
        ok && at >= start && at < readyAt && !mutatingApiChecks.some((check) => check === service),
    );
    const slowest = formatElapsedSeconds(0, Math.max(0, ...successfulReads.map(({ durationMs }) => durationMs)));
    addReportRow(
      `${description}: Ready again after ${formatElapsedSeconds(start, readyAt)} s; slowest response ${slowest} s; ${formatOutages(outagesByCheck, start) || 'no request failed'}`,
    );
  }
  expect.soft(longOutages).toEqual([]);
  expect(results.filter(({ error }) => error?.endsWith(lostNetworksError))).toEqual([]);
  // Check that no Job ran again. Jobs that create RabbitMQ users are exempt, because they must run again when RabbitMQ
  // gets a new volume.
  expect(
    findChangedJobs(before.jobs, (await readPersistentState()).jobs).filter((job) => !job.includes('-broker-user-')),
  ).toEqual([]);
  for (const member of [0, 1, 2])
    expect(await runControlPlaneSql(persistentDataQuery, member), `member ${member}`).toBe(before.data);
}

async function countMembersWithSessions(): Promise<number> {
  const query = `SELECT id FROM information_schema.processlist WHERE user LIKE '${controlPlaneName}%'`;
  return (await Promise.all([0, 1, 2].map((member) => runControlPlaneSql(query, member)))).filter((ids) => ids !== '')
    .length;
}

/**
 * Waits until the latest request of every read and write check has succeeded. `since` is in milliseconds since the
 * epoch.
 */
export async function waitForAllChecksToPass(since: number): Promise<void> {
  const haveAllPassed = async (): Promise<boolean> => {
    const last = new Map(
      (await readApiCheckResults(controlPlaneNamespace, since)).map(({ service, ok }) => [service, ok]),
    );
    return [...readOnlyApiChecks, ...mutatingApiChecks].every((service) => last.get(service));
  };
  await waitFor('every API check to pass', 60, haveAllPassed, 2000);
}

/** Sends SIGKILL to all processes of a container. This works for any node, because all nodes run on this host. */
export function killContainerProcesses(container: string): void {
  for (const pid of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(container)) process.kill(Number(pid), 'SIGKILL');
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
}

/**
 * Formats each outage with its failure count and the start times of its first and last failed requests. Times are in
 * seconds after `start`.
 */
export function formatOutages(outagesByCheck: ReadonlyMap<ApiCheckName, ApiOutage>, start: number): string {
  return [...outagesByCheck]
    .map(
      ([service, { from, lastFailureAt, failureCount, errors }]) =>
        `${service} ${formatElapsedSeconds(start, from)}–${formatElapsedSeconds(start, lastFailureAt)} s (${failureCount}: ${errors.join(', ')})`,
    )
    .join(', ');
}

/** Prints a row and adds it to the report that is printed at the end of the test file. */
export function addReportRow(row: string): void {
  reportRows.push(row);
  console.log(row);
}

export function formatElapsedSeconds(from: number, to: number): string {
  return ((to - from) / 1000).toFixed(0);
}
