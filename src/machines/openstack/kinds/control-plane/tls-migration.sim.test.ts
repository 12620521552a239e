import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  createConstrainedTestCa,
  createTestCa,
  issueTestTlsSecretData,
} from '../../../../../test/support/certificates.ts';
import {
  conditionOf,
  isReady,
  createReadyCluster,
  createTestCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { installStubCrd } from '../../../../../test/support/install-crd.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import type { CertificateAuthority } from '../../../../effects/certificate.ts';
import { Builtin, Certificate } from '../../../../kube/object.ts';
import type { TlsSpec } from '../../config/spec-fields.ts';

const apis = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
const minimalSpec = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const plainSpec = { ...minimalSpec, tls: { enabled: false } };

let cloud: TestCluster;
async function start(next: TestCluster): Promise<void> {
  cloud = next;
  await cloud.start();
}

/** Replaces the current test cluster with a new one, in which a control plane with this spec is Ready. */
async function startReady(spec: object): Promise<void> {
  cloud.stop();
  await start(await createReadyCluster([['OpenStackControlPlane', 'c', { ...minimalSpec, ...spec }]]));
}

beforeEach(async () => start(await createTestCluster()));
afterEach(() => cloud.stop());

const api = (kind: string) => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const modeOf = (kind: string): string => (api(kind)?.['spec'] as TlsSpec | undefined)?.tls?.mode ?? 'none';
const endpointOf = (kind: string) => (api(kind)?.['status'] as { apiEndpoint?: string } | undefined)?.apiEndpoint;

/**
 * Waits until all APIs are Ready in the TLS mode `targetMode`. Returns the modes that all APIs shared along the way, in
 * order. The list starts with `initialMode`, because the operator may have left that mode before the first check.
 */
async function waitForMode(targetMode: string, initialMode = 'none'): Promise<string[]> {
  const seen = [initialMode];
  const hasConverged = (): boolean => {
    const modes = [...new Set(apis.map(modeOf))];
    if (modes.length === 1 && modes[0] !== seen.at(-1)) seen.push(modes[0] ?? '');
    const cr = cloud.cr('OpenStackControlPlane', 'c');
    return modes.join() === targetMode && [cr, ...apis.map(api)].every(isReady);
  };
  const readyMessage = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready')?.message;
  expect(await cloud.clock.advanceUntil(hasConverged, 3_600_000), readyMessage()).toBe(true);
  return seen;
}

it('a new control plane serves only HTTPS, with certificates that all services trust', async () => {
  await startReady({});
  expect(endpointOf('Keystone')).toBe('https://c-keystone-api.default.svc:13000/v3');
  expect(cloud.readSecret('c-keystone-config', 'uwsgi.ini')).toMatch(/^https = 0\.0\.0\.0:13000,/m);
  expect(cloud.readSecret('c-keystone-config', 'uwsgi.ini')).not.toContain('http-socket');
  const nova = cloud.readSecret('c-nova-config', 'nova.conf');
  expect(nova).not.toContain('http://c-');
  expect(nova).toMatch(/^\[placement\]\n(.+\n)*cafile = \/etc\/openstack\/apis\.crt$/m);
  expect(cloud.readSecret('c-nova-config', 'apis.crt')).toBe(cloud.readSecret('c-authority', 'tls.crt'));
  expect(JSON.stringify(cloud.get(Builtin.Secret, 'c-nova-config'))).not.toContain(
    btoa(cloud.readSecret('c-authority', 'tls.key')),
  );
});

it('a running control plane enables and disables TLS one mode at a time', async () => {
  await startReady(plainSpec);
  await cloud.apply('OpenStackControlPlane', 'c', { ...minimalSpec, tls: { enabled: true } });
  expect(await waitForMode('Required')).toEqual(['none', 'Optional', 'Advertised', 'Preferred', 'Required']);
  await cloud.apply('OpenStackControlPlane', 'c', { ...minimalSpec, tls: { enabled: false } });
  expect(await waitForMode('none', 'Required')).toEqual(['Required', 'Preferred', 'Optional', 'none']);
  expect(endpointOf('Nova')).toBe('http://c-nova-api.default.svc:8774/v2.1');
});

it('keeps the HTTP ports open until the Pods that call them have exited', async () => {
  cloud.stop();
  await start(
    await createReadyCluster([['OpenStackControlPlane', 'c', plainSpec]], { delays: { stop: [20_000, 20_000] } }),
  );
  // Make a rolling update finish last. Its old Pod terminates only after the new Pod is ready.
  cloud.world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-nova-api-'), { readyAfterMs: 60_000 });
  const terminatingPods = () => pods().filter(({ metadata }) => metadata.deletionTimestamp !== undefined);
  await enableTls({});
  await cloud.waitFor(() => apis.every((kind) => modeOf(kind) === 'Preferred' && isReady(api(kind))));
  expect(terminatingPods()).not.toEqual([]);
  await cloud.waitFor(() => apis.some((kind) => modeOf(kind) === 'Required') || terminatingPods().length === 0);
  expect(terminatingPods()).toEqual([]);
  const exitedAt = cloud.clock.now();
  await cloud.waitFor(() => apis.every((kind) => modeOf(kind) === 'Required'));
  expect(cloud.clock.now() - exitedAt).toBeLessThan(5000);
});

it('deleting a control plane also deletes the CA that its services reference', async () => {
  await cloud.apply('OpenStackControlPlane', 'c', { ...minimalSpec, tls: { enabled: true }, deletionPolicy: 'Delete' });
  await waitForMode('Required');
  await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace: 'default', name: 'c' });
  const isDeleted = () => cloud.cr('OpenStackControlPlane', 'c') === undefined;
  expect(await cloud.clock.advanceUntil(isDeleted, 3_600_000), 'the control plane is deleted').toBe(true);
  expect(cloud.get(Builtin.Secret, 'c-authority')).toBeUndefined();
});

