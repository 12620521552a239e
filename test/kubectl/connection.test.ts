// @module-tag gate
/** Compares how kubectl and the API client connect with the same files and variables. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { inspect, promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { stringify } from 'yaml';
import { Builtin } from '../../src/kube/object.ts';
import { VirtualClock } from '../../src/kube/virtual-clock.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { createLogReader } from '../../src/runtime/client/pod-log.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import { connectToPod } from '../../src/tools/cli/pod-streams.ts';
import { startConnectionServers, type ConnectionServers } from './connection-servers.ts';
import { kubectlPath } from './sandbox.ts';

/** Only the proxies of the test know this name. */
const hiddenServer = 'https://api.invalid:6443';
const apiVersion = 'client.authentication.k8s.io/v1';
let home: string;
let servers: ConnectionServers;

const path = (name: string): string => join(home, name);
const base64 = (name: string): string => readFileSync(path(name), 'base64');

beforeEach(async () => {
  home = mkdtempSync(join(tmpdir(), 'connection-'));
  mkdirSync(path('.kube'));
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=me -keyout key -out cert';
  const names = 'subjectAltName=DNS:api.invalid,DNS:alias.invalid,IP:127.0.0.1';
  execFileSync('openssl', [...request.split(' '), '-addext', names], { cwd: home, stdio: 'ignore' });
  servers = await startConnectionServers({ cert: readFileSync(path('cert')), key: readFileSync(path('key')) });
  for (const name of Object.keys(process.env)) if (/^KUBE|_proxy$/i.test(name)) vi.stubEnv(name, undefined);
  vi.stubEnv('HOME', home);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(home, { recursive: true });
});

function write(name: string, content: string): string {
  mkdirSync(dirname(path(name)), { recursive: true });
  writeFileSync(path(name), content, { mode: 0o700 });
  return path(name);
}

/** Writes a kubeconfig in which the context, the cluster and the user have the name `a`. */
function writeConfig(user: object, cluster: object = {}, file = '.kube/config', overrides: object = {}): string {
  const defaults = { server: `https://127.0.0.1:${servers.port}`, 'certificate-authority': path('cert') };
  const config = {
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { ...defaults, ...cluster } }],
    users: [{ name: 'a', user }],
  };
  return write(file, stringify({ ...config, ...overrides }));
}

/** Writes a plugin that saves its request in the file `info`, and returns its entry for ~/.kube/config. */
function writePlugin(status: object, script = '', exec: object = {}): { exec: object } {
  const response = JSON.stringify({ apiVersion, kind: 'ExecCredential', status });
  write(
    'bin/login',
    `#!/bin/sh\ncd\nprintf %s "$KUBERNETES_EXEC_INFO" >info\n${script}\ncat <<END\n${response}\nEND\n`,
  );
  return { exec: { apiVersion, command: '../bin/login', interactiveMode: 'Never', ...exec } };
}

type Flags = { kubeconfig?: string; context?: string };

async function createClient(flags: Flags = {}, timers = clock): Promise<HttpKubeClient> {
  const client = new HttpKubeClient(await loadKubeConfig({ clock, ...flags }), { clock: timers, fieldManager: 'test' });
  onTestFinished(() => client.close());
  return client;
}

/** Returns what the servers and the credential plugin received during `run`. */
async function observe(run: () => Promise<unknown>) {
  const isConnected = await run().then(
    () => true,
    () => false,
  );
  const info: unknown = existsSync(path('info')) ? JSON.parse(readFileSync(path('info'), 'utf8')) : undefined;
  rmSync(path('info'), { force: true });
  return { isConnected, requests: servers.requests.splice(0), tunnels: servers.tunnels.splice(0), info };
}

