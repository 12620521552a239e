import { expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  minimalControlPlane,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../../test/support/tier.ts';
import { Builtin } from '../../../../kube/object.ts';
import { isResourceNotReady } from '../../../engine/status/dependencies.ts';
import { getCertificateStatus } from './service-tls.ts';

const [kind, name, manifestSpec] = minimalControlPlane;
const ref = { namespace, name };

async function startCloud(spec: object = {}) {
  const cluster = await createReadyCluster([[kind, name, { ...manifestSpec, ...spec }]]);
  await cluster.start();
  onTestFinished(cluster.stop);
  const controlPlane = () => cluster.cr(kind, name);
  const { waitFor } = cluster;
  return {
    ...cluster,
    controlPlane,
    component: (componentKind: string) => cluster.cr(componentKind, `${name}-${componentKind.toLowerCase()}`)!,
    patch: (changes: object) => cluster.admin.mergePatch(cluster.typeOf(kind), ref, { spec: changes }),
    waitUntilReady: (check?: () => void) =>
      waitFor(() => {
        check?.();
        return !isResourceNotReady(controlPlane()!);
      }),
  };
}

it('stays Ready and warns while an option turns off a security check', async () => {
  const cloud = await startCloud();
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
  const cloud = await startCloud(exposure(true));
  const observe = () => {
    const { spec, metadata } = cloud.get(Builtin.Ingress, 'cloud-keystone')!;
    const port = spec?.rules?.[0]?.http?.paths[0]?.backend.service?.port?.number;
    const open = cloud.get(Builtin.Service, 'cloud-keystone-api')?.spec?.ports?.map((each) => each.port);
    const secret = metadata.annotations?.['nginx.ingress.kubernetes.io/proxy-ssl-secret']?.split('/')[1];
    expect(open).toContain(port);
    const ca = port === 13000 ? getCertificateStatus(cloud.component('Keystone'))?.caBundle : undefined;
    expect(secret && cloud.readSecret(secret, 'ca.crt')).toBe(ca);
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
