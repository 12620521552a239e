import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { cinder } from '../../src/machines/openstack/kinds/cinder/index.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { keystone as keystoneKind } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { placement } from '../../src/machines/openstack/kinds/placement/index.ts';
import { testCeph } from '../support/ceph.ts';
import { FakeKeystoneServer } from './fake-keystone.ts';
import { runSubprocess } from './subprocess.ts';
import { renderJobContainer, type ResourceFixture } from './render.ts';

/**
 * These tests run the Jobs that manage the Keystone catalog. They use each Job's real command and OpenStack's real
 * client libraries.
 */
const python = process.env['TEST_PYTHON'] ?? '';
const hostilePassword = `'; -- "\\' \\" $x %(y)s # ü 😀 \t\``;
const adminPassword = `${hostilePassword}\n`;
let keystone: FakeKeystoneServer;
let folder: string;

beforeEach(async () => {
  keystone = await new FakeKeystoneServer().start();
  folder = mkdtempSync(join(tmpdir(), 'values-'));
});
afterEach(async () => {
  await keystone.stop();
  rmSync(folder, { recursive: true });
});

const rewriteForHost = (text: string): string =>
  text
    .replaceAll('/var/lib/kolla/venv/bin/python3', python)
    .replaceAll('/var/lib/kolla/venv/bin', folder)
    .replaceAll(/\/etc\/(catalog|keystone)/g, folder)
    .replaceAll(/\b(mariadb|keystone)-api\.ns\.svc:5000/g, keystone.address);

async function runJob(fixture: ResourceFixture, id: string) {
  const { command, env, files } = await renderJobContainer(fixture, id, rewriteForHost);
  for (const [path, content] of files()) writeFileSync(path, content);
  return runSubprocess(command, '', env);
}

describe('the catalog entry of a service', () => {
  const buildFixture = (password = 'pw', adminSecretValue = adminPassword): ResourceFixture => ({
    kind: placement,
    name: 'placement',
    secrets: {
      'placement-db-password': { password: 'x' },
      'placement-service-password': { password, 'cache-key': 'x' },
      'placement-app-credential': { password: 'x' },
      'mariadb-admin-password': { password: adminSecretValue },
    },
  });
  const runEndpointCreate = (password?: string) => runJob(buildFixture(password), 'endpoint-create');
  const url = 'http://placement-api.ns.svc:8778';

  beforeEach(() => {
    keystone.bootstrap(adminPassword, `http://${keystone.address}/v3`, 'RegionOne');
    keystone.projects.push({ id: 'service', name: 'service', domain_id: 'default' });
  });

  it('has one user with its role, one service and one endpoint per interface after repeated runs', async () => {
    for (const _ of ['first', 'again', 'and again'])
      expect(await runEndpointCreate(hostilePassword)).toMatchObject({ code: 0, stderr: '' });
    expect(keystone.users.map(({ name }) => name)).toEqual(['admin', 'placement']);
    expect([...keystone.grants]).toEqual(['admin/admin/admin', 'service/placement/service']);
    expect(keystone.services.map(({ type }) => type)).toEqual(['identity', 'placement']);
    const { id } = keystone.services[1] ?? {};
    const endpoints = keystone.endpoints.filter((endpoint) => endpoint['service_id'] === id);
    expect(endpoints.map((endpoint) => [endpoint['interface'], endpoint['region_id'], endpoint['url']])).toEqual([
      ['internal', 'RegionOne', url],
      ['public', 'RegionOne', url],
    ]);
  });

  it('is created in one attempt, although the first connection of every request fails', async () => {
    keystone.isUnreliable = true;
    expect(await runEndpointCreate()).toMatchObject({ code: 0 });
    expect(keystone.services.map(({ type }) => type)).toEqual(['identity', 'placement']);
  });

  it('keeps a role that an administrator granted', async () => {
    expect(await runEndpointCreate()).toMatchObject({ code: 0 });
    keystone.grants.add('service/placement/member');
    for (const _ of ['first', 'again']) expect(await runEndpointCreate()).toMatchObject({ code: 0, stderr: '' });
    expect([...keystone.grants].filter((grant) => grant.startsWith('service/'))).toEqual([
      'service/placement/service',
      'service/placement/member',
    ]);
  });

  it('replaces the password of the service user after a rotation', async () => {
    for (const password of ['old', hostilePassword]) {
      expect(await runEndpointCreate(password)).toMatchObject({ code: 0 });
      expect(keystone.users.find(({ name }) => name === 'placement')?.['password']).toBe(password);
    }
  });

  it('reverts changed URLs and removes duplicate endpoints, but does not enable a disabled service', async () => {
    await runEndpointCreate();
    const placementService = keystone.services.find(({ type }) => type === 'placement')!;
    placementService['enabled'] = false;
    const [first, ...others] = keystone.endpoints.filter((endpoint) => endpoint['service_id'] === placementService.id);
    keystone.endpoints.push({ ...first, id: 'double' }, { ...first, id: 'elsewhere', region_id: 'RegionTwo' });
    others.forEach((endpoint) => (endpoint['url'] = 'http://old'));
    expect(await runEndpointCreate()).toMatchObject({ code: 0 });
    expect(placementService['enabled']).toBe(false);
    const endpoints = keystone.endpoints.filter((endpoint) => endpoint['service_id'] === placementService.id);
    expect(endpoints.map((endpoint) => [endpoint['interface'], endpoint['region_id'], endpoint['url']])).toEqual([
      ['internal', 'RegionOne', url],
      ['public', 'RegionOne', url],
      ['internal', 'RegionTwo', url],
    ]);
  });

  it.each([
    {
      description: 'the admin password is wrong',
      adminSecretValue: 'x',
      injectFault: () => {},
      data: ['requires authentication'],
    },
    {
      description: 'the service project is missing',
      injectFault: () => keystone.projects.pop(),
      data: ['project', 'service'],
    },
    { description: 'a role is missing', injectFault: () => keystone.roles.splice(0), data: ['role', 'service'] },
    {
      description: 'another resource owns the entry',
      injectFault: () =>
        keystone.services.push({ id: 's', type: 'placement', description: 'openstack-operator: A ns/other' }),
      data: ['placement', 'A ns/other'],
    },
    {
      description: 'two services have the same type',
      injectFault: () => ['1', '2'].map((id) => keystone.services.push({ id, type: 'placement' })),
      data: ['type=placement', '2'],
    },
  ])('fails when $description', async ({ adminSecretValue, injectFault, data }) => {
    injectFault();
    const { code, stderr } = await runJob(buildFixture('pw', adminSecretValue), 'endpoint-create');
    expect(code, stderr).toBe(1);
    for (const part of data) expect(stderr).toContain(part);
    if (adminSecretValue === undefined) expect(stderr).not.toContain('Traceback');
    expect(keystone.endpoints).toHaveLength(2);
  });

  it('removes only the service, its endpoints and its user', async () => {
    await runEndpointCreate();
    for (const _ of ['first', 'again'])
      expect(await runJob(buildFixture(), 'endpoint-remove')).toMatchObject({ code: 0 });
    expect(keystone.users.map(({ name }) => name)).toEqual(['admin']);
    expect(keystone.services.map(({ type }) => type)).toEqual(['identity']);
    expect(keystone.endpoints).toHaveLength(2);
  });
});

