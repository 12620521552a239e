/** Applies an OpenStackInventory to the reference cloud, and checks the result through the public APIs. */
import { createHash, randomBytes, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { keystoneUid } from '../../../src/machines/openstack/clients/identity.ts';
import { isGate } from '../../support/tier.ts';
import { getRunningContainerId, killContainer, readSecretData } from '../support/cluster.ts';
import { runControlPlaneSql } from '../support/disruption.ts';
import { beforeFirstTest } from '../support/fixture.ts';
import { gatewayAddress, requestThroughGateway, type OpenStackResource } from '../support/gateway.ts';
import { applyObject, getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  fakeComputeHostName,
} from '../support/minimal-control-plane.ts';
import { keystoneImage, runPodToCompletion } from '../support/openstack.ts';
import { referenceDomain, type ReferenceCloud } from '../support/reference-cloud.ts';

const name = 'site';
const jobs = ['identity', 'resources', 'images'];
const files: Readonly<Record<string, Buffer>> = { '/small': randomBytes(1 << 20), '/large': Buffer.alloc(1 << 27, 1) };
const checksumOf = (path: string) => `sha256:${createHash('sha256').update(files[path]!).digest('hex')}`;

/** Both servers have a private address. An egress rule of the test allows only the first. */
const [mirror, blockedMirror] = [0, 1].map(() =>
  createServer(({ url = '' }, response) => response.writeHead(url in files ? 200 : 404).end(files[url])),
) as [Server, Server];
const portOf = (server: Server) => (server.address() as AddressInfo).port;
const image = (imageName: string, path = '/small', server = mirror) => ({
  name: imageName,
  sourceURL: `http://${gatewayAddress}:${portOf(server)}${path}`,
  checksum: checksumOf(path),
  diskFormat: 'raw',
});

const flavor = {
  name: 'tiny',
  vcpus: 1,
  memorySize: '64Mi',
  diskSize: '1Gi',
  properties: { 'hw_rng:allowed': 'true' },
};
const pools = [{ start: '203.0.113.100', end: '203.0.113.200' }];
const external = {
  name: 'public',
  providerNetwork: 'physnet1',
  routerExternal: true,
  subnets: [{ name: 'public', cidr: '203.0.113.0/24', gateway: '203.0.113.254', dhcp: false, allocationPools: pools }],
};
const vlan = {
  name: 'vlan100',
  providerNetwork: 'physnet1',
  vlanID: 100,
  shared: true,
  subnets: [
    { name: 'v4', cidr: '198.51.100.0/24', dnsServers: ['192.0.2.54', '192.0.2.53'] },
    { name: 'v6', cidr: '2001:DB8:0::/64', dhcp: false },
  ],
};
const quotas = { vcpus: 7, memorySize: '3Gi', floatingIPs: 2, volumes: 3, snapshots: 4, volumeSize: '1Ti' };
const project = { name: 'team', quotas };
const account = { name: 'ci', project: 'team' };

interface Backups {
  /** Returns the ID of a new backup. */
  readonly backUp: () => Promise<string>;
  readonly restore: (backupID: string) => Promise<void>;
}

export function registerInventoryTests(getCloud: () => ReferenceCloud, { backUp, restore }: Backups): void {
  const call = <T = OpenStackResource>(method: string, path: string, body?: object) =>
    getCloud().admin.json<T>(method, path, body);
  const list = async (path: string, objectName: string) => {
    const body = JSON.parse(String(await getCloud().admin.request('GET', path))) as object;
    const objects = Object.values(body).find(Array.isArray) as OpenStackResource[];
    return objects.filter((each) => each['name'] === objectName);
  };
  const findID = async (path: string, objectName: string) => (await list(path, objectName))[0]?.id ?? 'missing';
  const listImages = (imageName: string) => list(`image/v2/images?name=${imageName}`, imageName);
  const listRoles = async (user: string) => {
    const query = `include_names&scope.project.id=${await findID('identity/projects', 'team')}`;
    const assignments = await call<Record<string, { name: string }>[]>('GET', `identity/role_assignments?${query}`);
    return assignments.flatMap((each) => (each['user']?.name === user ? each['role']!.name : [])).toSorted();
  };
  const baseSpec = () => ({
    flavors: [flavor],
    images: [{ ...image('linux'), properties: { os_distro: 'debian' } }],
    networks: [external, vlan],
    aggregates: [{ name: 'ssd', hosts: [fakeComputeHostName(0)], properties: { ssd: 'true' } }],
    projects: [{ ...project, roleAssignments: [{ user: getCloud().memberLogin.name, role: 'reader' }] }],
    accounts: [account, { name: 'laptop', project: 'team', roles: ['reader'], interface: 'public' }],
  });
  /** Applies the base spec with other top-level fields, and returns the conditions once all Jobs have a result. */
  const apply = async (fields: object = {}) => {
    const spec = { controlPlaneRef: controlPlaneName, deletionPolicy: 'Delete', ...baseSpec(), ...fields };
    await applyObject({
      apiVersion: 'openstack.k8s.io/v1alpha1',
      kind: 'OpenStackInventory',
      metadata: { name, namespace },
      spec,
    });
    return waitForResults();
  };
  const expectReady = async (fields?: object) => expect((await apply(fields))['Ready']).toMatch(/^Ready: /);

  beforeAll(async () => {
    await Promise.all([mirror, blockedMirror].map((each) => once(each.listen(0), 'listening')));
  });
  afterAll(() => [mirror, blockedMirror].forEach((server) => server.close()));
  beforeFirstTest(async () => {
    await Promise.all([getCloud().admin.logInAgain(), getCloud().member.logInAgain()]);
    await applyObject({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'image-mirror', namespace },
      spec: {
        podSelector: { matchLabels: { 'app.kubernetes.io/name': 'openstackinventory' } },
        policyTypes: ['Egress'],
        egress: [{ to: [{ ipBlock: { cidr: `${gatewayAddress}/32` } }], ports: [{ port: portOf(mirror) }] }],
      },
    });
  });

  async function expectImageData(imageName: string): Promise<void> {
    const images = await listImages(imageName);
    expect(images).toMatchObject([{ status: 'active', visibility: 'public' }]);
    const data = await getCloud().member.request('GET', `image/v2/images/${images[0]?.id}/file`);
    expect(files['/small']!.equals(data), imageName).toBe(true);
  }

  async function expectDeclaredObjects(): Promise<void> {
    const projectID = await findID('identity/projects', 'team');
    await expectImageData('linux');
    expect(await listImages('linux')).toMatchObject([{ os_distro: 'debian' }]);
    const [tiny] = await list('compute/flavors/detail', 'tiny');
    expect(tiny).toMatchObject({ vcpus: 1, ram: 64, disk: 1 });
    expect(await call('GET', `compute/flavors/${tiny?.id}/os-extra_specs`)).toEqual(flavor.properties);
    expect(await list('network/v2.0/networks', 'public')).toMatchObject([
      { 'router:external': true, shared: false, 'provider:network_type': 'flat' },
    ]);
    expect(await list('network/v2.0/networks', 'vlan100')).toMatchObject([
      { shared: true, 'provider:segmentation_id': 100, subnets: { length: 2 } },
    ]);
    expect(await list('network/v2.0/subnets', 'public')).toMatchObject([
      { gateway_ip: '203.0.113.254', enable_dhcp: false, allocation_pools: pools },
    ]);
    expect(await list('compute/os-aggregates', 'ssd')).toMatchObject([
      { hosts: [fakeComputeHostName(0)], metadata: { ssd: 'true' } },
    ]);
    expect(await call('GET', `compute/os-quota-sets/${projectID}`)).toMatchObject({ cores: 7, ram: 3072 });
    expect(await call('GET', `network/v2.0/quotas/${projectID}`)).toMatchObject({ floatingip: 2 });
    const volumeQuotas = { volumes: 3, snapshots: 4, gigabytes: 1024 };
    expect(await call('GET', `block-storage/os-quota-sets/${projectID}`)).toMatchObject(volumeQuotas);
    expect(await listRoles(getCloud().memberLogin.name)).toContain('reader');
    expect(await listRoles('ci@site')).toEqual(['member']);
  }

  it('creates the declared objects, and an account with which an unmodified client works', async () => {
    await expectReady();
    await Promise.all([expectDeclaredObjects(), expectWorkingClient()]);
    expect(await readCloudsYaml('laptop')).toMatchObject({ auth_url: `https://keystone.${referenceDomain}/v3` });
    await logIn(await readCloudsYaml('laptop'));
  });

  it('changes nothing when it is applied again', async () => {
    await expectReady();
    const snapshot = () =>
      Promise.all([
        listImages('linux'),
        list('network/v2.0/networks', 'vlan100'),
        list('network/v2.0/subnets', 'v6'),
        list('compute/os-aggregates', 'ssd'),
        readTableChecksums(),
      ]);
    const [before, token] = await Promise.all([snapshot(), readCloudsYaml('ci').then(logIn)]);
    await rerunJobs();
    expect(await Promise.all(jobs.map((job) => kubectl(['logs', '-n', namespace, `job/${name}-${job}`])))).toEqual([
      '',
      '',
      '',
    ]);
    expect(await snapshot()).toEqual(before);
    // Setting the password again would have revoked the token.
    await requestThroughGateway('GET', `${identityUrl}/auth/projects`, { headers: { 'X-Auth-Token': token } });
  });

  it('names each failed entry, applies the others, and revokes removed roles and accounts', async () => {
    await expectReady();
    const { admin, memberLogin } = getCloud();
    const [projectID, userID, roleID] = await Promise.all([
      findID('identity/projects', 'team'),
      findID('identity/users', memberLogin.name),
      findID('identity/roles', 'member'),
    ]);
    await admin.request('PUT', `identity/projects/${projectID}/users/${userID}/roles/${roleID}`);
    const laptop = await readCloudsYaml('laptop');
    const conditions = await apply({
      flavors: [
        { ...flavor, vcpus: 2 },
        { ...flavor, name: 'second' },
      ],
      images: [
        { ...image('corrupt'), checksum: checksumOf('/large') },
        image('blocked', '/small', blockedMirror),
        image('second'),
      ],
      networks: [{ ...vlan, name: 'typo', providerNetwork: 'physnet9' }],
      aggregates: [],
      projects: [project],
      accounts: [{ ...account, roles: ['member', 'admin'] }],
    });
    expect(conditions['IdentityApplied']).toMatch(/^RoleNotAllowed: spec.accounts\[ci\]: the role 'admin'/);
    expect(conditions['ResourcesApplied']).toMatch(
      /^EntryRejected: spec.flavors\[tiny\]: cannot change vcpus from 1 to 2.*; spec.networks\[typo\]: .*physnet9/,
    );
    expect(conditions['ImagesApplied']).toMatch(
      new RegExp(`^EntryFailed: spec.images.corrupt.: .*${checksumOf('/small')}.*; spec.images.blocked.: .*egress`),
    );
    expect([await listImages('corrupt'), await listImages('blocked')]).toEqual([[], []]);
    expect(await listImages('second')).toMatchObject([{ status: 'active' }]);
    expect(await list('compute/flavors', 'second')).toHaveLength(1);

    // The role that the administrator granted stays.
    expect(await listRoles(memberLogin.name)).toEqual(['member']);
    expect(await listRoles('ci@site')).toEqual(['member']);
    await expect(logIn(laptop)).rejects.toThrow('HTTP 401');
    expect(await getObject(namespace, 'secret', `${name}-account-laptop`)).toBeUndefined();
    expect(await listImages('linux')).toHaveLength(1);
    expect(await list('network/v2.0/networks', 'public')).toHaveLength(1);
    expect(await list('compute/os-aggregates', 'ssd')).toHaveLength(1);
  });

  it.skipIf(isGate)('corrects drift', async () => {
    await expectReady();
    const { admin } = getCloud();
    await admin.request('DELETE', `compute/flavors/${await findID('compute/flavors', 'tiny')}`);
    await admin.request('DELETE', `image/v2/images/${(await listImages('linux'))[0]?.id}`);
    await admin.request('DELETE', `identity/users/${await findID('identity/users', 'ci@site')}`);
    const subnet = { enable_dhcp: true, gateway_ip: '203.0.113.1' };
    await call('PUT', `network/v2.0/subnets/${await findID('network/v2.0/subnets', 'public')}`, { subnet });
    const action = { remove_host: { host: fakeComputeHostName(0) } };
    await call('POST', `compute/os-aggregates/${await findID('compute/os-aggregates', 'ssd')}/action`, action);
    await call('PUT', `compute/os-quota-sets/${await findID('identity/projects', 'team')}`, {
      quota_set: { cores: 1 },
    });
    await rerunJobs();
    await expectDeclaredObjects();
  });

  it.skipIf(isGate)('adopts existing objects only when told to, and never a user', async () => {
    const own = `own-${randomUUID().slice(0, 8)}`;
    const { admin, member } = getCloud();
    const segmentationID = randomInt(200, 4000);
    const provider = { 'provider:network_type': 'vlan', 'provider:physical_network': 'physnet1' };
    await call('POST', 'compute/flavors', { flavor: { name: own, ram: 64, vcpus: 1, disk: 1 } });
    await call('POST', 'compute/os-aggregates', { aggregate: { name: own } });
    await call('POST', 'identity/projects', { project: { name: own } });
    await call('POST', 'identity/users', { user: { name: `${own}@site`, password: own } });
    await call('POST', 'network/v2.0/networks', {
      network: { name: own, ...provider, 'provider:segmentation_id': segmentationID },
    });
    const upload = { name: own, disk_format: 'raw', container_format: 'bare' };
    const { id } = await call('POST', 'image/v2/images', upload);
    await admin.request('PUT', `image/v2/images/${id}/file`, { body: files['/small'] });
    // A tenant can copy the marker, but its objects are not those of the inventory.
    const forged = await member.json('POST', 'image/v2/images', {
      ...upload,
      inventory: 'Managed by OpenStackInventory site',
    });
    const declare = (adopt: boolean) =>
      apply({
        flavors: [{ ...flavor, name: own, adopt }],
        images: [{ ...image(own), adopt }],
        networks: [{ name: own, providerNetwork: 'physnet1', vlanID: segmentationID, shared: true, adopt }],
        aggregates: [{ name: own, properties: { a: 'b' }, adopt }],
        projects: [{ name: own, adopt }],
        accounts: [{ name: own, project: own }],
      });
    const observe = async () => [
      (await call('GET', `image/v2/images/${id}`))['visibility'] === 'public',
      (await list('network/v2.0/networks', own))[0]?.['shared'],
      'a' in ((await list('compute/os-aggregates', own))[0]!['metadata'] as object),
      'hw_rng:allowed' in (await call('GET', `compute/flavors/${await findID('compute/flavors', own)}/os-extra_specs`)),
    ];

    const refused = Object.values(await declare(false)).join();
    for (const section of ['flavors', 'images', 'networks', 'aggregates', 'projects'])
      expect(refused).toContain(`spec.${section}[${own}]: the object exists`);
    expect(await observe()).toEqual([false, false, false, false]);

    expect(await declare(true)).toMatchObject({
      IdentityApplied: expect.stringMatching(`^EntryRejected: spec.accounts.${own}.: the user [^;]*$`),
      ResourcesApplied: expect.stringMatching(/^Done/),
      ImagesApplied: expect.stringMatching(/^Done/),
    });
    expect(await observe()).toEqual([true, true, true, true]);
    expect(await call('GET', `image/v2/images/${forged.id}`)).toMatchObject({ visibility: 'shared' });
    await logIn({ username: `${own}@site`, password: own });
    const userID = await findID('identity/users', `${own}@site`);
    expect(await call('GET', `identity/role_assignments?user.id=${userID}`)).toEqual([]);
  });

  it.skipIf(isGate)('keeps the Secret of an account working through a rotation', async () => {
    await expectReady();
    const before = await readCloudsYaml('ci');
    await rerunJobs(`rotate=passwords=${Date.now()}`, ['identity']);
    await expect(logIn(before)).rejects.toThrow('HTTP 401');
    await expectWorkingClient();
  });

  it.skipIf(isGate)('leaves no broken image if its Pod is killed during an upload', async () => {
    await expectReady();
    const large = `large-${randomUUID().slice(0, 8)}`;
    const applied = apply({ images: [image(large, '/large')] });
    await once(mirror, 'request');
    const [pod] = await listObjects(namespace, 'pods', `--selector=job-name=${name}-images`);
    const container = await waitFor('the container', 10, () => getRunningContainerId(namespace, pod!.metadata.name));
    const partial = await waitFor('the upload', 60, async () =>
      (await listImages(large)).find(({ status }) => status === 'saving'),
    );
    killContainer(container);
    expect(partial).toMatchObject({ visibility: 'private' });
    expect((await applied)['Ready']).toMatch(/^Ready: /);
    const images = await listImages(large);
    expect(images).toMatchObject([{ status: 'active', visibility: 'public', size: files['/large']!.length }]);
    expect(images[0]?.id).not.toBe(partial.id);
    await getCloud().admin.request('DELETE', `image/v2/images/${images[0]?.id}`);
  });

  it.skipIf(isGate)('applies its current spec to a restored backup, and reports an image without data', async () => {
    const { admin, memberLogin } = getCloud();
    const { images, accounts } = baseSpec();
    const former = { user: memberLogin.name, role: 'manager' };
    await expectReady({
      images: [...images, image('lost')],
      aggregates: [{ name: 'ssd', hosts: [] }],
      projects: [{ name: 'team', quotas: { vcpus: 1, floatingIPs: 1, volumes: 1 }, roleAssignments: [former] }],
    });
    expect(await listRoles(memberLogin.name)).toContain('manager');
    const oldLogins = await Promise.all(accounts.map((each) => readCloudsYaml(each.name)));
    const lostID = (await listImages('lost'))[0]?.id;
    const backupID = await backUp();

    await admin.request('DELETE', `image/v2/images/${lostID}`);
    const later = `later-${randomUUID().slice(0, 8)}`;
    await expectReady({
      flavors: [flavor, { ...flavor, name: later }],
      images: [...images, image('lost'), image(later)],
      accounts: [account, { ...account, name: later }],
    });
    await rerunJobs(`rotate=passwords=${Date.now()}`, ['identity']);
    const replacedID = await findID('compute/flavors', later);

    await waitForNewJobs(() => restore(backupID));
    expect(await waitForResults()).toMatchObject({
      IdentityApplied: expect.stringMatching(/^Done/),
      ResourcesApplied: expect.stringMatching(/^Done/),
      ImagesApplied: expect.stringMatching(`^EntryRejected: spec.images.lost.: [^;]*${lostID}[^;]*$`),
    });
    await Promise.all([expectDeclaredObjects(), expectImageData(later), expectWorkingClient()]);
    expect(await list('compute/flavors', later)).toMatchObject([{ id: expect.not.stringMatching(replacedID) }]);
    expect(await listRoles(memberLogin.name)).not.toContain('manager');
    for (const login of oldLogins) await expect(logIn(login)).rejects.toThrow('HTTP 401');
    await logIn(await readCloudsYaml(later));

    await admin.request('DELETE', `image/v2/images/${lostID}`);
    await rerunJobs(`retry=${Date.now()}`, ['images']);
    await expectImageData('lost');
  });

  it.skipIf(isGate)('revokes its accounts and roles when it is deleted with the policy Delete', async () => {
    await expectReady();
    await kubectl(['delete', '-n', namespace, 'osinventory', name, kubectlTimeoutFlag(60)]);
    expect(await list('identity/users', 'ci@site')).toEqual([]);
    expect(await listRoles(getCloud().memberLogin.name)).not.toContain('reader');
    expect(await listImages('linux')).toHaveLength(1);
    await expectReady();
    await expectDeclaredObjects();
  });
}