const dayMs = 86_400_000;
const enableTls = (tls: object) =>
  cloud.apply('OpenStackControlPlane', 'c', { ...minimalSpec, tls: { enabled: true, ...tls } });
const readyCondition = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready');
const servedFiles = (key: string) => apis.map((kind) => cloud.readSecret(`c-${kind.toLowerCase()}-internal-tls`, key));
const pods = () =>
  cloud.world.api.store
    .list(Builtin.Pod, 'default')
    .filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind !== 'Job');

/**
 * Waits until Keystone's Ready condition has this reason and its message contains every string in `data`. Then checks
 * that the condition persists.
 */
async function expectReported(reason: string, ...data: readonly string[]): Promise<void> {
  const condition = () => conditionOf(api('Keystone'), 'Ready');
  const isReported = () => condition()?.reason === reason && data.every((item) => condition()?.message.includes(item));
  await cloud.clock.advanceUntil(isReported, 600_000);
  // Allow time for any follow-up actions, which must not change the condition.
  await cloud.clock.advance(60_000);
  expect(condition()).toMatchObject({ reason, message: mentioning(...data) });
}

async function writeSecret(name: string, texts: Readonly<Record<string, string>>): Promise<void> {
  const metadata = { namespace: 'default', name };
  const data = Object.fromEntries(Object.entries(texts).map(([key, text]) => [key, btoa(text)]));
  if (cloud.get(Builtin.Secret, name) !== undefined) await cloud.admin.mergePatch(Builtin.Secret, metadata, { data });
  else await cloud.admin.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, data });
}

const caSecretData = ({ certificate, key }: CertificateAuthority) => ({ 'tls.crt': certificate, 'tls.key': key });

/**
 * Waits until the given CA is the only trusted one. Meanwhile, checks that every Pod trusts every API. The check
 * assumes that a Pod reads its Secrets only when it is created. Keystone calls no API, and must not mount the bundle.
 */
async function waitForCARollover({ certificate }: CertificateAuthority): Promise<void> {
  const podsByUid = new Map<string | undefined, { pod: string; trusts: string | undefined; issuerCA: string }>();
  const trustFailures = new Set<string>();
  await cloud.waitFor(() => {
    const running = pods().flatMap(({ metadata: { name, uid, deletionTimestamp }, spec }) => {
      const [, resourceName, component = ''] =
        /^(c-(?:keystone|glance|placement|neutron|nova))-([a-z]+)/.exec(name) ?? [];
      if (resourceName === undefined || deletionTimestamp !== undefined) return [];
      const issuerCA = ['api', 'server', 'metadata'].includes(component)
        ? cloud.readSecret(`${resourceName}-internal-tls`, 'ca.crt')
        : '';
      if (!podsByUid.has(uid)) {
        const isClient = resourceName !== 'c-keystone';
        expect(JSON.stringify(spec).includes('apis.crt'), `${name} mounts the CA bundle`).toBe(isClient);
        const trusts = isClient ? cloud.readSecret(`${resourceName}-config`, 'apis.crt') : undefined;
        podsByUid.set(uid, { pod: name, trusts, issuerCA });
      }
      return podsByUid.get(uid) ?? [];
    });
    for (const caller of running)
      for (const { pod, issuerCA } of running)
        if (caller.trusts?.includes(issuerCA) === false) trustFailures.add(`${caller.pod} → ${pod}`);
    return running.every(({ trusts = certificate }) => trusts === certificate) && readyCondition()?.status === 'True';
  });
  expect([...trustFailures]).toEqual([]);
  expect(servedFiles('ca.crt')).toEqual(apis.map(() => certificate));
}

