import type { V1PodTemplateSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  readyMariaDbWithStatus,
  createRenderContext,
} from '../../../../../test/support/render-context.ts';
import { Builtin } from '../../../../kube/object.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { SecretTemplate } from '../../../engine/secret-template.ts';
import { keystone, requiredFernetKeyCount } from './index.ts';
import { renderTemplate } from '../../../../../test/support/secret-template.ts';

const managedResource = (id: string): ManagedResource<unknown> => {
  const found = keystone.managedResources.find((item) => item.id === id);
  if (found === undefined) throw new Error(`no managed resource ${id}`);
  return found;
};

const passwords = ['db-password', 'admin-password'].map((id) =>
  buildLiveObject(Builtin.Secret, `a-${id}`, { digests: { password: digest(id) } }),
);

const scope = (spec: object = {}, overrides: Parameters<typeof createRenderContext>[0] = {}) =>
  createRenderContext<unknown>({
    spec: keystone.declaration.spec.parse(spec),
    objects: passwords,
    workflows: keystone.plan.workflows ?? [],
    dependencies: { database: readyMariaDbWithStatus({ dataID: 'd1' }) },
    ...overrides,
  });

/** Renders keystone.conf and parses it into options by section. All passwords are rendered as `pw`. */
function renderConfig(spec: object): Record<string, Record<string, string>> {
  const { action } = managedResource('config').observe(scope(spec));
  if (action?.verb !== 'create') throw new Error('expected an action that creates the configuration');
  const text = renderTemplate(action.files?.['keystone.conf'] as SecretTemplate, () => 'pw');
  const sections: Record<string, Record<string, string>> = {};
  let section = '';
  for (const line of text.split('\n').filter((item) => item !== '')) {
    if (line.startsWith('[')) sections[(section = line.slice(1, -1))] = {};
    else (sections[section] ?? {})[line.split(' = ')[0] ?? ''] = line.slice(line.indexOf(' = ') + 3);
  }
  return sections;
}

const file = 'keystone.conf' as const;
const configOption = (section: string, key: string, value: string) => ({ file, section, key, value });

describe('Keystone configuration', () => {
  it('connects to a dedicated database with a dedicated user', () => {
    expect(renderConfig({})['database']?.['connection']).toBe(
      'mysql+pymysql://a__keystone:pw@mariadb.ns.svc:3306/a__keystone?ssl_ca=/etc/openstack/database.crt',
    );
  });

  it('applies extraConfig over the defaults, in existing and new sections', () => {
    const config = renderConfig({
      extraConfig: [
        configOption('DEFAULT', 'debug', 'true'),
        configOption('cache', 'enabled', 'false'),
        configOption('cors', 'max_age', '$x'),
      ],
    });
    expect(config['DEFAULT']).toMatchObject({ use_stderr: 'true', debug: 'true' });
    expect(config['cache']).toMatchObject({
      enabled: 'false',
      backend: 'oslo_cache.memcache_pool',
      memcache_pool_flush_on_reconnect: 'true',
    });
    expect(config['cors']).toEqual({ max_age: '$$x' });
  });

  it.each(['constructor', 'toString', 'hasOwnProperty', 'valueOf'])(
    'treats %s as an ordinary section name, without prototype pollution',
    (section) => {
      const keys = Object.keys;
      try {
        expect(
          renderConfig({ extraConfig: [configOption(section, 'keys', 'x'), configOption(section, 'name', 'y')] })[
            section
          ],
        ).toEqual({
          keys: 'x',
          name: 'y',
        });
        expect(Object.keys).toBe(keys);
      } finally {
        Object.keys = keys;
      }
    },
  );
});