/** Returns `REASON: MESSAGE` by condition type, once each Job has succeeded or has reported its entries. */
function waitForResults(): Promise<Record<string, string>> {
  const poll = async () => {
    const { metadata, status }: StoredResource = (await getObject(namespace, 'osinventory', name))!;
    const conditions = status?.conditions ?? [];
    const isFinished = conditions.every(
      ({ type, reason }) => !type.endsWith('Applied') || /^(Done|Entry\w+|RoleNotAllowed)$/.test(reason),
    );
    const texts = conditions.map(({ type, reason, message }) => [type, `${reason}: ${message}`] as const);
    return status?.observedGeneration === metadata.generation && isFinished && Object.fromEntries(texts);
  };
  return waitFor('the Jobs of the inventory', 90, poll, 1000);
}

/** Sets an annotation, and waits until these Jobs have run again and the inventory is Ready. */
async function rerunJobs(request = `repair=${Date.now()}`, ids = jobs): Promise<void> {
  const annotate = ['annotate', '-n', namespace, 'osinventory', name, '--overwrite', `openstack.k8s.io/${request}`];
  await waitForNewJobs(() => kubectl(annotate), ids);
  await kubectl(['wait', '-n', namespace, `osinventory/${name}`, '--for=condition=Ready', kubectlTimeoutFlag(90)]);
}

