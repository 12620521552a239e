import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Plan } from '../../src/tools/plan/schema.ts';
import { mergePatch } from '../../src/tools/sandbox/json.ts';
import { expectPlanToComeTrue } from '../support/plan-oracle.ts';
import { spawnKubectlPlugin } from '../support/plugin.ts';
import { isGate } from '../support/tier.ts';
import { startApiServerHarness } from './harness.ts';
import { kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
const file = join(folder, 'cloud.json');
let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
let namespace: string;
let current: unknown = {};
const startTime = Date.now();

beforeAll(async () => {
  harness = await startApiServerHarness();
  namespace = await harness.createNamespace();
});
afterAll(async () => {
  kubectl('delete', 'namespace', namespace);
  await harness.end();
  rmSync(folder, { recursive: true });
});

function runPlan(spec: unknown, verb = 'apply', annotations = {}) {
  const metadata = { name: 'cloud', namespace, ...(Object.keys(annotations).length > 0 && { annotations }) };
  writeFileSync(
    file,
    JSON.stringify({ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OpenStackControlPlane', metadata, spec }),
  );
  const args = ['plan', '-f', file, '-o', 'json', '--operator-flags=', ...(verb === 'delete' ? ['--delete'] : [])];
  return spawnKubectlPlugin(testClusterEnv('KUBECONFIG'), ...args).exited;
}

async function planAndRun(spec: unknown, verb: 'apply' | 'delete' = 'apply', annotations = {}): Promise<Plan> {
  const { stdout, stderr } = await runPlan(spec, verb, annotations);
  expect(stderr).toBe('');
  const plan = Plan.parse(JSON.parse(stdout));
  // The approval is applied together with the change.
  const [approval] = plan.approvals;
  if (approval?.losses.length === 0) expect(plan.holds).toMatchObject([{ reason: 'BackupRequired' }]);
  if (approval !== undefined && !(approval.annotation in annotations))
    return await planAndRun(spec, verb, { [approval.annotation]: approval.value });
  await expectPlanToComeTrue(testClusterEnv('KUBECONFIG'), plan, () => kubectl(verb, '-f', file, '--wait=false'), 300);
  return plan;
}

const image = (name: string) => ({ image: `quay.io/openstack.kolla/${name}:patched` });
const debug = { extraConfig: [{ file: 'glance-api.conf', section: 'DEFAULT', key: 'debug', value: 'true' }] };

/** Each merge patch applies to the result of the previous ones. A held change is reverted. The gate runs the first five. */
const changes: readonly (readonly [string, Plan['result'], object])[] = [
  ['a new cloud', 'Change', { release: '2026.1', ovnNetwork: {}, nova: { virtType: 'fake' } }],
  ['the same manifest', 'NoChange', {}],
  ['an option of Glance', 'Disruptive', { glance: debug }],
  ['a typo in the node selector', 'Held', { nodeSelector: { role: 'contrl' } }],
  ['an image of another release', 'Held', { memcached: { image: 'quay.io/openstack.kolla/memcached:2026.2' } }],
  ['a removed option', 'Disruptive', { glance: null }],
  [
    'an option of Nova',
    'Change',
    { nova: { extraConfig: [{ file: 'nova.conf', section: 'DEFAULT', key: 'cpu_allocation_ratio', value: '8' }] } },
  ],
  ['an option of MariaDB', 'Disruptive', { mariadb: { extraConfig: [{ key: 'max_allowed_packet', value: '32M' }] } }],
  ['more Keystone replicas', 'Change', { keystone: { replicas: 2 } }],
  ['fewer Keystone replicas', 'Change', { keystone: { replicas: 1 } }],
  ['a second northd', 'Change', { ovnNetwork: { northdReplicas: 2 } }],
  ['a Placement image', 'Change', { placement: image('placement-api') }],
  ['the default Placement image', 'Change', { placement: null }],
  ['a Memcached image', 'Change', { memcached: image('memcached') }],
  ['a RabbitMQ image', 'Disruptive', { rabbitmq: image('rabbitmq') }],
  ['a request for 500 CPUs', 'Held', { mariadb: { resources: { requests: { cpu: '500' } } } }],
  ['a memory request of Neutron', 'Change', { neutron: { resources: { requests: { memory: '600Mi' } } } }],
  ['a Pod label of Nova', 'Change', { nova: { podLabels: { team: 'compute' } } }],
  ['a Pod annotation of OVN', 'Disruptive', { ovnNetwork: { podAnnotations: { team: 'network' } } }],
  [
    'a toleration of Placement',
    'Change',
    { overrides: [{ targets: ['placement'], tolerations: [{ key: 'a', operator: 'Exists' }] }] },
  ],
  ['a Pod label of the cloud', 'Disruptive', { podLabels: { site: 'a' } }],
  ['a policy override', 'Change', { keystone: { policyOverrides: { 'identity:list_regions': '!' } } }],
  ['a removed policy override', 'Change', { keystone: { policyOverrides: null } }],
  ['a missing password Secret', 'Held', { placement: { database: { secretName: 'absent' } } }],
  ['housekeeping', 'Change', { housekeeping: { schedule: '0 3 29 2 *' } }],
  ['closed node ports', 'Change', { networkPolicy: {} }],
  ['open node ports', 'Change', { networkPolicy: null }],
  ['the addition of Heat', 'Change', { heat: { deletionPolicy: 'Delete' } }],
  ['the removal of Heat and its data', 'Breaks', { heat: null }],
  ['the addition of Horizon', 'Change', { horizon: {} }],
  ['the removal of Horizon', 'Breaks', { horizon: null }],
  ['the addition of Barbican', 'Change', { barbican: {} }],
  ['a downgrade', 'Held', { release: '2025.1' }],
  // Removing the field again would keep the new release.
  ['an upgrade of Keystone', 'Disruptive', { keystone: { release: '2026.2' } }],
  ['a rollback of Keystone', 'Change', { keystone: { release: '2026.1' } }],
  ['the default release of Keystone', 'Change', { keystone: { release: null } }],
  ['an upgrade', 'Disruptive', { release: '2026.2' }],
  ['APIs without TLS', 'Disruptive', { tls: { enabled: false } }],
  ['TLS', 'Disruptive', { tls: { enabled: true } }],
  ['high availability', 'Disruptive', { availability: 'HA' }],
  ['a Pod label of a Galera cluster', 'Change', { mariadb: { podLabels: { team: 'data' } } }],
  ['five RabbitMQ members on three nodes', 'Held', { rabbitmq: { replicas: 5 } }],
  ['the deletion policy', 'Change', { deletionPolicy: 'Delete' }],
];

it.each(isGate ? changes.slice(0, 5) : changes)('predicts %s', async (_, result, patch) => {
  const spec = mergePatch(current, patch);
  if (result !== 'Held') current = spec;
  const plan = await planAndRun(spec);
  if (plan.result === 'Held') expect((await planAndRun(current)).holds).toEqual([]);
  expect(plan.result).toBe(result);
});

it.each([
  [{ keystone: { image: 'example.org/keystone:1' } }, 'ValidatingAdmissionPolicy'],
  [{ region: 'other' }, 'region'],
])('predicts that the API server rejects %j', async (patch, cause) => {
  expect(await runPlan(mergePatch(current, patch))).toMatchObject({ code: 3, stderr: expect.stringContaining(cause) });
  expect(() => kubectl('apply', '-f', file)).toThrow(cause);
});

it('reports a missing PriorityClass and a missing IngressClass', async () => {
  const endpoints = { public: { domains: ['example.org'], ingress: { className: 'typo' } } };
  const { stdout, stderr } = await runPlan(
    mergePatch(current, { endpoints, overrides: [{ targets: ['placement'], priorityClassName: 'absent' }] }),
  );
  expect(stderr).toBe('');
  expect(JSON.parse(stdout)).toMatchObject({
    holds: expect.arrayContaining([expect.objectContaining({ reason: 'IngressClassCheckFailed' })]),
    warnings: expect.arrayContaining([expect.stringContaining('no PriorityClass')]),
  });
});

it('predicts the deletion of the cloud', async () => {
  const listVolumes = () =>
    kubectl('get', '-n', namespace, 'pvc', '-o=jsonpath={.items[*].metadata.name}').match(/\S+/g) ?? [''];
  const before = listVolumes();
  const { deletedData } = await planAndRun(current, 'delete');
  await harness.settle(namespace);
  const after = listVolumes();
  const predicted = deletedData.flatMap(({ object }) => /^PersistentVolumeClaim\/(.*)/.exec(object)?.[1] ?? []);
  expect(predicted.toSorted()).toEqual(before.filter((name) => !after.includes(name)));
});

it('sends no write other than a dry run', () => {
  const writes = readFileSync(testClusterEnv('AUDIT_LOG'), 'utf8')
    .split('\n')
    .filter((line) => line.includes('"userAgent":"kubectl-openstack'))
    .map((line) => JSON.parse(line) as { verb: string; requestURI: string; stageTimestamp: string })
    .filter(({ verb, stageTimestamp }) => !['get', 'list'].includes(verb) && Date.parse(stageTimestamp) > startTime);
  expect(writes.length).toBeGreaterThan(0);
  expect(writes.filter(({ requestURI }) => !requestURI.includes('dryRun=All'))).toEqual([]);
});
