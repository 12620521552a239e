import { BackendTLSPolicy, Builtin, HTTPRoute, ofType, refOf, type ResourceType } from '../../src/kube/object.ts';
import { installStubCrd } from './install-crd.ts';
import { namespace, type TestCluster } from './test-cluster.ts';

/** The reference to the simulated Gateway. */
export const gateway = { name: 'public', namespace: 'gateways' };

/**
 * Installs the Gateway API with a controller that resolves a route only when its Service has the port. Returns a
 * function that runs the controller until `isDone` is true. That function returns false after 2,000 simulated seconds.
 */
export async function installGateway(cluster: TestCluster, { supportsBackendTls = true } = {}) {
  for (const type of [HTTPRoute, BackendTLSPolicy]) await installStubCrd(cluster, type);
  const list = (type: ResourceType) => cluster.world.api.store.list(type, namespace);
  const accepted = { type: 'Accepted', status: 'True' };

  async function reconcile(): Promise<void> {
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

  return async (isDone: () => boolean): Promise<boolean> => {
    for (let round = 0; round < 100; round++) {
      await reconcile();
      await cluster.clock.advance(20_000);
      if (isDone()) return true;
    }
    return false;
  };
}
