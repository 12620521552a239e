import { beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, testCloud, type TestCloud } from '../../test/support/cloud.ts';
import { install } from '../../test/support/install.ts';
import { mentioning } from '../../test/support/messages.ts';
import { BackendTLSPolicy, Builtin, HTTPRoute, type KubeObject, type ResourceType } from '../kube/object.ts';

let cloud: TestCloud;
const gateway = { name: 'public', namespace: 'gateways' };
/** The simulated cluster has no ingress controller. */
const unchecked = { waitForAddress: false, waitForCertificate: false };
const blocks = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

beforeEach(async () => {
  cloud = await testCloud();
  await cloud.start();
});

const write = (way?: object, more?: object) =>
  cloud.apply('OpenStackControlPlane', 'c', {
    ovnNetwork: {},
    ...more,
    ...(way === undefined ? {} : { endpoints: { public: way } }),
  });
const cr = () => cloud.cr('OpenStackControlPlane', 'c');
const until = async (holds: () => boolean): Promise<void> => {
  expect(await cloud.clock.until(holds, 1_200_000)).toBe(true);
};
const open = () => conditionOf(cr(), 'PublicEndpointsReady');
const specOf = (object: KubeObject | undefined) => (object?.['spec'] ?? {}) as Record<string, unknown>;
/** What stands in the catalog for users, by the resources that write it there. */
const told = () => blocks.map((name) => specOf(cloud.cr(kindOf(name), `c-${name}`))['publicEndpoint']);
const kindOf = (name: string): string => name.charAt(0).toUpperCase() + name.slice(1);
const names = (type: ResourceType) => cloud.world.api.store.list(type, 'default').map(({ metadata }) => metadata.name);

/** As the controller of the Gateway says whether it takes the routes as they are now. */
async function answer(status: 'True' | 'False', message = ''): Promise<void> {
  for (const route of cloud.world.api.store.list(HTTPRoute, 'default')) {
    const { name, generation } = route.metadata;
    const reason = status === 'True' ? 'Accepted' : 'NotAllowedByListeners';
    const condition = { type: 'Accepted', status, reason, message, observedGeneration: generation };
    const parents = [{ parentRef: gateway, controllerName: 'example.org/test', conditions: [condition] }];
    const ref = { namespace: 'default', name };
    await cloud.admin.mergePatch(HTTPRoute, ref, { status: { parents } }, { subresource: 'status' });
  }
}

