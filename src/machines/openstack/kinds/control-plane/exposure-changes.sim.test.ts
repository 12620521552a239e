import { describe, expect, it } from 'vitest';
import {
  conditionOf,
  isReady,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { installStubCrd } from '../../../../../test/support/install-crd.ts';
import {
  BackendTLSPolicy,
  Builtin,
  HTTPRoute,
  refOf,
  type KubeObject,
  type ResourceType,
} from '../../../../kube/object.ts';
import { readStatusCheckpoint, readStoredStatus } from '../../../engine/status/stored-status.ts';
import { getTlsSpec } from './service-tls.ts';

const controlPlane = 'OpenStackControlPlane';
const base = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const domains = ['example.org'];
const gateway = (name: string) => ({ domains, gateway: { name, namespace: 'gateways' } });
const ingress = (className: string) => ({ domains, ingress: { className } });
const loadBalancer = (overrides = {}) => ({ service: { type: 'LoadBalancer', ...overrides } });
const nodePort = { domains, service: { type: 'NodePort' } };

interface ExposureSpec {
  readonly parentRefs?: readonly object[];
  readonly hostnames?: readonly string[];
  readonly tls?: readonly { readonly secretName: string }[];
  readonly rules?: readonly { readonly host?: string }[];
}

const specOf = (object: KubeObject) => object['spec'] as ExposureSpec;

/** Starts a Ready control plane, with fake controllers for Gateways, Ingresses and load balancers. */
async function setUp() {
  const cloud: TestCluster = await createReadyCluster([[controlPlane, 'c', base]]);
  await installStubCrd(cloud, HTTPRoute);
  await installStubCrd(cloud, BackendTLSPolicy);
  await cloud.start();
  const list = (type: ResourceType) => cloud.world.api.store.list(type, namespace);
  const services = () => list(Builtin.Service).filter(({ metadata }) => metadata.name.endsWith('-public'));
  const objects = () => [...list(HTTPRoute), ...list(Builtin.Ingress), ...services()];
  const getControlPlane = () => cloud.cr(controlPlane, 'c');
  const setStatus = (type: ResourceType, object: KubeObject, status: object) =>
    cloud.admin.mergePatch(type, refOf(object), { status }, { subresource: 'status' });

  let addresses = 0;
  async function assignAddresses(): Promise<void> {
    for (const object of [...list(Builtin.Ingress), ...services()]) {
      if (JSON.stringify(object['status'] ?? {}).includes('"ip"')) continue;
      const type = object.kind === 'Ingress' ? Builtin.Ingress : Builtin.Service;
      await setStatus(type, object, { loadBalancer: { ingress: [{ ip: `192.0.2.${++addresses}` }] } });
    }
  }
  async function issueCertificates(): Promise<void> {
    for (const { secretName: name } of list(Builtin.Ingress).flatMap((object) => specOf(object).tls ?? []))
      await cloud.admin.apply(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name } });
  }
  async function acceptRoutes(resolvedRefs = 'True'): Promise<void> {
    const accepted = { type: 'Accepted', status: 'True' };
    for (const route of list(HTTPRoute)) {
      const conditions = [accepted, { type: 'ResolvedRefs', status: resolvedRefs }].map((condition) => ({
        ...condition,
        observedGeneration: route.metadata.generation,
      }));
      await setStatus(HTTPRoute, route, { parents: [{ parentRef: specOf(route).parentRefs?.[0], conditions }] });
    }
    for (const policy of list(BackendTLSPolicy))
      await setStatus(BackendTLSPolicy, policy, { ancestors: [{ conditions: [accepted] }] });
  }
  const isGenerationObserved = () =>
    readStoredStatus(getControlPlane()!)?.observedGeneration === getControlPlane()?.metadata.generation;

  return {
    cloud,
    objects,
    assignAddresses,
    issueCertificates,
    acceptRoutes,
    uids: () => objects().map(({ metadata }) => metadata.uid),
    condition: () => conditionOf(getControlPlane(), 'PublicEndpointsReady'),
    /** Returns Glance's public URL in the Keystone catalog, as written by the last successful `endpoint-create` Job. */
    catalogUrl: () => readStatusCheckpoint(cloud.cr('Glance', 'c-glance')!)?.jobs['endpoint-create']?.['public'],
    /** Changes the spec and runs the operator until it is idle. The fake controllers do not run. */
    async change(desired: object | undefined): Promise<void> {
      await cloud.apply(controlPlane, 'c', {
        ...base,
        ...(desired && { endpoints: { public: desired } }),
      });
      await cloud.clock.advance(300_000);
    },
    /** Runs the controllers until the control plane is Ready. */
    async converge(): Promise<void> {
      for (let round = 0; round < 60; round++) {
        await assignAddresses();
        await issueCertificates();
        await acceptRoutes();
        await cloud.clock.advance(60_000);
        if (isReady(getControlPlane()) && isGenerationObserved()) return;
      }
      expect.fail(conditionOf(getControlPlane(), 'Ready')?.message);
    },
  };
}

