import { afterEach, beforeEach, expect, it } from 'vitest';
import { conditionOf, isReady, testCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { Builtin } from '../../../kube/object.ts';
import type { Secured } from '../spec.ts';

const apis = ['Keystone', 'Glance', 'Placement', 'Neutron', 'Nova'];
const small = { ovnNetwork: {}, nova: { virtType: 'fake' } };

let cloud: TestCloud;
let end: () => void;
beforeEach(async () => {
  cloud = await testCloud();
  const operator = await cloud.start();
  end = () => {
    operator.kill();
    cloud.world.stop();
  };
});
afterEach(() => end());

const api = (kind: string) => cloud.cr(kind, `c-${kind.toLowerCase()}`);
const modeOf = (kind: string): string => (api(kind)?.['spec'] as Secured | undefined)?.tls?.mode ?? 'none';
const endpointOf = (kind: string) => (api(kind)?.['status'] as { apiEndpoint?: string } | undefined)?.apiEndpoint;
const textOf = (secret: string, key: string): string =>
  atob((cloud.get(Builtin.Secret, secret)?.['data'] as Record<string, string> | undefined)?.[key] ?? '');

/** Until all is Ready and as it is to be in the end; which modes all APIs had in common on the way, in order. */
async function settled(last: string): Promise<string[]> {
  const seen: string[] = [];
  const isThere = (): boolean => {
    const modes = [...new Set(apis.map(modeOf))];
    if (modes.length === 1 && modes[0] !== seen.at(-1)) seen.push(modes[0] ?? '');
    const cr = cloud.cr('OpenStackControlPlane', 'c');
    return modes.join() === last && [cr, ...apis.map(api)].every(isReady);
  };
  const cr = () => conditionOf(cloud.cr('OpenStackControlPlane', 'c'), 'Ready')?.message;
  expect(await cloud.clock.until(isThere, 3_600_000), cr()).toBe(true);
  return seen;
}

it('a new cloud with TLS answers to nothing else, by certificates that all of its services trust', async () => {
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true } });
  await settled('Required');
  expect(endpointOf('Keystone')).toBe('https://c-keystone-api.default.svc:13000/v3');
  expect(textOf('c-keystone-config', 'uwsgi.ini')).toMatch(/^https-socket = 0\.0\.0\.0:13000,/m);
  expect(textOf('c-keystone-config', 'uwsgi.ini')).not.toContain('http-socket');
  const nova = textOf('c-nova-config', 'nova.conf');
  expect(nova).not.toContain('http://c-');
  expect(nova).toMatch(/^\[placement\]\n(.+\n)*cafile = \/etc\/openstack\/apis\.crt$/m);
  expect(textOf('c-nova-config', 'apis.crt')).toBe(textOf('c-authority', 'tls.crt'));
  expect(JSON.stringify(cloud.get(Builtin.Secret, 'c-nova-config'))).not.toContain(
    btoa(textOf('c-authority', 'tls.key')),
  );
});

it('a cloud that runs goes to TLS and back step by step, each when all are Ready with the one before', async () => {
  await cloud.apply('OpenStackControlPlane', 'c', small);
  await settled('none');
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true } });
  expect(await settled('Required')).toEqual(['Optional', 'Preferred', 'Required']);
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: false } });
  expect(await settled('none')).toEqual(['Preferred', 'Optional', 'none']);
  expect(endpointOf('Nova')).toBe('http://c-nova-api.default.svc:8774/v2.1');
});

it('a cloud goes with its authority, which its own services name', async () => {
  await cloud.apply('OpenStackControlPlane', 'c', { ...small, tls: { enabled: true }, deletionPolicy: 'Delete' });
  await settled('Required');
  await cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), { namespace: 'default', name: 'c' });
  const isGone = () => cloud.cr('OpenStackControlPlane', 'c') === undefined;
  expect(await cloud.clock.until(isGone, 3_600_000), 'it is gone').toBe(true);
  expect(cloud.get(Builtin.Secret, 'c-authority')).toBeUndefined();
});
