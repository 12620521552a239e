// @module-tag data-safety
/** Account policies, TOTP, audit events, LDAP, single sign-on and key rotation with the real Keystone. */
import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { request } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFailed, onTestFinished, vi } from 'vitest';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { horizon } from '../../src/machines/openstack/kinds/horizon/index.ts';
import { keyDirectory } from '../../src/machines/openstack/kinds/horizon/settings.ts';
import { checkScript } from '../../src/machines/openstack/kinds/keystone/identity-check.ts';
import { passwordOf, RealDirectory, RealProvider } from '../support/identity-servers.ts';
import { prepareKeystone, waitOptions } from './keystone-server.ts';
import { oldestAndNewestRelease } from './package-options.ts';
import { renderConfigFiles, type ResourceFixture } from './render.ts';
import { reservePort } from './reserve-port.ts';
import { runSubprocess } from './subprocess.ts';
import { programDirectory } from '../../src/machines/engine/programs.ts';
import { mountNamedPrograms, hostProgram } from '../support/programs.ts';

const horizonModules = [
  pythonProgram(import.meta.url, '../../src/machines/openstack/kinds/horizon/scripts/local/local_settings.py'),
  pythonProgram(import.meta.url, '../../src/machines/openstack/kinds/horizon/scripts/local/preload.py'),
];
const rewrapScript = pythonProgram(
  import.meta.url,
  '../../src/machines/openstack/kinds/keystone/scripts/rewrap_credentials.py',
);
const printResult = (text: string) =>
  text.replace(/Path\(os.environ.get\("TERMINATION_LOG".*/, 'print(result.decode())');
const degradedResult = { code: 1, stdout: expect.stringContaining('"code":"degraded","params":{"index":2}') };
const nodeUserScript = hostProgram(
  pythonProgram(import.meta.url, '../../src/machines/openstack/credentials/scripts/node_user.py'),
  printResult,
);
const option = (section: string, key: string, value: string) => ({ file: 'keystone.conf', section, key, value });
const extraConfig = [option('cache', 'enabled', 'false'), option('identity', 'password_hash_rounds', '4')];
const [strongPassword, dashboard] = ['Correct-horse-1', 'https://horizon.example.org'];
const [oldKey, newKey] = [`${'E'.repeat(43)}=`, `${'I'.repeat(43)}=`];
const totpSecret = { base32: 'A'.repeat(32), bytes: Buffer.alloc(20) };

/** Returns the current passcode, as in RFC 6238. */
function computePasscode(): string {
  const counter = Buffer.alloc(8);
  counter.writeUInt32BE(Math.floor(Date.now() / 30_000), 4);
  const mac = createHmac('sha1', totpSecret.bytes).update(counter).digest();
  return String((mac.readUInt32BE(mac.readUInt8(19) % 16) % 2 ** 31) % 1e6).padStart(6, '0');
}

describe.each(oldestAndNewestRelease)('Keystone %s', (release) => {
  let server: Awaited<ReturnType<typeof prepareKeystone>>;
  let directory: RealDirectory;
  let silentDirectory: RealDirectory;
  let provider: RealProvider;
  let hardened: ResourceFixture;
  let adminToken = '';

  const call = (method: string, path: string, body?: object, token = adminToken) =>
    fetch(`${server.url}/v3${path}`, {
      method,
      headers: { 'Content-Type': 'application/json', ...(token !== '' && { 'X-Auth-Token': token }) },
      ...(body && { body: JSON.stringify(body) }),
    });
  const authenticate = (methods: object, scope?: object) =>
    call('POST', '/auth/tokens', { auth: { identity: { methods: Object.keys(methods), ...methods }, scope } }, '');
  const withPassword = (name: string, password: string, domain = 'Default') => ({
    password: { user: { name, password, domain: { name: domain } } },
  });
  const logIn = async (...user: Parameters<typeof withPassword>) => (await authenticate(withPassword(...user))).status;
  const withSecret = (fixture: ResourceFixture, id: string, data: Record<string, string>) => ({
    ...fixture,
    secrets: { ...fixture.secrets, [`${fixture.name}-${id}`]: data },
  });

  async function create(kind: string, fields: object): Promise<string> {
    const response = await call('POST', `/${kind}s`, { [kind]: fields });
    expect(response.status).toBe(201);
    return ((await response.json()) as Record<string, { id: string }>)[kind]?.id ?? '';
  }
  /** Creates a user who can log in without changing the password first. */
  const createPerson = (name: string, options: object = {}) =>
    create('user', { name, password: strongPassword, options: { ignore_password_expiry: true, ...options } });

  async function runToSuccess(...container: Parameters<typeof server.render>): Promise<void> {
    const { code, stderr } = await server.run(await server.render(...container));
    expect(code, stderr).toBe(0);
  }

  async function bootstrap(fixture: ResourceFixture, password: string): Promise<void> {
    await runToSuccess(withSecret(fixture, 'admin-password', { password }), 'bootstrap');
    const response = await authenticate(withPassword('admin', password), {
      project: { name: 'admin', domain: { id: 'default' } },
    });
    adminToken = response.headers.get('X-Subject-Token') ?? '';
  }

  /** Runs Heat's catalog Job, which sets the password of a service user and of a domain administrator. */
  function registerHeat(password: string): Promise<void> {
    const { name, secrets } = withSecret(
      withSecret(server.fixture, 'domain-password', { password }),
      'service-password',
      { password, 'cache-key': 'a' },
    );
    const spec = { messageQueue: { secretName: `${name}-broker` } };
    // All dependencies of a fixture are named mariadb.
    return runToSuccess(
      { kind: heat, name, spec, secrets: { ...secrets, 'mariadb-admin-password': { password: 'secret' } } },
      'endpoint-create',
    );
  }

  /** Returns the container of a check Deployment. It has the files of the API, which include the CAs. */
  async function renderCheck(type: string) {
    const api = await server.render(hardened, 'api');
    const settings: [string, string] = [
      '/etc/check.json',
      (await renderConfigFiles(hardened))[`${type}-check.json`] ?? '',
    ];
    return {
      ...api,
      command: [server.python, '-u', hostProgram(checkScript, printResult), type, settings[0]],
      env: { OS_AUTH_URL: `${server.url}/v3`, OS_PASSWORD: 'secret' },
      files: () => [...api.files(), settings],
    };
  }

  /** Signs in to the real Horizon with a form, switches to the project, and signs out. */
  async function expectSignOutToRevoke(path: string, form: object, project: string): Promise<void> {
    const folder = mkdtempSync(join(tmpdir(), 'horizon-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const files = await renderConfigFiles({ kind: horizon, name: 'horizon', secrets: {} }, (text) =>
      text.replaceAll(keyDirectory, folder).replaceAll(/http:\/\/[\w.-]+:5000/g, server.url),
    );
    const inputs = JSON.parse(files['settings.json'] ?? '') as { settings: object };
    inputs.settings = { ...inputs.settings, WEBSSO_ENABLED: 'token' in form, WEBSSO_USE_HTTP_REFERER: false };
    writeFileSync(join(folder, 'settings.json'), JSON.stringify(inputs));
    const forHost = mountNamedPrograms(horizonModules);
    writeFileSync(join(folder, '1'), 'signing key');
    const command = [server.python, join(import.meta.dirname, 'horizon_session.py')];
    const env = {
      PYTHONPATH: forHost(programDirectory),
      HORIZON_SETTINGS: join(folder, 'settings.json'),
      HOME: folder,
    };
    const { code, stdout, stderr } = await runSubprocess(command, JSON.stringify({ path, form, project }), env);
    expect(code, stderr).toBe(0);
    expect(JSON.parse(stdout)).toEqual({ before: [200, 200, 200], after: [401, 401, 401] });
  }

  beforeAll(async () => {
    server = await prepareKeystone(release);
    // Each directory also uses the next port, so it gets its own address.
    directory = new RealDirectory('127.0.0.2', await reservePort());
    silentDirectory = new RealDirectory('127.0.0.3', await reservePort());
    provider = new RealProvider('127.0.0.1', await reservePort(), server.url);
    await Promise.all([directory.start(), silentDirectory.start(), provider.start()]);
    silentDirectory.freeze();
    const secret = 'identity';
    const { layout, ldapsUrl, startTlsUrl, bindPassword } = directory;
    const ldapDomain = (domain: string, urls: string[], disabled?: object) => ({
      ...layout,
      domain,
      urls,
      users: { ...layout.users, disabled },
      secretName: secret,
      caSecretName: secret,
    });
    const spec = {
      release,
      extraConfig,
      publicEndpoint: server.url,
      passwordPolicy: { requireMixedCharacters: true, maxAge: '2160h', history: 2, changeOnFirstUse: true },
      lockoutPolicy: { failedAttempts: 2, maxInactivity: '720h' },
      totpEnabled: true,
      auditEvents: 'All',
      ldap: [
        ldapDomain('mask', [ldapsUrl], { attribute: 'employeeNumber', mask: 2 }),
        {
          ...ldapDomain('flag', [ldapsUrl], { attribute: 'employeeType' }),
          options: [{ key: 'user_description_attribute', value: 'employeeNumber' }],
        },
        ldapDomain('failover', [silentDirectory.startTlsUrl, startTlsUrl]),
      ],
      oidc: {
        issuer: provider.issuer,
        clientID: 'keystone',
        secretName: secret,
        caSecretName: secret,
        dashboardURLs: [dashboard],
        mapping: [{ value: 'physics', project: 'research' }],
      },
    };
    const bundle = `# Directory\n${directory.caCertificate}\n# Provider\n${provider.caCertificate}`;
    const identity = { bindPassword, clientSecret: provider.clientSecret, 'ca.crt': bundle.replaceAll('\n', '\r\n') };
    hardened = withSecret(
      { ...server.fixture, spec, secrets: { ...server.fixture.secrets, identity } },
      'oidc-cookie-key',
      { password: 'secret' },
    );
    hardened = withSecret(hardened, 'credential-keys', { 1: oldKey });
    await runToSuccess(hardened, 'api', 'login-check');
    await server.startPod(hardened, 'oidc-proxy');
    // No password of these accounts matches the policy.
    await bootstrap(hardened, 'secret');
    await registerHeat('first');
    await registerHeat('second');
  });

  beforeEach(() => onTestFailed(() => void process.stderr.write(server.readLog().slice(-4000))));

  afterAll(async () => {
    await Promise.all([server.stop(), directory.remove(), silentDirectory.remove()]);
    provider.stop();
  });

  it('applies the password policy to people', async () => {
    for (const password of ['Short-1', 'aB3d'.repeat(8)])
      expect((await call('POST', '/users', { user: { name: 'weak', password } })).status).toBe(400);
    const id = await create('user', { name: 'new', password: strongPassword });
    expect(await logIn('new', strongPassword)).toBe(401);
    const change = async (password: string) =>
      (await call('POST', `/users/${id}/password`, { user: { original_password: strongPassword, password } })).status;
    expect([await change('too-weak'), await change(strongPassword), await change('Another-horse-2')]).toEqual([
      400, 400, 204,
    ]);
    expect(await logIn('new', 'Another-horse-2')).toBe(201);
    expect(await (await call('GET', `/users/${id}`)).json()).toMatchObject({
      user: { password_expires_at: expect.any(String) },
    });
    expect(server.readLog()).not.toContain('too-weak');
  });

  it("locks out a person, but not the operator's accounts after a password rotation", async () => {
    await createPerson('locked');
    for (const [name, password, domain, status] of [
      ['locked', strongPassword, 'Default', 401],
      ['admin', 'secret', 'Default', 201],
      ['heat', 'second', 'Default', 201],
      ['heat_admin', 'second', 'heat', 201],
    ] as const) {
      const statuses = [];
      for (const attempt of [password, 'first', 'first', password]) statuses.push(await logIn(name, attempt, domain));
      expect(statuses, name).toEqual([201, 401, 401, status]);
    }
  });

  it('exempts a node user from the policies, and revokes it in a domain with more than 1,000 users', async () => {
    const api = await server.render(hardened, 'api');
    const runJob = async (verb: string, user: string) => {
      const { code, stdout, stderr } = await server.run({
        ...api,
        command: [server.python, nodeUserScript, verb, 'service'],
        env: { AUTH_URL: `${server.url}/v3`, SERVICE_USER: 'heat', CREDENTIAL: user },
        files: () => [
          ['/etc/catalog/service-password', 'second'],
          ['/etc/catalog/secret', 'weak'],
        ],
      });
      expect(code, stderr).toBe(0);
      return stdout;
    };
    // Heat's user stands in for Nova's, which has the role admin.
    await server.query(`INSERT INTO assignment (type, actor_id, target_id, role_id, inherited)
      SELECT 'UserProject', u.user_id, p.id, r.id, 0 FROM local_user u, project p, role r
      WHERE u.name = 'heat' AND p.name = 'service' AND r.name = 'admin'`);
    expect(await runJob('grant', 'heat-node-1')).toContain('isOnlyCredential');
    for (const attempt of ['wrong', 'wrong']) await logIn('heat-node-1', attempt);
    expect(await logIn('heat-node-1', 'weak')).toBe(201);

    // Keystone lists users in the order of their IDs, so these fill the first page.
    await server.query(`INSERT INTO user (id, domain_id, extra) SELECT LPAD(seq, 32, 0), 'default', '{}' FROM seq_1_to_1000;
      INSERT INTO local_user (user_id, domain_id, name) SELECT LPAD(seq, 32, 0), 'default', seq FROM seq_1_to_1000`);
    expect(await runJob('grant', 'heat-node-2')).not.toContain('isOnlyCredential');
    await runJob('revoke', 'heat-node-2');
    expect(await logIn('heat-node-1', 'weak')).toBe(401);
  });

  it('exempts the accounts of the operator from a policy in extraConfig, even if it has already locked them', async () => {
    await createPerson('inactive');
    await server.query(`DELETE o FROM user_option o JOIN local_user USING (user_id) WHERE option_id != '1001' OR name = 'admin';
      UPDATE user SET last_active_at = '2020-01-01';
      UPDATE local_user SET failed_auth_count = 9, failed_auth_at = UTC_TIMESTAMP() WHERE name != 'inactive';
      UPDATE password p JOIN local_user u ON u.id = p.local_user_id SET expires_at_int = 1 WHERE name = 'admin'`);
    const logInAll = () =>
      Promise.all([
        logIn('admin', 'secret'),
        logIn('heat', 'second'),
        logIn('heat_admin', 'second', 'heat'),
        logIn('inactive', strongPassword),
      ]);
    expect(await logInAll()).toEqual([401, 401, 401, 401]);
    const policy = option('Security_Compliance', 'disable_user_account_days_inactive', '30');
    await runToSuccess({ ...hardened, spec: { release, extraConfig: [...extraConfig, policy] } }, 'api', 'login-check');
    expect(await logInAll()).toEqual([201, 201, 201, 401]);
  });

  it('requires the passcode of a user with a TOTP rule', async () => {
    const id = await createPerson('mfa', {
      multi_factor_auth_enabled: true,
      multi_factor_auth_rules: [['password', 'totp']],
    });
    await create('credential', { type: 'totp', user_id: id, blob: totpSecret.base32 });
    const password = withPassword('mfa', strongPassword);
    const partial = await authenticate(password);
    expect([partial.status, partial.headers.has('Openstack-Auth-Receipt')]).toEqual([401, true]);
    expect((await authenticate({ ...password, totp: { user: { id, passcode: '0' } } })).status).toBe(401);
    const response = await authenticate({ ...password, totp: { user: { id, passcode: computePasscode() } } });
    expect(response.status).toBe(201);
    expect((await call('GET', `/users/${id}`, undefined, response.headers.get('X-Subject-Token') ?? '')).status).toBe(
      200,
    );
  });

  it('logs no warning about the mode of its key repository', () => {
    expect(server.readLog()).not.toContain('world readable');
  });

  it('logs audit events without passwords or tokens', async () => {
    const id = await createPerson('audited');
    for (const password of [strongPassword, 'Wrong-horse-3']) await logIn('audited', password);
    const events = server
      .readLog()
      .split('\n')
      .filter((line) => line.includes('oslo.messaging.notification') && line.includes(id));
    expect(events.map((line) => JSON.parse(line.slice(line.indexOf('{'))) as unknown)).toMatchObject([
      { event_type: 'identity.user.created' },
      { event_type: 'identity.authenticate', payload: { outcome: 'success' } },
      { event_type: 'identity.authenticate', payload: { outcome: 'failure' } },
    ]);
    for (const secret of ['-horse-', adminToken, totpSecret.base32]) expect(server.readLog()).not.toContain(secret);
  });

  it.each(['mask', 'flag'])('rejects an LDAP account that a %s marks as disabled', async (domain) => {
    const statuses = await Promise.all(['alice', 'admin', 'bob'].map((user) => logIn(user, passwordOf(user), domain)));
    expect(statuses).toEqual([201, 201, 401]);
  });

  it('applies the options of an LDAP domain', async () => {
    const [id] = await server.query("SELECT id FROM project WHERE name = 'flag'");
    expect(await (await call('GET', `/users?domain_id=${id}&name=alice`)).json()).toMatchObject({
      users: [{ description: '512' }],
    });
  });

  it('waits only once for a silent first LDAP server', async () => {
    const domain = 'failover';
    const countFailures = () => server.readLog().split('Cannot connect to ldap').length;
    const before = countFailures();
    for (let count = 0; count < 5; count++) expect(await logIn('alice', passwordOf('alice'), domain)).toBe(201);
    expect(await logIn('alice', 'wrong', domain)).toBe(401);
    expect(countFailures() - before).toBe(1);
  });

  it('names the silent LDAP server in its check', async () => {
    expect(await server.run(await renderCheck('ldap'))).toMatchObject({
      ...degradedResult,
      stderr: expect.stringContaining(silentDirectory.startTlsUrl),
    });
  });

  it('signs in a user with 200 groups behind nginx, in the request that carries the authorization code', async () => {
    server.startContainer(await renderCheck('oidc'));
    await vi.waitUntil(() => server.readLog().includes('Granted'), waitOptions);
    const browser = await request.newContext({ ignoreHTTPSErrors: true });
    onTestFinished(() => browser.dispose());
    const loginPage = await browser.get(
      `${server.url}/v3/auth/OS-FEDERATION/identity_providers/oidc/protocols/mapped/websso`,
      { params: { origin: `${dashboard}/auth/websso/` } },
    );
    const consentPage = await browser.post(loginPage.url(), { form: { prompt: 'login', login: 'alice' } });
    const result = await browser.post(consentPage.url(), { form: { prompt: 'consent' } });
    const { pathname, searchParams } = new URL(result.url());
    expect([result.status(), pathname]).toEqual([200, '/v3/auth/OS-FEDERATION/callback']);
    const token = /name="token" value="([^"]+)"/.exec(await result.text())?.[1] ?? '';
    expect(await (await call('GET', '/auth/projects', undefined, token)).json()).toMatchObject({
      projects: [{ name: 'research' }],
    });
    expect((await browser.storageState()).cookies.filter(({ name }) => name.startsWith('mod_auth'))).toEqual([]);
    expect(server.readLog()).not.toContain(searchParams.get('code'));
    const bearer = { Authorization: `Bearer ${await provider.issueAccessToken('alice')}` };
    expect(
      (await fetch(`${server.url}/v3/OS-FEDERATION/identity_providers/oidc/protocols/mapped/auth`, { headers: bearer }))
        .status,
    ).toBe(201);
    const [project = ''] = await server.query("SELECT id FROM project WHERE name = 'research'");
    await expectSignOutToRevoke('/auth/websso/', { token }, project);
    expect((await call('GET', '/auth/projects', undefined, token)).status).toBe(401);
  });

  it('revokes all tokens of a Horizon session at sign-out, and none of another session', async () => {
    const [project = ''] = await server.query("SELECT id FROM project WHERE name = 'admin'");
    const form = { username: 'admin', password: 'secret', domain: 'Default', region: 'default' };
    await expectSignOutToRevoke('/auth/login/', form, project);
    expect((await call('GET', '/auth/projects')).status).toBe(200);
  });

  it.each(['max_db_limit', 'list_limit'])('revokes a removed mapping beyond the first page of %s', async (limit) => {
    const group = await create('group', { name: limit });
    const [role] = await server.query("SELECT id FROM role WHERE name = 'member'");
    const [domain] = await server.query("SELECT id FROM project WHERE name = 'mask'");
    // Keystone lists projects in the order of their IDs. The tag is the record of a mapping that the spec lacks.
    const [project] = await server.query('SELECT MAX(id) FROM project WHERE NOT is_domain');
    const assignment = `/projects/${project}/groups/${group}/roles/${role}`;
    for (const path of [assignment, `/projects/${project}/tags/mapping:${domain}:${group}:${role}`])
      expect((await call('PUT', path)).ok).toBe(true);
    const spec = { ...hardened.spec, extraConfig: [...extraConfig, option('DEFAULT', limit, '2')] };
    await server.startPod({ ...hardened, spec });
    // The check exits because of the silent server, after it has applied the mappings.
    expect(await server.run(await renderCheck('ldap'))).toMatchObject(degradedResult);
    expect((await call('HEAD', assignment)).status).toBe(404);
  });

  it('re-encrypts the credentials, so that the new key alone decrypts them', async () => {
    const id = await create('credential', { type: 'cert', user_id: await createPerson('owner'), blob: 'content' });
    const rewrap = async (keys: Record<string, string>) => {
      const args = ['/etc/keystone/credential-keys/-2', '--config-file', '/etc/keystone/keystone.conf'];
      const container = await server.render(withSecret(hardened, 'credential-keys', keys), 'bootstrap');
      return server.run({ ...container, command: [server.python, hostProgram(rewrapScript), ...args] });
    };
    expect(await rewrap({ 1: newKey, '-2': newKey })).toMatchObject({ code: 1, stderr: expect.stringContaining(id) });
    expect(await rewrap({ 1: newKey, '-2': oldKey })).toMatchObject({ code: 0 });
    await server.startPod(withSecret(hardened, 'credential-keys', { 1: newKey }));
    expect(await (await call('GET', `/credentials/${id}`)).json()).toMatchObject({ credential: { blob: 'content' } });
  });

  it('rotates the admin password to one that the policy rejects for people', async () => {
    await bootstrap(hardened, 'rotated');
    expect([await logIn('admin', 'secret'), await logIn('admin', 'rotated')]).toEqual([401, 201]);
  });
});