describe('Users come in by a Gateway', () => {
  it('as soon as Gateway API is there, while all else goes on without', async () => {
    await write({ domains: ['one.example.org'], gateway });
    await until(() => conditionOf(cr(), 'CoreServicesReady')?.status === 'True');
    expect(isReady(cr())).toBe(false);
    expect(open()).toMatchObject({
      status: 'False',
      reason: 'CRDNotInstalled',
      message: mentioning('HTTPRoute', 'gateway.networking.k8s.io/v1'),
    });
    expect(told()).toEqual(blocks.map(() => undefined));

    await install(cloud, HTTPRoute);
    await until(() => names(HTTPRoute).length === 5);
    await until(() => open()?.reason === 'RouteNotAccepted');
    expect(open()?.message).toEqual(mentioning('Gateway/public', 'gateways'));
    await answer('False', 'no listener allows this namespace');
    await until(() => open()?.message.includes('no listener allows this namespace') === true);
    expect(told()).toEqual(blocks.map(() => undefined));

    await answer('True');
    await until(() => isReady(cr()));
    expect(told()).toEqual(blocks.map((name) => `https://${name}.one.example.org`));
    expect(specOf(cloud.get(HTTPRoute, 'c-glance'))).toEqual({
      parentRefs: [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', ...gateway }],
      hostnames: ['glance.one.example.org'],
      rules: [
        {
          matches: [{ path: { type: 'PathPrefix', value: '/' } }],
          backendRefs: [{ group: '', kind: 'Service', name: 'c-glance-api', port: 9292, weight: 1 }],
          timeouts: { request: '0s' },
        },
      ],
    });
    const { publicEndpoint } = (cr()?.['status'] ?? {}) as { publicEndpoint?: string };
    expect(publicEndpoint).toBe('https://keystone.one.example.org/v3');

    // A new domain is told to nobody before it leads in, and the old one leads in until it is taken out.
    const domains = ['two.example.org', 'one.example.org'];
    await expect(write({ domains: ['two.example.org'], gateway })).rejects.toMatchObject({
      reason: 'Invalid',
      causes: [{ field: 'spec.endpoints.public' }],
    });
    await write({ domains, gateway });
    await until(() => open()?.reason === 'RouteNotAccepted');
    await cloud.clock.advance(60_000);
    expect(told()).toEqual(blocks.map((name) => `https://${name}.one.example.org`));
    expect(specOf(cloud.get(HTTPRoute, 'c-nova'))['hostnames']).toEqual(domains.map((each) => `nova.${each}`));
    await answer('True');
    await until(() => isReady(cr()) && told()[0] === 'https://keystone.two.example.org');
    expect(told()).toEqual(blocks.map((name) => `https://${name}.two.example.org`));

    await write();
    await until(() => isReady(cr()) && names(HTTPRoute).length === 0);
    expect(told()).toEqual(blocks.map(() => undefined));
  });
});

describe('A Gateway before APIs with TLS', () => {
  const way = { domains: ['example.org'], gateway, consoles: true };
  const tls = { tls: { enabled: true } };
  const modes = () => {
    const all = blocks.map(
      (name) => specOf(cloud.cr(kindOf(name), `c-${name}`))['tls'] as { mode: string } | undefined,
    );
    return [...new Set(all.map((one) => one?.mode ?? 'none'))].join();
  };
  const backends = (name: string) =>
    (
      specOf(cloud.get(HTTPRoute, name))['rules'] as { backendRefs: { name: string; port: number; weight: number }[] }[]
    )[0]?.backendRefs ?? [];

  /** With a gateway that takes every route; all the while no user is led to a port that its Service lacks. */
  async function reach(holds: () => boolean): Promise<void> {
    const look = (): boolean => {
      for (const { name, port } of names(HTTPRoute).flatMap(backends)) {
        const ports = specOf(cloud.get(Builtin.Service, name))['ports'] as { port: number }[] | undefined;
        if (ports?.every((one) => one.port !== port) === true) throw new Error(`Service/${name} has no port ${port}`);
      }
      return holds();
    };
    for (let round = 0; round < 200; round++) {
      // The clock goes from timer to timer, and none of the operator's may be so near.
      cloud.clock.after(10_000, () => {});
      if (await cloud.clock.until(look, 10_000)) break;
      await answer('True');
    }
    expect(holds(), `${modes()}: ${conditionOf(cr(), 'Ready')?.message}`).toBe(true);
  }

  it.each([
    { back: 'without TLS', last: 'none', again: () => write(way) },
    {
      back: 'where it is told to',
      last: 'Preferred',
      again: () => write({ ...way, gateway: { ...gateway, backendTLS: false } }, tls),
    },
  ])('calls them so once it has said that it can, and goes back $back', async ({ last, again }) => {
    await install(cloud, HTTPRoute);
    await write(way, tls);
    await reach(() => open()?.reason === 'CRDNotInstalled' && open()?.message.includes('BackendTLSPolicy') === true);
    await install(cloud, BackendTLSPolicy);
    await reach(() => conditionOf(cr(), 'Ready')?.reason === 'PolicyNotAccepted');
    expect(modes()).toBe('Preferred');
    expect(backends('c-nova')).toMatchObject([
      { port: 8774, weight: 1 },
      { port: 13774, weight: 0 },
    ]);

    const status = { ancestors: [{ ancestorRef: gateway, conditions: [{ type: 'Accepted', status: 'True' }] }] };
    for (const name of names(BackendTLSPolicy))
      await cloud.admin.mergePatch(
        BackendTLSPolicy,
        { namespace: 'default', name },
        { status },
        { subresource: 'status' },
      );
    await reach(() => modes() === 'Required' && isReady(cr()));
    expect(backends('c-nova')).toMatchObject([{ port: 13774, weight: 1 }]);
    expect(specOf(cloud.get(BackendTLSPolicy, 'c-neutron'))['validation']).toMatchObject({
      hostname: 'c-neutron-server.default.svc',
    });
    expect(backends('c-novnc')).toMatchObject([{ name: 'c-nova-novncproxy', port: 13080 }]);
    const authority = cloud.get(Builtin.Secret, 'c-authority')?.['data'] as { 'tls.crt': string };
    expect(cloud.get(Builtin.ConfigMap, 'c-ca-bundle')?.['data']).toEqual({ 'ca.crt': atob(authority['tls.crt']) });

    await again();
    await reach(() => modes() === last && isReady(cr()) && names(BackendTLSPolicy).length === 0);
    expect(backends('c-nova')).toMatchObject([{ port: 8774, weight: 1 }]);
    expect(cloud.get(Builtin.ConfigMap, 'c-ca-bundle')).toBeUndefined();
  });
});

describe('Users come in without a Gateway', () => {
  it('by an Ingress for each API, which has what its controller is told', async () => {
    const annotations = { 'nginx.ingress.kubernetes.io/proxy-body-size': '0' };
    const hosts = { keystone: ['id.example.org'] };
    await write({
      domains: ['example.org'],
      hosts,
      port: 8443,
      ingress: { ...unchecked, className: 'nginx', annotations },
    });
    await until(() => isReady(cr()));
    expect(told().slice(0, 2)).toEqual(['https://id.example.org:8443', 'https://glance.example.org:8443']);
    const keystone = cloud.get(Builtin.Ingress, 'c-keystone');
    expect(keystone?.metadata.annotations).toMatchObject(annotations);
    expect(specOf(keystone)).toMatchObject({
      ingressClassName: 'nginx',
      tls: [{ hosts: ['id.example.org', 'keystone.example.org'], secretName: 'c-keystone-tls' }],
      rules: [{ host: 'id.example.org' }, { host: 'keystone.example.org' }],
    });
  });

  it('to consoles where they are asked for, which QEMU shows to the proxy alone', async () => {
    const file = (name: string): string =>
      atob((cloud.get(Builtin.Secret, 'c-nova-config')?.['data'] as Record<string, string> | undefined)?.[name] ?? '');
    await write({ domains: ['example.org'], ingress: unchecked, consoles: true });
    await until(() => isReady(cr()));
    expect(file('nova-compute.conf')).toContain('novncproxy_base_url = https://novnc.example.org/vnc_lite.html\n');
    expect(file('qemu.conf')).toContain('vnc_tls = 1\nvnc_tls_x509_verify = 1\n');
    expect(file('nova.conf')).toContain('auth_schemes = vencrypt\n');
    await write({ domains: ['example.org'], ingress: unchecked });
    await until(() => isReady(cr()) && !names(Builtin.Ingress).includes('c-novnc'));
    expect(file('nova-compute.conf')).not.toContain('server_listen');
    expect(file('qemu.conf')).toContain('vnc_tls = 1\n');
  });

  it('by a port of every node for each API', async () => {
    await write({ domains: ['example.org'], service: { type: 'NodePort' } });
    await until(() => isReady(cr()));
    const { ports } = specOf(cloud.get(Builtin.Service, 'c-nova-public')) as { ports: { nodePort: number }[] };
    expect(told().at(-1)).toBe(`http://nova.example.org:${ports[0]?.nodePort}`);
  });

  it('by the address that somebody gives each API, once he has', async () => {
    await write({ service: { type: 'LoadBalancer', annotations: { 'example.org/pool': 'public' } } });
    await until(() => open()?.reason === 'AddressPending');
    expect(open()?.message).toMatch(/Service\/c-\w+-public/);
    expect(told()).toEqual(blocks.map(() => undefined));
    for (const [index, name] of blocks.entries()) {
      const status = { loadBalancer: { ingress: [{ ip: `192.0.2.${index}` }] } };
      const ref = { namespace: 'default', name: `c-${name}-public` };
      await cloud.admin.mergePatch(Builtin.Service, ref, { status }, { subresource: 'status' });
    }
    await until(() => isReady(cr()));
    expect(told().slice(0, 2)).toEqual(['http://192.0.2.0:5000', 'http://192.0.2.1:9292']);
    expect(cloud.get(Builtin.Service, 'c-nova-public')?.metadata.annotations).toMatchObject({
      'example.org/pool': 'public',
    });
  });
});
