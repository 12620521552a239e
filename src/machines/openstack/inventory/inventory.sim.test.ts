import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { backupSpec, startCloud } from '../../../../test/support/backup-cloud.ts';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import { createTestCa, isSignedByBundle } from '../../../../test/support/certificates.ts';
import { inventorySpec as spec } from '../../../../test/support/inventory.ts';
import { buildLargeInventory } from '../../../../test/support/large-site.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { decompressJson } from '../../../kube/compressed-json.ts';
import { Builtin } from '../../../kube/object.ts';
import { listRevisions } from '../../engine/status/run.ts';
import { Annotation, defaultOperatorConfig } from '../operator.ts';
import type { buildIdentityRequest, buildResourcesRequest } from './requests.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

const kind = 'OpenStackInventory';
const [minute, hour] = [60_000, 3_600_000];
const [account] = spec.accounts;

type Requests = ReturnType<typeof buildIdentityRequest> & ReturnType<typeof buildResourcesRequest>;
const parseRequest = (text: string) => decompressJson(text) as Requests;

/** Starts a cloud with a Ready inventory. Both are named `c`. */
async function startInventory(cloudSpec?: object) {
  const cloud = await startCloud(cloudSpec);
  const runs: string[] = [];
  const reasons = new Set<string | undefined>();
  cloud.world.api.store.subscribe(Builtin.Job, ({ type, object: { metadata } }) => {
    if (type === 'ADDED' && metadata.ownerReferences?.[0]?.kind === kind) runs.push(metadata.name);
  });
  const inventory = () => cloud.cr(kind, 'c');
  const settle = () =>
    cloud.until(
      () => isReady(inventory()) && inventory()?.status?.observedGeneration === inventory()?.metadata.generation,
    );
  await cloud.apply(kind, 'c', spec);
  await settle();
  cloud.world.api.store.subscribe(
    cloud.typeOf(kind),
    ({ object }) => void reasons.add(conditionOf(object, 'Ready')?.reason),
  );
  return {
    ...cloud,
    inventory,
    settle,
    /** The reasons that the Ready condition has had since the set was cleared. */
    reasons,
    /** Returns the Jobs that were created since the last call. */
    takeRuns: () => runs.splice(0).toSorted(),
    /** Returns whether the last images Job was allowed to omit the check of the stored data. */
    isRoutine: () =>
      cloud.job('c-images')?.spec?.template.spec?.containers[0]?.env?.find(({ name }) => name === 'IS_ROUTINE')?.value,
    edit: (fields: object) => cloud.patch(kind, 'c', { spec: fields }),
    annotate: (key: string, value: string) => cloud.patch(kind, 'c', { metadata: { annotations: { [key]: value } } }),
  };
}

const allJobs = ['c-identity', 'c-images', 'c-resources'];

it('runs each Job once per interval, and stays Ready meanwhile', async () => {
  const { clock, takeRuns, reasons, restartOperator, isRoutine } = await startInventory();
  expect(isRoutine()).toBe('false');
  await restartOperator(() => clock.advance(minute));
  await clock.advance(50 * minute);
  expect(takeRuns()).toEqual(allJobs);
  await clock.advance(hour);
  expect(takeRuns()).toEqual(allJobs);
  expect([...reasons]).toEqual(['Ready']);
  expect(isRoutine()).toBe('true');
});

it('reruns only the Job whose entries have changed', async () => {
  const { edit, settle, takeRuns } = await startInventory();
  takeRuns();
  await edit({ flavors: [{ ...spec.flavors[0], name: 'other' }] });
  await settle();
  expect(takeRuns()).toEqual(['c-resources']);
});

