// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { listRuns } from '../../../engine/status/run.ts';
import { startControlPlaneFixture } from '../../../../../test/support/optional-service.ts';
import { conditionOf, isReady } from '../../../../../test/support/test-cluster.ts';
import { Builtin, refOf, type KubeObject } from '../../../../kube/object.ts';
import { readStoredStatus } from '../../../engine/status/stored-status.ts';
import { specRelease } from '../../upgrade/releases.ts';
import type { TlsSpec } from '../../tls/tls-spec.ts';
import { getStoredRevision } from '../../../engine/revision.ts';
import { Annotation } from '../../operator.ts';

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
  return { ...fixture, waitForRemoval, readKek: () => fixture.cluster.readSecret('cloud-barbican-kek', 'kek') };
}

describe('Barbican in a control plane', () => {
  it('is neither deployed nor exposed without its section, and can be added while the cloud stays available', async () => {
    const { cluster, component, controlPlane, deploy } = await start();
    const spec = { ...base, endpoints };
    await deploy(spec);
    expect(component('Barbican')).toBeUndefined();
    expect(cluster.get(Builtin.Service, 'cloud-barbican-public')).toBeUndefined();
    const availability = new Set<string | undefined>();
    await deploy({ ...spec, barbican: {} }, () => availability.add(conditionOf(controlPlane(), 'Available')?.status));
    expect(component('Barbican')?.['spec']).toMatchObject({ tls: { mode: 'Preferred' } });
    expect(cluster.get(Builtin.Service, 'cloud-barbican-public')).toBeDefined();
    expect([...availability]).toEqual(['True']);
  });

  it.each(['Keystone', 'Placement'])('does not hide an outage of %s if it is added and never starts', async (kind) => {
    const { cluster, controlPlane, deploy, waitFor } = await start();
    const spec = { ...base, endpoints };
    const status = () => readStoredStatus(controlPlane()!);
    await deploy(spec);
    const repair = cluster.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('cloud-barbican-db-sync'), {
      exitCode: 1,
    });
    await cluster.apply('OpenStackControlPlane', 'cloud', { ...spec, barbican: {} });
    await waitFor(() => !isReady(controlPlane()));
    expect(await cluster.clock.advanceUntil(() => isReady(controlPlane()), 600_000)).toBe(false);
    const listDowntime = () =>
      listRuns(controlPlane()!).flatMap(({ disruptions }) => disruptions.filter(({ available }) => !available));
    expect(listDowntime()).toEqual([]);

    const name = `cloud-${kind.toLowerCase()}`;
    const isApiPod = ({ metadata }: KubeObject) => metadata.name.startsWith(`${name}-api`);
    const failedAt = cluster.clock.now();
    const recover = cluster.world.overridePodBehavior(isApiPod, { neverReady: true });
    const deleteApiPods = async () => {
      for (const pod of (await cluster.admin.list(Builtin.Pod, { namespace: 'default' })).items.filter(isApiPod))
        await cluster.admin.delete(Builtin.Pod, refOf(pod));
    };
    await deleteApiPods();
    await cluster.clock.advance(120_000);
    expect(listDowntime()).toMatchObject([{ origin: expect.stringContaining(`${kind}/${name}#`) }]);
    expect(Date.parse(listDowntime()[0]?.startTime ?? '')).toBeGreaterThan(failedAt - 1000);
    recover();
    await deleteApiPods();
    await waitFor(() => listDowntime()[0]?.endTime !== undefined);
    expect(status()).toMatchObject({ state: 'Degraded', phase: 'CoreServices', cause: { kind: 'Barbican' } });
    repair();
    await waitFor(() => isReady(controlPlane()));
  });

  it('does not move a deployed control plane back to provisioning if its public endpoint stays pending', async () => {
    const { cluster, controlPlane, deploy } = await start();
    const spec = { ...base, endpoints: { public: { ...endpoints.public, service: { type: 'LoadBalancer' } } } };
    await cluster.apply('OpenStackControlPlane', 'cloud', spec);
    await cluster.clock.advance(60_000);
    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } };
    for (const service of cluster.world.api.store.list(Builtin.Service, 'default'))
      if (service.metadata.name.endsWith('-public'))
        await cluster.admin.mergePatch(Builtin.Service, refOf(service), { status }, { subresource: 'status' });
    await deploy(spec);
    await cluster.apply('OpenStackControlPlane', 'cloud', { ...spec, barbican: {} });
    await cluster.clock.advance(60_000);
    expect(controlPlane()?.['status']).toMatchObject({
      state: 'Progressing',
      cause: { name: 'cloud-barbican-public' },
    });
  });

  it('keeps the initial deployment incomplete until it has started', async () => {
    const { cluster, component, controlPlane, waitFor } = await start();
    cluster.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('cloud-barbican-db-sync'), { exitCode: 1 });
    await cluster.apply('OpenStackControlPlane', 'cloud', { ...base, barbican: {} });
    await waitFor(() => ['Glance', 'Neutron', 'Nova'].every((kind) => isReady(component(kind))));
    await cluster.clock.advance(60_000);
    expect(controlPlane()?.['status']).toMatchObject({ state: 'IdentityReady', phase: 'CoreServices' });
  });

  it('starts at the old release if it is added during an upgrade, so that the upgrade can be rolled back', async () => {
    const { cluster, component, deploy, waitFor } = await start();
    await deploy({ ...base, release: '2025.1' });
    const repair = cluster.world.overridePodBehavior((pod) => pod.metadata.name.startsWith('cloud-placement-db-sync'), {
      exitCode: 1,
      log: 'nothing was changed',
    });
    await cluster.apply('OpenStackControlPlane', 'cloud', { ...base, release: '2026.1' });
    await waitFor(() => specRelease(component('Placement')) === '2026.1');
    await cluster.apply('OpenStackControlPlane', 'cloud', { ...base, release: '2026.1', barbican: {} });
    await waitFor(() => isReady(component('Barbican')));
    expect(specRelease(component('Barbican'))).toBe('2025.1');
    repair();
    await deploy({ ...base, release: '2025.1', barbican: {} });
  });

  it('ends the promise of a rollback if it is upgraded while Nova keeps its own release', async () => {
    const { controlPlane, deploy } = await start();
    const spec = { ...base, nova: { ...base.nova, release: '2025.1' }, barbican: {} };
    await deploy({ ...spec, release: '2025.1' });
    await deploy({ ...spec, release: '2026.1' });
    expect(controlPlane()?.['status']).toMatchObject({ rollback: expect.stringContaining('reaches Barbican') });
  });

  it('closes its HTTPS port after its callers and before Keystone', async () => {
    const { component, deploy } = await start();
    await deploy({ ...base, barbican: {} });
    const closed = new Set<string>();
    const record = (): void => {
      for (const kind of ['Keystone', 'Barbican', 'Glance', 'Placement', 'Nova', 'Neutron'])
        if ((component(kind)?.['spec'] as TlsSpec | undefined)?.tls === undefined) closed.add(kind);
    };
    await deploy({ ...base, barbican: {}, tls: { enabled: false } }, record);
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
      expect.stringContaining('no longer possible'),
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

  it('loses its data when a section with deletionPolicy Delete is removed with an approval', async () => {
    const { cluster, deploy, readKek, waitForRemoval } = await start();
    await deploy({ ...base, barbican: { deletionPolicy: 'Delete' } });
    await cluster.apply('OpenStackControlPlane', 'cloud', base);
    const findApproval = () => getStoredRevision(cluster.cr('OpenStackControlPlane', 'cloud')!)?.approval;
    expect(await cluster.clock.advanceUntil(() => findApproval() !== undefined)).toBe(true);
    expect(readKek()).not.toBe('');
    const annotations = { [Annotation.approveChange]: findApproval()!.value };
    await cluster.apply('OpenStackControlPlane', 'cloud', base, { annotations });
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
