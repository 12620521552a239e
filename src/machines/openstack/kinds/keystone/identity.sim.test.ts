import { describe, expect, it, onTestFinished } from 'vitest';
import { createTestCa } from '../../../../../test/support/certificates.ts';
import {
  createIdentitySecret,
  identitySecretData,
  testDirectory,
  testProvider,
} from '../../../../../test/support/identity.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { listOutages } from '../../../../../test/support/runs.ts';
import { Builtin } from '../../../../kube/object.ts';
import { type PodBehavior, failWith } from '../../../../tools/sandbox/nodes/behavior.ts';
import { Label } from '../../../engine/annotations.ts';

const lab = { ...testDirectory, domain: 'lab', urls: ['ldap://lab.example.org'] };
const bothSources = { ldap: [testDirectory, lab], oidc: testProvider };

/** Starts the operator in a cluster whose Keystone has no external identity source yet. */
async function startFixture(resources = keystoneStack) {
  const cluster = await createReadyCluster(resources);
  await createIdentitySecret(cluster.admin, namespace);
  await cluster.start();
  onTestFinished(cluster.stop);
  const keystone = () => cluster.cr('Keystone', 'keystone');
  const condition = (type: string) => conditionOf(keystone(), type);
  const { waitFor } = cluster;
  const waitForReason = (type: string, reason: string) =>
    waitFor(
      () =>
        condition(type)?.reason === reason && condition(type)?.observedGeneration === keystone()?.metadata.generation,
    );
  const apply = (spec: object) => cluster.apply('Keystone', 'keystone', spec);
  return {
    cluster,
    condition,
    waitFor,
    waitForReason,
    apply,
    deploy: async (spec: object) => {
      await apply(spec);
      for (const type of ['LDAPAvailable', 'OIDCAvailable']) await waitForReason(type, 'Available');
      await waitFor(() => isReady(keystone()));
    },
    deployment: (id: string) => cluster.get(Builtin.Deployment, `keystone-${id}`),
    readFile: (key: string, name = 'keystone') => cluster.readSecret(`${name}-config`, key),
    setSecret: (stringData: object) =>
      cluster.admin.mergePatch(Builtin.Secret, { namespace, name: 'identity' }, { stringData }),
    overridePods: (id: string, behavior: PodBehavior) =>
      cluster.world.overridePodBehavior(({ metadata }) => metadata.labels?.[Label.component] === id, behavior),
  };
}

