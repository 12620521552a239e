import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { dump } from '../node/dump.ts';
import { apply, get, until } from '../node/kubectl.ts';
import { disturb, table } from '../node/life.ts';
import { cloud, name, verified, verify } from '../node/whole-cloud.ts';
import { bringUp, patch } from './cloud.ts';

const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
const authorities = ['first', 'second'].map(authority);

/** One cloud with two Pods of each API, under requests that go on. */
describe('TLS of the APIs', () => {
  beforeAll(async () => {
    const two = Object.fromEntries(['keystone', 'placement', 'neutron', 'nova'].map((api) => [api, { replicas: 2 }]));
    const spec = { ovnNetwork: {}, ...two, nova: { ...two['nova'], virtType: 'fake' } };
    await bringUp(spec, { authority: authorities.map(({ crt }) => crt).join('') });
    await signBy(0);
  });
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dump([cloud])), 120_000);
  });
  afterAll(() => console.log(table()));

  it('nobody is turned away while the APIs go over to it', () => turn(true, 'Required'));

  it('is verified as a user would', async () => {
    expect(await verify()).toEqual(verified);
  });

  it('goes over to another authority, which is trusted before it signs', async () => {
    const [old, next] = authorities;
    for (const [crt, key] of [
      [`${old?.crt}${next?.crt}`, old?.key],
      [`${next?.crt}${old?.crt}`, next?.key],
      [next?.crt, next?.key],
    ]) {
      await disturb({
        what: 'another authority',
        change: () => write(crt, key),
        mayFail: ['glance', 'image bytes'],
        seconds: 400,
      });
    }
  });

  it('nobody is turned away while they go back', () => turn(false, undefined));
});

/** Switches it on or off, until the last API is there. */
function turn(enabled: boolean, last: string | undefined): Promise<void> {
  return disturb({
    what: `TLS of the APIs: ${enabled}`,
    change: async () => {
      await patch({ tls: { enabled, caSecretName: 'authority' } });
      await until(`every API to be at ${last}`, 600, async () => (await modes()).every((mode) => mode === last));
    },
    // With one volume, and so one Pod, which is replaced.
    mayFail: ['glance', 'image bytes'],
    reruns: ['keystone-bootstrap', ...apis.slice(1).map((api) => `${api}-endpoint-create`)],
    seconds: 400,
  });
}

async function modes(): Promise<(string | undefined)[]> {
  const found = await Promise.all(apis.map((api) => get(cloud, api, `${name}-${api}`)));
  return found.map((api) => (api?.['spec'] as { tls?: { mode?: string } } | undefined)?.tls?.mode);
}

function authority(called: string) {
  const folder = mkdtempSync(join(tmpdir(), 'authority-'));
  const usage = ['-addext', 'keyUsage=critical,keyCertSign'];
  const made = ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-subj', `/CN=${called}`, ...usage];
  execFileSync('openssl', [...made, '-keyout', 'ca.key', '-out', 'ca.crt'], { cwd: folder, stdio: 'pipe' });
  const [crt = '', key = ''] = ['ca.crt', 'ca.key'].map((file) => readFileSync(join(folder, file), 'utf8'));
  return { crt, key };
}

const signBy = (index: number): Promise<unknown> => write(authorities[index]?.crt, authorities[index]?.key);

async function write(crt = '', key = ''): Promise<void> {
  await apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'authority', namespace: cloud },
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': crt, 'tls.key': key },
  });
}
