// @module-tag slow
import { beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { createTestCa } from '../../../../test/support/certificates.ts';
import { createTestCli } from '../../../../test/support/cli.ts';
import {
  conditionOf,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../../../../test/support/test-cluster.ts';
import { mentions } from '../../../../test/support/messages.ts';
import type { KubeClient } from '../../../kube/client.ts';
import { ApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import { runCli } from '../run.ts';

let cloud: TestCluster;
let client: KubeClient;
let out: string;
let err: string;
let files: Record<string, string>;

beforeEach(async () => {
  cloud = await createTestCluster();
  client = cloud.admin;
});

async function runCloudsYaml(...args: string[]): Promise<number> {
  [out, err, files] = ['', '', {}];
  const complain = (text: string): void => void (err += text);
  const cli = createTestCli({ client, clock: cloud.clock }, (text) => void (out += text), {
    printError: complain,
    saveClientFile: (name, content) => {
      files[`/config/${name}`] = content;
      return `/config/${name}`;
    },
  });
  let code: number | undefined;
  const finished = runCli(['clouds-yaml', ...args], cli).then((exitCode) => (code = exitCode));
  await cloud.clock.advanceUntil(() => code !== undefined, 60_000);
  return finished;
}

async function deployKeystone(spec: object = {}): Promise<void> {
  await cloud.start();
  for (const kind of ['MariaDB', 'Memcached', 'Keystone'])
    await cloud.apply(kind, kind.toLowerCase(), kind === 'Keystone' ? spec : {});
  await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'keystone')), 600_000);
}

/** Returns a client that adds a public endpoint to the status of every listed resource. */
function withPublicEndpoint(publicEndpoint: string): KubeClient {
  const { admin } = cloud;
  const list = async (...listArgs: Parameters<KubeClient['list']>) => {
    const found = await admin.list(...listArgs);
    return {
      ...found,
      items: found.items.map((cr) => ({ ...cr, status: { ...(cr['status'] as object), publicEndpoint } })),
    };
  };
  return { ...admin, list: list as KubeClient['list'] };
}

