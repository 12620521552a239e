import { expect, onTestFinished } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { createTestCluster, isReady } from './test-cluster.ts';

const controlPlaneKind = 'OpenStackControlPlane';
const coreKinds = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];

/**
 * Starts an operator on a simulated three-node cluster, and returns helpers for the control plane `cloud`. The operator
 * and the cluster stop when the test ends.
 */
export async function startControlPlaneFixture(kinds?: readonly KindDefinition[]) {
  const nodes = ['a', 'b', 'c'].map((name) => ({ name }));
  const cluster = await createTestCluster({ nodes, ...(kinds && { kinds }) });
  await cluster.start();
  onTestFinished(cluster.stop);
  const controlPlane = () => cluster.cr(controlPlaneKind, 'cloud');
  const { waitFor } = cluster;
  return {
    cluster,
    controlPlane,
    waitFor,
    component: (kind: string) => cluster.cr(kind, `cloud-${kind.toLowerCase()}`),
    /** Applies the spec and waits until it is Ready. Calls `onTick` whenever virtual time advances. */
    deploy: async (spec: object, onTick?: () => void): Promise<void> => {
      const { metadata } = await cluster.apply(controlPlaneKind, 'cloud', spec);
      await waitFor(() => {
        onTick?.();
        const status = controlPlane()?.['status'] as { observedGeneration?: number } | undefined;
        return status?.observedGeneration === metadata.generation && isReady(controlPlane());
      });
    },
  };
}

/**
 * Deploys a control plane and asserts that its shared settings reach the optional service `kind`. `spec` must set
 * release 2025.1 and enable that service, HA, TLS, network policies and least privilege.
 */
export async function expectControlPlaneFeatures(
  { cluster, component, deploy }: Awaited<ReturnType<typeof startControlPlaneFixture>>,
  { kind, tlsPort, spec }: { kind: string; tlsPort: number; spec: object },
): Promise<void> {
  const service = kind.toLowerCase();
  const name = `cloud-${service}`;
  const endpoints = { public: { domains: ['example.org'], service: { type: 'NodePort' } } };
  await deploy(spec);

  expect(cluster.get(Builtin.Deployment, `${name}-api`)?.['status']).toMatchObject({ readyReplicas: 2 });
  expect(cluster.get(Builtin.PodDisruptionBudget, `${name}-api`)).toBeDefined();

  expect(component(kind)?.['status']).toMatchObject({ apiEndpoint: `https://${name}-api.default.svc:${tlsPort}` });
  expect(cluster.readSecret(`${name}-config`, 'uwsgi.ini')).toContain(`https = 0.0.0.0:${tlsPort},`);
  expect(cluster.readSecret(`${name}-config`, 'uwsgi.ini')).not.toContain('http-socket');

  expect(JSON.stringify(cluster.get(Builtin.NetworkPolicy, name)?.['spec'])).toContain(`"port":${tlsPort}`);
  expect(JSON.stringify(cluster.get(Builtin.NetworkPolicy, 'cloud-mariadb')?.['spec'])).toContain(`"${service}"`);

  expect(cluster.readSecret(`${name}-config`, `${service}.conf`)).toContain('auth_type = v3applicationcredential');

  const upgraded: string[] = [];
  await deploy({ ...spec, release: '2026.1' }, () => {
    for (const candidate of [kind, ...coreKinds].filter((other) => !upgraded.includes(other))) {
      if ((component(candidate)?.['spec'] as { release?: string } | undefined)?.release !== '2026.1') continue;
      expect(upgraded.filter((earlier) => !isReady(component(earlier)))).toEqual([]);
      upgraded.push(candidate);
    }
  });
  expect(upgraded).toEqual([...coreKinds, kind]);
  expect(JSON.stringify(cluster.get(Builtin.Deployment, `${name}-api`)?.['spec'])).toContain(`${service}-api:2026.1-`);

  await deploy({ ...spec, release: '2026.1', endpoints });
  expect(JSON.parse(cluster.readSecret(`${name}-config`, 'catalog.json'))).toMatchObject({
    public: expect.stringContaining(`//${service}.example.org:`),
  });
}