describe('the catalog entry of Heat', () => {
  const buildFixture = (password = 'pw'): ResourceFixture => ({
    kind: heat,
    name: 'heat',
    spec: { publicEndpoint: 'https://heat.example.org', messageQueue: { secretName: 'broker' } },
    secrets: {
      'heat-db-password': { password: 'x' },
      'heat-service-password': { password: 'x', 'cache-key': 'x' },
      'heat-app-credential': { password: 'x' },
      'heat-domain-password': { password },
      'heat-encryption-key': { key: 'x' },
      broker: { transport_url: 'rabbit://user:password@host:5672/' },
      'mariadb-admin-password': { password: adminPassword },
    },
  });

  beforeEach(() => {
    keystone.bootstrap(adminPassword, `http://${keystone.address}/v3`, 'RegionOne');
    keystone.projects.push({ id: 'service', name: 'service', domain_id: 'default' });
  });

  it('has both APIs, the stack domain with its administrator, and the stack user role until it is removed', async () => {
    for (const password of ['old', hostilePassword])
      expect(await runJob(buildFixture(password), 'endpoint-create')).toMatchObject({ code: 0, stderr: '' });
    expect(keystone.endpoints.slice(2).map(({ url }) => url)).toEqual([
      'http://heat-api.ns.svc:8004/v1/%(project_id)s',
      'https://heat.example.org/v1/%(project_id)s',
      'http://heat-api.ns.svc:8004/cfn/v1',
      'https://heat.example.org/cfn/v1',
    ]);
    expect(keystone.users.slice(2)).toMatchObject([
      { name: 'heat_admin', domain_id: keystone.domains[0]?.id, password: hostilePassword },
    ]);
    expect([...keystone.grants].slice(1)).toEqual(['service/heat/service', 'heat/heat_admin/admin']);
    expect(keystone.roles.map(({ name }) => name)).toContain('heat_stack_user');
    expect(await runJob(buildFixture(), 'endpoint-remove')).toMatchObject({ code: 0 });
    expect([keystone.domains, keystone.users, keystone.services].map(({ length }) => length)).toEqual([0, 1, 1]);
  });

  it('uses an existing domain, and does not delete it', async () => {
    keystone.domains.push({ id: 'existing', name: 'heat', description: 'Stack users' });
    for (const id of ['endpoint-create', 'endpoint-remove'])
      expect(await runJob(buildFixture(), id)).toMatchObject({ code: 0 });
    expect(keystone.domains).toEqual([{ id: 'existing', name: 'heat', description: 'Stack users' }]);
  });
});

