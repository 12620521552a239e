import { describe, expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  minimalControlPlane,
  namespace,
  shippedSettings,
} from '../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../test/support/tier.ts';
import { Builtin } from '../../../kube/object.ts';
import { isHardened, type SecurityProfile } from '../../resources/security-profile.ts';
import { getCertificateStatus, getTlsSpec, isReadyAtCurrentGeneration } from './service-tls.ts';

const [kind, name, manifestSpec] = minimalControlPlane;
const ref = { namespace, name };
const apiKinds = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];

/** Deploys a cloud whose manifest names no profile, and continues with an operator that has the opposite default. */
async function startCloud(profile: SecurityProfile, spec: object = {}) {
  const cluster = await createReadyCluster(
    [[kind, name, { ...manifestSpec, ...spec }]],
    profile === 'Hardened' ? { settings: shippedSettings } : {},
  );
  const start = () => cluster.start(profile === 'Hardened' ? {} : { settings: shippedSettings });
  let operator = await start();
  onTestFinished(() => {
    operator.kill();
    cluster.world.stop();
  });
  const controlPlane = () => cluster.cr(kind, name);
  const waitFor = async (condition: () => boolean) =>
    expect(await cluster.clock.advanceUntil(condition), conditionOf(controlPlane(), 'Ready')?.message).toBe(true);
  return {
    ...cluster,
    controlPlane,
    waitFor,
    component: (componentKind: string) => cluster.cr(componentKind, `${name}-${componentKind.toLowerCase()}`)!,
    patch: (changes: object) => cluster.admin.mergePatch(cluster.typeOf(kind), ref, { spec: changes }),
    waitUntilReady: (check?: () => void) =>
      waitFor(() => {
        check?.();
        return isReadyAtCurrentGeneration(controlPlane()!);
      }),
    whileStopped: async (action: () => Promise<unknown>) => {
      operator.kill();
      await action();
      operator = await start();
    },
  };
}

describe.each(['Hardened', 'Legacy'] as const)('A %s control plane', (profile) => {
  it('keeps its profile after a replacement, the loss of its status, drift, and a recreation', async () => {
    const cloud = await startCloud(profile);
    const type = cloud.typeOf(kind);
    const expectProfile = async () => {
      await cloud.waitUntilReady();
      const isOn = profile === 'Hardened';
      expect(cloud.controlPlane()?.status).toMatchObject({ securityProfile: profile });
      const spec = cloud.component('Nova').spec ?? {};
      expect([isHardened(spec), 'tls' in spec, 'leastPrivilege' in spec]).toEqual([isOn, isOn, isOn]);
    };
    await expectProfile();

    await cloud.whileStopped(async () => {
      await cloud.admin.mergePatch(type, ref, { metadata: { annotations: null, finalizers: null } });
      await cloud.admin.mergePatch(type, ref, { status: null }, { subresource: 'status' });
      await cloud.apply(kind, name, manifestSpec);
    });
    await expectProfile();

    const drift = { spec: { securityProfile: profile === 'Hardened' ? 'Legacy' : 'Hardened' } };
    await cloud.admin.mergePatch(cloud.typeOf('MariaDB'), { namespace, name: 'cloud-mariadb' }, drift);
    await cloud.waitFor(
      () =>
        isHardened(cloud.component('MariaDB').spec) === (profile === 'Hardened') &&
        isReadyAtCurrentGeneration(cloud.component('MariaDB')),
    );
    await expectProfile();

    await cloud.admin.delete(type, ref);
    await cloud.waitFor(() => cloud.controlPlane() === undefined && cloud.cr('MariaDB', 'cloud-mariadb') === undefined);
    await cloud.apply(kind, name, manifestSpec);
    await expectProfile();
  });
});

it('hardens one component at a time, and enables TLS after the last one', async () => {
  const cloud = await startCloud('Legacy');
  // The CRD of 0.1.0 stored this value as a default.
  await cloud.patch({ tls: { enabled: false } });
  await expect(cloud.patch({ securityProfile: 'Hardened' })).rejects.toThrow('tls.enabled');

  await cloud.patch({ securityProfile: 'Hardened', tls: { enabled: true } });
  const order = ['MariaDB', 'RabbitMQ', 'Memcached', ...apiKinds];
  const finished = new Set<string>();
  await cloud.waitUntilReady(() => {
    const started = order.filter((each) => isHardened(cloud.component(each).spec));
    for (const each of started) if (isReadyAtCurrentGeneration(cloud.component(each))) finished.add(each);
    expect(started.length - finished.size).toBeLessThanOrEqual(1);
    if (getTlsSpec(cloud.component('Keystone')).tls) expect(started).toEqual(order);
  });
  expect([...finished].slice(0, 4)).toEqual(order.slice(0, 4));
  for (const each of apiKinds) expect(getTlsSpec(cloud.component(each)).tls?.mode).toBe('Required');
});

it.skipIf(isGate)('returns to the Legacy profile, and removes the node user', async () => {
  const cloud = await startCloud('Hardened');
  expect(cloud.get(Builtin.Secret, 'cloud-nova-node-user')).toBeDefined();
  await cloud.patch({ securityProfile: 'Legacy' });
  await cloud.waitUntilReady();
  for (const each of apiKinds) expect(getTlsSpec(cloud.component(each)).tls).toBeUndefined();
  await cloud.waitFor(() => cloud.get(Builtin.Secret, 'cloud-nova-node-user') === undefined);
});

it('stays Ready and warns while an option turns off a security check', async () => {
  const cloud = await startCloud('Legacy');
  for (const [value, reason] of [
    ['"Yes"', 'InsecureOptions'],
    ['false', undefined],
  ]) {
    await cloud.patch({
      keystone: { extraConfig: [{ file: 'keystone.conf', section: 'DEFAULT', key: 'insecure_debug', value }] },
    });
    await cloud.waitUntilReady();
    expect(conditionOf(cloud.controlPlane(), 'ExtraConfigSecure')?.reason).toBe(reason);
  }
});

it.skipIf(isGate)('keeps an Ingress on an open port while its backend TLS is disabled and enabled', async () => {
  const exposure = (backendTLS: boolean) => ({
    endpoints: {
      public: { domains: ['example.org'], ingress: { backendTLS, waitForAddress: false, waitForCertificate: false } },
    },
  });
  const cloud = await startCloud('Hardened', exposure(true));
  const observe = () => {
    const { spec, metadata } = cloud.get(Builtin.Ingress, 'cloud-keystone')!;
    const port = spec?.rules?.[0]?.http?.paths[0]?.backend.service?.port?.number;
    const open = cloud.get(Builtin.Service, 'cloud-keystone-api')?.spec?.ports?.map((each) => each.port);
    const secret = metadata.annotations?.['nginx.ingress.kubernetes.io/proxy-ssl-secret']?.split('/')[1];
    expect(open).toContain(port);
    const ca = port === 13000 ? getCertificateStatus(cloud.component('Keystone'))?.caBundle : undefined;
    expect(secret && atob(cloud.get(Builtin.Secret, secret)?.data?.['ca.crt'] ?? '')).toBe(ca);
    return { port, open };
  };
  expect(observe()).toEqual({ port: 13000, open: [13000] });
  for (const [change, expected] of [
    [exposure(false), { port: 5000, open: [5000, 13000] }],
    [exposure(true), { port: 13000, open: [13000] }],
    [{ tls: { enabled: false } }, { port: 5000, open: [5000] }],
  ] as const) {
    await cloud.patch(change);
    await cloud.waitUntilReady(observe);
    expect(observe()).toEqual(expected);
  }
});