it.each([
  ['rejected', 'EntryRejected', 1],
  ['failed', 'EntryFailed', 6],
] as const)('keeps naming an entry with the outcome %s, and applies the others', async (outcome, reason, attempts) => {
  const cloud = await startInventory();
  const message = 'spec.images[linux]: no luck';
  const repair = cloud.override('images', failWith('badEntry', { outcome, message }));
  await cloud.annotate(Annotation.repair, '1');
  await cloud.until(() => conditionOf(cloud.inventory(), 'Ready')?.reason === reason);
  await cloud.clock.advance(5000);
  cloud.reasons.clear();
  await cloud.edit({ accounts: [] });
  await cloud.clock.advance(10 * minute);
  expect(conditionOf(cloud.inventory(), 'ImagesApplied')).toMatchObject({ status: 'False', reason, message });
  expect([...cloud.reasons]).toEqual([reason]);
  expect(parseRequest(cloud.readSecret('c-config', 'identity.json.gz.base64')).accounts).toEqual([]);
  expect(conditionOf(cloud.inventory(), 'IdentityApplied')?.status).toBe('True');
  expect(cloud.takeRuns().filter((name) => name === 'c-images')).toHaveLength(1 + attempts);
  expect(isReady(cloud.controlPlane())).toBe(true);

  repair();
  await cloud.annotate(Annotation.retry, '1');
  await cloud.clock.advance(minute);
  expect(isReady(cloud.inventory())).toBe(true);
});

it('reports an entry that fails in a repetition, and recovers in the next one', async () => {
  const { override, clock, inventory } = await startInventory();
  const repair = override(
    'resources',
    failWith('badEntry', { outcome: 'rejected', message: 'spec.flavors[small]: changed' }),
  );
  await clock.advance(hour + 5 * minute);
  expect(conditionOf(inventory(), 'Stalled')).toMatchObject({ status: 'True', reason: 'EntryRejected' });
  repair();
  await clock.advance(hour);
  expect(isReady(inventory())).toBe(true);
});

it('applies the other entries while a volume quota lacks Cinder, and that quota once Cinder runs', async () => {
  const { admin, edit, patch, clock, inventory, readSecret, takeRuns, settle, cr } = await startInventory();
  const listServices = () =>
    parseRequest(readSecret('c-config', 'resources.json.gz.base64')).quotas.map(({ service }) => service);
  takeRuns();
  await edit({ projects: [{ name: 'team', quotas: { vcpus: 4, volumes: 2 } }] });
  await clock.advance(minute);
  expect([takeRuns(), listServices()]).toEqual([['c-resources'], ['compute']]);
  expect(conditionOf(inventory(), 'Stalled')).toMatchObject({
    reason: 'EntryRejected',
    message: expect.stringContaining('spec.projects[team].quotas'),
  });

  await createCephKeySecrets(admin, namespace);
  await patch('OpenStackControlPlane', 'c', { spec: { cinder: {}, ceph: testCeph } });
  await settle();
  expect(isReady(cr('Cinder', 'c-cinder'))).toBe(true);
  expect([takeRuns(), listServices()]).toEqual([['c-resources'], ['compute', 'block_storage']]);
});

it('retries a rejected network as soon as the control plane has its provider network', async () => {
  const { override, edit, patch, clock, inventory } = await startInventory();
  const repair = override(
    'resources',
    failWith('badEntry', { outcome: 'rejected', message: 'spec.networks[public]: unknown' }),
  );
  await edit({ networks: [{ name: 'public', providerNetwork: 'wan' }] });
  await clock.advance(minute);
  expect(conditionOf(inventory(), 'Ready')?.reason).toBe('EntryRejected');
  repair();
  await patch('OpenStackControlPlane', 'c', { spec: { neutron: { providerNetworks: [{ name: 'wan' }] } } });
  await clock.advance(5 * minute);
  expect(isReady(inventory())).toBe(true);
});

