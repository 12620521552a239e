import { afterAll, beforeAll, expect, it } from 'vitest';
import { ScenarioContext } from '../scenarios/harness.ts';
import { isGate } from '../support/tier.ts';
import { startApiServerHarness } from './harness.ts';
import { readOperatorRequests, type AuditedRequest } from './operator.ts';

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
let scene: ScenarioContext;
let bringUpRequests: AuditedRequest[];

beforeAll(async () => {
  harness = await startApiServerHarness();
  scene = new ScenarioContext(harness, await harness.createNamespace());
  await scene.create('MariaDB', 'mariadb');
  await scene.create('Memcached', 'memcached');
  await scene.waitForReady('MariaDB', 'mariadb');
  await scene.waitForReady('Memcached', 'memcached');
  await scene.settle();
  bringUpRequests = await requestsDuring(async () => {
    await scene.create('Keystone', 'keystone');
    await scene.waitForReady('Keystone', 'keystone');
  });
});
afterAll(() => harness?.end());

it('sends a fixed set of requests to bring up a Keystone', () => {
  expect(bringUpRequests.filter(({ code }) => code >= 400)).toEqual([]);
  expect(withoutProgressReports(bringUpRequests)).toEqual([
    'create secrets/keystone-admin-password',
    'create secrets/keystone-credential-keys',
    'create secrets/keystone-db-password',
    'create secrets/keystone-fernet-keys',
    'delete poddisruptionbudgets/keystone-db-sync',
    'get keystones/keystone',
    'get keystones/keystone',
    'get secrets/keystone-db-password',
    'get secrets/mariadb-tls',
    'get secrets/memcached-identity-tls',
    'patch deployments/keystone-api',
    'patch jobs/keystone-bootstrap',
    'patch jobs/keystone-db-create',
    'patch jobs/keystone-db-sync',
    'patch keystones/keystone',
    'patch networkpolicies/keystone',
    'patch poddisruptionbudgets/keystone-db-sync',
    'patch secrets/keystone-config',
    'patch services/keystone-api',
  ]);
});

it('reports the bring-up in its metrics', async () => {
  const metrics = await (await fetch(`${harness.operator.url}/metrics`)).text();
  expect(metrics).toMatch(/openstack_operator_resources\{kind="Keystone",state="Ready"\} [1-9]/);
  expect(metrics).toMatch(/controller_runtime_reconcile_total\{controller="Keystone",result="success"\} [1-9]/);
  expect(metrics).toMatch(
    /openstack_operator_resource_transitions_total\{kind="Keystone",from="DBCreated",to="DBSynced"\} [1-9]/,
  );
});

if (!isGate)
  it('sends no request during an idle minute', async () => {
    expect(await requestsDuring(() => harness.sleep(60))).toEqual([]);
  });

it('reverts a changed label with one request', async () => {
  const label = 'app.kubernetes.io/instance';
  const repairRequests = await requestsDuring(async () => {
    await scene.patch('Deployment', 'keystone-api', { metadata: { labels: { [label]: 'other' } } });
    await scene.waitFor(
      'the label is reverted',
      async () => (await scene.getOrThrow('Deployment', 'keystone-api')).metadata.labels?.[label] === 'keystone',
    );
  });
  expect(withoutProgressReports(repairRequests)).toEqual(['patch deployments/keystone-api']);
});

/**
 * Runs `action` and waits until the operator is idle. Returns the requests that the operator sent for the test
 * namespace during that time.
 */
async function requestsDuring(action: () => Promise<void>): Promise<AuditedRequest[]> {
  const inNamespace = (): AuditedRequest[] =>
    readOperatorRequests().filter(({ namespace }) => namespace === scene.namespace);
  const before = inNamespace().length;
  await action();
  await scene.settle();
  return inNamespace().slice(before);
}

/**
 * Filters out progress reports: status updates, Events, and Job history updates in the password Secret. Their number
 * depends on the host's speed, so `npm run bench:cloud` measures them instead.
 */
function withoutProgressReports(all: readonly AuditedRequest[]): string[] {
  return all
    .filter(({ resource, subresource }) => resource !== 'events' && subresource !== 'status')
    .map(({ verb, resource, name }) => `${verb} ${resource}/${name}`)
    .filter((request) => request !== 'patch secrets/keystone-db-password')
    .toSorted();
}