describe('Keystone key repositories', () => {
  it.each([
    { section: 'fernet_tokens', secret: 'a-fernet-keys' },
    { section: 'credential', secret: 'a-credential-keys' },
  ])('mounts the $section keys at the configured path in every Pod that uses them', ({ section, secret }) => {
    const keyRepository = renderConfig({})[section]?.['key_repository'];
    for (const id of ['api', 'bootstrap']) {
      const { action } = managedResource(id).observe(scope());
      if (action?.verb !== 'create') throw new Error(`${id} is not created`);
      const { containers, volumes } = (action.object['spec'] as { template: V1PodTemplateSpec }).template.spec ?? {};
      const mount = containers?.[0]?.volumeMounts?.find(({ mountPath }) => mountPath === keyRepository);
      const volume = volumes?.find(({ name }) => name === mount?.name);
      expect({ id, secret: volume?.secret?.secretName }).toEqual({ id, secret });
    }
  });
});

describe('Fernet key retention', () => {
  it.each([
    { hours: 1, keys: 74 },
    { hours: 24, keys: 5 },
    { hours: 72, keys: 3 },
    { hours: 8760, keys: 3 },
  ])(
    'keeps $keys keys at a rotation interval of $hours h, which covers a token lifetime of three days',
    ({ hours, keys }) => {
      expect(requiredFernetKeyCount({ fernetKeyRotationInterval: hours, extraConfig: [] })).toBe(keys);
      // The keys must cover a token's 72-hour lifetime. Each key covers one rotation interval. Two keys, the staged and
      // the primary, do not count.
      expect((keys - 2) * hours).toBeGreaterThanOrEqual(72);
    },
  );

  it.each([
    { description: 'tokens live for a week', options: [configOption('token', 'expiration', '604800')], keys: 11 },
    {
      description: 'the section name has different capitalization',
      options: [configOption('Token', 'expiration', '604800')],
      keys: 11,
    },
    {
      description: 'services may validate expired tokens for a week',
      options: [configOption('token', 'allow_expired_window', '604800')],
      keys: 10,
    },
    {
      description: 'the lifetime is shortened, because older tokens remain valid',
      options: [configOption('token', 'expiration', '3600')],
      keys: 5,
    },
    {
      description: 'an unrelated expiration is set',
      options: [configOption('receipt', 'expiration', '604800')],
      keys: 5,
    },
  ])('keeps $keys daily keys if $description', ({ options, keys }) => {
    const spec = { fernetKeyRotationInterval: 24, extraConfig: options };
    expect(requiredFernetKeyCount(spec)).toBe(keys);
    expect(renderConfig({ extraConfig: options })['fernet_tokens']?.['max_active_keys']).toBe(String(keys));
  });
});

describe('Keystone Job inputs', () => {
  const jobInputs = (id: string, spec: object = {}, overrides: Parameters<typeof createRenderContext>[0] = {}) =>
    JSON.parse(managedResource(id).observe(scope(spec, overrides)).jobInputs ?? '{}') as object;

  it('include the image and data ID for db-sync, but no image for bootstrap', () => {
    const image = 'quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble';
    expect(jobInputs('db-sync')).toEqual({ image, database: 'd1' });
    expect(jobInputs('bootstrap')).toEqual({
      database: 'd1',
      password: digest('admin-password'),
      region: 'RegionOne',
      url: 'http://a-api.ns.svc:5000/v3',
    });
  });

  it('do not depend on replicas, resources, scheduling or extraConfig', () => {
    const podOnlySettings = {
      replicas: 3,
      resources: { requests: { cpu: '1' } },
      nodeSelector: { a: 'b' },
      extraConfig: [configOption('DEFAULT', 'debug', 'true')],
    };
    for (const id of ['db-create', 'db-sync', 'bootstrap'])
      expect(jobInputs(id, podOnlySettings)).toEqual(jobInputs(id));
  });

  it('block db-sync for an unsupported release', () => {
    expect(managedResource('db-sync').observe(scope({ image: 'keystone:2024.1' }))).toMatchObject({
      health: 'blocked',
      stalled: true,
      reason: 'IncompatibleRelease',
    });
  });
});
