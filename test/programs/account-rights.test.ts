/** Checks the rights of the operator's accounts with a real Keystone and the real policy of each service. */
import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { kinds } from '../../src/machines/index.ts';
import { nodeUserRoles } from '../../src/machines/openstack/credentials/node-user.ts';
import { glance } from '../../src/machines/openstack/kinds/glance/index.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { manila } from '../../src/machines/openstack/kinds/manila/index.ts';
import { objectStoreCheck } from '../../src/machines/openstack/kinds/keystone/object-store.ts';
import { nodePolicy } from '../../src/machines/openstack/kinds/neutron/node-policy.ts';
import { isOpenStackService } from '../../src/machines/openstack/service/service-descriptor.ts';
import { testCeph } from '../support/ceph.ts';
import { kindByConfigFile } from '../support/options.ts';
import { prepareKeystone } from './keystone-server.ts';
import { oldestAndNewestRelease } from './package-options.ts';
import { renderConfigFiles, type ResourceFixture } from './render.ts';

const option = (section: string, key: string, value: string) => ({ file: 'keystone.conf', section, key, value });
const extraConfig = [option('cache', 'enabled', 'false'), option('identity', 'password_hash_rounds', '4')];
const otherServices = Object.values(kindByConfigFile).filter((kind) => kind !== 'Keystone');

