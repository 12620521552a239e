import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { mentions } from '../../../test/support/messages.ts';
import { stubServiceAccount } from '../../../test/support/service-account.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { detectIPFamily, loadKubeConfig } from './kubeconfig.ts';

let dir: string;
const clock = new VirtualClock();

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'kubeconfig-'));
  for (const name of ['HTTPS_PROXY', 'https_proxy', 'NO_PROXY', 'no_proxy', 'POD_NAMESPACE'])
    vi.stubEnv(name, undefined);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await rm(dir, { recursive: true });
});

async function write(name: string, content: string): Promise<string> {
  await mkdir(dirname(join(dir, name)), { recursive: true });
  await writeFile(join(dir, name), content);
  return join(dir, name);
}

const kubeconfig = `
current-context: one
contexts:
- {name: one, context: {cluster: c, user: u, namespace: openstack}}
- {name: other, context: {cluster: other, user: u}}
clusters:
- {name: c, cluster: {server: 'https://one:6443/', certificate-authority: ca.pem, proxy-url: 'http://proxy:3128'}}
- {name: other, cluster: {server: 'https://other'}}
users:
- {name: u, user: {token: t1}}
`;

describe('loadKubeConfig', () => {
  it('reads the current context, with paths relative to the file', async () => {
    await write('ca.pem', 'CA');
    const access = await loadKubeConfig({ clock, kubeconfig: await write('config', kubeconfig) });
    expect(access).toMatchObject({ server: 'https://one:6443', namespace: 'openstack', proxy: 'http://proxy:3128/' });
    expect(await access.credentials.get()).toEqual({
      headers: { Authorization: 'Bearer t1' },
      tls: { ca: Buffer.from('CA') },
    });
  });

  it('uses the context from the options', async () => {
    const access = await loadKubeConfig({
      clock,
      kubeconfig: await write('config', kubeconfig),
      context: 'other',
    });
    expect([access.server, access.namespace, access.proxy]).toEqual(['https://other', undefined, undefined]);
  });

  it('merges the files of KUBECONFIG, with precedence for the first definition of a name', async () => {
    const first = await write('first', `current-context: other\nusers: [{name: u, user: {token: mine}}]`);
    const files = [first, await write('second', kubeconfig)].join(delimiter);
    vi.stubEnv('KUBECONFIG', files);
    const access = await loadKubeConfig({ clock });
    expect(access.server).toBe('https://other');
    expect((await access.credentials.get()).headers).toEqual({ Authorization: 'Bearer mine' });
  });

  it('prefers the kubeconfig option, then KUBECONFIG, then the home directory, then the ServiceAccount', async () => {
    await write('config', kubeconfig.replaceAll('https://one:6443/', 'http://given'));
    await write('env', kubeconfig.replaceAll('https://one:6443/', 'http://env'));
    const home = await write('.kube/config', kubeconfig.replaceAll('https://one:6443/', 'http://home'));
    await stubServiceAccount(dir);
    vi.stubEnv('KUBECONFIG', join(dir, 'env'));
    const options = { clock, podRootDir: dir };

    expect((await loadKubeConfig({ ...options, kubeconfig: join(dir, 'config') })).server).toBe('http://given');
    expect((await loadKubeConfig(options)).server).toBe('http://env');
    vi.stubEnv('KUBECONFIG', undefined);
    expect((await loadKubeConfig(options)).server).toBe('http://home');
    await rm(home);
    expect((await loadKubeConfig(options)).server).toBe('https://10.0.0.1:443');
    vi.stubEnv('KUBERNETES_SERVICE_HOST', undefined);
    await expect(loadKubeConfig(options)).rejects.toThrow(home);
  });

  it('uses the requested context of the home directory in a Pod', async () => {
    await write('.kube/config', kubeconfig.replace('current-context: one', ''));
    await stubServiceAccount(dir);
    expect(await loadKubeConfig({ clock, podRootDir: dir, context: 'other' })).toMatchObject({
      server: 'https://other',
    });
  });

  it.each([
    { name: 'a context without a kubeconfig', content: undefined, context: 'staging', problem: /staging.*KUBECONFIG/ },
    { name: 'an unknown context', content: kubeconfig, context: 'staging', problem: /staging/ },
    { name: 'an invalid kubeconfig', content: 'users: [', context: undefined, problem: /config:1: invalid YAML/ },
  ])('does not use the ServiceAccount instead of $name', async ({ content, context, problem }) => {
    if (content !== undefined) await write('.kube/config', content);
    await stubServiceAccount(dir);
    await expect(loadKubeConfig({ clock, podRootDir: dir, context })).rejects.toThrow(problem);
  });

  it.each([
    { name: 'does not exist', home: 'missing' },
    { name: 'cannot be entered', home: '.kube/config' },
    { name: 'has a kubeconfig without a current context', home: '.' },
  ])('uses the ServiceAccount if the home directory $name', async ({ home }) => {
    await write('.kube/config', kubeconfig.replace('current-context: one', ''));
    await stubServiceAccount(dir);
    vi.stubEnv('HOME', join(dir, home));
    expect((await loadKubeConfig({ clock, podRootDir: dir })).server).toBe('https://10.0.0.1:443');
  });

  it.each([
    { host: 'fd00::1', port: '6443', server: 'https://[fd00::1]:6443', family: 'IPv6' },
    { host: '10.0.0.1', port: '8080', server: 'https://10.0.0.1:8080', family: 'IPv4' },
  ])('uses the ServiceAccount of the Pod to connect to $server', async ({ host, port, server, family }) => {
    await stubServiceAccount(dir, host, port);
    const access = await loadKubeConfig({ clock, podRootDir: dir });
    expect(access).toMatchObject({ server, namespace: 'ns' });
    expect(detectIPFamily(access)).toBe(family);
    expect(await access.credentials.get()).toEqual({
      headers: { Authorization: 'Bearer one' },
      tls: { ca: Buffer.from('CA') },
    });
  });

  it('applies the proxy variables and POD_NAMESPACE to the ServiceAccount, except in the operator', async () => {
    await stubServiceAccount(dir);
    vi.stubEnv('HTTPS_PROXY', 'proxy:3128');
    vi.stubEnv('POD_NAMESPACE', 'other');
    const options = { clock, podRootDir: dir };
    expect(await loadKubeConfig(options)).toMatchObject({ proxy: 'http://proxy:3128/', namespace: 'other' });
    expect(await loadKubeConfig({ ...options, isOperator: true })).toMatchObject({ proxy: undefined, namespace: 'ns' });
  });

  it('replaces a missing file in KUBECONFIG with the ServiceAccount, except in the operator', async () => {
    await stubServiceAccount(dir);
    const [options, missing] = [{ clock, podRootDir: dir }, join(dir, 'missing')];
    await expect(loadKubeConfig({ ...options, kubeconfig: missing })).rejects.toThrow(missing);
    vi.stubEnv('KUBECONFIG', missing);
    expect((await loadKubeConfig(options)).server).toBe('https://10.0.0.1:443');
    await expect(loadKubeConfig({ ...options, context: 'staging' })).rejects.toThrow('staging');
    await expect(loadKubeConfig({ ...options, isOperator: true })).rejects.toThrow(missing);
  });

  it('uses the namespace of the Pod for a context without a namespace', async () => {
    await write('.kube/config', kubeconfig);
    await stubServiceAccount(dir);
    expect((await loadKubeConfig({ clock, podRootDir: dir })).namespace).toBe('openstack');
    expect((await loadKubeConfig({ clock, podRootDir: dir, context: 'other' })).namespace).toBe('ns');
  });

  it.each([
    { from: '{token: t1}', to: '{token: [s3cret]}', fact: 'user u: token' },
    { from: '{token: t1}', to: '{token: *s3cret}', fact: 'config:10' },
    { from: '{token: t1}', to: '{token: "s3cret}', fact: 'config:10' },
    { from: 'http://proxy:3128', to: 'http://user:s3cret/@proxy', fact: 'proxy-url' },
    { from: 'https://one:6443/', to: 'https://user:s3cret@', fact: 'server' },
  ])('names the cause, but not the value, of $to', async ({ from, to, fact }) => {
    const file = await write('config', kubeconfig.replace(from, to));
    const error = inspect(await loadKubeConfig({ clock, kubeconfig: file }).catch((thrown: unknown) => thrown));
    expect(error).toContain(fact);
    expect(error).not.toContain('s3cret');
  });

  it('names the missing file if the ServiceAccount is not mounted', async () => {
    const serviceAccountDir = await stubServiceAccount(dir);
    await rm(serviceAccountDir, { recursive: true });
    await expect(loadKubeConfig({ clock, podRootDir: dir })).rejects.toThrow(join(serviceAccountDir, 'namespace'));
  });

  it('ignores a missing file if KUBECONFIG names another one', async () => {
    vi.stubEnv('KUBECONFIG', [join(dir, 'missing'), await write('config', kubeconfig)].join(delimiter));
    expect(await loadKubeConfig({ clock })).toMatchObject({ context: 'one' });
  });

  it('does not fall back to another cluster if a file in KUBECONFIG is inaccessible', async () => {
    const file = await write('config', kubeconfig);
    vi.stubEnv('KUBECONFIG', [join(file, 'config'), file].join(delimiter));
    await expect(loadKubeConfig({ clock })).rejects.toThrow('ENOTDIR');
  });

  it.each([
    { name: 'a missing file', content: undefined, problem: 'Set KUBECONFIG' },
    { name: 'invalid YAML', content: 'users: [{token: s3cret', problem: /^(?!.*s3cret).*invalid YAML/s },
    { name: 'an empty file', content: '', problem: 'current-context' },
  ])('reports $name without quoting the content', async ({ content, problem }) => {
    if (content !== undefined) await write('config', content);
    const loading = loadKubeConfig({ clock, kubeconfig: join(dir, 'config') });
    await expect(loading).rejects.toThrow(join(dir, 'config'));
    await expect(loading).rejects.toThrow(problem);
  });

  it.each([
    {
      description: 'the context',
      from: 'current-context: one',
      to: 'current-context: absent',
      facts: ['context', 'absent'],
    },
    { description: 'the cluster', from: 'cluster: c,', to: 'cluster: gone,', facts: ['cluster', 'gone'] },
    { description: 'the user', from: 'user: u', to: 'user: unlisted', facts: ['user', 'unlisted'] },
    { description: 'any context', from: 'current-context: one', to: '', facts: ['current-context'] },
  ])('names the file and the missing entry: $description', async ({ from, to, facts }) => {
    const file = await write('config', kubeconfig.replace(from, to));
    await expect(loadKubeConfig({ clock, kubeconfig: file })).rejects.toThrow(mentions(file, ...facts));
  });
});
