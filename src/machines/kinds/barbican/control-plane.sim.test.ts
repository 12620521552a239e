import { describe, expect, it } from 'vitest';
import { expectControlPlaneFeatures, startControlPlaneFixture } from '../../../../test/support/optional-service.ts';
import { conditionOf } from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import type { TlsSpec } from '../../tls/tls-spec.ts';

const base = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const endpoints = { public: { domains: ['example.org'], service: { type: 'NodePort' } } };

/**
 * Starts a control plane test fixture. The returned `waitForRemoval` reports whether the Job that drops Barbican's
 * database ran.
 */
async function start() {
  const fixture = await startControlPlaneFixture();
  const { cluster, component, waitFor } = fixture;
  const waitForRemoval = async (): Promise<{ wasDropped: boolean }> => {
    let wasDropped = false;
    await waitFor(() => {
      wasDropped ||= cluster.get(Builtin.Job, 'cloud-barbican-db-drop') !== undefined;
      return component('Barbican') === undefined;
    });
    return { wasDropped };
  };
  return { ...fixture, waitForRemoval, readKek: () => fixture.readSecretKey('cloud-barbican-kek', 'kek') };
}

describe('Barbican in a control plane', () => {
  it('gets HA, TLS, a network policy, least privilege, an ordered upgrade and a public endpoint', async () => {
    const features = { availability: 'HA', tls: { enabled: true }, networkPolicy: {}, leastPrivilege: true };
    const spec = { ...base, ...features, release: '2025.1', barbican: {} };
    await expectControlPlaneFeatures(await start(), { kind: 'Barbican', tlsPort: 13311, spec });
  });

  it('is neither deployed nor exposed without its section, and can be added while the cloud stays available', async () => {
    const { cluster, component, controlPlane, deploy } = await start();
    const spec = { ...base, endpoints, tls: { enabled: true } };
    await deploy(spec);
    expect(component('Barbican')).toBeUndefined();
    expect(cluster.get(Builtin.Service, 'cloud-barbican-public')).toBeUndefined();
    const availability = new Set<string | undefined>();
    await deploy({ ...spec, barbican: {} }, () => availability.add(conditionOf(controlPlane(), 'Available')?.status));
    expect(component('Barbican')?.['spec']).toMatchObject({ tls: { mode: 'Preferred' } });
    expect(cluster.get(Builtin.Service, 'cloud-barbican-public')).toBeDefined();
    expect([...availability]).toEqual(['True']);
  });

  it('closes its plain HTTP port after its callers and before Keystone', async () => {
    const { component, deploy } = await start();
    await deploy({ ...base, barbican: {} });
    const closed = new Set<string>();
    const record = (): void => {
      for (const kind of ['Keystone', 'Barbican', 'Glance', 'Placement', 'Nova', 'Neutron'])
        if ((component(kind)?.['spec'] as TlsSpec | undefined)?.tls?.mode === 'Required') closed.add(kind);
    };
    await deploy({ ...base, barbican: {}, tls: { enabled: true } }, record);
    expect([...closed]).toEqual(['Neutron', 'Nova', 'Placement', 'Glance', 'Barbican', 'Keystone']);
  });

  it('does not prevent the rollback of the services that are upgraded before Nova', async () => {
    const { controlPlane, deploy } = await start();
    await deploy({ ...base, barbican: {}, release: '2025.1' });
    const messages = new Set<string | undefined>();
    await deploy({ ...base, barbican: {}, release: '2026.1' }, () =>
      messages.add((controlPlane()?.['status'] as { rollback?: string } | undefined)?.rollback),
    );
    expect([...messages].filter((message) => message !== undefined)).toEqual([
      expect.stringContaining('until the first Pod of Nova is upgraded'),
      expect.stringContaining('roll back until the first Nova Pod'),
    ]);
  });

  it('keeps its data when its section is removed, even if the control plane has deletionPolicy Delete', async () => {
    const { cluster, deploy, readKek, waitForRemoval } = await start();
    const spec = { ...base, endpoints, deletionPolicy: 'Delete' };
    await deploy({ ...spec, barbican: {} });
    const kek = readKek();
    await cluster.apply('OpenStackControlPlane', 'cloud', spec);
    expect(await waitForRemoval()).toEqual({ wasDropped: false });
    await cluster.clock.advance(60_000);
    expect(cluster.get(Builtin.Deployment, 'cloud-barbican-api')).toBeUndefined();
    expect(cluster.get(Builtin.Service, 'cloud-barbican-public')).toBeUndefined();
    await deploy({ ...spec, barbican: {} });
    expect(kek).not.toBe('');
    expect(readKek()).toBe(kek);
  });

  it('loses its data when a section with deletionPolicy Delete is removed', async () => {
    const { cluster, deploy, readKek, waitForRemoval } = await start();
    await deploy({ ...base, barbican: { deletionPolicy: 'Delete' } });
    await cluster.apply('OpenStackControlPlane', 'cloud', base);
    expect(await waitForRemoval()).toEqual({ wasDropped: true });
    expect(readKek()).toBe('');
  });

  it('loses its data when a control plane with deletionPolicy Delete is deleted', async () => {
    const { cluster, deploy, readKek, waitForRemoval } = await start();
    await deploy({ ...base, deletionPolicy: 'Delete', barbican: {} });
    await cluster.admin.delete(cluster.typeOf('OpenStackControlPlane'), { namespace: 'default', name: 'cloud' });
    expect(await waitForRemoval()).toEqual({ wasDropped: true });
    expect(readKek()).toBe('');
  });
});
