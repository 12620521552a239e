import { expect, it } from 'vitest';
import { startControlPlaneFixture } from '../../../../../test/support/optional-service.ts';
import { conditionOf, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { specRelease } from '../../upgrade/releases.ts';

const base = { ovnNetwork: {}, nova: { virtType: 'fake' }, horizon: {} };
const exposedAs = (method: object) => ({ public: { domains: ['example.org'], ...method } });

it('gives Horizon HA, TLS and a network policy, and upgrades it after Nova', async () => {
  const { cluster, component, deploy } = await startControlPlaneFixture();
  const features = { availability: 'HA', networkPolicy: {} };
  const spec = { ...base, ...features, release: '2025.1' };
  await deploy(spec);
  const deployment = () => cluster.get(Builtin.Deployment, 'cloud-horizon-web');
  expect(deployment()?.status?.readyReplicas).toBe(2);
  expect(cluster.get(Builtin.PodDisruptionBudget, 'cloud-horizon-web')).toBeDefined();
  expect(component('Horizon')?.['status']).toMatchObject({
    apiEndpoint: 'https://cloud-horizon-web.default.svc:13080',
  });
  expect(cluster.readSecret('cloud-horizon-config', 'uwsgi.ini')).not.toContain('http-socket');
  expect(JSON.parse(cluster.readSecret('cloud-horizon-config', 'settings.json')).settings).toMatchObject({
    OPENSTACK_KEYSTONE_URL: 'https://cloud-keystone-api.default.svc:13000/v3',
    OPENSTACK_SSL_CACERT: '/etc/openstack/apis.crt',
  });
  expect(JSON.stringify(cluster.get(Builtin.NetworkPolicy, 'cloud-horizon')?.spec)).toContain('"port":13080');

  for (const release of ['2026.1', '2026.2']) {
    const availability = new Set<string | undefined>();
    await deploy({ ...spec, release }, () => {
      availability.add(conditionOf(component('Horizon'), 'Available')?.status);
      if (specRelease(component('Horizon')) === release)
        expect([specRelease(component('Nova')), isReady(component('Nova'))]).toEqual([release, true]);
    });
    const { containers = [], initContainers = [] } = deployment()?.spec?.template?.spec ?? {};
    expect([...initContainers, ...containers].map(({ image }) => image)).toEqual(
      Array(2).fill(expect.stringContaining(`/horizon:${release}-`)),
    );
    expect([...availability]).toEqual(['True']);
  }
});

it('removes the old public endpoint of Horizon, although no catalog entry confirms the new one', async () => {
  const { cluster, component, deploy, waitFor } = await startControlPlaneFixture();
  await deploy({ ...base, endpoints: exposedAs({ service: { type: 'NodePort' } }) });
  expect(cluster.get(Builtin.Service, 'cloud-horizon-public')).toBeDefined();
  await deploy({ ...base, endpoints: exposedAs({ ingress: { waitForAddress: false, waitForCertificate: false } }) });
  await waitFor(() => cluster.get(Builtin.Service, 'cloud-horizon-public') === undefined);
  expect(component('Horizon')?.['status']).toMatchObject({ publicEndpoint: 'https://horizon.example.org' });
});

it('passes three images of the maximum size to Horizon', async () => {
  const { cluster, deploy } = await startControlPlaneFixture();
  const [logo, favicon] = ['svg+xml;base64,AAAA', 'x-icon;base64,AAAB'].map(
    (start) => `data:image/${start}${'A'.repeat(32_736)}`,
  );
  await deploy({ ...base, horizon: { branding: { logo, signInLogo: logo, favicon } } });
  const { settings } = JSON.parse(cluster.readSecret('cloud-horizon-config', 'settings.json'));
  expect(Object.values(settings.BRANDING_IMAGES)).toEqual([logo, logo, favicon]);
});
