import { expect, it } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { startControlPlaneFixture } from '../../../../../test/support/optional-service.ts';
import { gateway, installGateway } from '../../../../../test/support/simulated-gateway.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../../kube/object.ts';
import { getTlsSpec } from './service-tls.ts';

const exposure = { domains: ['example.org'], gateway, consoles: true };
const core = { endpoints: { public: exposure }, ovnNetwork: {}, nova: { virtType: 'fake' } };
const features = { networkPolicy: {}, ceph: testCeph, glance: { rbd: {} } };
const optionalServices = { cinder: { backup: {} }, barbican: {}, designate: {}, heat: {}, horizon: {} };

/** Starts an operator and a Gateway controller. */
async function setUp({ supportsBackendTls }: { supportsBackendTls: boolean }) {
  const fixture = await startControlPlaneFixture();
  const { cluster, controlPlane } = fixture;
  await createCephKeySecrets(cluster.admin, namespace);
  const runGatewayUntil = await installGateway(cluster, { supportsBackendTls });
  const list = (type: ResourceType) => cluster.world.api.store.list(type, namespace);

  return {
    ...fixture,
    workloads: () => [Builtin.Deployment, Builtin.StatefulSet].flatMap(list).map(({ metadata }) => metadata),
    applyUntil: async (spec: object, isDone = () => isReady(controlPlane())): Promise<void> => {
      await cluster.apply('OpenStackControlPlane', 'cloud', spec);
      expect(await runGatewayUntil(isDone), conditionOf(controlPlane(), 'Ready')?.message).toBe(true);
    },
  };
}

it('starts every workload of a new cloud behind a Gateway with its final Pod template', async () => {
  const { applyUntil, component, workloads } = await setUp({ supportsBackendTls: true });
  await applyUntil({ ...core, ...features, ...optionalServices });
  expect(getTlsSpec(component('Horizon')).tls?.mode).toBe('Required');
  expect(
    workloads()
      .filter(({ generation }) => generation !== 1)
      .map(({ name }) => name),
  ).toEqual([]);
});

it('is not Available before its last required API is', async () => {
  const { cluster, component, controlPlane } = await startControlPlaneFixture();
  await cluster.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });
  const isAvailable = (cr: KubeObject | undefined) => conditionOf(cr, 'Available')?.status === 'True';
  expect(await cluster.clock.advanceUntil(() => isAvailable(controlPlane()))).toBe(true);
  expect(['Keystone', 'Glance', 'Neutron', 'Nova'].filter((kind) => !isAvailable(component(kind)))).toEqual([]);
});

it('starts the workloads of a service that is added later with their final Pod template', async () => {
  const { applyUntil, workloads } = await setUp({ supportsBackendTls: true });
  await applyUntil({ ...core, ...features });
  const existing = new Set(workloads().map(({ name }) => name));
  await applyUntil({ ...core, ...features, ...optionalServices });
  const added = workloads().filter(({ name }) => !existing.has(name));
  expect(added.map(({ name }) => name)).toContain('cloud-horizon-web');
  expect(added.filter(({ generation }) => generation !== 1).map(({ name }) => name)).toEqual([]);
});

it('publishes no API behind a Gateway that ignores BackendTLSPolicy, until backendTLS is false', async () => {
  const { applyUntil, component, controlPlane } = await setUp({ supportsBackendTls: false });
  await applyUntil(core, () => conditionOf(controlPlane(), 'Ready')?.reason === 'PolicyNotAccepted');
  expect(isReady(controlPlane())).toBe(false);
  expect(controlPlane()?.status).not.toHaveProperty('publicEndpoint');

  await applyUntil({ ...core, endpoints: { public: { ...exposure, gateway: { ...gateway, backendTLS: false } } } });
  expect(getTlsSpec(component('Keystone')).tls?.mode).toBe('Preferred');
  expect(controlPlane()?.status).toHaveProperty('publicEndpoint', 'https://keystone.example.org/v3');
});
