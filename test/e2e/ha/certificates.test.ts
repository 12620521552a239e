import { afterAll, beforeAll, expect, it } from 'vitest';
import { getObject, listObjects, waitFor } from '../support/kubectl.ts';
import {
  findChangedJobs,
  persistentDataQuery,
  waitForStableReady,
  rotateSecretAndWait,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { findApiOutages, readApiCheckResults } from '../support/requests.ts';
import { controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';
import {
  formatOutages,
  failoverWindowSeconds,
  deployHaControlPlane,
  waitForAllChecksToPass,
  formatElapsedSeconds,
  singleReplicaChecks,
  finishHaTests,
  addReportRow,
} from './harness.ts';

/** Certificate renewal in a highly available cloud with TLS, under continuous requests. */

beforeAll(async () => {
  // Use a long request timeout. The test host has two CPU cores, so responses can be slow during a rollout.
  await deployHaControlPlane(60);
  await waitForAllChecksToPass(Date.now());
});
afterAll(finishHaTests);

/**
 * Identifies a certificate to rotate. `type` and `service` are the custom resource's type and name suffix. `target`
 * names the certificate in the rotation request.
 */
type RotationTarget = readonly [type: string, service: string, target: string];

const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

it('stops no database member and fails no request while all leaf certificates are renewed together', () =>
  expectRenewalWithoutOutage('all leaf certificates renewed', [
    ['mariadb', 'mariadb', 'tls'],
    ['mariadb', 'mariadb', 'transport'],
    ['rabbitmq', 'rabbitmq', 'tls'],
    ['rabbitmq', 'rabbitmq', 'transport'],
    ['ovnnetwork', 'ovn', 'transport'],
    ...apis.map((api): RotationTarget => [api, api, 'internal-tls']),
  ]));

it('fails no request outside the failover window while the CA of MariaDB is rolled over', () =>
  expectRenewalWithoutOutage('the CA of MariaDB rolled over', [['mariadb', 'mariadb', 'tls-ca']]));

async function expectRenewalWithoutOutage(description: string, targets: readonly RotationTarget[]): Promise<void> {
  const before = await readPersistentState();
  const leaves = targets.map(([, service, target]) => `${service}-${target.replace(/-ca$/, '')}`);
  const oldLeaves = await Promise.all(leaves.map((leaf) => readSecretKey(leaf, 'tls.crt')));
  const start = Date.now();
  for (const [type, service, target] of targets)
    await rotateSecretAndWait(type, service, target, `${service}-${target}`);
  const isRenewed = async (leaf: string, index: number): Promise<boolean> =>
    (await readSecretKey(leaf, 'tls.crt')) !== oldLeaves[index] &&
    (await readSecretKey(leaf, 'ca.crt')).match(/BEGIN/g)?.length === 1;
  await waitFor(description, 1800, async () => (await Promise.all(leaves.map(isRenewed))).every(Boolean), 5000);
  const readyAt = await waitForStableReady(1200);
  await waitForAllChecksToPass(readyAt);

  const results = await readApiCheckResults(controlPlaneNamespace, start);
  addReportRow(
    `${description}: Ready after ${formatElapsedSeconds(start, readyAt)} s; ${formatOutages(findApiOutages(results), start) || 'no request failed'}`,
  );
  const [failovers, glance] = [await memberTerminations(start), findApiOutages(results).get('glance')];
  if (targets.some(([, , target]) => target.endsWith('-ca'))) expect(failovers.length).toBeGreaterThanOrEqual(3);
  else expect(failovers).toEqual([]);
  const unexpectedFailures = results.filter(({ ok, at, durationMs, service }) => {
    const overlaps = (from: number, to: number): boolean => at + durationMs >= from && at <= to;
    // The `server` check may fail while Glance's only Pod is down. The check creates an instance, and Nova needs the
    // image for that.
    const needsGlance = service === 'server' && glance !== undefined && overlaps(glance.from, glance.to);
    const isFailover = failovers.some((time) => overlaps(time, time + failoverWindowSeconds * 1000));
    return !ok && !singleReplicaChecks.includes(service) && !needsGlance && !isFailover;
  });
  expect(unexpectedFailures).toEqual([]);
  expect(findChangedJobs(before.jobs, (await readPersistentState()).jobs)).toEqual([]);
  for (const member of [0, 1, 2])
    expect(await runControlPlaneSql(persistentDataQuery, member), `member ${member}`).toBe(before.data);
}

/** When the kubelets began to stop the Galera members, in milliseconds since the epoch. */
async function memberTerminations(since: number): Promise<number[]> {
  const events = await listObjects(controlPlaneNamespace, 'events', '--field-selector', 'reason=Killing');
  return events
    .filter((event) => /-mariadb-\d$/.test((event['involvedObject'] as { name: string }).name))
    .map((event) => Date.parse(event['firstTimestamp'] as string))
    .filter((time) => time >= since - 1000);
}

async function readSecretKey(secret: string, key: string): Promise<string> {
  const data = (await getObject(controlPlaneNamespace, 'secret', `${controlPlaneName}-${secret}`))?.['data'] as Record<
    string,
    string
  >;
  return atob(data[key] ?? '');
}
