import { beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, createTestCluster, type TestCluster } from '../../../../../test/support/test-cluster.ts';
import { installStubCrd } from '../../../../../test/support/install-crd.ts';
import { mentioning } from '../../../../../test/support/messages.ts';
import { BackendTLSPolicy, Builtin, HTTPRoute, type KubeObject, type ResourceType } from '../../../../kube/object.ts';

let cloud: TestCluster;
const gateway = { name: 'public', namespace: 'gateways' };
/** Do not wait for an address or a certificate, because the simulated cluster has no ingress controller. */
const unchecked = { waitForAddress: false, waitForCertificate: false };
const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

beforeEach(async () => {
  cloud = await createTestCluster();
  await cloud.start();
});

const applyExposure = (exposure?: object, overrides?: object) =>
  cloud.apply('OpenStackControlPlane', 'c', {
    ovnNetwork: {},
    ...overrides,
    ...(exposure === undefined ? {} : { endpoints: { public: exposure } }),
  });
const cr = () => cloud.cr('OpenStackControlPlane', 'c');
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_200_000);
const endpointsCondition = () => conditionOf(cr(), 'PublicEndpointsReady');
const specOf = (object: KubeObject | undefined) => (object?.['spec'] ?? {}) as Record<string, unknown>;
/** Returns the public catalog URL of each service, read from the spec of its custom resource. */
const publicEndpoints = () => services.map((name) => specOf(cloud.cr(kindOf(name), `c-${name}`))['publicEndpoint']);
const kindOf = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);
const names = (type: ResourceType) => cloud.world.api.store.list(type, 'default').map(({ metadata }) => metadata.name);

/** Acts as the Gateway controller and sets the Accepted condition for the current generation of every route. */
async function setRouteAcceptance(status: 'True' | 'False', message = '', isResolved = true): Promise<void> {
  for (const route of cloud.world.api.store.list(HTTPRoute, 'default')) {
    const { name, generation } = route.metadata;
    const reason = status === 'True' ? 'Accepted' : 'NotAllowedByListeners';
    const condition = { type: 'Accepted', status, reason, message, observedGeneration: generation };
    const unresolved = { ...condition, type: 'ResolvedRefs', status: 'False', reason: 'BackendNotFound' };
    const conditions = isResolved ? [condition] : [condition, unresolved];
    const parents = [{ parentRef: gateway, controllerName: 'example.org/test', conditions }];
    const ref = { namespace: 'default', name };
    await cloud.admin.mergePatch(HTTPRoute, ref, { status: { parents } }, { subresource: 'status' });
  }
}

/** Acts as the Gateway controller and accepts every BackendTLSPolicy. */
async function acceptPolicies(): Promise<void> {
  const status = { ancestors: [{ ancestorRef: gateway, conditions: [{ type: 'Accepted', status: 'True' }] }] };
  for (const name of names(BackendTLSPolicy))
    await cloud.admin.mergePatch(
      BackendTLSPolicy,
      { namespace: 'default', name },
      { status },
      { subresource: 'status' },
    );
}

