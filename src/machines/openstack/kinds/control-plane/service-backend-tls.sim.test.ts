import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import {
  conditionOf,
  createReadyCluster,
  minimalControlPlane,
  namespace,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { isResourceNotReady } from '../../../engine/status/dependencies.ts';
import { getTlsSpec } from './service-tls.ts';

const [kind, name] = minimalControlPlane;

async function startCloud() {
  const cluster = await createReadyCluster([minimalControlPlane]);
  await cluster.start();
  onTestFinished(cluster.stop);
  const portOf = (service: string) => cluster.get(Builtin.Service, `cloud-${service}`)?.spec?.ports?.[0];
  const keystone = () => cluster.cr('Keystone', 'cloud-keystone');
  const publicUrl = () => (keystone()?.spec as { publicEndpoint?: string } | undefined)?.publicEndpoint;
  const isCertified = (service: string, host: string): boolean => {
    const certificate = new X509Certificate(cluster.readSecret(`cloud-${service}-internal-tls`, 'tls.crt'));
    return (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host)) !== undefined;
  };
  /** The public Service leads to an open port, and a client of the published URL can verify the certificate. */
  const checkEndpoint = (): void => {
    const open = cluster.get(Builtin.Service, 'cloud-keystone-api')?.spec?.ports?.map(({ port }) => port);
    const url = URL.parse(publicUrl() ?? '');
    if (url !== null) expect(open).toContain(portOf('keystone-public')?.targetPort);
    if (url?.protocol === 'https:') expect(isCertified('keystone', url.hostname.replaceAll(/[[\]]/g, ''))).toBe(true);
  };
  const change = async (spec: object, isDone = () => !isResourceNotReady(cluster.cr(kind, name)!)) => {
    await cluster.patch(kind, name, { spec });
    await cluster.waitFor(() => (checkEndpoint(), isDone()));
  };
  return { ...cluster, portOf, keystone, publicUrl, isCertified, change };
}

const exposedBy = (service: object, fields: object = {}) => ({ endpoints: { public: { service, ...fields } } });

it('serves all APIs with TLS at one address and on fixed node ports, and opens no HTTP port', async () => {
  const cloud = await startCloud();
  const modes = new Set<string | undefined>();
  cloud.world.api.store.subscribe(undefined, () => void modes.add(getTlsSpec(cloud.keystone()).tls?.mode));
  const service = { type: 'NodePort', address: '192.0.2.7', nodePorts: { keystone: 30_500, novnc: 30_608 } };
  await cloud.change({ horizon: {}, ...exposedBy(service, { consoles: true }) });

  expect(cloud.publicUrl()).toBe('https://192.0.2.7:30500');
  expect(cloud.portOf('keystone-public')).toMatchObject({ nodePort: 30_500, targetPort: 13_000 });
  expect(cloud.portOf('horizon-public')?.targetPort).toBe(cloud.portOf('horizon-web')?.port);
  expect(cloud.portOf('novnc-public')).toMatchObject({ nodePort: 30_608, targetPort: 6080 });
  expect(cloud.cr('Nova', 'cloud-nova')?.spec).toMatchObject({ consoleEndpoint: 'https://192.0.2.7:30608' });
  expect(['nova', 'glance', 'horizon'].filter((each) => !cloud.isCertified(each, '192.0.2.7'))).toEqual([]);
  expect(getTlsSpec(cloud.keystone()).tls?.passthrough).toBe(true);

  await cloud.change(exposedBy({ address: '2001:db8:0::7', nodePorts: { keystone: 30_501 } }));
  expect(cloud.publicUrl()).toBe('https://[2001:db8::7]:30501');
  expect([...modes]).toEqual(['Required']);
});

it('publishes a new node port while the certificate of the API cannot be renewed', async () => {
  const cloud = await startCloud();
  await cloud.change(exposedBy({ type: 'NodePort', address: '192.0.2.7', nodePorts: { keystone: 30_500 } }));
  await cloud.change({ tls: { caSecretName: 'missing' } }, () => isResourceNotReady(cloud.keystone()!));
  await cloud.change(exposedBy({ nodePorts: { keystone: 30_501 } }), () => cloud.publicUrl()?.endsWith('1') === true);
  expect(cloud.publicUrl()).toBe('https://192.0.2.7:30501');
  expect(cloud.portOf('keystone-public')?.nodePort).toBe(30_501);
});

it('serves clear text on the same node port only while the manifest requests it', async () => {
  const cloud = await startCloud();
  await cloud.change(exposedBy({ type: 'NodePort', address: 'api.example.org' }));
  const host = `api.example.org:${cloud.portOf('keystone-public')?.nodePort}`;
  const observe = () => [
    cloud.publicUrl(),
    cloud.portOf('keystone-public')?.targetPort,
    getTlsSpec(cloud.keystone()).tls?.passthrough,
  ];
  const [encrypted, clear] = [
    [`https://${host}`, 13_000, true],
    [`http://${host}`, 5000, undefined],
  ];
  expect(observe()).toEqual(encrypted);

  await cloud.change(exposedBy({ backendTLS: false }));
  expect(observe()).toEqual(clear);
  await cloud.change(exposedBy({ backendTLS: null }));
  expect(observe()).toEqual(encrypted);

  const ports = [{ ...cloud.portOf('keystone-public'), name: 'api', targetPort: 5000 }];
  await cloud.admin.mergePatch(Builtin.Service, { namespace, name: 'cloud-keystone-public' }, { spec: { ports } });
  await cloud.waitFor(() => cloud.portOf('keystone-public')?.targetPort === 13_000);

  await cloud.change({ tls: { enabled: false } });
  expect(observe()).toEqual(clear);
  // Enabling TLS for the APIs does not cut off the clients of the Services.
  await cloud.change(
    { tls: { enabled: true } },
    () =>
      conditionOf(cloud.cr(kind, name), 'Ready')?.reason === 'PasswordsUnencrypted' &&
      getTlsSpec(cloud.keystone()).tls?.mode === 'Preferred',
  );
  expect(observe()).toEqual(clear);
});
