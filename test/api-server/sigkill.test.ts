// @module-tag data-safety
import { afterAll, beforeAll, expect, it } from 'vitest';
import { keystoneJobNames, ScenarioContext } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { byTier } from '../support/tier.ts';
import { startApiServerHarness } from './harness.ts';
import { readOperatorRequests } from './operator.ts';

/**
 * The points at which the test kills the operator. The kill happens when the named Keystone condition reaches the given
 * status.
 */
const killPoints = byTier({
  gate: [['DBCreated', 'True']],
  nightly: [
    ['Ready', 'False'],
    ...['SecretsReady', 'DBCreated', 'DBSynced', 'Deployed', 'Bootstrapped'].map((type) => [type, 'True']),
  ],
});

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
beforeAll(async () => void (harness = await startApiServerHarness()));
afterAll(() => harness?.end());

it.each(killPoints)('runs each Job once and keeps its Secrets after SIGKILL at %s=%s', async (type, status) => {
  const scene = new ScenarioContext(harness, await harness.createNamespace());
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
  await scene.waitFor(
    `${type} is ${status}`,
    async () => conditionOf(await scene.get('Keystone', 'keystone'), type)?.status === status,
  );
  await harness.operator.kill();
  const secrets = await scene.generatedSecretData();
  const jobs = await scene.jobUids();
  await harness.operator.start();
  await scene.waitForReady('Keystone', 'keystone');
  await scene.waitForReady('MariaDB', 'mariadb');
  await scene.settle();

  expect(await scene.generatedSecretData()).toMatchObject(secrets);
  expect(await scene.jobUids()).toMatchObject(jobs);
  expect(Object.keys(await scene.jobUids()).toSorted()).toEqual(keystoneJobNames);
  // Check that no Job was created twice. The list may be incomplete: if SIGKILL interrupts a create request, the
  // request can succeed without a 201 in the audit log.
  const created = readOperatorRequests()
    .filter(({ namespace, resource, code }) => namespace === scene.namespace && resource === 'jobs' && code === 201)
    .map(({ name }) => name);
  expect(created).toEqual([...new Set(created)]);
});
