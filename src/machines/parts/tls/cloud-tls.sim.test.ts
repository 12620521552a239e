import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { anAuthority, signedBy } from '../../../../test/support/certificates.ts';
import { conditionOf, isReady, readyCloud, testCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { install } from '../../../../test/support/install.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import type { Authority } from '../../../effects/certificate.ts';
import { Builtin, Certificate } from '../../../kube/object.ts';
import type { Secured } from '../spec.ts';

const apis = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
const small = { ovnNetwork: {}, nova: { virtType: 'fake' } };

let cloud: TestCloud;
let end: () => void;
async function start(next: TestCloud): Promise<void> {
  cloud = next;
  const operator = await cloud.start();
  end = () => {
    operator.kill();
    cloud.world.stop();
  };
}

/** Switches to a new cluster in which the control plane is Ready. */
async function startReady(spec: object): Promise<void> {
  end();
  await start(await readyCloud([['OpenStackControlPlane', 'c', { ...small, ...spec }]]));
}

beforeEach(async () => start(await testCloud()));
afterEach(() => end());

const api = (kind: string) => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const modeOf = (kind: string): string => (api(kind)?.['spec'] as Secured | undefined)?.tls?.mode ?? 'none';
const endpointOf = (kind: string) => (api(kind)?.['status'] as { apiEndpoint?: string } | undefined)?.apiEndpoint;
const textOf = (secret: string, key: string): string =>
  atob((cloud.get(Builtin.Secret, secret)?.['data'] as Record<string, string> | undefined)?.[key] ?? '');

/** Until all is Ready and as it is to be in the end; which modes all APIs had in common on the way, in order. */
async function settled(last: string): Promise<string[]> {
  const seen: string[] = [];
  const isThere = (): boolean => {
    const modes = [...new Set(apis.map(modeOf))];
    if (modes.length === 1 && modes[0] !== seen.at(-1)) seen.push(modes[0] ?? '');
    const cr = cloud.cr('OpenStackControlPlane', 'c');
    return modes.join() === last && [cr, ...apis.map(api)].every(isReady);
  };
  const cr = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready')?.message;
  expect(await cloud.clock.until(isThere, 3_600_000), cr()).toBe(true);
  return seen;
}

it('a new cloud with TLS answers to nothing else, by certificates that all of its services trust', async () => {
  await startReady({ tls: { enabled: true } });
  expect(endpointOf('Keystone')).toBe('https://c-keystone-api.default.svc:13000/v3');
  expect(textOf('c-keystone-config', 'uwsgi.ini')).toMatch(/^https = 0\.0\.0\.0:13000,/m);
  expect(textOf('c-keystone-config', 'uwsgi.ini')).not.toContain('http-socket');
  const nova = textOf('c-nova-config', 'nova.conf');
  expect(nova).not.toContain('http://c-');
  expect(nova).toMatch(/^\[placement\]\n(.+\n)*cafile = \/etc\/openstack\/apis\.crt$/m);
  expect(textOf('c-nova-config', 'apis.crt')).toBe(textOf('c-authority', 'tls.crt'));
  expect(JSON.stringify(cloud.get(Builtin.Secret, 'c-nova-config'))).not.toContain(
    btoa(textOf('c-authority', 'tls.key')),
  );
});

it('a cloud that runs goes to TLS and back step by step, each when all are Ready with the one before', async () => {
  await startReady({});
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true } });
  expect(await settled('Required')).toEqual(['Optional', 'Preferred', 'Required']);
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: false } });
  expect(await settled('none')).toEqual(['Preferred', 'Optional', 'none']);
  expect(endpointOf('Nova')).toBe('http://c-nova-api.default.svc:8774/v2.1');
});

it('a cloud goes with its authority, which its own services name', async () => {
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true }, deletionPolicy: 'Delete' });
  await settled('Required');
  await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace: 'default', name: 'c' });
  const isGone = () => cloud.cr('OpenStackControlPlane', 'c') === undefined;
  expect(await cloud.clock.until(isGone, 3_600_000), 'it is gone').toBe(true);
  expect(cloud.get(Builtin.Secret, 'c-authority')).toBeUndefined();
});

const day = 86_400_000;
const secure = (tls: object) => cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true, ...tls } });
const ready = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready');
const served = (key: string) => apis.map((kind) => textOf(`c-${kind.toLowerCase()}-internal-tls`, key));
const pods = () =>
  cloud.world.api.store
    .list(Builtin.Pod, 'default')
    .filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'Job');