describe('a user-provided CA', () => {
  it('is trusted by every Pod before it signs a certificate, and the old CA stays trusted while it is in use', async () => {
    await startReady({});
    const [first, second] = [await createTestCa(), await createTestCa()];
    await writeSecret('mine', caSecretData(first));
    await enableTls({ caSecretName: 'mine' });
    await waitForCARollover(first);
    await writeSecret('mine', caSecretData(second));
    await waitForCARollover(second);
    // Remove the TLS settings from the spec. The migration back to plain HTTP still needs the removed CA, and must
    // complete anyway.
    await cloud.apply('OpenStackControlPlane', 'c', plainSpec);
    await waitForMode('none');
  });

  it('is reported if it is invalid, and no Pod is replaced', async () => {
    const validCA = await createTestCa();
    await writeSecret('mine', caSecretData(validCA));
    await enableTls({ caSecretName: 'mine' });
    await waitForMode('Required');
    // A control plane is Ready before its monitor has started.
    await cloud.waitFor(() => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'ChecksPassing')?.status === 'True');
    const before = pods();
    for (const [texts, reason, ...data] of [
      [{ 'tls.crt': 'soon' }, 'CertificateInvalid', 'tls.crt', 'PEM'],
      [{ ...caSecretData(validCA), 'tls.key': (await createTestCa()).key }, 'CertificateInvalid', 'tls.key'],
      [await issueTestTlsSecretData(validCA, ['example.org']), 'CertificateInvalid', 'CN=member', 'CA:TRUE'],
      [caSecretData(createConstrainedTestCa()), 'CertificateInvalid', 'CN=constrained', 'c-keystone-api.default.svc'],
      [
        caSecretData(await createTestCa(Date.parse('2020-02-03'))),
        'CertificateExpired',
        'CN=authority',
        '2020-02-03T00:00:00Z',
      ],
    ] as const) {
      await writeSecret('mine', texts);
      await expectReported(reason, 'Secret/mine', 'spec.tls.caSecretName', ...data);
      expect(conditionOf(api('Keystone'), 'Available')?.status).toBe('True');
    }
    await writeSecret('mine', caSecretData(validCA));
    await waitForMode('Required');
    expect(pods()).toEqual(before);
  });

  it('is reported before it expires, and is replaced immediately after it has expired', async () => {
    const expiresAt = cloud.clock.now() + dayMs / 24;
    await writeSecret('mine', caSecretData(await createTestCa(expiresAt)));
    await enableTls({ caSecretName: 'mine' });
    await waitForMode('Required');
    await cloud.clock.advance(expiresAt - cloud.clock.now() - 600_000);
    expect(conditionOf(api('Nova'), 'CertificateExpiring')).toMatchObject({ status: 'True', reason: 'RenewalOverdue' });
    expect(readyCondition()?.status).toBe('True');
    await cloud.clock.advance(610_000);
    expect(conditionOf(api('Keystone'), 'Ready')).toMatchObject({ status: 'False', reason: 'CertificateExpired' });
    expect(conditionOf(api('Keystone'), 'Available')?.status).toBe('False');
    await writeSecret('mine', caSecretData(await createTestCa(expiresAt + 3650 * dayMs)));
    await waitForMode('Required');
    expect(conditionOf(api('Nova'), 'CertificateExpiring')).toMatchObject({ status: 'False', reason: 'Valid' });
  });
});