/** Makes a change, and waits until the operator has replaced these Jobs. */
async function waitForNewJobs(change: () => Promise<unknown>, ids = jobs): Promise<void> {
  const readUids = () =>
    Promise.all(ids.map(async (id) => (await getObject(namespace, 'job', `${name}-${id}`))?.metadata.uid));
  const before = await readUids();
  await change();
  await waitFor('new Jobs', 120, async () => (await readUids()).every((uid) => uid && !before.includes(uid)), 1500);
}

/** Returns the checksums of the tables to which only an administrator or the inventory writes. */
async function readTableChecksums(): Promise<string> {
  const tables = Object.entries({
    keystone__keystone: ['project', 'project_tag', 'assignment', 'local_user', 'password'],
    nova__nova_api: ['flavors', 'flavor_extra_specs', 'aggregate_hosts', 'aggregate_metadata', 'quotas'],
    neutron__neutron: ['quotas'],
    cinder__cinder: ['quotas'],
  }).flatMap(([database, names]) => names.map((table) => `${controlPlaneName}_${database}.${table}`));
  const checksums = await runControlPlaneSql(`CHECKSUM TABLE ${tables.join()}`);
  // The checksum of a missing table is NULL, and an empty table has 0.
  expect(checksums).not.toMatch(/\s(NULL|0)$/m);
  return checksums;
}