async function until(holds: () => boolean): Promise<void> {
  expect(await cloud.clock.until(holds, 3_600_000), ready()?.message).toBe(true);
}

/** Waits until Keystone's Ready condition has this reason and mentions `data`, and checks that it stays so. */
async function reports(reason: string, ...data: readonly string[]): Promise<void> {
  const condition = () => conditionOf(api('Keystone'), 'Ready');
  const isReported = () => condition()?.reason === reason && data.every((item) => condition()?.message.includes(item));
  await cloud.clock.until(isReported, 600_000);
  // It stays so, and whatever would follow from it has had its time.
  await cloud.clock.advance(60_000);
  expect(condition()).toMatchObject({ reason, message: mentioning(...data) });
}

async function write(name: string, texts: Readonly<Record<string, string>>): Promise<void> {
  const metadata = { namespace: 'default', name };
  const data = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, btoa(text)]));
  if (cloud.get(Builtin.Secret, name) !== undefined) await cloud.admin.mergePatch(Builtin.Secret, metadata, { data });
  else await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
}

const pair = ({ certificate, key }: Authority) => ({ 'tls.crt': certificate, 'tls.key': key });

/** Until this authority alone is left. A Pod has what its Secrets had as it was made: all the while each trusts all. */
async function goesOverTo({ certificate }: Authority): Promise<void> {
  const known = new Map<string | undefined, { pod: string; trusts: string; shows: string }>();
  const distrust = new Set<string>();
  await until(() => {
    const running = pods().flatMap(({ metadata: { name, uid, deletionTimestamp } }) => {
      const [, of, part = ''] = /^(c-(?:keystone|glance|placement|neutron|nova))-([a-z]+)/.exec(name) ?? [];
      if (of === undefined || deletionTimestamp !== undefined) return [];
      const shows = ['api', 'server', 'metadata'].includes(part) ? textOf(`${of}-internal-tls`, 'ca.crt') : '';
      if (!known.has(uid)) known.set(uid, { pod: name, trusts: textOf(`${of}-config`, 'apis.crt'), shows });
      return known.get(uid) ?? [];
    });
    for (const caller of running)
      for (const { pod, shows } of running) if (!caller.trusts.includes(shows)) distrust.add(`${caller.pod} → ${pod}`);
    return running.every(({ trusts }) => trusts === certificate) && ready()?.status === 'True';
  });
  expect([...distrust]).toEqual([]);
  expect(served('ca.crt')).toEqual(apis.map(() => certificate));
}

describe('The authority of a Secret', () => {
  it('is trusted by every Pod before it signs for any, and the old one until it signs for none', async () => {
    await startReady({ tls: { enabled: true } });
    const [first, second] = [await anAuthority(), await anAuthority()];
    await write('mine', pair(first));
    await secure({ caSecretName: 'mine' });
    await goesOverTo(first);
    await write('mine', pair(second));
    await goesOverTo(second);
    // The way back needs the authority that the spec names no more.
    await cloud.apply('OpenStackControlPlane', 'c', small);
    await settled('none');
  });

  it('is told to be unfit, and no Pod is touched for it', async () => {
    const good = await anAuthority();
    await write('mine', pair(good));
    await secure({ caSecretName: 'mine' });
    await settled('Required');
    const before = pods();
    for (const [texts, reason, ...data] of [
      [{ 'tls.crt': 'soon' }, 'CertificateInvalid', 'tls.crt', 'PEM'],
      [{ ...pair(good), 'tls.key': (await anAuthority()).key }, 'CertificateInvalid', 'tls.key'],
      [await signedBy(good, ['example.org']), 'CertificateInvalid', 'CN=member', 'CA:TRUE'],
      [pair(await anAuthority(Date.parse('2020-02-03'))), 'CertificateExpired', 'CN=authority', '2020-02-03T00:00:00Z'],
    ] as const) {
      await write('mine', texts);
      await reports(reason, 'Secret/mine', 'spec.tls.caSecretName', ...data);
      expect(conditionOf(api('Keystone'), 'Available')?.status).toBe('True');
    }
    await write('mine', pair(good));
    await settled('Required');
    expect(pods()).toEqual(before);
  });

  it('is told to end before it does; one that has ended gives way to the next at once', async () => {
    const end = cloud.clock.now() + day / 24;
    await write('mine', pair(await anAuthority(end)));
    await secure({ caSecretName: 'mine' });
    await settled('Required');
    await cloud.clock.advance(end - cloud.clock.now() - 600_000);
    expect(conditionOf(api('Nova'), 'CertificateExpiring')).toMatchObject({ status: 'True', reason: 'RenewalOverdue' });
    expect(ready()?.status).toBe('True');
    await cloud.clock.advance(610_000);
    expect(conditionOf(api('Keystone'), 'Ready')).toMatchObject({ status: 'False', reason: 'CertificateExpired' });
    expect(conditionOf(api('Keystone'), 'Available')?.status).toBe('False');
    await write('mine', pair(await anAuthority(end + 3650 * day)));
    await settled('Required');
    expect(conditionOf(api('Nova'), 'CertificateExpiring')).toMatchObject({ status: 'False', reason: 'Valid' });
  });
});