describe('a change of exposure', () => {
  it.each([
    { change: 'Ingress to Gateway', from: ingress('a'), to: gateway('a') },
    { change: 'Gateway to Ingress', from: gateway('a'), to: ingress('a') },
    { change: 'Gateway to Service', from: gateway('a'), to: loadBalancer() },
    { change: 'Service to Ingress', from: loadBalancer(), to: ingress('a') },
    { change: 'gateway.name', from: gateway('a'), to: gateway('b') },
    { change: 'ingress.className', from: ingress('a'), to: ingress('b') },
    { change: 'service.type', from: nodePort, to: loadBalancer() },
    { change: 'service.loadBalancerClass', from: loadBalancer(), to: loadBalancer({ loadBalancerClass: 'b' }) },
    { change: 'the port of a Service', from: loadBalancer(), to: { ...loadBalancer(), port: 80 } },
  ])('keeps the old objects and URL until the new objects are ready: $change', async ({ from, to }) => {
    const harness = await setUp();
    await harness.change(from);
    await harness.converge();
    const [oldObjects, oldUrl] = [harness.objects(), harness.catalogUrl()];

    await harness.change(to);
    expect(harness.objects()).toEqual(expect.arrayContaining(oldObjects));
    expect(harness.objects()).toHaveLength(10);
    expect(harness.catalogUrl()).toBe(oldUrl);
    expect(harness.condition()?.status).toBe('False');

    await harness.converge();
    expect(harness.objects()).toHaveLength(5);
    for (const { metadata } of oldObjects) expect(harness.uids()).not.toContain(metadata.uid);
  });

  it.each([
    { change: 'service.type', from: loadBalancer(), to: nodePort },
    { change: 'removal', from: ingress('a'), to: undefined },
    {
      change: 'removal of a host',
      from: { ...ingress('a'), hosts: { glance: ['image.example.com'] } },
      to: ingress('a'),
    },
    { change: 'scheme', from: ingress('a'), to: { ...ingress('a'), scheme: 'http' } },
  ])('serves the old URL until the catalog has moved: $change', async ({ from, to }) => {
    const harness = await setUp();
    const servedEndpoints = () =>
      harness
        .objects()
        .filter(({ metadata }) => metadata.name.startsWith('c-glance'))
        .flatMap((object) => {
          const { rules = [{}], tls } = specOf(object);
          return rules.map(({ host }) => ({
            host,
            hasTls: tls !== undefined,
            type: Object(object['spec']).type as unknown,
          }));
        });
    const pauseGlance = (paused: string) =>
      harness.cloud.admin.mergePatch(
        harness.cloud.typeOf('Glance'),
        { namespace, name: 'c-glance' },
        { metadata: { annotations: { 'openstack.k8s.io/paused': paused } } },
      );
    await harness.change(from);
    await harness.converge();
    const [[oldEndpoint], oldUrl] = [servedEndpoints(), harness.catalogUrl()];

    await pauseGlance('true');
    await harness.change(to);
    expect(servedEndpoints()).toContainEqual(oldEndpoint);

    await pauseGlance('false');
    await harness.converge();
    expect(harness.catalogUrl()).not.toBe(oldUrl);
    expect(servedEndpoints()).not.toContainEqual(oldEndpoint);
  });

  it('reuses the old objects when it is reverted', async () => {
    const harness = await setUp();
    await harness.change(gateway('a'));
    await harness.converge();
    const uids = harness.uids();
    await harness.change(gateway('misspelled'));
    await harness.change(gateway('a'));
    expect(harness.uids()).toEqual(uids);
    expect(harness.condition()?.status).toBe('True');
  });

  it('runs two methods together, and moves the catalog only when the old one is removed', async () => {
    const harness = await setUp();
    const service = { domains, ...loadBalancer() };
    await harness.change(service);
    await harness.converge();
    await harness.change({ ...service, ...gateway('a') });
    await harness.converge();
    expect([harness.objects().length, harness.catalogUrl()]).toEqual([10, 'https://glance.example.org:9292']);
    await harness.change(gateway('a'));
    expect([harness.objects().length, harness.catalogUrl()]).toEqual([5, 'https://glance.example.org']);
  });

  it('keeps the routes and their TLS policies until the APIs accept the plaintext connections of an Ingress', async () => {
    const harness = await setUp();
    const { cloud } = harness;
    const mode = () => getTlsSpec(cloud.cr('Glance', 'c-glance')).tls?.mode;
    await harness.change(gateway('a'));
    await harness.converge();
    expect(mode()).toBe('Required');
    const removals: object[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object: { kind, metadata } }) => {
      if (type === 'DELETED' && metadata.name === 'c-glance') removals.push({ kind, mode: mode() });
    });
    const unchecked = { domains, ingress: { backendTLS: false, waitForAddress: false, waitForCertificate: false } };
    await harness.change(unchecked);
    await harness.converge();
    expect(removals).toEqual(['HTTPRoute', 'BackendTLSPolicy'].map((kind) => ({ kind, mode: 'Preferred' })));
  });
});