describe.each(oldestAndNewestRelease)('OpenStack %s', (release) => {
  let server: Awaited<ReturnType<typeof prepareKeystone>>;
  let fixture: ResourceFixture;
  let admin: Awaited<ReturnType<typeof logIn>>;

  async function call(token: string, method: string, path: string, body?: object, subject = '') {
    const headers = {
      'Content-Type': 'application/json',
      ...(token && { 'X-Auth-Token': token }),
      ...(subject && { 'X-Subject-Token': subject }),
    };
    const response = await fetch(`${server.url}/v3${path}`, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
    });
    const json = JSON.parse((await response.text()) || '{}');
    return { status: response.status, token: response.headers.get('X-Subject-Token') ?? '', json };
  }

  function logIn(name: string, project = 'ceph-rgw') {
    const domain = { id: 'default' };
    const identity = { methods: ['password'], password: { user: { name, domain, password: 'secret' } } };
    return call('', 'POST', '/auth/tokens', { auth: { identity, scope: { project: { name: project, domain } } } });
  }

  const findId = async (kind: string, name: string): Promise<string> =>
    (await call(admin.token, 'GET', `/${kind}s?name=${name}`)).json[`${kind}s`][0].id;
  const listRoles = async (user: string): Promise<string[]> =>
    (await logIn(user)).json.token.roles.map(({ name }: { name: string }) => name);

  async function run(container: Parameters<typeof server.run>[0]): Promise<string> {
    const { code, stdout, stderr } = await server.run(container);
    expect(code, stderr).toBe(0);
    return stdout;
  }

  /** Evaluates the policy of `service` with the rules that the operator renders for `resource` and Neutron. */
  async function listAllowed(resource: ResourceFixture, service: string, ...callers: object[]): Promise<string[][]> {
    const command = [server.python, join(import.meta.dirname, 'allowed_rules.py'), service, JSON.stringify(callers)];
    const key = 'policy-defaults.yaml';
    const files: [string, string][] = [
      [`/etc/${resource.kind.type.kind.toLowerCase()}/policy.d/${key}`, (await renderConfigFiles(resource))[key] ?? ''],
      [`/etc/neutron/policy.d/${key}`, nodePolicy.files({})[key]?.join('') ?? ''],
    ];
    return JSON.parse(await run({ command, env: {}, files: () => files, directoryFiles: () => [] }));
  }

  beforeAll(async () => {
    server = await prepareKeystone(release);
    fixture = {
      ...server.fixture,
      spec: { release, extraConfig, objectStore: { publicURL: 'http://127.0.0.1:7480' } },
      secrets: { ...server.fixture.secrets, 'ceph-rgw': { password: 'secret' } },
    };
    await server.startPod(fixture);
    await run(await server.render(fixture, 'bootstrap'));
    admin = await logIn('admin', 'admin');
    expect(admin.status, server.readLog()).toBe(201);
    // This is the account in a backup of version 0.2.0.
    const { user } = (await call(admin.token, 'POST', '/users', { user: { name: 'ceph-rgw', password: 'secret' } }))
      .json;
    const [project, role] = [await findId('project', 'service'), await findId('role', 'service')];
    await call(admin.token, 'PUT', `/projects/${project}/users/${user.id}/roles/${role}`);
    expect((await logIn('ceph-rgw', 'service')).status).toBe(201);
    // This copy of the Job does not wait for the API Deployment.
    const managedResources = [...(objectStoreCheck.setup ?? []), ...keystone.managedResources];
    const job = await server.render({ ...fixture, kind: { ...keystone, managedResources } as never }, 'object-store');
    for (const _ of ['first', 'again']) await run(job);
  });
  afterAll(() => server.stop());

  it('lets RGW validate tokens and S3 signatures, but not the user of the check', async () => {
    const { user, project } = admin.json.token;
    const ec2 = await call(admin.token, 'POST', `/users/${user.id}/credentials/OS-EC2`, { tenant_id: project.id });
    const { access, secret } = ec2.json.credential;
    const credentials = {
      access,
      token: btoa('GET'),
      signature: createHmac('sha1', secret).update('GET').digest('base64'),
    };
    const validateAs = async (name: string) => {
      const { token } = await logIn(name);
      const swift = await call(token, 'GET', '/auth/tokens', undefined, admin.token);
      return [swift.status, (await call(token, 'POST', '/s3tokens', { credentials })).status];
    };
    const [check] = JSON.parse((await renderConfigFiles(fixture))['object-store-check.json'] ?? '');
    expect(await validateAs('ceph-rgw')).toEqual([200, 200]);
    expect(await validateAs(check.user)).toEqual([403, 403]);
    expect((await logIn('ceph-rgw', 'service')).status).toBe(401);
  });

  it.each(['Keystone', ...new Set(otherServices)])('gives RGW and its check no other right in %s', async (kind) => {
    const callers = [[], await listRoles('ceph-rgw'), await listRoles('ceph-rgw-check')].map((roles) => ({ roles }));
    const [everyUser = [], rgw = [], check] = await listAllowed(fixture, kind.toLowerCase(), ...callers);
    const validation = kind === 'Keystone' ? ['identity:s3tokens_validate', 'identity:validate_token'] : [];
    expect(rgw.filter((rule) => !everyUser.includes(rule))).toEqual(validation);
    expect(check).toEqual(everyUser);
  });

  it.runIf(release === oldestAndNewestRelease[1])('gives each account the recorded permissions', async () => {
    const services = kinds.filter(isOpenStackService).filter(({ type }) => type.kind !== 'Keystone');
    const accounts = [
      ...services.flatMap(({ service: { name, registration } }) =>
        registration ? [[name, registration.roles] as const] : [],
      ),
      ['compute nodes', nodeUserRoles] as const,
      ['ceph-rgw', await listRoles('ceph-rgw')] as const,
      ['ceph-rgw-check', await listRoles('ceph-rgw-check')] as const,
    ];
    const adminRoles: string[] = admin.json.token.roles.map(({ name }: { name: string }) => name);
    const groups = [...Map.groupBy(accounts, ([, roles]) => roles.toSorted().join(', '))];
    const callers = groups.map(([roles]) => ({
      roles: roles.split(', ').flatMap((role) => (role === 'admin' ? adminRoles : role)),
    }));
    const secrets = { ...fixture.secrets, 'ceph-manila': { userKey: `AQ${'A'.repeat(36)}==` } };
    const spec = { ceph: testCeph, messageQueue: { secretName: `${fixture.name}-broker` } };
    const manilaFixture = { ...fixture, kind: manila, spec, secrets };
    const lines = groups.map(([roles, members]) => [`${members.map(([name]) => name).join(', ')} (roles: ${roles})`]);
    for (const kind of ['Keystone', ...new Set(otherServices)]) {
      const references = [{ roles: [] }, { roles: adminRoles }];
      const [everyUser = [], ofAdmin = [], ...allowed] = await listAllowed(
        kind === 'Manila' ? manilaFixture : fixture,
        kind.toLowerCase(),
        ...references,
        ...callers,
      );
      for (const [index, rules] of allowed.entries()) {
        const isAdmin = ofAdmin.length > everyUser.length && ofAdmin.every((rule) => rules.includes(rule));
        const added = rules.filter((rule) => !(isAdmin ? ofAdmin : everyUser).includes(rule));
        lines[index]?.push(
          ...[...(isAdmin ? ['all rules of an administrator'] : []), ...added].map((rule) => `  ${kind}: ${rule}`),
        );
      }
    }
    const title = '# The API rules that allow an account, but not every user, to access an object of another project.';
    await expect([title, ...lines.flat(), ''].join('\n')).toMatchFileSnapshot('account-rights.txt');
  });

  it('shows the S3 location of an image to Cinder, but not to a compute node', async () => {
    // With an application credential, a node can drop its role `compute-node`.
    const accounts = [nodeUserRoles, ['service'], ['service', 'admin']];
    const callers = accounts.map((roles) => ({ roles, service_roles: roles }));
    const secrets = { ...fixture.secrets, s3: { accessKeyID: 'a', secretAccessKey: 'b' } };
    const canFetch = async (spec: object) =>
      (await listAllowed({ ...fixture, kind: glance, spec, secrets }, 'glance', ...callers)).map((rules) =>
        rules.includes('fetch_image_location'),
      );
    expect(await canFetch({})).toEqual([true, true, true]);
    expect(await canFetch({ s3: { endpoint: 'https://s3', bucket: 'images', secretName: 's3' } })).toEqual([
      false,
      false,
      true,
    ]);
  });
});