describe('An issuer of cert-manager', () => {
  const issuerRef = { name: 'site', kind: 'ClusterIssuer' };
  const requests = () => cloud.world.api.store.list(Certificate, 'default');

  type Texts = Record<string, string>;

  /** As cert-manager answers all that it is asked for. */
  async function issue(by: Authority, change = (texts: Texts): Texts | Promise<Texts> => texts): Promise<void> {
    await until(() => requests().length === apis.length);
    for (const { metadata, spec } of requests()) {
      const { secretName, dnsNames } = spec as { secretName: string; dnsNames: string[] };
      await write(secretName, await change(await signedBy(by, dnsNames, cloud.clock.now() + 90 * day)));
      const status = { conditions: [{ type: 'Ready', status: 'True', observedGeneration: metadata.generation }] };
      await cloud.admin.mergePatch(Certificate, metadata, { status }, { subresource: 'status' });
    }
  }

  it('takes a cloud over once it answers well, renews for the APIs alone, and changes its authority', async () => {
    await startReady({ tls: { enabled: true } });
    const before = pods();
    await secure({ issuerRef });
    await reports('CRDNotInstalled', 'Certificate', 'cert-manager.io/v1');
    await install(cloud, Certificate);
    await reports('CertificatePending', 'Certificate/c-keystone-issued-tls', 'ClusterIssuer/site');
    const [first, second] = [await anAuthority(), await anAuthority()];
    await issue(first, () => signedBy(first, ['example.org']));
    await reports('CertificateInvalid', 'example.org', 'c-keystone-api.default.svc');
    await issue(first, (texts) => ({ ...texts, 'ca.crt': '' }));
    await reports('CertificateInvalid', 'CN=authority', 'ca.crt', 'tls.caSecretName');
    expect(pods()).toEqual(before);

    await write('root', { 'ca.crt': first.certificate });
    await secure({ issuerRef, caSecretName: 'root' });
    await goesOverTo(first);

    await until(() => pods().every(({ metadata }) => metadata.deletionTimestamp === undefined));
    const old = pods().map(({ metadata }) => metadata.uid);
    // Of the same name, and with another key.
    await issue(second, (texts) => ({ ...texts, 'ca.crt': '' }));
    await reports('CertificateInvalid', 'ca.crt', 'Secret/root');
    expect(pods().map(({ metadata }) => metadata.uid)).toEqual(old);

    await issue(first);
    await secure({ issuerRef });
    await cloud.clock.advance(600_000);
    expect(served('tls.crt')[0]).toBe(textOf('c-keystone-issued-tls', 'tls.crt'));
    const replaced = pods().filter(({ metadata }) => !old.includes(metadata.uid));
    expect(replaced.map(({ metadata }) => metadata.name.split('-').slice(1, 3).join(' ')).sort()).toEqual([
      'glance api',
      'keystone api',
      'neutron server',
      'nova api',
      'nova metadata',
      'placement api',
    ]);

    await issue(second);
    await goesOverTo(second);
  });

  it('that never answers may be given up', async () => {
    await startReady({});
    await install(cloud, Certificate);
    const before = pods();
    await secure({ issuerRef });
    await cloud.clock.advance(600_000);
    expect(conditionOf(api('Keystone'), 'Ready')?.reason).toBe('CertificatePending');
    await cloud.apply('OpenStackControlPlane', 'c', small);
    await settled('none');
    expect(requests()).toEqual([]);
    expect(pods()).toEqual(before);
  });
});
