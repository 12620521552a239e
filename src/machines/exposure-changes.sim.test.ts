import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, readyCloud, type TestCloud } from '../../test/support/cloud.ts';
import { install } from '../../test/support/install.ts';
import { BackendTLSPolicy, Builtin, HTTPRoute, refOf, type KubeObject, type ResourceType } from '../kube/object.ts';
import { storedLedger, storedStatus } from './engine/status/stored.ts';
import { securedOf } from './parts/tls/cloud-tls.ts';

const controlPlane = 'OpenStackControlPlane';
const base = { ovnNetwork: {}, nova: { virtType: 'fake' } };
const domains = ['example.org'];
const gateway = (name: string) => ({ domains, gateway: { name, namespace: 'gateways' } });
const ingress = (className: string) => ({ domains, ingress: { className } });
const loadBalancer = (more = {}) => ({ service: { type: 'LoadBalancer', ...more } });
const nodePort = { domains, service: { type: 'NodePort' } };

interface ExposureSpec {
  readonly parentRefs?: readonly object[];
  readonly hostnames?: readonly string[];
  readonly tls?: readonly { readonly secretName: string }[];
  readonly rules?: readonly { readonly host?: string }[];
}

const specOf = (object: KubeObject) => object['spec'] as ExposureSpec;

/** A Ready control plane, with stand-ins for the controllers of Gateways, Ingresses and load balancers. */
async function setUp(more: object = {}) {
  const cloud: TestCloud = await readyCloud([[controlPlane, 'c', { ...base, ...more }]]);
  await install(cloud, HTTPRoute);
  await install(cloud, BackendTLSPolicy);
  await cloud.start();
  const list = (type: ResourceType) => cloud.world.api.store.list(type, namespace);
  const services = () => list(Builtin.Service).filter(({ metadata }) => metadata.name.endsWith('-public'));
  const objects = () => [...list(HTTPRoute), ...list(Builtin.Ingress), ...services()];
  const cr = () => cloud.cr(controlPlane, 'c');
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
  const isCurrent = () => storedStatus(cr()!)?.observedGeneration === cr()?.metadata.generation;

  return {
    cloud,
    objects,
    assignAddresses,
    issueCertificates,
    acceptRoutes,
    uids: () => objects().map(({ metadata }) => metadata.uid),
    condition: () => conditionOf(cr(), 'PublicEndpointsReady'),
    /** The URL with which the catalog Job of Glance last succeeded. */
    catalogUrl: () => storedLedger(cloud.cr('Glance', 'c-glance')!)?.jobs['endpoint-create']?.['public'],
    /** Changes the spec, and runs the operator until it is idle. The controllers do not react. */
    async change(desired: object | undefined): Promise<void> {
      await cloud.apply(controlPlane, 'c', { ...base, ...more, ...(desired && { endpoints: { public: desired } }) });
      await cloud.clock.advance(300_000);
    },
    /** Runs the controllers until the control plane is Ready. */
    async converge(): Promise<void> {
      for (let round = 0; round < 60; round++) {
        await assignAddresses();
        await issueCertificates();
        await acceptRoutes();
        await cloud.clock.advance(60_000);
        if (isReady(cr()) && isCurrent()) return;
      }
      expect.fail(conditionOf(cr(), 'Ready')?.message);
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
    const scene = await setUp();
    await scene.change(from);
    await scene.converge();
    const [oldObjects, oldUrl] = [scene.objects(), scene.catalogUrl()];

    await scene.change(to);
    expect(scene.objects()).toEqual(expect.arrayContaining(oldObjects));
    expect(scene.objects()).toHaveLength(10);
    expect(scene.catalogUrl()).toBe(oldUrl);
    expect(scene.condition()?.status).toBe('False');

    await scene.converge();
    expect(scene.objects()).toHaveLength(5);
    for (const { metadata } of oldObjects) expect(scene.uids()).not.toContain(metadata.uid);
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
    const scene = await setUp();
    const served = () =>
      scene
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
      scene.cloud.admin.mergePatch(
        scene.cloud.typeOf('Glance'),
        { namespace, name: 'c-glance' },
        { metadata: { annotations: { 'openstack.k8s.io/paused': paused } } },
      );
    await scene.change(from);
    await scene.converge();
    const [[old], oldUrl] = [served(), scene.catalogUrl()];

    await pauseGlance('true');
    await scene.change(to);
    expect(served()).toContainEqual(old);

    await pauseGlance('false');
    await scene.converge();
    expect(scene.catalogUrl()).not.toBe(oldUrl);
    expect(served()).not.toContainEqual(old);
  });

  it('reuses the old objects when it is reverted', async () => {
    const scene = await setUp();
    await scene.change(gateway('a'));
    await scene.converge();
    const uids = scene.uids();
    await scene.change(gateway('misspelled'));
    await scene.change(gateway('a'));
    expect(scene.uids()).toEqual(uids);
    expect(scene.condition()?.status).toBe('True');
  });

  it('runs two methods together, and moves the catalog only when the old one is removed', async () => {
    const scene = await setUp();
    const service = { domains, ...loadBalancer() };
    await scene.change(service);
    await scene.converge();
    await scene.change({ ...service, ...gateway('a') });
    await scene.converge();
    expect([scene.objects().length, scene.catalogUrl()]).toEqual([10, 'http://glance.example.org:9292']);
    await scene.change(gateway('a'));
    expect([scene.objects().length, scene.catalogUrl()]).toEqual([5, 'https://glance.example.org']);
  });

  it('keeps the routes and their TLS policies until the APIs accept the plaintext connections of an Ingress', async () => {
    const scene = await setUp({ tls: { enabled: true } });
    const { cloud } = scene;
    const mode = () => securedOf(cloud.cr('Glance', 'c-glance')).tls?.mode;
    await scene.change(gateway('a'));
    await scene.converge();
    expect(mode()).toBe('Required');
    const removals: object[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object: { kind, metadata } }) => {
      if (type === 'DELETED' && metadata.name === 'c-glance') removals.push({ kind, mode: mode() });
    });
    const unchecked = { domains, ingress: { waitForAddress: false, waitForCertificate: false } };
    await scene.change(unchecked);
    await scene.converge();
    expect(removals).toEqual(['HTTPRoute', 'BackendTLSPolicy'].map((kind) => ({ kind, mode: 'Preferred' })));
  });
});