it('gives an account with the interface public no Secret until the APIs are exposed', async () => {
  const { edit, patch, clock, inventory, readSecret, settle, takeRuns } = await startInventory();
  takeRuns();
  await edit({ accounts: [{ ...account, name: 'laptop', interface: 'public' }] });
  await clock.advance(minute);
  expect(conditionOf(inventory(), 'Stalled')).toMatchObject({
    reason: 'EntryRejected',
    message: expect.stringContaining('spec.accounts[laptop]'),
  });
  expect([takeRuns(), readSecret('c-account-laptop', 'clouds.yaml')]).toEqual([['c-identity'], '']);

  const ingress = { waitForAddress: false, waitForCertificate: false };
  await patch('OpenStackControlPlane', 'c', { spec: { endpoints: { public: { domains: ['example.org'], ingress } } } });
  await settle();
  expect(JSON.parse(readSecret('c-account-laptop', 'clouds.yaml')).clouds.laptop).toMatchObject({
    interface: 'public',
    auth: { auth_url: 'https://keystone.example.org/v3' },
  });
  expect(readSecret('c-account-laptop', 'ca.crt')).toBe('');

  const service = { type: 'NodePort', address: '192.0.2.7', nodePorts: { keystone: 30_500 } };
  await patch('OpenStackControlPlane', 'c', { spec: { endpoints: { public: { ingress: null, service } } } });
  await clock.advanceUntil(() => readSecret('c-account-laptop', 'clouds.yaml').includes('192.0.2.7'));
  expect(JSON.parse(readSecret('c-account-laptop', 'clouds.yaml')).clouds.laptop).toMatchObject({
    cacert: 'ca.crt',
    auth: { auth_url: 'https://192.0.2.7:30500/v3' },
  });
  expect(readSecret('c-account-laptop', 'ca.crt')).toBe(readSecret('c-authority', 'tls.crt'));
});

it('keeps the Secret of an account valid for Keystone while the CA is replaced', async () => {
  const { admin, patch, world, until, readSecret, controlPlane } = await startInventory();
  const { certificate, key } = await createTestCa();
  const data = { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) };
  await admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'ca' }, data });
  await patch('OpenStackControlPlane', 'c', { spec: { tls: { caSecretName: 'ca' } } });
  const trusts = new Map<string, string>();
  world.api.store.subscribe(Builtin.Pod, ({ object }) => {
    if (!object.metadata.name.startsWith('c-keystone-api')) return;
    for (const { pem } of world.kubelet.loadedCertificates(object))
      if (!trusts.has(pem)) trusts.set(pem, readSecret('c-account-ci', 'ca.crt'));
  });
  await until(() => readSecret('c-account-ci', 'cacert').trim() === certificate.trim() && isReady(controlPlane()));
  const served = [...trusts].filter(([pem]) => new X509Certificate(pem).checkHost(`c-keystone-api.${namespace}.svc`));
  expect(new Set(served.map(([pem]) => new X509Certificate(pem).issuer)).size).toBe(2);
  for (const [pem, bundle] of served) expect(isSignedByBundle(pem, bundle)).toBe(true);
  expect(JSON.parse(readSecret('c-account-ci', 'clouds.yaml')).clouds.ci).toMatchObject({ endpoint_type: 'internal' });
});

it('revokes an account while a download is running and Nova is down', async () => {
  const cloud = await startInventory();
  cloud.override('images', { hang: true });
  await cloud.patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.paused]: 'true' } } });
  await cloud.admin.delete(Builtin.Deployment, { namespace, name: 'c-nova-api' });
  await cloud.annotate(Annotation.repair, '1');
  await cloud.clock.advance(minute);
  cloud.takeRuns();
  await cloud.edit({ accounts: [] });
  await cloud.clock.advance(minute);
  expect(cloud.takeRuns()).toEqual(['c-identity']);
  expect(conditionOf(cloud.inventory(), 'ResourcesApplied')?.reason).toBe('DependencyNotReady');
  expect(cloud.get(Builtin.Secret, 'c-account-ci')).toBeUndefined();
});

it('revokes an account while Keystone has a fault and still serves requests', async () => {
  const { patch, edit, clock, cr, takeRuns, inventory } = await startInventory();
  await patch('OpenStackControlPlane', 'c', { spec: { keystone: { database: { secretName: 'missing' } } } });
  await clock.advance(minute);
  expect(cr('Keystone', 'c-keystone')?.status?.state).toBe('Degraded');
  takeRuns();
  await edit({ accounts: [] });
  await clock.advance(minute);
  expect([takeRuns(), conditionOf(inventory(), 'IdentityApplied')?.status]).toEqual([['c-identity'], 'True']);
});