describe('Public endpoints through a Gateway', () => {
  beforeEach(() => installStubCrd(cloud, BackendTLSPolicy));

  it('are in the first spec of a new service whose accepted route has no backend yet', async () => {
    const release = cloud.world.overridePodBehavior(({ metadata }) => metadata.name === 'c-mariadb-0', {
      neverReady: true,
    });
    await installStubCrd(cloud, HTTPRoute);
    await applyExposure({ domains: ['one.example.org'], gateway });
    await waitFor(() => names(HTTPRoute).length === 5);
    await setRouteAcceptance('True', '', false);
    release();
    await waitFor(() => conditionOf(cr(), 'CoreServicesReady')?.status === 'True');
    expect(cloud.cr('Glance', 'c-glance')).toMatchObject({
      metadata: { generation: 1 },
      spec: { publicEndpoint: 'https://glance.one.example.org' },
    });
    await acceptPolicies();
    await setRouteAcceptance('True', '', false);
    await waitFor(() => endpointsCondition()?.reason === 'BackendUnavailable');
    expect(endpointsCondition()?.status).toBe('False');
  });

  it('are published once the Gateway API is installed, without blocking the core services', async () => {
    await applyExposure({ domains: ['one.example.org'], gateway });
    await waitFor(() => conditionOf(cr(), 'CoreServicesReady')?.status === 'True');
    expect(isReady(cr())).toBe(false);
    expect(endpointsCondition()).toMatchObject({
      status: 'False',
      reason: 'CRDNotInstalled',
      message: mentioning('HTTPRoute', 'gateway.networking.k8s.io/v1'),
    });
    expect(publicEndpoints()).toEqual(services.map(() => undefined));

    await installStubCrd(cloud, HTTPRoute);
    await waitFor(() => names(HTTPRoute).length === 5);
    await waitFor(() => names(BackendTLSPolicy).length === 5);
    await acceptPolicies();
    await waitFor(() => endpointsCondition()?.reason === 'RouteNotAccepted');
    expect(endpointsCondition()?.message).toEqual(mentioning('Gateway/public', 'gateways'));
    await setRouteAcceptance('False', 'no listener allows this namespace');
    await waitFor(() => endpointsCondition()?.message.includes('no listener allows this namespace') === true);
    expect(publicEndpoints()).toEqual(services.map(() => undefined));

    await setRouteAcceptance('True');
    await waitFor(() => isReady(cr()));
    expect(publicEndpoints()).toEqual(services.map((name) => `https://${name}.one.example.org`));
    expect(specOf(cloud.get(HTTPRoute, 'c-glance'))).toEqual({
      parentRefs: [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', ...gateway }],
      hostnames: ['glance.one.example.org'],
      rules: [
        {
          matches: [{ path: { type: 'PathPrefix', value: '/' } }],
          backendRefs: [{ group: '', kind: 'Service', name: 'c-glance-api', port: 13292, weight: 1 }],
          timeouts: { request: '0s' },
        },
      ],
    });
    expect(specOf(cloud.get(HTTPRoute, 'c-nova'))).toMatchObject({ rules: [{ timeouts: { request: '10m' } }] });
    const { publicEndpoint } = (cr()?.['status'] ?? {}) as { publicEndpoint?: string };
    expect(publicEndpoint).toBe('https://keystone.one.example.org/v3');

    // A new domain is published in the catalog only after its routes are accepted. The old domain is served until it is
    // removed from the spec.
    const domains = ['two.example.org', 'one.example.org'];
    await expect(applyExposure({ domains: ['two.example.org'], gateway })).rejects.toMatchObject({
      reason: 'Invalid',
      causes: [{ field: 'spec.endpoints.public' }],
    });
    await applyExposure({ domains, gateway });
    await waitFor(() => endpointsCondition()?.reason === 'RouteNotAccepted');
    await cloud.clock.advance(60_000);
    expect(cr()?.status?.['state']).toBe('Progressing');
    expect(publicEndpoints()).toEqual(services.map((name) => `https://${name}.one.example.org`));
    expect(specOf(cloud.get(HTTPRoute, 'c-nova'))['hostnames']).toEqual(domains.map((domain) => `nova.${domain}`));
    await setRouteAcceptance('True');
    await waitFor(() => isReady(cr()) && publicEndpoints()[0] === 'https://keystone.two.example.org');
    expect(publicEndpoints()).toEqual(services.map((name) => `https://${name}.two.example.org`));

    await applyExposure();
    await waitFor(() => isReady(cr()) && names(HTTPRoute).length === 0);
    expect(publicEndpoints()).toEqual(services.map(() => undefined));
  });
});

describe('A Gateway in front of APIs with TLS', () => {
  const exposure = { domains: ['example.org'], gateway, consoles: true };
  const withoutTls = { tls: { enabled: false } };
  const modes = () => {
    const all = services.map(
      (name) => specOf(cloud.cr(kindOf(name), `c-${name}`))['tls'] as { mode: string } | undefined,
    );
    return [...new Set(all.map((item) => item?.mode ?? 'none'))].join();
  };
  const backends = (name: string) =>
    (
      specOf(cloud.get(HTTPRoute, name))['rules'] as { backendRefs: { name: string; port: number; weight: number }[] }[]
    )[0]?.backendRefs ?? [];

  /** Accepts all routes until `isDone` returns true. Throws if a route ever points to a port that its Service lacks. */
  async function acceptRoutesUntil(isDone: () => boolean): Promise<void> {
    const checkBackends = (): boolean => {
      for (const { name, port } of names(HTTPRoute).flatMap(backends)) {
        const ports = specOf(cloud.get(Builtin.Service, name))['ports'] as { port: number }[] | undefined;
        if (ports?.every((item) => item.port !== port) === true) throw new Error(`Service/${name} has no port ${port}`);
      }
      return isDone();
    };
    for (let round = 0; round < 200; round++) {
      // Schedule an empty timer so that the virtual clock can advance 10 s. The clock only jumps to pending timers, and
      // the operator may have none.
      cloud.clock.after(10_000, () => {});
      if (await cloud.clock.advanceUntil(checkBackends, 10_000)) break;
      await setRouteAcceptance('True');
    }
    expect(isDone(), `${modes()}: ${conditionOf(cr(), 'Ready')?.message}`).toBe(true);
  }

  it.each([
    { fallback: 'when TLS is disabled', finalMode: 'none', revert: () => applyExposure(exposure, withoutTls) },
    {
      fallback: 'when backendTLS is false',
      finalMode: 'Preferred',
      revert: () => applyExposure({ ...exposure, gateway: { ...gateway, backendTLS: false } }),
    },
  ])(
    'switches a running cloud to TLS once the BackendTLSPolicy is accepted, and returns to plaintext $fallback',
    async ({ finalMode, revert }) => {
      await installStubCrd(cloud, HTTPRoute);
      await applyExposure(exposure, withoutTls);
      await acceptRoutesUntil(() => isReady(cr()));
      await applyExposure(exposure);
      await acceptRoutesUntil(
        () =>
          endpointsCondition()?.reason === 'CRDNotInstalled' &&
          endpointsCondition()?.message.includes('BackendTLSPolicy') === true,
      );
      await installStubCrd(cloud, BackendTLSPolicy);
      await acceptRoutesUntil(() => conditionOf(cr(), 'Ready')?.reason === 'PolicyNotAccepted');
      expect(modes()).toBe('Preferred');
      expect(backends('c-nova')).toMatchObject([
        { port: 8774, weight: 1 },
        { port: 13774, weight: 0 },
      ]);

      await acceptPolicies();
      await acceptRoutesUntil(() => modes() === 'Required' && isReady(cr()));
      expect(backends('c-nova')).toMatchObject([{ port: 13774, weight: 1 }]);
      expect(specOf(cloud.get(BackendTLSPolicy, 'c-neutron'))['validation']).toMatchObject({
        hostname: 'c-neutron-server.default.svc',
      });
      expect(backends('c-novnc')).toMatchObject([{ name: 'c-nova-novncproxy', port: 13080 }]);
      const ca = cloud.get(Builtin.Secret, 'c-authority')?.['data'] as { 'tls.crt': string };
      expect(cloud.get(Builtin.ConfigMap, 'c-ca-bundle')?.['data']).toEqual({ 'ca.crt': atob(ca['tls.crt']) });

      await revert();
      await acceptRoutesUntil(() => modes() === finalMode && isReady(cr()) && names(BackendTLSPolicy).length === 0);
      expect(backends('c-nova')).toMatchObject([{ port: 8774, weight: 1 }]);
      expect(cloud.get(Builtin.ConfigMap, 'c-ca-bundle')).toBeUndefined();
    },
  );
});

describe('Public endpoints without a Gateway', () => {
  it('use one Ingress per API, with the configured class and annotations', async () => {
    const annotations = { 'nginx.ingress.kubernetes.io/proxy-body-size': '0' };
    const hosts = { keystone: ['id.example.org'] };
    await applyExposure({
      domains: ['example.org'],
      hosts,
      port: 8443,
      ingress: { ...unchecked, className: 'nginx', annotations },
    });
    await waitFor(() => isReady(cr()));
    expect(publicEndpoints().slice(0, 2)).toEqual(['https://id.example.org:8443', 'https://glance.example.org:8443']);
    const keystone = cloud.get(Builtin.Ingress, 'c-keystone');
    expect(keystone?.metadata.annotations).toMatchObject(annotations);
    expect(specOf(keystone)).toMatchObject({
      ingressClassName: 'nginx',
      tls: [{ hosts: ['id.example.org', 'keystone.example.org'], secretName: 'c-keystone-tls' }],
      rules: [{ host: 'id.example.org' }, { host: 'keystone.example.org' }],
    });
  });

  it('expose consoles on request, and QEMU accepts only the proxy as a VNC client', async () => {
    const file = (name: string) => cloud.readSecret('c-nova-config', name);
    await applyExposure({ domains: ['example.org'], ingress: unchecked, consoles: true });
    await waitFor(() => isReady(cr()));
    expect(file('nova-compute.conf')).toContain('novncproxy_base_url = https://novnc.example.org/vnc_lite.html\n');
    expect(file('qemu.conf')).toContain('vnc_tls = 1\nvnc_tls_x509_verify = 1\n');
    expect(file('nova.conf')).toContain('auth_schemes = vencrypt\n');
    await applyExposure({ domains: ['example.org'], ingress: unchecked });
    await waitFor(() => isReady(cr()) && !names(Builtin.Ingress).includes('c-novnc'));
    expect(file('nova-compute.conf')).not.toContain('server_listen');
    expect(file('qemu.conf')).toContain('vnc_tls = 1\n');
  });

  it('use one NodePort per API', async () => {
    await applyExposure({ domains: ['example.org'], service: { type: 'NodePort' } });
    await waitFor(() => isReady(cr()));
    const { ports } = specOf(cloud.get(Builtin.Service, 'c-nova-public')) as { ports: { nodePort: number }[] };
    expect(publicEndpoints().at(-1)).toBe(`https://nova.example.org:${ports[0]?.nodePort}`);
  });

  it('use the load balancer address of each API once it is assigned', async () => {
    await applyExposure({ service: { type: 'LoadBalancer', annotations: { 'example.org/pool': 'public' } } });
    await waitFor(() => endpointsCondition()?.reason === 'AddressPending');
    expect(endpointsCondition()?.message).toMatch(/Service\/c-\w+-public/);
    expect(publicEndpoints()).toEqual(services.map(() => undefined));
    for (const [index, name] of services.entries()) {
      const status = { loadBalancer: { ingress: [{ ip: `192.0.2.${index}` }] } };
      const ref = { namespace: 'default', name: `c-${name}-public` };
      await cloud.admin.mergePatch(Builtin.Service, ref, { status }, { subresource: 'status' });
    }
    await waitFor(() => isReady(cr()));
    expect(publicEndpoints().slice(0, 2)).toEqual(['https://192.0.2.0:5000', 'https://192.0.2.1:9292']);
    expect(cloud.get(Builtin.Service, 'c-nova-public')?.metadata.annotations).toMatchObject({
      'example.org/pool': 'public',
    });
  });
});
