import type { V1PodTemplateSpec } from '@kubernetes/client-node';
import { describe, expect, it } from 'vitest';
import { digest, buildLiveObject, readyMariaDbWithStatus, createRenderContext } from '../../test/support/scope.ts';
import { Builtin } from '../kube/object.ts';
import type { ManagedResource } from './engine/child.ts';
import { renderTemplate, type SecretTemplate } from './engine/text.ts';
import { keystone, requiredFernetKeyCount } from './keystone.ts';

const managedResource = (id: string): ManagedResource<unknown> => {
  const found = keystone.managedResources.find((item) => item.id === id);
  if (found === undefined) throw new Error(`no child ${id}`);
  return found;
};

const passwords = ['db-password', 'admin-password'].map((id) =>
  buildLiveObject(Builtin.Secret, `a-${id}`, { digests: { password: digest(id) } }),
);

const scope = (spec: object = {}, overrides: Parameters<typeof createRenderContext>[0] = {}) =>
  createRenderContext<unknown>({
    spec: keystone.declaration.spec.parse(spec),
    objects: passwords,
    dependencies: { database: readyMariaDbWithStatus({ dataID: 'd1' }) },
    ...overrides,
  });

/** keystone.conf as section → option → value; the password is `pw`. */
function renderConfig(spec: object): Record<string, Record<string, string>> {
  const { action } = managedResource('config').observe(scope(spec));
  if (action?.verb !== 'create') throw new Error('the configuration is not written');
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

describe('the configuration of Keystone', () => {
  // detects-mutation: keystone-without-database
  it('speaks to its own database with its own user', () => {
    expect(renderConfig({})['database']?.['connection']).toBe(
      'mysql+pymysql://a__keystone:pw@mariadb.ns.svc:3306/a__keystone?ssl_ca=/etc/openstack/database.crt',
    );
  });

  it('has what the user set over what is rendered, in old and in new sections', () => {
    const config = renderConfig({
      extraConfig: [
        configOption('DEFAULT', 'debug', 'true'),
        configOption('cache', 'enabled', 'false'),
        configOption('cors', 'max_age', '$x'),
      ],
    });
    expect(config['DEFAULT']).toMatchObject({ use_stderr: 'true', debug: 'true' });
    expect(config['cache']).toMatchObject({ enabled: 'false', backend: 'oslo_cache.memcache_pool' });
    expect(config['cors']).toEqual({ max_age: '$$x' });
  });

  it.each(['constructor', 'toString', 'hasOwnProperty', 'valueOf'])(
    'takes a section called %s for a section, and changes nothing of the program',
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

describe('the keys of Keystone', () => {
  // detects-mutation: fernet-keys-not-mounted
  it.each([
    { section: 'fernet_tokens', secret: 'a-fernet-keys' },
    { section: 'credential', secret: 'a-credential-keys' },
  ])('of $section lie where keystone.conf says, the same for each Pod that opens one', ({ section, secret }) => {
    const keyRepository = renderConfig({})[section]?.['key_repository'];
    for (const id of ['api', 'bootstrap']) {
      const { action } = managedResource(id).observe(scope());
      if (action?.verb !== 'create') throw new Error(`${id} is not made`);
      const { containers, volumes } = (action.object['spec'] as { template: V1PodTemplateSpec }).template.spec ?? {};
      const mount = containers?.[0]?.volumeMounts?.find(({ mountPath }) => mountPath === keyRepository);
      const volume = volumes?.find(({ name }) => name === mount?.name);
      expect({ id, secret: volume?.secret?.secretName }).toEqual({ id, secret });
    }
  });
});

describe('keysToKeep', () => {
  it.each([
    { hours: 1, keys: 74 },
    { hours: 24, keys: 5 },
    { hours: 72, keys: 3 },
    { hours: 8760, keys: 3 },
  ])(
    'keeps $keys where they rotate every $hours h, so that no token of three days outlives its key',
    ({ hours, keys }) => {
      expect(requiredFernetKeyCount({ fernetKeyRotationInterval: hours, extraConfig: [] })).toBe(keys);
      // The staged key, the primary, and every one that was primary in the life of a token.
      expect((keys - 2) * hours).toBeGreaterThanOrEqual(72);
    },
  );

  it.each([
    { what: 'tokens live for a week', options: [configOption('token', 'expiration', '604800')], keys: 11 },
    { what: 'they do, in other capitals', options: [configOption('Token', 'expiration', '604800')], keys: 11 },
    {
      what: 'services may fetch them for a week',
      options: [configOption('token', 'allow_expired_window', '604800')],
      keys: 10,
    },
    {
      what: 'tokens live for an hour, for older ones are about',
      options: [configOption('token', 'expiration', '3600')],
      keys: 5,
    },
    { what: 'something else expires', options: [configOption('receipt', 'expiration', '604800')], keys: 5 },
  ])('keeps $keys for a day each where $what', ({ options, keys }) => {
    const spec = { fernetKeyRotationInterval: 24, extraConfig: options };
    expect(requiredFernetKeyCount(spec)).toBe(keys);
    expect(renderConfig({ extraConfig: options })['fernet_tokens']?.['max_active_keys']).toBe(String(keys));
  });
});

describe('what a Job of Keystone stands for', () => {
  const jobInputs = (id: string, spec: object = {}, overrides: Parameters<typeof createRenderContext>[0] = {}) =>
    JSON.parse(managedResource(id).observe(scope(spec, overrides)).jobInputs ?? '{}') as object;

  it('is image and data for db-sync, and no image for bootstrap', () => {
    const image = 'quay.io/openstack.kolla/keystone:2026.1-ubuntu-noble';
    expect(jobInputs('db-sync')).toEqual({ image, database: 'd1' });
    expect(jobInputs('bootstrap')).toEqual({
      database: 'd1',
      password: digest('admin-password'),
      region: 'RegionOne',
      url: 'http://a-api.ns.svc:5000/v3',
    });
  });

  it('does not change with what only Pods care for', () => {
    const podOnlySettings = {
      replicas: 3,
      resources: { requests: { cpu: '1' } },
      nodeSelector: { a: 'b' },
      extraConfig: [configOption('DEFAULT', 'debug', 'true')],
    };
    for (const id of ['db-create', 'db-sync', 'bootstrap'])
      expect(jobInputs(id, podOnlySettings)).toEqual(jobInputs(id));
  });

  it('refuses another release before any Job of it runs', () => {
    expect(managedResource('db-sync').observe(scope({ image: 'keystone:2024.1' }))).toMatchObject({
      health: 'blocked',
      stalled: true,
      reason: 'IncompatibleRelease',
    });
  });
});
