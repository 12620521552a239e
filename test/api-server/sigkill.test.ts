import { afterAll, beforeAll, expect, it } from 'vitest';
import { conditionOf, keystoneJobs, Scene } from '../scenarios/bench.ts';
import { byTier } from '../support/tier.ts';
import { apiBench } from './api-bench.ts';
import { requests } from './operator.ts';

/** The operator is killed as soon as Keystone has a condition with this type and status. */
const moments = byTier({
  gate: [['DBCreated', 'True']],
  nightly: [
    ['Ready', 'False'],
    ...['SecretsReady', 'DBCreated', 'DBSynced', 'Deployed', 'Bootstrapped'].map((type) => [type, 'True']),
  ],
});

let bench: Awaited<ReturnType<typeof apiBench>>;
beforeAll(async () => void (bench = await apiBench()));
afterAll(() => bench?.end());

it.each(moments)('runs each Job once and keeps its Secrets after SIGKILL at %s=%s', async (type, status) => {
  const scene = new Scene(bench, await bench.namespace());
  for (const kind of ['MariaDB', 'Memcached', 'Keystone']) await scene.create(kind, kind.toLowerCase());
  await scene.until(
    `${type} is ${status}`,
    async () => conditionOf(await scene.get('Keystone', 'keystone'), type)?.status === status,
  );
  await bench.operator.kill();
  const secrets = await scene.generated();
  const jobs = await scene.jobs();
  await bench.operator.start();
  await scene.ready('Keystone', 'keystone');
  await scene.ready('MariaDB', 'mariadb');
  await scene.settle();

  expect(await scene.generated()).toMatchObject(secrets);
  expect(await scene.jobs()).toMatchObject(jobs);
  expect(Object.keys(await scene.jobs()).toSorted()).toEqual(keystoneJobs);
  // A request that SIGKILL interrupts can create its Job without a 201 in the audit log.
  const created = requests()
    .filter(({ namespace, resource, code }) => namespace === scene.namespace && resource === 'jobs' && code === 201)
    .map(({ name }) => name);
  expect(created).toEqual([...new Set(created)]);
});
