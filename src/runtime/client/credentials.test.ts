import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { stubServiceAccount } from '../../../test/support/service-account.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import type { KubeCredentials } from './credentials.ts';
import { loadKubeConfig } from './kubeconfig.ts';

let dir: string;
let clock: VirtualClock;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'credentials-'));
  clock = new VirtualClock();
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(dir, { recursive: true });
});

const server = 'https://server';
const file = (name: string) => join(dir, name);
const authorization = async (credentials: KubeCredentials) => (await credentials.get()).headers['Authorization'];
const base64 = (text: string) => Buffer.from(text).toString('base64');

/**
 * Loads the credentials from a kubeconfig with the given cluster and user entries. If `user` is omitted, the
 * kubeconfig's context has no user.
 */
async function fromKubeconfig(cluster: object, user?: object): Promise<KubeCredentials> {
  const config = {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: user && 'test' } }],
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user }],
  };
  await writeFile(file('config'), JSON.stringify(config));
  return (await loadKubeConfig({ clock, kubeconfig: file('config') })).credentials;
}

/** Returns the credentials of a Pod, and the path of its token file. The token is `one`. */
async function fromServiceAccount(): Promise<{ credentials: KubeCredentials; tokenFile: string }> {
  const tokenFile = join(await stubServiceAccount(dir), 'token');
  return { credentials: (await loadKubeConfig({ clock, podRootDir: dir })).credentials, tokenFile };
}

describe('KubeCredentials', () => {
  it.each<{ description: string; user: object; headers: Record<string, string> }>([
    { description: 'a token', user: { token: 't' }, headers: { Authorization: 'Bearer t' } },
    { description: 'a password', user: { username: 'a', password: 'b' }, headers: { Authorization: 'Basic YTpi' } },
    { description: 'a username without a password', user: { username: 'a' }, headers: { Authorization: 'Basic YTo=' } },
    {
      description: 'impersonation',
      user: { token: 't', as: 'x' },
      headers: { Authorization: 'Bearer t', 'Impersonate-User': 'x' },
    },
    { description: 'an anonymous user', user: {}, headers: {} },
  ])('returns the headers for $description', async ({ user, headers }) => {
    expect(await (await fromKubeconfig({ server }, user)).get()).toEqual({ headers, tls: {} });
  });

  it('reads certificates from data and from files', async () => {
    await writeFile(file('key.pem'), 'KEY');
    const cluster = {
      server,
      'certificate-authority-data': base64('CA'),
      'tls-server-name': 'kubernetes',
      'insecure-skip-tls-verify': true,
    };
    const user = { 'client-certificate-data': base64('CERT'), 'client-key': file('key.pem') };
    const credentials = await fromKubeconfig(cluster, user);
    const serverTls = { ca: Buffer.from('CA'), servername: 'kubernetes', rejectUnauthorized: false };
    expect((await credentials.get()).tls).toEqual({ ...serverTls, cert: Buffer.from('CERT'), key: Buffer.from('KEY') });
    expect((await credentials.withToken('other').get()).tls).toEqual(serverTls);
  });

  it('reads the tokenFile of a kubeconfig user, relative to the kubeconfig', async () => {
    await writeFile(file('token'), 'one\n');
    expect(await authorization(await fromKubeconfig({ server }, { tokenFile: 'token' }))).toBe('Bearer one');
  });

  it('prefers the tokenFile of a kubeconfig user to a static token, and rereads the file after a rejection', async () => {
    await writeFile(file('token'), 'one');
    const credentials = await fromKubeconfig({ server }, { token: 'static', tokenFile: 'token' });
    expect(await authorization(credentials)).toBe('Bearer one');
    await writeFile(file('token'), 'two');
    credentials.expire();
    expect(await authorization(credentials)).toBe('Bearer two');
  });

  it('reads a token file again after a minute', async () => {
    const { credentials, tokenFile } = await fromServiceAccount();
    expect(await authorization(credentials)).toBe('Bearer one');
    await writeFile(tokenFile, 'two');
    await clock.advance(59_999);
    expect(await authorization(credentials)).toBe('Bearer one');
    await clock.advance(1);
    expect(await authorization(credentials)).toBe('Bearer two');
  });

  it('rereads the token immediately after it is expired', async () => {
    const { credentials, tokenFile } = await fromServiceAccount();
    await credentials.get();
    await writeFile(tokenFile, 'two');
    credentials.expire();
    expect(await authorization(credentials)).toBe('Bearer two');
  });

  it('keeps the last token while the file is unreadable, but fails if it never read one', async () => {
    const { credentials, tokenFile } = await fromServiceAccount();
    await credentials.get();
    await rm(tokenFile);
    await clock.advance(60_000);
    expect(await authorization(credentials)).toBe('Bearer one');
    await writeFile(tokenFile, 'two');
    expect(await authorization(credentials)).toBe('Bearer two');
    const unread = await fromServiceAccount();
    await rm(tokenFile);
    await expect(unread.credentials.get()).rejects.toThrow('ENOENT');
  });

  it('returns the same tls object until a certificate changes', async () => {
    await writeFile(file('ca'), 'one');
    const credentials = await fromKubeconfig({ server, 'certificate-authority': file('ca') });
    const { tls } = await credentials.get();
    credentials.expire();
    expect((await credentials.get()).tls).toBe(tls);
    await writeFile(file('ca'), 'two');
    credentials.expire();
    expect((await credentials.get()).tls).toEqual({ ca: Buffer.from('two') });
  });

  it('delegates the oidc auth provider to client-node', async () => {
    const token = [{ alg: 'RS256' }, { exp: 2 ** 32 }, 'signature']
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    const user = { 'auth-provider': { name: 'oidc', config: { 'id-token': token } } };
    expect(await authorization(await fromKubeconfig({ server }, user))).toBe(`Bearer ${token}`);
  });

  it.each(['gcp', 'azure'])('rejects the removed auth provider %s instead of connecting anonymously', async (name) => {
    const user = { 'auth-provider': { name, config: { 'access-token': 'from-provider' } } };
    await expect(fromKubeconfig({ server }, user)).rejects.toThrow(
      `the auth provider ${name} is not supported. Use an exec credential plugin`,
    );
  });
});