const identityUrl = `https://keystone.${referenceDomain}/v3`;
type Login = Readonly<Record<'username' | 'password', string>>;

async function readCloudsYaml(accountName: string): Promise<Login> {
  const data = await readSecretData(namespace, `${name}-account-${accountName}`);
  return JSON.parse(data['clouds.yaml'] ?? '').clouds[accountName].auth;
}

/** Returns an unscoped token. */
async function logIn({ username, password }: Login): Promise<string> {
  const identity = {
    methods: ['password'],
    password: { user: { name: username, domain: { id: 'default' }, password } },
  };
  const { headers } = await requestThroughGateway('POST', `${identityUrl}/auth/tokens`, {
    body: { auth: { identity } },
  });
  return headers.get('X-Subject-Token') ?? '';
}

/** Runs the OpenStack client in a Pod that has only the Secret of the account, and no `OS_*` variable. */
async function expectWorkingClient(): Promise<void> {
  const container = {
    name: 'client',
    image: keystoneImage,
    command: ['openstack', '--os-cloud', 'ci', 'network', 'list', '--external', '-f', 'value', '-c', 'Name'],
    volumeMounts: [{ name: 'account', mountPath: '/etc/openstack' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const spec = {
    restartPolicy: 'Never',
    securityContext: { runAsNonRoot: true, runAsUser: keystoneUid, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
    volumes: [{ name: 'account', secret: { secretName: `${name}-account-ci` } }],
  };
  const metadata = { namespace, name: `client-${randomUUID().slice(0, 8)}` };
  expect(await runPodToCompletion({ apiVersion: 'v1', kind: 'Pod', metadata, spec })).toEqual({
    ok: true,
    text: 'public\n',
  });
}
