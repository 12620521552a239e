// @module-tag data-safety
import { afterAll, beforeAll, expect, it } from 'vitest';
import { installOperator } from '../support/cluster.ts';
import { listObjects } from '../support/kubectl.ts';
import {
  findChangedJobs,
  persistentDataQuery,
  waitForStableReady,
  runControlPlaneSql,
  readPersistentState,
} from '../support/disruption.ts';
import { lostNetworksError, findApiOutages, readApiCheckResults } from '../support/requests.ts';
import { applyControlPlane, controlPlaneNamespace } from '../support/minimal-control-plane.ts';
import {
  applyAndStartTraffic,
  formatOutages,
  prepareWorkerNodes,
  waitForAllChecksToPass,
  formatElapsedSeconds,
  haTestBaseSpec,
  finishHaTests,
  addReportRow,
} from './harness.ts';

/** A cloud without high availability scales up, down and up again while it serves requests. */

beforeAll(async () => {
  await prepareWorkerNodes();
  await installOperator();
  await applyAndStartTraffic(10, haTestBaseSpec);
});
afterAll(finishHaTests);

const haSpec = { ...haTestBaseSpec, availability: 'HA' };

it('becomes highly available when availability is set to HA', () =>
  expectSafeScaling('availability: HA', 3, () => applyControlPlane(haSpec)));

it('scales down to one member of each cluster', () =>
  expectSafeScaling('3 → 1', 1, () =>
    applyControlPlane({
      ...haSpec,
      mariadb: { replicas: 1 },
      rabbitmq: { ...haTestBaseSpec.rabbitmq, replicas: 1 },
      ovnNetwork: { enableRaftClustering: true, northboundDBReplicas: 1, southboundDBReplicas: 1 },
    }),
  ));

it('scales up again with the previous volumes', () => expectSafeScaling('1 → 3', 3, () => applyControlPlane(haSpec)));

/**
 * Applies a scaling change. No acknowledged write may be lost, and all Galera members must end with the same data.
 */
async function expectSafeScaling(
  description: string,
  members: number,
  applyChange: () => Promise<unknown>,
): Promise<void> {
  const before = await readPersistentState();
  const start = Date.now();
  await applyChange();
  const readyAt = await waitForStableReady(600);
  await waitForAllChecksToPass(readyAt);
  const outageSummary = formatOutages(findApiOutages(await readApiCheckResults(controlPlaneNamespace, start)), start);
  addReportRow(
    `${description}: Ready again after ${formatElapsedSeconds(start, readyAt)} s; ${outageSummary || 'no request failed'}`,
  );
  const pods = (await listObjects(controlPlaneNamespace, 'pods')).filter(({ metadata }) =>
    /-(mariadb|rabbitmq|db)-\d$/.test(metadata.name),
  );
  expect(pods).toHaveLength(4 * members);
  expect(outageSummary).not.toContain(lostNetworksError);
  const reruns = findChangedJobs(before.jobs, (await readPersistentState()).jobs).filter((job) => job in before.jobs);
  // The Jobs that create RabbitMQ users must run again when RabbitMQ gets a new volume.
  expect(reruns.filter((job) => !job.includes('-broker-user-'))).toEqual([]);
  for (let member = 0; member < members; member++)
    expect(await runControlPlaneSql(persistentDataQuery, member)).toBe(before.data);
}