it('changes the password of an account only for a rotation, or if the account was removed', async () => {
  const { edit, annotate, settle, readSecret, takeRuns, clock } = await startInventory();
  const password = (name = 'ci') =>
    JSON.parse(readSecret(`c-account-${name}`, 'clouds.yaml')).clouds[name].auth.password;
  const first = password();
  expect(first).toBe(readSecret('c-passwords', 'ci'));
  expect(readSecret('c-account-ci', 'ca.crt')).toContain('BEGIN CERTIFICATE');
  await edit({ accounts: [account, { ...account, name: 'constructor' }] });
  await settle();
  expect([password(), password('constructor')]).toEqual([first, expect.not.stringContaining(first)]);

  takeRuns();
  await annotate(Annotation.rotate, 'passwords=1');
  await clock.advance(minute);
  expect(takeRuns()).toEqual(['c-identity']);
  const second = password();
  for (const accounts of [[], [account]]) {
    await edit({ accounts });
    await settle();
  }
  expect(new Set([first, second, password()]).size).toBe(3);
});

it.each([
  [[], ['member'], 'RoleNotAllowed'],
  [['admin'], ['admin', 'member'], 'RoleNotAllowed'],
  [['admin', 'Service'], ['Service', 'admin', 'member'], 'Ready'],
])('with the allowed roles %j, gives the Job only %j', async (allowedRoles, expected, reason) => {
  const cloud = await createReadyCluster([
    ['OpenStackControlPlane', 'c', { ovnNetwork: {}, nova: { virtType: 'fake' } }],
  ]);
  await cloud.start({ settings: { ...defaultOperatorConfig, allowedRoles } });
  const projects = [{ name: 'team', roleAssignments: [{ group: 'staff', role: 'Service' }] }];
  await cloud.apply(kind, 'c', { ...spec, projects, accounts: [{ ...account, roles: ['admin', 'member'] }] });
  await cloud.clock.advance(minute);
  cloud.stop();
  const { assignments } = parseRequest(cloud.readSecret('c-config', 'identity.json.gz.base64'));
  expect(assignments.map(({ role }) => role)).toEqual(expected);
  expect(conditionOf(cloud.cr(kind, 'c'), 'Ready')?.reason).toBe(reason);
  expect(conditionOf(cloud.cr(kind, 'c'), 'ImagesApplied')?.status).toBe('True');
});

it('neither overwrites nor mounts the Secrets of others', async () => {
  const { admin, apply, edit, clock, cr, inventory, readSecret, job, takeRuns } = await startInventory();
  const data = { ci: btoa('chosen') };
  for (const name of ['c-account-other', 'b-passwords'])
    await admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name }, data });
  const keystoneConfig = readSecret('c-keystone-config', 'keystone.conf');
  takeRuns();
  await edit({ accounts: [{ ...account, name: 'other' }] });
  for (const name of ['b', 'c-keystone']) await apply(kind, name, spec);
  await clock.advance(5 * minute);
  for (const each of [inventory(), cr(kind, 'b'), cr(kind, 'c-keystone')])
    expect(conditionOf(each, 'Ready')?.reason).toBe('NameConflict');
  expect([readSecret('c-account-other', 'ci'), readSecret('b-passwords', 'ci')]).toEqual(['chosen', 'chosen']);
  expect(readSecret('c-keystone-config', 'keystone.conf')).toBe(keystoneConfig);
  expect([job('b-identity'), takeRuns()]).toEqual([undefined, ['c-identity']]);
});

it('downloads through the proxy of the control plane, which the egress policy allows', async () => {
  const url = 'http://10.1.2.3:3128';
  const { job, get } = await startInventory({ httpProxy: { url } });
  expect(job('c-images')?.spec?.template.spec?.containers[0]?.env).toContainEqual({ name: 'https_proxy', value: url });
  expect(JSON.stringify(get(Builtin.NetworkPolicy, 'c-egress')?.spec?.egress)).toContain('10.1.2.3/32');
});