describe('LDAP and OpenID Connect', () => {
  it('escape the secrets for each file, and keep them out of the Deployments', async () => {
    const { deploy, readFile, deployment } = await startFixture();
    await deploy(bothSources);
    expect(readFile('keystone.lab.conf')).toContain('password = bind$$pass"word\n');
    expect(readFile('oidc-proxy.conf')).toContain('OIDCClientSecret "client\\"sec\\\\ret"\n');
    expect(JSON.parse(readFile('ldap-check.json'))).toMatchObject([
      { domain: 'corp' },
      { domain: 'lab', secret: identitySecretData.bindPassword },
    ]);
    expect(JSON.stringify(['api', 'ldap-check', 'oidc-check'].map(deployment))).not.toMatch(/bind\$|sec\\+ret/);
  });

  it('report each failure in their own condition while Keystone stays Ready', async () => {
    const { deploy, overridePods, waitForReason, condition, cluster } = await startFixture();
    await deploy(bothSources);
    const readySince = condition('Ready')?.lastTransitionTime;
    for (const [id, code, index, reason, subject] of [
      ['ldap', 'unreachable', 1, 'LDAPUnreachable', 'ldap://lab.example.org'],
      ['ldap', 'rejected', 0, 'LDAPBindRejected', 'Secret/identity'],
      ['ldap', 'misconfigured', 1, 'LDAPSearchFailed', 'spec.ldap[1].users'],
      ['ldap', 'mappingFailed', 0, 'IdentityMappingFailed', 'spec.ldap[0].mapping'],
      ['oidc', 'unreachable', 0, 'OIDCUnreachable', testProvider.issuer],
      ['oidc', 'rejected', 0, 'OIDCClientRejected', 'Secret/identity'],
      ['oidc', 'misconfigured', 0, 'OIDCIssuerInvalid', 'spec.oidc.issuer'],
    ] as const) {
      const type = `${id.toUpperCase()}Available`;
      const log = `No luck with ${identitySecretData.bindPassword} today`;
      const repair = overridePods(`${id}-check`, {
        crash: true,
        neverReady: true,
        ...failWith(code, { params: { index }, message: log }),
      });
      await waitForReason(type, reason);
      expect(condition(type)).toMatchObject({ status: 'False', message: expect.stringContaining(subject) });
      expect(condition(type)?.message).toContain('No luck with *** today');
      repair();
      await waitForReason(type, 'Available');
    }
    expect(condition('Ready')).toMatchObject({ status: 'True', lastTransitionTime: readySince });
    expect(listOutages(cluster.cr('Keystone', 'keystone'))).toEqual([]);
  });

  it('name an unreachable server of a directory that is still available', async () => {
    const { deploy, overridePods, waitForReason, condition } = await startFixture();
    await deploy(bothSources);
    overridePods('ldap-check', {
      crash: true,
      neverReady: true,
      ...failWith('degraded', { message: 'ldap://first: Timed out' }),
    });
    await waitForReason('LDAPAvailable', 'LDAPServerUnreachable');
    expect(condition('LDAPAvailable')).toMatchObject({ status: 'True', message: expect.stringContaining('//first') });
  });

  it('take only the certificates from a CA bundle, and keep them if the bundle is truncated', async () => {
    const { cluster, deploy, setSecret, readFile, waitForReason } = await startFixture();
    const { certificate, key } = await createTestCa();
    const bundle = `\uFEFF# Root-CA\n${certificate}\n${key}subject=CN = Issuing CA\n${certificate}`.replaceAll(
      '\n',
      '\r\n',
    );
    await setSecret({ 'ca.crt': bundle });
    const ca = { caSecretName: 'identity' };
    await deploy({ ldap: [{ ...testDirectory, ...ca, allowUnencrypted: false }], oidc: { ...testProvider, ...ca } });
    const events = JSON.stringify(cluster.world.api.store.list(Builtin.Event, namespace));
    expect(events).toContain("'ca.crt' contains a private key in block 2");
    expect(events).not.toContain(key.split('\n')[1]);
    await setSecret({ 'ca.crt': bundle.slice(0, -20) });
    await waitForReason('Ready', 'SecretInvalid');
    for (const file of ['ldap-ca.pem', 'oidc-ca.pem']) expect(readFile(file)).toBe(`${certificate}${certificate}`);
  });

  it('check the options of an anonymous domain before they reach its file', async () => {
    const { apply, overridePods, waitForReason, readFile } = await startFixture();
    const { bindDN: _, secretName: __, ...anonymous } = testDirectory;
    const repair = overridePods('config-check', { exitCode: 1 });
    await apply({ ldap: [{ ...anonymous, options: [{ key: 'page_size', value: '7' }] }] });
    await waitForReason('Ready', 'JobFailed');
    expect(readFile('keystone.corp.conf')).toBe('');
    repair();
    await waitForReason('LDAPAvailable', 'Available');
    expect(readFile('keystone.corp.conf').match(/^(page_size|user|password) .*/gm)).toEqual(['page_size = 7']);
  });

  it('do not delay an upgrade while the servers are down, and move the proxy to the httpd image', async () => {
    const oldStack = keystoneStack.with(keystoneStack.length - 1, ['Keystone', 'keystone', { release: '2025.1' }]);
    const { deploy, apply, overridePods, waitForReason, deployment } = await startFixture(oldStack);
    const images = (id: string) =>
      deployment(id)?.spec?.template.spec?.containers.map(({ image }) => /[^/]*:[0-9.]+/.exec(image ?? '')?.[0]);
    await deploy({ ...bothSources, release: '2025.1' });
    expect(images('api')).toEqual(['keystone:2025.1', 'keystone:2025.1']);
    overridePods('ldap-check', { crash: true, neverReady: true, ...failWith('unreachable') });
    await apply({ ...bothSources, release: '2026.1' });
    await waitForReason('Ready', 'Ready');
    await waitForReason('OIDCAvailable', 'Available');
    expect(images('api')).toEqual(['keystone:2026.1', 'httpd:2026.1']);
    expect(images('oidc-check')).toEqual(['keystone:2026.1']);
  });

  it('restart the API for a new password but not for a new mapping', async () => {
    const { deploy, deployment, setSecret, waitFor } = await startFixture();
    const generations = () => ['api', 'oidc-check'].map((id) => deployment(id)?.metadata.generation ?? 0);
    await deploy(bothSources);
    const [api = 0, check = 0] = generations();
    await deploy({ ...bothSources, oidc: { ...testProvider, mapping: [{ value: 'staff', project: 'office' }] } });
    expect(generations()).toEqual([api, check + 1]);
    await setSecret({ bindPassword: 'another' });
    await waitFor(() => generations()[0] === api + 1);
  });

  it('apply no mapping until the API Pods have passed their login check', async () => {
    const { apply, cluster, condition, deployment, waitForReason } = await startFixture();
    const hasLoginCheck = (pod: object) => JSON.stringify(pod).includes('"login-check"');
    const repair = cluster.world.overridePodBehavior(hasLoginCheck, { crash: true, neverReady: true });
    await apply(bothSources);
    await waitForReason('Ready', 'CrashLoopBackOff');
    expect(deployment('api')?.status).toMatchObject({ replicas: 2, readyReplicas: 1 });
    expect(condition('LDAPAvailable')?.status).toBe('Unknown');
    expect(deployment('ldap-check')).toBeUndefined();
    repair();
    await waitForReason('LDAPAvailable', 'Available');
  });

  it('name the field of a missing Secret, and leave the API unchanged', async () => {
    const { apply, waitForReason, condition, deployment } = await startFixture();
    const generation = deployment('api')?.metadata.generation;
    await apply({ ldap: [testDirectory, { ...lab, caSecretName: 'missing', allowUnencrypted: false }] });
    await waitForReason('Ready', 'SecretNotFound');
    expect(condition('Ready')?.message).toContain('spec.ldap[1].caSecretName');
    expect(deployment('api')?.metadata.generation).toBe(generation);
  });

  it('leave no check, condition or file behind when they are removed', async () => {
    const { deploy, apply, waitFor, waitForReason, condition, deployment, readFile } = await startFixture();
    await deploy(bothSources);
    await apply({});
    await waitForReason('Ready', 'Ready');
    await waitFor(() => deployment('ldap-check') === undefined && deployment('oidc-check') === undefined);
    expect([condition('LDAPAvailable'), condition('OIDCAvailable')]).toEqual([undefined, undefined]);
    expect(['keystone.corp.conf', 'oidc-proxy.conf', 'ldap-check.json'].map((key) => readFile(key))).toEqual([
      '',
      '',
      '',
    ]);
  });

  it('become available in a new control plane, which makes Keystone trust its Horizon', async () => {
    const { cluster, waitFor, readFile } = await startFixture([]);
    const endpoints = { public: { domains: ['example.org'], service: { type: 'NodePort' } } };
    const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, keystone: bothSources, horizon: {}, endpoints };
    await cluster.apply('OpenStackControlPlane', 'cloud', spec);
    const cloud = () => cluster.cr('OpenStackControlPlane', 'cloud');
    const isTrue = (type: string) => conditionOf(cloud(), type)?.status === 'True';
    const trusted = () => /^trusted_dashboard = (.*)$/m.exec(readFile('keystone.conf', 'cloud-keystone'))?.[1];
    await waitFor(() => trusted() !== undefined && ['Ready', 'LDAPAvailable', 'OIDCAvailable'].every(isTrue));
    expect(trusted()).toMatch(/^https:\/\/horizon\.example\.org:\d+\/auth\/websso\/$/);
  });
});
