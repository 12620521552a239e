import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { waitForCondition, installOperator, createRestrictedNamespace } from '../support/cloud.ts';
import { kubectl, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import {
  findChangedJobs,
  persistentDataQuery,
  ensureTestImage,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/life.ts';
import { shouldKeepNode } from '../support/node.ts';
import {
  readOnlyApiChecks,
  mutatingApiChecks,
  findApiOutages,
  readApiCheckResults,
  startTrafficGenerator,
  stopTrafficGenerator,
  type ApiCheckName,
  type ApiOutage,
} from '../support/requests.ts';
import { applyControlPlane, controlPlaneNamespace, controlPlaneName } from '../support/whole-cloud.ts';

/**
 * A highly available cloud on three real nodes, each as a machine of its own. Who asks it is on a fourth, with the API
 * server, which stays.
 */

export const workerNodeNumbers = [2, 3, 4];
/** They have one Pod, which is away until it is back. */
export const singleReplicaChecks: readonly ApiCheckName[] = ['glance', 'image bytes'];
/** So long Nova takes a lost compute for alive and sends servers there, and waits for the answer to a call. */
const rpcTimeoutSeconds = 60;
/** The failover window in seconds: how long after the loss of a process requests may fail. */
export const failoverWindowSeconds = 10;
export const reportRows: string[] = [];

export const haTestBaseSpec = {
  rabbitmq: { resources: { limits: { memory: '1Gi' } } },
  ovnNetwork: {},
  nova: { virtType: 'fake', computeReplicas: 2 },
};

/** `patience`: how many seconds an answer may take. */
export async function deployHaControlPlane(timeoutSeconds: number, overrides: object = {}): Promise<void> {
  await prepareWorkerNodes();
  await installOperator();
  await applyAndStartTraffic(timeoutSeconds, { ...haTestBaseSpec, availability: 'HA', ...overrides });
}

export async function prepareWorkerNodes(): Promise<void> {
  runNodeJoinScript(...workerNodeNumbers);
  await kubectl(['cordon', 'node1']);
  await createRestrictedNamespace(controlPlaneNamespace);
}

/** A cloud, by whichever operator runs, and who asks it. */
export async function applyAndStartTraffic(timeoutSeconds: number, spec: object): Promise<void> {
  const start = Date.now();
  await applyControlPlane(spec);
  addReportRow(`all is Ready ${formatElapsedSeconds(start, await waitForStableReady(600))} s after it was applied`);
  await ensureTestImage();
  await restartTraffic(timeoutSeconds);
}

export async function restartTraffic(timeoutSeconds: number): Promise<void> {
  await stopTrafficGenerator(controlPlaneNamespace);
  await startTrafficGenerator(controlPlaneNamespace, `${controlPlaneName}-keystone`, {
    nodeName: 'node1',
    writes: true,
    timeoutSeconds,
  });
}

export async function tearDownHaControlPlane(): Promise<void> {
  console.log(reportRows.join('\n'));
  await stopTrafficGenerator(controlPlaneNamespace);
  if (shouldKeepNode) return;
  await kubectl(['uncordon', 'node1']);
  await kubectl(['delete', 'namespace', controlPlaneNamespace, kubectlTimeoutFlag(180)]);
}

/** Starts nodes that are off; with `--off` first: their power fails. */
export function runNodeJoinScript(...args: readonly (string | number)[]): void {
  execFileSync('bash', ['cluster/node-join.sh', ...args.map(String)], { stdio: 'inherit' });
}

export interface HaFault {
  readonly description: string;
  readonly inject: () => unknown;
  /** How long it lasts, and what ends it. */
  readonly durationSeconds?: number;
  readonly revert?: () => unknown;
  /** The Pod that alone is concerned: the next loss comes as soon as that is ready. */
  readonly pod?: string;
}

/**
 * One after the other, each when all is Ready again. No request may fail that is begun more than `bound` seconds after the loss;
 * no Job runs anew, and each member has the same rows as before.
 */
export async function expectFaultsTolerated(windowSeconds: number, faults: readonly HaFault[]): Promise<void> {
  const before = await readPersistentState();
  const longOutages: string[] = [];
  const times: { description: string; start: number; injectedAt: number; readyAt: number }[] = [];
  const firstStart = Date.now();
  for (const { description, inject: injectFault, durationSeconds = 0, revert, pod } of faults) {
    const start = Date.now();
    await injectFault();
    const injectedAt = Date.now();
    await pause(Math.max(0, start + durationSeconds * 1000 - Date.now()));
    await revert?.();
    if (pod !== undefined) await waitForCondition(controlPlaneNamespace, `pod/${pod}`, 'Ready');
    const readyAt = pod === undefined ? await waitForStableReady(600) : Date.now();
    if (/mariadb|node/.test(description)) {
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
      // Nova asks Glance for the image.
      const from = service === 'server' ? Math.max(outagesByCheck.get('glance')?.to ?? 0, injectedAt) : start;
      if (lastFailureAt - from > allowedSeconds * 1000 && !singleReplicaChecks.includes(service))
        longOutages.push(`${description}: ${service}`);
    }
    const successfulReads = results.filter(
      ({ at, ok, service }) =>
        ok && at >= start && at < readyAt && !mutatingApiChecks.some((check) => check === service),
    );
    const slowest = formatElapsedSeconds(0, Math.max(0, ...successfulReads.map(({ took }) => took)));
    addReportRow(
      `${description}: Ready again after ${formatElapsedSeconds(start, readyAt)} s; slowest answer ${slowest} s; ${formatOutages(outagesByCheck, start) || 'no request failed'}`,
    );
  }
  expect.soft(longOutages).toEqual([]);
  expect(results.filter(({ error }) => error?.endsWith('are gone'))).toEqual([]);
  // A broker with another volume is told its users again.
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

/** Until all that is asked and written has gone well once more. */
export async function waitForAllChecksToPass(since: number): Promise<void> {
  const haveAllPassed = async (): Promise<boolean> => {
    const last = new Map(
      (await readApiCheckResults(controlPlaneNamespace, since)).map(({ service, ok }) => [service, ok]),
    );
    return [...readOnlyApiChecks, ...mutatingApiChecks].every((service) => last.get(service));
  };
  await waitFor('every request to go well', 60, haveAllPassed, 2000);
}

/** By SIGKILL, whichever node it is on: all of them are on this machine. */
export function killContainerProcesses(container: string): void {
  for (const pid of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry))) {
    try {
      if (readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(container)) process.kill(Number(pid), 'SIGKILL');
    } catch (error) {
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
}

/** Of each: how many failed, and how many seconds after `start` the first and the last of them were begun. */
export function formatOutages(outagesByCheck: ReadonlyMap<ApiCheckName, ApiOutage>, start: number): string {
  return [...outagesByCheck]
    .map(
      ([service, { from, lastFailureAt, failureCount, errors }]) =>
        `${service} ${formatElapsedSeconds(start, from)}–${formatElapsedSeconds(start, lastFailureAt)} s (${failureCount}: ${errors.join(', ')})`,
    )
    .join(', ');
}

export function addReportRow(row: string): void {
  reportRows.push(row);
  console.log(row);
}

export function formatElapsedSeconds(from: number, to: number): string {
  return ((to - from) / 1000).toFixed(0);
}
