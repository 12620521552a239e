// @module-tag nightly
import { expect, it } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../../test/support/ceph.ts';
import { installStubCrd } from '../../../../../test/support/install-crd.ts';
import { startControlPlaneFixture } from '../../../../../test/support/optional-service.ts';
import { conditionOf, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import {
  BackendTLSPolicy,
  Builtin,
  HTTPRoute,
  ofType,
  refOf,
  type KubeObject,
  type ResourceType,
} from '../../../../kube/object.ts';
import { getTlsSpec } from './service-tls.ts';

const gateway = { name: 'public', namespace: 'gateways' };
const exposure = { domains: ['example.org'], gateway, consoles: true };
const core = { endpoints: { public: exposure }, ovnNetwork: {}, nova: { virtType: 'fake' } };
const features = { networkPolicy: {}, ceph: testCeph, glance: { rbd: {} } };
const optionalServices = { cinder: { backup: {} }, barbican: {}, designate: {}, heat: {}, horizon: {} };

/** Starts an operator and a Gateway controller that resolves a route only when its Service has the port. */
async function setUp({ supportsBackendTls }: { supportsBackendTls: boolean }) {
  const fixture = await startControlPlaneFixture();
  const { cluster, controlPlane } = fixture;
  await createCephKeySecrets(cluster.admin, namespace);
  for (const type of [HTTPRoute, BackendTLSPolicy]) await installStubCrd(cluster, type);
  const list = (type: ResourceType) => cluster.world.api.store.list(type, namespace);
  const accepted = { type: 'Accepted', status: 'True' };

  async function runGatewayController(): Promise<void> {
    for (const route of list(HTTPRoute)) {
      const backend: { name?: string; port?: number } =
        ofType(HTTPRoute, route)?.spec?.rules?.[0]?.backendRefs?.[0] ?? {};
      const ports = cluster.get(Builtin.Service, backend.name ?? '')?.spec?.ports ?? [];
      const resolved = {
        type: 'ResolvedRefs',
        status: ports.some(({ port }) => port === backend.port) ? 'True' : 'False',
      };
      const conditions = [accepted, resolved].map((each) => ({
        ...each,
        observedGeneration: route.metadata.generation,
      }));
      const status = { parents: [{ parentRef: gateway, conditions }] };
      await cluster.admin.mergePatch(HTTPRoute, refOf(route), { status }, { subresource: 'status' });
    }
    for (const policy of supportsBackendTls ? list(BackendTLSPolicy) : []) {
      const status = { ancestors: [{ conditions: [accepted] }] };
      await cluster.admin.mergePatch(BackendTLSPolicy, refOf(policy), { status }, { subresource: 'status' });
    }
  }

  return {
    ...fixture,
    workloads: () => [Builtin.Deployment, Builtin.StatefulSet].flatMap(list).map(({ metadata }) => metadata),
    applyUntil: async (spec: object, isDone = () => isReady(controlPlane())): Promise<void> => {
      await cluster.apply('OpenStackControlPlane', 'cloud', spec);
      for (let round = 0; round < 100; round++) {
        await runGatewayController();
        await cluster.clock.advance(20_000);
        if (isDone()) return;
      }
      expect.fail(conditionOf(controlPlane(), 'Ready')?.message);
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
