/** An OpenLDAP server and an OpenID Connect provider on this host, for tests with the real Keystone. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'playwright-core';

/** Creates a temporary directory with `tls.key` and a self-signed `tls.crt` for an IP address. */
function createCertificateDirectory(name: string, address: string): string {
  const directory = mkdtempSync(join(tmpdir(), `${name}-`));
  const args = `req -x509 -newkey rsa:2048 -nodes -days 2 -keyout tls.key -out tls.crt -subj /CN=${name} -addext subjectAltName=IP:${address}`;
  execFileSync('openssl', args.split(' '), { cwd: directory, stdio: 'pipe' });
  return directory;
}

const suffix = 'dc=example,dc=test';

/** The users and their groups. The directory and the provider have the same ones. */
const groupsByUser: Readonly<Record<string, readonly string[]>> = {
  alice: ['physics', 'staff'],
  bob: ['visitors'],
  admin: ['physics'],
};

/** The provider puts every user in 200 more groups, as in a large organization. */
const unmappedGroups = Array.from({ length: 200 }, () => randomUUID());

export const passwordOf = (user: string): string => `password-of-${user}`;

/** Debian's slapd. It accepts only encrypted connections, and anonymous clients cannot read it. */
export class RealDirectory {
  /** The password has characters that are special in Keystone's configuration. */
  readonly bindPassword = 'pa$word "#\\';
  readonly caCertificate: string;
  readonly ldapsUrl: string;
  readonly startTlsUrl: string;
  /** The fields of a `spec.ldap` entry that describe the content of the directory. */
  readonly layout = {
    bindDN: `cn=keystone,${suffix}`,
    users: { baseDN: `ou=people,${suffix}` },
    groups: { baseDN: `ou=groups,${suffix}` },
  };
  readonly #directory: string;
  #process: ChildProcess | undefined;