describe('the catalog entry of Cinder', () => {
  const fixture: ResourceFixture = {
    kind: cinder,
    name: 'cinder',
    spec: { ceph: testCeph, messageQueue: { secretName: 'broker' } },
    secrets: {
      'cinder-db-password': { password: 'x' },
      'cinder-service-password': { password: 'x', 'cache-key': 'x' },
      'cinder-app-credential': { password: 'x' },
      'ceph-cinder': { userKey: 'AQAAAAAAAAAAABAAY2luZGVyIHNhbXBsZSAgIA==' },
      broker: { transport_url: 'rabbit://user:password@host:5672/' },
      'mariadb-admin-password': { password: adminPassword },
    },
  };

  it.each([{ existing: [] }, { existing: [{ id: 'manual', type: 'volumev3' }] }])(
    'has one volumev3 service until it is removed (existing: $existing)',
    async ({ existing }) => {
      keystone.bootstrap(adminPassword, `http://${keystone.address}/v3`, 'RegionOne');
      keystone.projects.push({ id: 'service', name: 'service', domain_id: 'default' });
      keystone.services.push(...existing);
      expect(await runJob(fixture, 'endpoint-create')).toMatchObject({ code: 0, stderr: '' });
      expect(keystone.services.map(({ type }) => String(type)).sort()).toEqual([
        'block-storage',
        'identity',
        'volumev3',
      ]);
      expect(keystone.endpoints.slice(2).map(({ url }) => url)).toEqual(
        Array(4).fill('http://cinder-api.ns.svc:8776/v3'),
      );
      expect(await runJob(fixture, 'endpoint-remove')).toMatchObject({ code: 0 });
      expect([keystone.services.length, keystone.endpoints.length]).toEqual([1, 2]);
    },
  );
});

describe('a second service of the same type', () => {
  it('leaves the entry of the first service unchanged when it is removed', async () => {
    const fixture: ResourceFixture = {
      kind: placement,
      name: 'other',
      secrets: {
        'other-db-password': { password: 'x' },
        'other-service-password': { password: 'x', 'cache-key': 'x' },
        'other-app-credential': { password: 'x' },
        'mariadb-admin-password': { password: adminPassword },
      },
    };
    keystone.bootstrap(adminPassword, `http://${keystone.address}/v3`, 'RegionOne');
    keystone.users.push({ id: 'u', name: 'placement', domain_id: 'default' });
    keystone.services.push({ id: 's', type: 'placement', description: 'openstack-operator: Placement ns/placement' });
    const before = structuredClone([keystone.users, keystone.services, keystone.endpoints]);
    expect(await runJob(fixture, 'endpoint-remove')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Placement ns/placement'),
    });
    expect([keystone.users, keystone.services, keystone.endpoints]).toEqual(before);
  });
});

describe('the Keystone bootstrap Job', () => {
  const fixture: ResourceFixture = {
    kind: keystoneKind,
    name: 'keystone',
    secrets: { 'keystone-db-password': { password: 'x' }, 'keystone-admin-password': { password: adminPassword } },
  };
  const url = () => `http://${keystone.address}/v3`;

  beforeEach(() => {
    const manage = join(folder, 'keystone-manage');
    writeFileSync(
      manage,
      `#!${python}
import json, os, sys, urllib.request
assert "bootstrap" in sys.argv, sys.argv
said = {name: os.environ["OS_BOOTSTRAP_" + of] for name, of in
        [("password", "PASSWORD"), ("url", "INTERNAL_URL"), ("region", "REGION_ID")]}
urllib.request.urlopen(urllib.request.Request("http://${keystone.address}/bootstrap", json.dumps(said).encode()))
`,
    );
    chmodSync(manage, 0o755);
  });

  it('creates the service project and one identity service, and is idempotent', async () => {
    for (const _ of ['first', 'again'])
      expect(await runJob(fixture, 'bootstrap')).toMatchObject({ code: 0, stderr: '' });
    expect(keystone.projects.map(({ name }) => name)).toEqual(['admin', 'service']);
    expect(keystone.services.map(({ type }) => type)).toEqual(['identity']);
    expect(keystone.users[0]?.['password']).toBe(adminPassword);
  });

  it('ends its log with the error of keystone-manage', async () => {
    writeFileSync(join(folder, 'keystone-manage'), `#!${python}\nraise SystemExit("cache unreachable")\n`);
    expect(await runJob(fixture, 'bootstrap')).toMatchObject({ code: 1, stderr: 'cache unreachable\n' });
  });

  it('updates the endpoint URLs, which keystone-manage leaves unchanged', async () => {
    keystone.bootstrap(adminPassword, 'http://old/v3', 'RegionOne');
    expect(await runJob(fixture, 'bootstrap')).toMatchObject({ code: 0 });
    expect(keystone.endpoints.map((endpoint) => endpoint['url'])).toEqual([url(), url()]);
  });
});
