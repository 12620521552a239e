import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Secured } from '../../../src/machines/parts/spec.ts';
import { dump } from '../support/dump.ts';
import { apply, get, kubectl, list, until } from '../support/kubectl.ts';
import { disturb, readyAgain, table, type Disturbance } from '../support/life.ts';
import { cloud, name, verified, verify } from '../support/whole-cloud.ts';
import { captured } from './capture.ts';
import { patch } from '../support/control-plane.ts';
import { bringUp } from './cloud.ts';
import { expected, tried } from './ports.ts';

const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
/** Glance has one volume, and so one Pod, which is replaced. */
const doubled = apis.filter((api) => api !== 'glance');
const authorities = { first: authority('first'), second: authority('second') };
const domain = 'tls.example.org';
let gatewayAuthority: string;

/** One cloud with two Pods of each API, under requests that go on: inside, and through a gateway. */
describe('TLS of the APIs', () => {
  beforeAll(async () => {
    gatewayAuthority = execFileSync('bash', ['cluster/gateway.sh', domain], { encoding: 'utf8' }).trim();
    execFileSync('bash', ['cluster/cert-manager.sh']);
    const two = Object.fromEntries(doubled.map((api) => [api, { replicas: 2 }]));
    const endpoints = { public: { domains: [domain], gateway: { name: 'public', namespace: 'gateways' } } };
    const spec = { ovnNetwork: {}, ...two, nova: { replicas: 2, virtType: 'fake' }, endpoints };
    await bringUp(spec, { authority: authorities.first.crt + authorities.second.crt });
    for (const [called, { crt, key }] of Object.entries(authorities)) {
      const metadata = { name: called, namespace: cloud };
      await apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { 'tls.crt': crt, 'tls.key': key } });
      await apply({ apiVersion: 'cert-manager.io/v1', kind: 'Issuer', metadata, spec: { ca: { secretName: called } } });
    }
  });
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dump([cloud])), 120_000);
  });
  afterAll(() => console.log(table()));

  it('turns nobody away while the APIs go over to it', () =>
    turn({ enabled: true, caSecretName: 'first' }, 'Required'));

  it('has clients that take no wrong certificate, as far as their libraries look', async () => {
    expect(await tried('first')).toEqual(expected);
  });

  it('has no password on the network of Pods, and no token but on the way to Memcached, while the cloud is used', async () => {
    const planted = `gAAAAA${'planted'.repeat(20)}`;
    const read = await captured(async () => {
      const ask = `exec 3<>/dev/tcp/${name}-nova-novncproxy/6080; printf 'GET / HTTP/1.0\\r\\nX-Auth-Token: ${planted}\\r\\n\\r\\n' >&3; read -r <&3 || true`;
      await kubectl(['exec', '-n', cloud, `deployment/${name}-placement-api`, '--', 'bash', '-c', ask]);
      expect(await verify()).toEqual(verified);
    }, ['not port 11211', 'port 11211']);
    const [rest = [], cache = []] = read.map((packets) => [...new Set(packets.match(/gAAAAA[-\w]{100,}/g))]);
    const passwords = (await list(cloud, 'secrets')).flatMap(({ metadata, data }) => {
      const password = (data as { password?: string } | undefined)?.password;
      return password === undefined ? [] : [[metadata.name, atob(password)] as const];
    });
    console.log(
      `${read.map(({ length }) => length).join(' and ')} bytes; ${passwords.length} passwords; tokens to Memcached: ${cache.length}`,
    );
    expect(rest.map((token) => token === planted)).toEqual([true]);
    expect(passwords.filter(([, value]) => read.some((packets) => packets.includes(value))).map(([of]) => of)).toEqual(
      [],
    );
  });

  it('turns nobody away while they go over to an issuer of cert-manager, with another authority', () =>
    underRequests({
      what: 'another authority',
      change: async () => {
        await patch({ tls: { caSecretName: null, issuerRef: { name: 'second' } } });
        await untilAll('to trust the new authority alone', (tls) => tls?.caBundle === authorities.second.crt);
      },
    }));

  it('turns nobody away while every certificate is renewed', () =>
    underRequests({
      what: 'every certificate renewed',
      change: () => Promise.all(apis.map(renew)),
    }));

  it('goes back with one Pod of each API, beside which the next is started', async () => {
    await patch(Object.fromEntries(doubled.map((api) => [api, { replicas: 1 }])));
    await readyAgain(180);
    await turn(null, undefined);
  });

  it('goes over once more, with the certificates of before still there', () =>
    turn({ enabled: true, caSecretName: 'first' }, 'Required'));
});