describe('a public endpoint', () => {
  it('is not ready while its Ingress has no address or no certificate', async () => {
    const scene = await setUp();
    await scene.change(ingress('a'));
    expect([scene.condition()?.reason, scene.catalogUrl()]).toEqual(['AddressPending', undefined]);
    await scene.assignAddresses();
    await scene.cloud.clock.advance(60_000);
    expect([scene.condition()?.reason, scene.catalogUrl()]).toEqual(['IngressCertificateMissing', undefined]);
    await scene.issueCertificates();
    await scene.cloud.clock.advance(60_000);
    expect([scene.condition()?.status, scene.catalogUrl()]).toEqual(['True', 'https://glance.example.org']);
  });

  it('is not ready while the Gateway cannot resolve the backend of its route', async () => {
    const scene = await setUp();
    await scene.change(gateway('a'));
    await scene.acceptRoutes('False');
    await scene.cloud.clock.advance(60_000);
    expect([scene.condition()?.reason, scene.catalogUrl()]).toEqual(['BackendUnavailable', undefined]);
  });

  it('can have its own Service annotations', async () => {
    const scene = await setUp();
    const annotations = { 'example.org/address': 'shared' };
    await scene.change(loadBalancer({ annotations, apiAnnotations: { nova: { 'example.org/address': 'own' } } }));
    const addressOf = (name: string) =>
      scene.cloud.get(Builtin.Service, name)?.metadata.annotations?.['example.org/address'];
    expect(['c-nova-public', 'c-glance-public'].map(addressOf)).toEqual(['own', 'shared']);
  });
});