it('runs all Jobs again after a restore in place', async () => {
  const { apply, until, cr, restore, takeRuns, clock, inventory, isRoutine } = await startInventory();
  await clock.advance(minute);
  await apply('OpenStackBackup', 'b', backupSpec);
  await until(() => isReady(cr('OpenStackBackup', 'b')));
  takeRuns();
  await restore('r', { backupRef: 'b' });
  await until(() => isReady(cr('OpenStackRestore', 'r')));
  await clock.advance(2 * minute);
  expect(takeRuns()).toEqual(allJobs);
  expect(isReady(inventory())).toBe(true);
  expect(isRoutine()).toBe('false');
});

it.each([
  ['Retain', []],
  ['Delete', ['c-revoke']],
])('with the policy %s, is deleted before its control plane loses a service', async (deletionPolicy, jobs) => {
  const { admin, typeOf, edit, clock, controlPlane, cr, until, takeRuns, get } = await startInventory();
  await edit({ deletionPolicy });
  takeRuns();
  await admin.delete(typeOf('OpenStackControlPlane'), { namespace, name: 'c' });
  await clock.advance(minute);
  expect(controlPlane()?.status?.cause).toMatchObject({ kind, reason: 'StillReferenced' });
  expect(isReady(cr('Nova', 'c-nova'))).toBe(true);
  await admin.delete(typeOf(kind), { namespace, name: 'c' });
  await until(() => controlPlane() === undefined);
  expect(takeRuns()).toEqual(jobs);
  await until(() => ['c-account-ci', 'c-passwords'].every((name) => get(Builtin.Secret, name) === undefined));
});

it('revokes its accounts on deletion even if an entry has always failed, and the Job no longer exists', async () => {
  const { admin, typeOf, apply, patch, override, clock, until, cr, job, takeRuns } = await startInventory();
  override('identity', failWith('badEntry', { outcome: 'rejected', message: 'spec.projects[team]: no such user' }));
  await apply(kind, 'b', { controlPlaneRef: 'c', deletionPolicy: 'Delete', projects: spec.projects });
  await until(() => conditionOf(cr(kind, 'b'), 'Ready')?.reason === 'EntryRejected');
  await patch(kind, 'b', { metadata: { annotations: { [Annotation.paused]: 'true' } } });
  await clock.advance(minute);
  await admin.delete(Builtin.Job, { namespace, name: 'b-identity' }, { propagationPolicy: 'Background' });
  await until(() => job('b-identity') === undefined);
  takeRuns();
  await admin.delete(typeOf(kind), { namespace, name: 'b' });
  await until(() => cr(kind, 'b') === undefined);
  expect(takeRuns()).toEqual(['b-revoke']);
});

it('applies 1,024 projects, and keeps them and their history while an edit exceeds the size limit', async () => {
  const { edit, settle, inventory, readSecret, get, clock, takeRuns } = await startInventory();
  const countAssignments = () => parseRequest(readSecret('c-config', 'identity.json.gz.base64')).assignments.length;
  for (const members of [3, 4]) {
    await edit(buildLargeInventory(1024, members));
    await settle();
  }
  expect(countAssignments()).toBe(1024 * 4 + 32);
  expect(listRevisions(inventory()!).map(({ generation }) => generation)).toEqual([2, 3]);
  takeRuns();

  await edit({ ...buildLargeInventory(1024, 6), accounts: [] });
  await clock.advance(70 * minute);
  expect(conditionOf(inventory(), 'Ready')).toMatchObject({
    reason: 'InvalidSpec',
    message: expect.stringMatching(/512 KiB.*spec\.projects.*OpenStackInventory/),
  });
  expect(takeRuns()).toEqual(allJobs);
  expect(countAssignments()).toBe(1024 * 4 + 32);
  expect(get(Builtin.Secret, 'c-account-ci-31')).toBeDefined();
  expect(listRevisions(inventory()!).map(({ generation }) => generation)).toEqual([2, 3]);

  await edit(buildLargeInventory(1024, 4));
  await settle();
});