/** Switches it on or off, until the last API is there. */
function turn(tls: object | null, last: string | undefined): Promise<void> {
  return underRequests({
    what: `TLS of the APIs: ${last ?? 'none'}`,
    change: async () => {
      await patch({ tls });
      await untilAll(`to be at ${last}`, (now) => now?.mode === last);
    },
    reruns: ['keystone-bootstrap', ...apis.slice(1).map((api) => `${api}-endpoint-create`)],
    // The same entries, by other URLs.
    ignores: /https?:\/\/\S+\.svc:\d+/g,
  });
}

/** As `cmctl renew` asks for it; until the API is given the new one. */
async function renew(api: string): Promise<void> {
  const served = async () => JSON.stringify((await get(cloud, 'secret', `${name}-${api}-internal-tls`))?.['data']);
  const before = await served();
  const value = { type: 'Issuing', status: 'True', reason: 'ManuallyTriggered', lastTransitionTime: new Date() };
  const added = JSON.stringify([{ op: 'add', path: '/status/conditions/-', value }]);
  await kubectl([
    'patch',
    '-n',
    cloud,
    `certificate/${name}-${api}-issued-tls`,
    '--subresource=status',
    '--type=json',
    '-p',
    added,
  ]);
  await until(`another certificate of ${api}`, 60, async () => (await served()) !== before);
}

async function underRequests(disturbance: Disturbance): Promise<void> {
  const over = new AbortController();
  const failed: string[] = [];
  let count = 0;
  const curl = ['netns', 'exec', 'oso-outside', 'curl', '-sSf', '-m', '60', '--cacert', gatewayAuthority];
  const asking = doubled.map(async (api) => {
    for (; !over.signal.aborted; count++) {
      await promisify(execFile)('ip', [...curl, `https://${api}.${domain}/`]).catch(({ stderr }: { stderr: string }) =>
        failed.push(`${new Date().toISOString()} ${api}: ${stderr.trim()}`),
      );
      await pause(1000);
    }
  });
  try {
    await disturb({ ...disturbance, mayFail: ['glance', 'image bytes'], seconds: 400 });
  } finally {
    over.abort();
    await Promise.all(asking);
    console.log(
      [`through the gateway: ${failed.length} of ${count} requests failed`, ...failed.slice(0, 10)].join('\n'),
    );
  }
  expect(failed).toEqual([]);
}

async function untilAll(what: string, holds: (tls: Secured['tls']) => boolean): Promise<void> {
  const isSo = async () => (await list(cloud, apis.join())).every(({ spec }) => holds((spec as Secured).tls));
  await until(`every API ${what}`, 600, isSo, 2000);
}

function authority(called: string) {
  const folder = mkdtempSync(join(tmpdir(), 'authority-'));
  const usage = ['-addext', 'keyUsage=critical,keyCertSign'];
  const made = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', `/CN=${called}`, ...usage];
  execFileSync('openssl', [...made, '-keyout', 'ca.key', '-out', 'ca.crt'], { cwd: folder, stdio: 'pipe' });
  const [crt = '', key = ''] = ['ca.crt', 'ca.key'].map((file) => readFileSync(join(folder, file), 'utf8'));
  return { crt, key };
}