describe('kubectl openstack clouds-yaml', () => {
  it('prints only the admin credentials, under the name of the control plane', async () => {
    await cloud.start();
    await cloud.apply('OpenStackControlPlane', 'cloud', { region: 'north', ovnNetwork: {} });
    await cloud.clock.advanceUntil(() => cloud.cr('OpenStackControlPlane', 'cloud')?.['status'] !== undefined, 60_000);
    expect(await runCloudsYaml()).toBe(1);
    expect([out, err]).toEqual(['', expect.stringContaining('Keystone')]);

    await cloud.clock.advanceUntil(() => isReady(cloud.cr('Keystone', 'cloud-keystone')), 600_000);
    await cloud.clock.advance(60_000);
    const password = cloud.readSecret('cloud-keystone-admin-password', 'password');
    expect(password).toHaveLength(32);
    const auth_url = `https://cloud-keystone-api.${namespace}.svc:13000/v3`;
    for (const args of [[], ['cloud'], ['oscp/cloud'], ['cloud-keystone'], ['keystone/cloud-keystone']]) {
      expect(await runCloudsYaml(...args)).toBe(0);
      expect(parse(out)).toEqual({
        clouds: {
          cloud: {
            auth: {
              auth_url,
              username: 'admin',
              password,
              project_name: 'admin',
              user_domain_name: 'Default',
              project_domain_name: 'Default',
            },
            cacert: 'cloud.crt',
            region_name: 'north',
            interface: 'internal',
            identity_api_version: 3,
          },
        },
      });
      // The warning about the missing operator Lease must go to standard error, because users save standard output as
      // clouds.yaml.
      expect(err).toContain('kubectl apply -k config/');
      expect(err).toContain(auth_url);
      expect(err).not.toContain(password);
    }
    expect(await runCloudsYaml('nova/cloud-nova')).toBe(3);
  });

  it('uses the public endpoint if one exists, unless --internal is set', async () => {
    await deployKeystone();
    client = withPublicEndpoint('https://keystone.example.org/v3');
    expect(await runCloudsYaml()).toBe(0);
    expect(parse(out)).toMatchObject({
      clouds: { keystone: { auth: { auth_url: 'https://keystone.example.org/v3' }, interface: 'public' } },
    });
    expect(err).not.toMatch(/https?:/);
    expect(await runCloudsYaml('--internal')).toBe(0);
    expect(parse(out)).toMatchObject({
      clouds: { keystone: { auth: { auth_url: 'http://keystone-api.default.svc:5000/v3' }, interface: 'internal' } },
    });
    expect(err).toContain('http://keystone-api.default.svc:5000/v3');
  });

  it('saves the CA only if clients of the public endpoint see the certificate of the API', async () => {
    const ca = await createTestCa();
    const tls = { caSecretName: 'ca', hosts: ['192.0.2.7'] };
    const publicEndpoint = 'https://192.0.2.7:30500';
    await client.create(Builtin.Secret, {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { namespace, name: 'ca' },
      stringData: { 'tls.crt': ca.certificate, 'tls.key': ca.key },
    });
    await deployKeystone({ publicEndpoint, tls });
    expect(await runCloudsYaml()).toBe(0);
    expect([parse(out).clouds.keystone.cacert, files]).toEqual([undefined, {}]);

    await cloud.apply('Keystone', 'keystone', { publicEndpoint, tls: { ...tls, passthrough: true } });
    expect(await runCloudsYaml()).toBe(0);
    expect(files[parse(out).clouds.keystone.cacert]?.trim()).toBe(ca.certificate.trim());
  });

  it('requires a resource name if there are several Keystone resources', async () => {
    await deployKeystone();
    await cloud.apply('Keystone', 'another');
    expect(await runCloudsYaml()).toBe(3);
    expect(err).toContain('another, keystone');
    expect(await runCloudsYaml('missing')).toBe(3);
    expect(err).toMatch(mentions('missing', 'mariadb/mariadb', 'memcached/memcached', 'keystone/another'));
    expect(await runCloudsYaml('another')).toBe(1);
    expect(err).toMatch(mentions('Keystone/another', 'why -n default keystone/another'));
    expect(out).toBe('');
    expect(await runCloudsYaml('keystone')).toBe(0);
  });

  it('succeeds while Keystone is available but not Ready', async () => {
    await deployKeystone({ replicas: 2 });
    cloud.world.faults.inject('image-missing:keystone-api');
    await cloud.apply('Keystone', 'keystone', { replicas: 3 });
    await cloud.clock.advanceUntil(() => !isReady(cloud.cr('Keystone', 'keystone')), 60_000);
    expect(await runCloudsYaml()).toBe(0);
    await cloud.apply('Keystone', 'keystone', { replicas: 0 });
    const isAvailable = () => conditionOf(cloud.cr('Keystone', 'keystone'), 'Available')?.status === 'True';
    await cloud.clock.advanceUntil(() => !isAvailable(), 60_000);
    expect(await runCloudsYaml()).toBe(1);
    expect(err).toMatch(mentions('Keystone/keystone', 'Deployment/keystone-api', 'kubectl openstack why'));
  });

  it('reports an unreadable or missing password Secret', async () => {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'mine' } };
    await client.create(Builtin.Secret, { ...secret, data: { password: Buffer.from('no: "1"').toString('base64') } });
    await deployKeystone({ adminPasswordSecretName: 'mine' });
    expect(await runCloudsYaml()).toBe(0);
    expect(parse(out)).toMatchObject({ clouds: { keystone: { auth: { password: 'no: "1"' } } } });

    const { admin } = cloud;
    const get: typeof admin.get = (type, ...rest) =>
      type.kind === 'Secret' ? Promise.reject(new ApiError('Forbidden', 'no')) : admin.get(type, ...rest);
    client = { ...admin, get };
    expect(await runCloudsYaml()).toBe(3);
    expect(err).toContain('Secret/mine');

    client = admin;
    await admin.delete(Builtin.Secret, { namespace, name: 'mine' });
    expect(await runCloudsYaml()).toBe(1);
    expect(err).toMatch(mentions('Secret/mine', 'password', 'kubectl openstack why -n default keystone/keystone'));
    expect(out).toBe('');
  });
});