/** Sends one request with each client, expects the same observations, and returns them. */
async function compare(flags: Flags = {}) {
  const args = ['get', '--raw=/api', ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
  const expected = await observe(() => promisify(execFile)(kubectlPath, args));
  expect(await observe(async () => (await createClient(flags)).list(Builtin.Pod))).toEqual(expected);
  return expected;
}

const withToken = (token: string) => ({ isConnected: true, requests: [{ authorization: [`Bearer ${token}`] }] });
const refused = { isConnected: false, requests: [] };

describe('kubeconfig files', () => {
  it('prefers --kubeconfig to KUBECONFIG, and KUBECONFIG to the home directory', async () => {
    writeConfig({ token: 'home' });
    expect(await compare()).toMatchObject(withToken('home'));
    vi.stubEnv('KUBECONFIG', writeConfig({ token: 'variable' }, {}, 'variable'));
    expect(await compare()).toMatchObject(withToken('variable'));
    const kubeconfig = writeConfig({ token: 'flag' }, {}, `not${delimiter}a list`);
    expect(await compare({ kubeconfig })).toMatchObject(withToken('flag'));
    expect(await compare({ kubeconfig: path('missing') })).toMatchObject(refused);
    expect(await compare({ context: 'missing' })).toMatchObject(refused);
  });

  it('takes each entry from the first file that defines it, with paths relative to that file', async () => {
    write('one/token', 'first\n');
    const files = [
      path('missing'),
      '',
      write('empty', ''),
      writeConfig({ tokenFile: 'token' }, {}, 'one/config', { clusters: null, 'current-context': '' }),
      writeConfig({ token: 'second', as: 'other' }, { 'certificate-authority': 'cert' }, 'two'),
    ];
    vi.stubEnv('KUBECONFIG', [...files, files[3]].join(delimiter));
    expect(await compare()).toMatchObject(withToken('first'));
  });

  it.each([
    { form: 'UTF-16', encode: (text: string) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le') },
    { form: 'CR line ends', encode: (text: string) => text.replaceAll('\n', '\r') },
  ])('reads a file with $form', async ({ encode }) => {
    const file = writeConfig({ token: 't' });
    writeFileSync(file, encode(readFileSync(file, 'utf8')));
    expect(await compare()).toMatchObject(withToken('t'));
  });

  it('rejects a name that one file defines twice', async () => {
    writeConfig({}, {}, '.kube/config', { users: ['one', 'two'].map((token) => ({ name: 'a', user: { token } })) });
    expect(await compare()).toMatchObject(refused);
  });

  it('sends the client certificate, the server name and the impersonated identity', async () => {
    const identity = { as: 'Zoë', 'as-uid': '1', 'as-groups': ['dev', 'ops'], 'as-user-extra': { 'a/b': ['c'] } };
    const user = { 'client-certificate': '../cert', 'client-key-data': base64('key'), ...identity };
    writeConfig(user, { 'tls-server-name': 'alias.invalid' });
    const request = { certificate: 'CN=me', serverName: 'alias.invalid', 'impersonate-group': ['dev', 'ops'] };
    expect(await compare()).toMatchObject({ isConnected: true, requests: [request] });
  });
});

describe('proxies', () => {
  const proxied = { ...withToken('t'), tunnels: ['api.invalid:6443'] };

  it.each(['httpProxy', 'socksProxy'] as const)('uses an %s from the variables or from proxy-url', async (type) => {
    writeConfig({ token: 't' }, { server: hiddenServer });
    vi.stubEnv('https_proxy', servers[type]);
    expect(await compare()).toMatchObject(proxied);
    vi.stubEnv('https_proxy', servers.httpProxy.replace('me:', 'unknown:'));
    vi.stubEnv('NO_PROXY', '*');
    writeConfig(
      { token: 't' },
      { server: hiddenServer, 'proxy-url': servers[type], 'tls-server-name': 'alias.invalid' },
    );
    expect(await compare()).toMatchObject(proxied);
    writeConfig(
      { token: 't' },
      { server: hiddenServer, 'proxy-url': servers[type], 'tls-server-name': 'wrong.invalid' },
    );
    expect(await compare()).toMatchObject(refused);
  });

  it('connects directly to a loopback address, and to an address in NO_PROXY', async () => {
    vi.stubEnv('HTTPS_PROXY', servers.httpProxy);
    writeConfig({ token: 't' });
    expect(await compare()).toMatchObject({ ...withToken('t'), tunnels: [] });
    // 0.0.0.0 is not a loopback address, but Linux connects it to 127.0.0.1.
    writeConfig({ token: 't' }, { server: `https://0.0.0.0:${servers.port}`, 'tls-server-name': 'api.invalid' });
    expect(await compare()).toMatchObject({ ...withToken('t'), tunnels: [`0.0.0.0:${servers.port}`] });
    vi.stubEnv('no_proxy', 'other.invalid, 0.0.0.0/8');
    expect(await compare()).toMatchObject({ ...withToken('t'), tunnels: [] });
  });

  it('reports a rejected proxy password without quoting it, and closes the connection', async () => {
    writeConfig({ token: 't' }, { server: hiddenServer, 'proxy-url': servers.httpProxy.replace('p%40ss', 's3cret') });
    const error = await (await createClient()).list(Builtin.Pod).catch(inspect);
    expect(error).toContain('407');
    expect(error).not.toContain('s3cret');
    expect(await Promise.all(servers.refusals)).toHaveLength(1);
  });

  it('limits the number of tunnels, and cancels a request that waits for one', async () => {
    writeConfig({ token: 't' }, { server: hiddenServer, 'proxy-url': servers.httpProxy });
    const client = new HttpKubeClient(await loadKubeConfig({ clock }), { clock, fieldManager: 'test', connections: 2 });
    await client.access.credentials.get();
    const cancellation = new AbortController();
    const lists = Array.from({ length: 10 }, () => client.list(Builtin.Pod));
    const canceled = client.list(Builtin.Pod, { signal: cancellation.signal });
    await setImmediate();
    cancellation.abort();
    await expect(canceled).rejects.toMatchObject({ reason: 'Network' });
    await Promise.all([...lists, client.close()]);
    expect([servers.tunnels.length, servers.requests.length]).toEqual([2, 10]);
  });

  const pod = { namespace: 'n', pod: 'p', container: 'c' };
  const operations: Record<string, (client: HttpKubeClient) => Promise<unknown>> = {
    request: (client) => client.list(Builtin.Pod),
    watch: (client) => Array.fromAsync(client.watch(Builtin.Pod, { resourceVersion: '1', timeoutSeconds: 60 })),
    log: ({ access }) => Array.fromAsync(createLogReader(access)(pod, {})),
    WebSocket: async ({ access }) => (await connectToPod(access, pod, 80)).destroy(),
  };
  describe.each(['httpProxy', 'socksProxy'] as const)('through an %s', (type) => {
    it.each(Object.entries(operations))('repeats a rejected %s with a new token', async (_, run) => {
      const plugin = writePlugin({ token: '$token' }, '[ -f ran ] && token=new || token=stale; touch ran');
      writeConfig(plugin, { server: `${hiddenServer}/prefix/`, 'tls-server-name': 'alias.invalid' });
      vi.stubEnv('HTTPS_PROXY', servers[type]);
      await run(await createClient());
      const request = { prefix: '/prefix', serverName: 'alias.invalid' };
      expect(servers.requests).toEqual(['stale', 'new'].map((t) => ({ ...request, authorization: [`Bearer ${t}`] })));
      expect(new Set(servers.tunnels)).toEqual(new Set(['api.invalid:6443']));
    });
  });
});

describe('credential plugins', () => {
  it('passes the arguments, the variables and the cluster', async () => {
    const exec = { args: ['a b'], env: [{ name: 'V', value: 'v' }], provideClusterInfo: true };
    const extensions = [{ name: 'client.authentication.k8s.io/exec', extension: { audience: 'x', version: 1 } }];
    const cluster = { extensions, 'tls-server-name': 'alias.invalid', 'proxy-url': servers.httpProxy };
    writeConfig(writePlugin({ token: '$1-$V' }, '', exec), cluster);
    const info = { spec: { cluster: { 'certificate-authority-data': base64('cert'), config: { version: 1 } } } };
    expect(await compare()).toMatchObject({ ...withToken('a b-v'), info });
  });

  it('uses the client certificate of a plugin', async () => {
    const [clientCertificateData, clientKeyData] = ['cert', 'key'].map((name) => readFileSync(path(name), 'utf8'));
    writeConfig(writePlugin({ clientCertificateData, clientKeyData }));
    expect(await compare()).toMatchObject({ isConnected: true, requests: [{ certificate: 'CN=me' }] });
  });

  it('does not run a plugin if the user has a token, or if the plugin needs a missing terminal', async () => {
    writeConfig({ ...writePlugin({ token: 'plugin' }), token: 'static' });
    expect(await compare()).toMatchObject({ ...withToken('static'), info: undefined });
    writeConfig(writePlugin({ token: 'plugin' }, '', { interactiveMode: 'Always' }));
    expect(await compare()).toMatchObject({ ...refused, info: undefined });
  });

  it('does not count the time at a prompt toward the timeout of a request', async () => {
    execFileSync('mkfifo', [path('answer')]);
    writeConfig(writePlugin({ token: 't' }, 'read line <answer'));
    const timers = new VirtualClock();
    const list = (await createClient({}, timers)).list(Builtin.Pod);
    await timers.advance(600_000);
    await promisify(execFile)('sh', ['-c', 'echo >answer'], { cwd: home });
    expect(await list).toMatchObject({ items: [] });
  });

  it.each([
    { name: 'kubectl', command: `'${kubectlPath}' get --raw=/api` },
    { name: 'the kubectl plugin', command: `'${process.execPath}' src/entry/plugin-status.ts status` },
  ])('shows one prompt in the terminal of $name', async ({ command }) => {
    const script = 'printf "Code: " >&2; read code';
    writeConfig(writePlugin({ token: '$code' }, script, { interactiveMode: 'IfAvailable' }));
    // `script` provides a pseudo-terminal.
    const terminal = spawn('script', ['-qec', command, '/dev/null']);
    let output = '';
    terminal.stdout.on('data', (chunk) => (output += String(chunk)).endsWith('Code: ') && terminal.stdin.write('42\n'));
    const { requests, info } = await observe(() => once(terminal, 'close'));
    expect(output.match(/Code: /g)).toHaveLength(1);
    expect(info).toEqual({ apiVersion, kind: 'ExecCredential', spec: { interactive: true } });
    expect(new Set(requests.flatMap(({ authorization }) => authorization))).toEqual(new Set(['Bearer 42']));
  });
});
