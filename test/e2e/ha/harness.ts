import { expect } from 'vitest';
import { installOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { kubectl, waitFor } from '../support/kubectl.ts';
import {
  findChangedJobs,
  persistentDataQuery,
  ensureTestImage,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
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
import { runFault, runNodeJoinScript, workerNodeNumbers, type HaFault } from './faults.ts';
import { applyControlPlane, controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';

/**
 * Harness for a highly available control plane on three real nodes, each of which acts as a separate host. The traffic
 * generator and the API server run on a fourth node, which is never disrupted.
 */

/** API checks that depend on a single Pod. They fail until that Pod is replaced. */
export const singleReplicaChecks: readonly ApiCheckName[] = ['glance', 'image download'];
const allChecks = [...readOnlyApiChecks, ...mutatingApiChecks];
/** API checks that must pass while any one node is down. The `server` check needs an image from Glance. */
const replicatedChecks = allChecks.filter((check) => check !== 'server' && !singleReplicaChecks.includes(check));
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
export async function deployHaControlPlane(timeoutSeconds: number): Promise<void> {
  await prepareWorkerNodes();
  await installOperator();
  await applyAndStartTraffic(timeoutSeconds, { ...haTestBaseSpec, availability: 'HA' });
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

/** Starts the requests of a project member with a new token. */
export async function restartTraffic(timeoutSeconds: number): Promise<void> {
  await stopTrafficGenerator(controlPlaneNamespace);
  await startTrafficGenerator(controlPlaneNamespace, `${controlPlaneName}-keystone`, {
    nodeName: 'node1',
    writes: true,
    role: 'member',
    timeoutSeconds,
  });
}

/** Prints the report and stops the traffic. */
export async function finishHaTests(): Promise<void> {
  console.log(reportRows.join('\n'));
  await stopTrafficGenerator(controlPlaneNamespace);
}

/**
 * Injects the faults one at a time. The replicated APIs must serve requests while a fault lasts, and everything must
 * recover after it. No acknowledged write may be lost, no Job may run again, and each Galera member must keep its rows.
 * `bench/failover.ts` measures how long requests are slow or fail, because that depends on the CPU of the host.
 */
export async function expectFaultsTolerated(faults: readonly HaFault[]): Promise<void> {
  const before = await readPersistentState();
  const firstStart = Date.now();
  for (const fault of faults) {
    const start = Date.now();
    const readyAt = await runFault(fault, () => waitForChecksToPass(replicatedChecks, Date.now()));
    if (fault.canAffectMariaDB) {
      const writers = await waitFor('a session', 30, async () => (await countMembersWithSessions()) || false);
      expect.soft(writers, fault.description).toBe(1);
    }
    const outages = formatOutages(findApiOutages(await readApiCheckResults(controlPlaneNamespace, start)), start);
    addReportRow(
      `${fault.description}: Ready again after ${formatElapsedSeconds(start, readyAt)} s; ${outages || 'no request failed'}`,
    );
  }
  await waitForAllChecksToPass(await waitForStableReady(600));
  const results = await readApiCheckResults(controlPlaneNamespace, firstStart);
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
export function waitForAllChecksToPass(since: number): Promise<void> {
  return waitForChecksToPass(allChecks, since);
}

async function waitForChecksToPass(checks: readonly ApiCheckName[], since: number): Promise<void> {
  const haveAllPassed = async (): Promise<boolean> => {
    const last = new Map(
      (await readApiCheckResults(controlPlaneNamespace, since)).map(({ service, ok }) => [service, ok]),
    );
    return checks.every((service) => last.get(service));
  };
  await waitFor(`the checks ${checks.join(', ')} to pass`, 60, haveAllPassed, 2000);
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