describe('a cert-manager issuer', () => {
  const issuerRef = { name: 'site', kind: 'ClusterIssuer' };
  const requests = () => cloud.world.api.store.list(Certificate, 'default');

  type Texts = Record<string, string>;

  /** Simulates cert-manager by issuing all requested Certificates. */
  async function issue(
    ca: CertificateAuthority,
    change = (texts: Texts): Texts | Promise<Texts> => texts,
  ): Promise<void> {
    await cloud.waitFor(() => requests().length === apis.length);
    for (const { metadata, spec } of requests()) {
      const { secretName, dnsNames } = spec as { secretName: string; dnsNames: string[] };
      await writeSecret(
        secretName,
        await change(await issueTestTlsSecretData(ca, dnsNames, cloud.clock.now() + 90 * dayMs)),
      );
      const status = { conditions: [{ type: 'Ready', status: 'True', observedGeneration: metadata.generation }] };
      await cloud.admin.mergePatch(Certificate, metadata, { status }, { subresource: 'status' });
    }
  }

  it('is used once it issues valid certificates, restarts only API Pods on renewal, and can change its CA', async () => {
    await startReady({});
    const before = pods();
    await enableTls({ issuerRef });
    await expectReported('CRDNotInstalled', 'Certificate', 'cert-manager.io/v1');
    await installStubCrd(cloud, Certificate);
    await expectReported('CertificatePending', 'Certificate/c-keystone-issued-tls', 'ClusterIssuer/site');
    const [first, second] = [await createTestCa(), await createTestCa()];
    await issue(first, () => issueTestTlsSecretData(first, ['example.org']));
    await expectReported('CertificateInvalid', 'example.org', 'c-keystone-api.default.svc');
    await issue(createConstrainedTestCa());
    await expectReported('CertificateInvalid', 'CN=constrained', 'c-keystone-api.default.svc');
    await issue(first, (texts) => ({ ...texts, 'ca.crt': '' }));
    await expectReported('CertificateInvalid', 'CN=authority', 'ca.crt', 'tls.caSecretName');
    expect(pods()).toEqual(before);

    await writeSecret('root', { 'ca.crt': first.certificate });
    await enableTls({ issuerRef, caSecretName: 'root' });
    await waitForCARollover(first);

    await cloud.waitFor(() => pods().every(({ metadata }) => metadata.deletionTimestamp === undefined));
    const old = pods().map(({ metadata }) => metadata.uid);
    // Issue certificates from a second CA and leave `ca.crt` empty. They must be rejected, because that CA has the same
    // subject as the first but a different key.
    await issue(second, (texts) => ({ ...texts, 'ca.crt': '' }));
    await expectReported('CertificateInvalid', 'ca.crt', 'Secret/root');
    expect(pods().map(({ metadata }) => metadata.uid)).toEqual(old);

    await issue(first);
    await enableTls({ issuerRef });
    await cloud.clock.advance(600_000);
    expect(servedFiles('tls.crt')[0]).toBe(cloud.readSecret('c-keystone-issued-tls', 'tls.crt'));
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
    await waitForCARollover(second);
  });

  it('is reported as a fault if it ignores a changed Certificate for ten minutes', async () => {
    await startReady({});
    await installStubCrd(cloud, Certificate);
    await enableTls({ issuerRef });
    const ca = await createTestCa();
    await issue(ca);
    await waitForCARollover(ca);
    await cloud.clock.advance(600_000);
    await enableTls({ issuerRef, certificate: { duration: '1000h' } });
    await cloud.clock.advance(540_000);
    expect(api('Keystone')?.['status']).toMatchObject({ state: 'Progressing' });
    await cloud.clock.advance(120_000);
    expect(conditionOf(api('Keystone'), 'Ready')?.reason).toBe('CertificatePending');
    expect(api('Keystone')?.['status']).toMatchObject({ state: 'Degraded' });
    await issue(ca);
    await waitForCARollover(ca);
    expect(JSON.stringify(api('Keystone')?.['status'])).not.toContain('unreported-since');
  });

  it('is reported as a fault if it never issues a certificate, and can then be removed from the spec', async () => {
    await startReady(plainSpec);
    await installStubCrd(cloud, Certificate);
    const before = pods();
    await enableTls({ issuerRef });
    await expectReported('CertificatePending');
    expect(api('Keystone')?.['status']).toMatchObject({ state: 'Progressing' });
    await cloud.clock.advance(600_000);
    expect(conditionOf(api('Keystone'), 'Ready')?.reason).toBe('CertificatePending');
    expect(api('Keystone')?.['status']).toMatchObject({ state: 'Degraded' });
    await cloud.apply('OpenStackControlPlane', 'c', plainSpec);
    await waitForMode('none');
    expect(requests()).toEqual([]);
    expect(pods()).toEqual(before);
  });
});