describe('a public endpoint', () => {
  it('is not ready while its Ingress has no address or no certificate', async () => {
    const harness = await setUp();
    await harness.change(ingress('a'));
    expect([harness.condition()?.reason, harness.catalogUrl()]).toEqual(['AddressPending', undefined]);
    await harness.assignAddresses();
    await harness.cloud.clock.advance(60_000);
    expect([harness.condition()?.reason, harness.catalogUrl()]).toEqual(['IngressCertificateMissing', undefined]);
    await harness.issueCertificates();
    await harness.cloud.clock.advance(60_000);
    expect([harness.condition()?.status, harness.catalogUrl()]).toEqual(['True', 'https://glance.example.org']);
  });

  it('is not ready while the Gateway cannot resolve the backend of its route', async () => {
    const harness = await setUp();
    await harness.change(gateway('a'));
    await harness.acceptRoutes('False');
    await harness.cloud.clock.advance(60_000);
    expect([harness.condition()?.reason, harness.catalogUrl()]).toEqual(['BackendUnavailable', undefined]);
  });

  it('can have its own Service annotations', async () => {
    const harness = await setUp();
    const annotations = { 'example.org/address': 'shared' };
    await harness.change(loadBalancer({ annotations, apiAnnotations: { nova: { 'example.org/address': 'own' } } }));
    const addressOf = (name: string) =>
      harness.cloud.get(Builtin.Service, name)?.metadata.annotations?.['example.org/address'];
    expect(['c-nova-public', 'c-glance-public'].map(addressOf)).toEqual(['own', 'shared']);
  });
});