  constructor(address: string, port: number) {
    execFileSync('bash', ['cluster/deps.sh', 'ldap'], { stdio: 'inherit' });
    this.ldapsUrl = `ldaps://${address}:${port}`;
    this.startTlsUrl = `ldap://${address}:${port + 1}`;
    const directory = (this.#directory = createCertificateDirectory('slapd', address));
    this.caCertificate = readFileSync(join(directory, 'tls.crt'), 'utf8');
    mkdirSync(join(directory, 'data'));
    const config = [
      ...['core', 'cosine', 'inetorgperson'].map((schema) => `include /etc/ldap/schema/${schema}.schema`),
      'moduleload /usr/lib/ldap/back_mdb',
      `TLSCertificateFile ${directory}/tls.crt`,
      `TLSCertificateKeyFile ${directory}/tls.key`,
      'security tls=1',
      'database mdb',
      `suffix ${suffix}`,
      `directory ${directory}/data`,
      'access to attrs=userPassword by anonymous auth',
      'access to * by users read',
    ];
    writeFileSync(join(directory, 'slapd.conf'), `${config.join('\n')}\n`);
    execFileSync('/usr/sbin/slapadd', ['-f', join(directory, 'slapd.conf')], { input: this.#entries() });
  }

  #entries(): string {
    const { bindDN, users, groups } = this.layout;
    const members = (group: string) =>
      Object.keys(groupsByUser).flatMap((user) =>
        groupsByUser[user]?.includes(group) ? [`member: uid=${user},${users.baseDN}`] : [],
      );
    const entries = [
      [suffix, 'domain'],
      [users.baseDN, 'organizationalUnit'],
      [groups.baseDN, 'organizationalUnit'],
      [bindDN, 'person', 'sn: keystone', `userPassword:: ${btoa(this.bindPassword)}`],
      ...Object.keys(groupsByUser).map((user) => [
        `uid=${user},${users.baseDN}`,
        'inetOrgPerson',
        `cn: ${user}`,
        `sn: ${user}`,
        // These attributes stand in for nsAccountLock and userAccountControl. Both mark bob as disabled.
        ...(user === 'admin'
          ? []
          : [`employeeType: ${user === 'bob' ? 'TRUE' : 'FALSE'}`, `employeeNumber: ${user === 'bob' ? 514 : 512}`]),
        `userPassword: ${passwordOf(user)}`,
      ]),
      ...[...new Set(Object.values(groupsByUser).flat())].map((group) => [
        `cn=${group},${groups.baseDN}`,
        'groupOfNames',
        ...members(group),
      ]),
    ];
    return entries
      .map(([dn, type, ...rest]) => [`dn: ${dn}`, `objectClass: ${type}`, ...rest, ''].join('\n'))
      .join('\n');
  }

  /** Starts the server unless it is running, and waits until it accepts connections. */
  async start(): Promise<void> {
    const args = ['-d', '0', '-f', join(this.#directory, 'slapd.conf'), '-h', `${this.ldapsUrl} ${this.startTlsUrl}`];
    const child = (this.#process ??= spawn('/usr/sbin/slapd', args, { stdio: 'ignore' }));
    const { hostname, port } = new URL(this.startTlsUrl);
    for (; child.exitCode === null; await pause(100)) {
      const socket = connect(Number(port), hostname);
      const isListening = await once(socket, 'connect').catch(() => false);
      socket.destroy();
      if (isListening) return;
    }
    throw new Error(`slapd exited with code ${child.exitCode}. Check that ${this.ldapsUrl} is free`);
  }

  /** Suspends the server. It then accepts connections but never responds. */
  freeze(): void {
    this.#process?.kill('SIGSTOP');
  }

  async stop(): Promise<void> {
    if (this.#process?.kill('SIGKILL') === true) await once(this.#process, 'exit');
    this.#process = undefined;
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#directory, { recursive: true });
  }
}

/** The npm package oidc-provider with the clients `keystone` and `other`. Its sign-in page accepts any password. */
export class RealProvider {
  /** The secret has characters that are special in Apache's configuration and in URLs. */
  readonly clientSecret = 'se"cret\\$ +%/:x';
  readonly issuer: string;
  readonly caCertificate: string;
  readonly #key: string;
  readonly #redirectUri: string;
  #server: Server | undefined;

  constructor(address: string, port: number, keystoneUrl: string) {
    const directory = createCertificateDirectory('oidc', address);
    this.caCertificate = readFileSync(join(directory, 'tls.crt'), 'utf8');
    this.#key = readFileSync(join(directory, 'tls.key'), 'utf8');
    rmSync(directory, { recursive: true });
    this.issuer = `https://${address}:${port}`;
    this.#redirectUri = `${keystoneUrl}/v3/auth/OS-FEDERATION/callback`;
  }

  /** Starts the server unless it is running. */
  async start(): Promise<void> {
    this.#server ??= await this.#createServer();
    if (this.#server.listening) return;
    const { hostname, port } = new URL(this.issuer);
    await once(this.#server.listen(Number(port), hostname), 'listening');
  }

  async #createServer(): Promise<Server> {
    const { Provider } = await import('oidc-provider');
    const claimsOf = (user: string) => ({
      preferred_username: user,
      groups: [...unmappedGroups, ...(groupsByUser[user] ?? [])],
    });
    const provider = new Provider(this.issuer, {
      clients: ['keystone', 'other'].map((id) => ({
        client_id: id,
        client_secret: this.clientSecret,
        redirect_uris: [this.#redirectUri, `${this.issuer}/done`],
      })),
      claims: { profile: ['preferred_username', 'groups'], email: ['email'] },
      cookies: { keys: [randomUUID()] },
      jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
      features: { introspection: { enabled: true, allowedPolicy: () => true } },
      findAccount: (_: unknown, sub: string) => ({ accountId: sub, claims: () => ({ sub, ...claimsOf(sub) }) }),
      extraTokenClaims: (_: unknown, { accountId }: { accountId: string }) => claimsOf(accountId),
    });
    return createServer({ key: this.#key, cert: this.caCertificate }, provider.callback());
  }

  stop(): void {
    this.#server?.close().closeAllConnections();
  }

  /** Signs in with the authorization code flow, and returns the access token. */
  async issueAccessToken(user: string, client = 'keystone'): Promise<string> {
    const http = await request.newContext({ baseURL: this.issuer, ignoreHTTPSErrors: true });
    const redirect = { redirect_uri: `${this.issuer}/done` };
    const params = { ...redirect, client_id: client, response_type: 'code', scope: 'openid profile' };
    const loginPage = await http.get('/auth', { params });
    const consentPage = await http.post(loginPage.url(), { form: { prompt: 'login', login: user } });
    const done = await http.post(consentPage.url(), { form: { prompt: 'consent' } });
    const code = new URL(done.url()).searchParams.get('code') ?? '';
    const reply = await http.post('/token', {
      headers: { Authorization: `Basic ${btoa(`${client}:${encodeURIComponent(this.clientSecret)}`)}` },
      form: { ...redirect, grant_type: 'authorization_code', code },
    });
    const text = await reply.text();
    await http.dispose();
    if (!reply.ok()) throw new Error(`the provider issued no token: ${text}`);
    return (JSON.parse(text) as { access_token: string }).access_token;
  }
}
