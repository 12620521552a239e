import { readFile } from 'node:fs/promises';
import type { V1Container, V1PodSpec } from '@kubernetes/client-node';
import { beforeAll, describe, expect, it } from 'vitest';
import { applicationsOf, filesOf, rendered, type Rendered } from '../../test/support/rendered.ts';
import { venv } from './parts/pods/program.ts';

/** What docs/reference/image-requirements.md says of an image. */
interface Facts {
  readonly uid: number;
  readonly programs: readonly string[];
  readonly ports: readonly number[];
}

/** The rows of its table: image → uid, programs, ports. */
async function documented(): Promise<Map<string, Facts>> {
  const text = await readFile('docs/reference/image-requirements.md', 'utf8');
  const rows = text.matchAll(/^\| `([a-z-]+)` +\| (\d+) +\| (.+?) +\| (.*?) *\|$/gm);
  const numbers = (list: string): number[] => (list.match(/\d+/g) ?? []).map(Number);
  return new Map(
    [...rows].map(([, image = '', uid = '', programs = '', ports = '']) => [
      image,
      {
        uid: Number(uid),
        programs: [...programs.matchAll(/`([^`]+)`/g)].map(([, one = '']) => one),
        ports: numbers(ports),
      },
    ]),
  );
}

const login = 'auth_type auth_url username password project_name user_domain_id project_domain_id region_name';
const authtoken = `${login} www_authenticate_uri memcached_servers memcache_security_strategy memcache_secret_key service_token_roles_required`;
const cache = 'enabled backend memcache_servers';
const messages = { oslo_messaging_rabbit: 'rabbit_quorum_queue rabbit_transient_quorum_queue' };
const asItself = { placement: `${login} valid_interfaces`, service_user: `${login} send_service_user_token` };

/** Secret/key → section → options without which the service does not start, cannot be reached, or is not safe. */
const options: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'keystone-config/keystone.conf': {
    database: 'connection',
    token: 'provider expiration allow_expired_window',
    fernet_tokens: 'key_repository max_active_keys',
    credential: 'key_repository',
    cache,
  },
  'glance-config/glance-api.conf': {
    DEFAULT: 'enabled_backends',
    wsgi: 'python_interpreter',
    glance_store: 'default_backend',
    file: 'filesystem_store_datadir',
    os_glance_tasks_store: 'filesystem_store_datadir',
    os_glance_staging_store: 'filesystem_store_datadir',
    paste_deploy: 'flavor',
    database: 'connection',
    keystone_authtoken: authtoken,
    cache,
  },
  'placement-config/placement.conf': { placement_database: 'connection', keystone_authtoken: authtoken, cache },
  'barbican-config/barbican.conf': { keystone_authtoken: authtoken },
  'neutron-config/neutron.conf': {
    DEFAULT:
      'core_plugin service_plugins transport_url notify_nova_on_port_status_changes notify_nova_on_port_data_changes',
    database: 'connection',
    nova: `${login} endpoint_type`,
    placement: `${login} endpoint_type`,
    keystone_authtoken: authtoken,
    cache,
    oslo_concurrency: 'lock_path',
    ...messages,
  },
  'neutron-config/ml2_conf.ini': {
    ml2: 'type_drivers tenant_network_types mechanism_drivers extension_drivers',
    ml2_type_flat: 'flat_networks',
    ml2_type_geneve: 'vni_ranges max_header_size',
    ovn: 'ovn_nb_connection ovn_sb_connection ovn_metadata_enabled',
  },
  'nova-config/nova.conf': {
    DEFAULT: 'transport_url state_path',
    api_database: 'connection',
    database: 'connection',
    keystone_authtoken: authtoken,
    neutron: `${login} valid_interfaces service_metadata_proxy metadata_proxy_shared_secret`,
    glance: 'region_name valid_interfaces',
    wsgi: 'api_paste_config',
    vnc: 'novncproxy_host novncproxy_port',
    oslo_concurrency: 'lock_path',
    ...asItself,
    ...messages,
  },
  'nova-config/nova-compute.conf': {
    DEFAULT: 'transport_url state_path compute_driver',
    neutron: `${login} valid_interfaces`,
    glance: 'region_name valid_interfaces',
    oslo_concurrency: 'lock_path',
    ...asItself,
    ...messages,
  },
};

/** `section.option` of each line of an ini file that sets one. */
function optionsIn(text: string): Set<string> {
  let section = '';
  const lines = text.split('\n').flatMap((line) => {
    if (line.startsWith('[')) section = line.slice(1, -1);
    const [, option, value] = /^([a-z_]+) = (.*)$/.exec(line) ?? [];
    return option === undefined || value === '' ? [] : [`${section}.${option}`];
  });
  return new Set(lines);
}

describe('every Pod of every kind', () => {
  let all: Rendered;
  beforeAll(async () => void (all = await rendered()));

  it('has the uid, a program and the ports that docs/reference/image-requirements.md gives for its image, and no row there is for nothing', async () => {
    const facts = await documented();
    const { pods } = all;
    const used = new Map<string, { programs: Set<string>; ports: Set<number> }>();
    for (const [name, { securityContext, containers }] of pods) {
      for (const { image = '', command = [], ports = [] } of containers) {
        const [, short = ''] = /\/([a-z-]+):2026\.1-/.exec(image) ?? [];
        const { uid } = facts.get(short) ?? {};
        const of = used.get(short) ?? { programs: new Set(), ports: new Set() };
        // One may run another.
        const others = command.slice(1).filter((word) => word.startsWith(`${venv}/bin/`));
        for (const program of [command[0] ?? '', ...others]) of.programs.add(program);
        for (const { containerPort } of ports) of.ports.add(containerPort);
        used.set(short, of);
        expect({ name, image: short, uid: securityContext?.runAsUser }).toEqual({ name, image: short, uid });
      }
    }
    const seen = [...used].map(([image, { programs, ports }]) => [
      image,
      [...programs].toSorted(),
      [...ports].toSorted((a, b) => a - b),
    ]);
    const said = [...facts].map(([image, { programs, ports }]) => [image, programs.toSorted(), ports]);
    expect(seen.toSorted()).toEqual(said.toSorted());
  });

  it('runs an image that the list for sites without the Internet has', async () => {
    const [, list = ''] = /for name in ([^;]+);/.exec(await readFile('docs/installation/air-gapped.md', 'utf8')) ?? [];
    const rows = (await readFile('docs/reference/image-requirements.md', 'utf8')).matchAll(/^\| `([a-z-]+)` +\|/gm);
    expect(new Set(list.match(/[a-z-]+/g))).toEqual(new Set([...rows].map(([, image]) => image)));
  });

  // detects-mutation: db-sync-without-config
  it('has every file below /etc that its commands, or the files they read, name: mounted, or in the image', async () => {
    const inImages = await readFile('docs/reference/image-requirements.md', 'utf8');
    const isThere = (path: string, files: Map<string, string>) => files.has(path) || inImages.includes(`\`${path}\``);
    const missing = all.pods.flatMap(([name, pod]) =>
      pod.containers.flatMap((container) => {
        const files = filesOf(container, pod, all);
        const read = [...(container.command ?? []), ...files.values()].join('\n');
        const named = new Set(read.match(/\/etc\/[-A-Za-z0-9._/]*[A-Za-z0-9]/g));
        return [...named].filter((path) => !isThere(path, files)).map((path) => `${name}: ${path}`);
      }),
    );
    expect(missing).toEqual([]);
  });

  it.each(Object.entries(options))('finds in Secret %s what its service cannot do without', (file, sections) => {
    const [secret = '', key = ''] = file.split('/');
    const has = optionsIn(all.secrets.get(secret)?.[key] ?? '');
    const needed = Object.entries(sections).flatMap(([section, names]) =>
      names.split(' ').map((name) => `${section}.${name}`),
    );
    expect(needed.filter((option) => !has.has(option))).toEqual([]);
  });

  // detects-mutation: nova-endpoint-without-version
  it('stands in the catalog as clients look it up, with the roles that others ask of it', () => {
    const entries = [...all.secrets].flatMap(([, { 'catalog.json': text }]) =>
      text === undefined ? [] : [JSON.parse(text) as Record<string, unknown>],
    );
    const said = entries.map(({ type, name, roles, url }) => [type, name, roles, url]);
    expect(said.toSorted()).toEqual([
      ['compute', 'nova', ['admin', 'service'], 'http://nova-api.default.svc:8774/v2.1'],
      ['image', 'glance', ['service'], 'http://glance-api.default.svc:9292'],
      ['key-manager', 'barbican', ['service'], 'http://barbican-api.default.svc:9311'],
      ['network', 'neutron', ['admin', 'service'], 'http://neutron-server.default.svc:9696'],
      ['placement', 'placement', ['service'], 'http://placement-api.default.svc:8778'],
    ]);
  });

  // detects-mutation: api-listens-on-loopback
  it('logs in to the project of the services, seals what it caches, and listens for others', () => {
    const texts = [...all.secrets].flatMap(([, data]) => Object.values(data)).join('\n');
    const valuesOf = (option: string) => [...new Set(texts.match(new RegExp(`^${option} = .*$`, 'gm')))];
    expect(valuesOf('project_name')).toEqual(['project_name = service']);
    expect(valuesOf('memcache_security_strategy')).toEqual(['memcache_security_strategy = ENCRYPT']);
    const listening = ['http-socket', 'bind_host', 'novncproxy_host', 'bind-address'].flatMap(valuesOf);
    expect(listening.length).toBeGreaterThan(4);
    for (const one of listening) expect(one).toMatch(/ = 0\.0\.0\.0(:|$)/);
  });

  it.each([
    { password: 'keystone-admin-password', image: 'keystone' },
    { password: 'mariadb-root-password', image: 'mariadb-server' },
  ])(
    'reads what is in Secret/$password only by the image $image, whose resource it belongs to',
    ({ password, image }) => {
      const value = all.secrets.get(password)?.['password'] ?? '';
      expect(value).toHaveLength(32);
      const readers = all.pods.flatMap(([name, pod]) =>
        pod.containers
          .filter(({ env = [], ...container }) => {
            const given = env.flatMap(({ valueFrom }) => valueFrom?.secretKeyRef?.name ?? []);
            return given.includes(password) || [...filesOf(container, pod, all).values()].join().includes(value);
          })
          .map((container) => [name, /\/([a-z-]+):/.exec(container.image ?? '')?.[1]]),
      );
      expect(readers.length).toBeGreaterThan(1);
      expect(readers.filter(([, by]) => by !== image)).toEqual([]);
    },
  );

  // detects-mutation: tmp-not-writable
  it('may write wherever it is told to: its own root is read-only', () => {
    const barred = all.pods.flatMap(([name, pod]) =>
      pod.containers.flatMap((container) => {
        const own = (container.volumeMounts ?? []).filter(({ readOnly }) => readOnly !== true);
        const named = new Set(textOf(container, pod, all).match(WRITABLE));
        return [...named]
          .filter((path) => own.every(({ mountPath }) => !isBelow(path, mountPath)))
          .map((path) => `${name}: ${path}`);
      }),
    );
    // Who makes tables stores no images.
    const stores = ['images', 'tasks_work_dir', 'staging'].map((name) => `Job/glance-db-sync: /var/lib/glance/${name}`);
    expect(barred).toEqual(stores);
  });

  it('has every volume that it may write to for its own user, who is not root', () => {
    const foreign = all.pods.flatMap(([name, { securityContext = {}, volumes = [] }]) => {
      const { runAsUser = 0, runAsGroup, fsGroup } = securityContext;
      const ofNode = volumes.filter(({ hostPath }) => hostPath !== undefined).map((volume) => volume.name);
      return runAsUser > 0 && fsGroup === runAsGroup && ofNode.length === 0 ? [] : [`${name}: ${ofNode.join(', ')}`];
    });
    expect(foreign).toEqual([]);
  });

  it('listens on ports that who is not root may have, and names them', () => {
    const wrong = all.pods.flatMap(([name, pod]) =>
      pod.containers.flatMap((container) => {
        const declared = (container.ports ?? []).map(({ containerPort }) => containerPort);
        const configured = [...textOf(container, pod, all).matchAll(LISTENS)].map(([, port]) => Number(port));
        const mayHaveAny = container.securityContext?.capabilities?.add?.includes('NET_BIND_SERVICE') === true;
        return [
          ...[...new Set([...declared, ...configured])]
            .filter((port) => port < 1024 && !mayHaveAny)
            .map((port) => `${name}: port ${port} is for root; take one from 1024 on`),
          ...configured
            .filter((port) => !name.startsWith('Job/') && !declared.includes(port))
            .map((port) => `${name}: it listens on ${port}, which is none of its ports ${declared.join(', ')}`),
        ];
      }),
    );
    expect(wrong).toEqual([]);
  });

  it('loads only modules that docs/reference/image-requirements.md has', async () => {
    const inImages = await readFile('docs/reference/image-requirements.md', 'utf8');
    const modules = applicationsOf(all).map((application) => application.split(':')[0]);
    expect(modules.length).toBeGreaterThan(5);
    expect(modules.filter((module) => !inImages.includes(`\`${module}\``))).toEqual([]);
  });

  // detects-mutation: api-without-probes
  it('is asked whether it is ready before anybody is sent to it, by a port or a program of its own', () => {
    const servers = all.pods.filter(([name]) => !name.startsWith('Job/'));
    const unasked = servers.filter(([, { containers }]) => containers.some((one) => one.readinessProbe === undefined));
    expect(unasked.map(([name]) => name)).toEqual([]);
    for (const [name, { containers }] of servers) {
      for (const { ports = [], readinessProbe, livenessProbe, startupProbe } of containers) {
        for (const probe of [readinessProbe, livenessProbe, startupProbe]) {
          const port = probe?.httpGet?.port ?? probe?.tcpSocket?.port;
          if (port !== undefined)
            expect({ name, ports: ports.map((one) => one.containerPort) }).toEqual({
              name,
              ports: expect.arrayContaining([port]),
            });
        }
      }
    }
  });

  // detects-mutation: glance-rolling-update
  it('leaves its volume before the next one takes it', () => {
    const held = all.makers.filter(
      (maker) => maker.kind === 'Deployment' && JSON.stringify(maker['spec']).includes('persistentVolumeClaim'),
    );
    expect(
      held.map(({ metadata, ...rest }) => [metadata.name, (rest['spec'] as { strategy?: object }).strategy]),
    ).toEqual([['glance-api', { type: 'Recreate' }]]);
  });
});

/** Paths that are neither the image's own nor of the kernel. */
const WRITABLE = /(?<![\w/.])\/(?!(?:etc|usr|bin|sbin|lib|proc|sys|dev)\b|var\/lib\/kolla\/venv)[a-z]+\/[-\w./]*\w/g;
const LISTENS = /^(?:http-socket|bind_port) = (?:[\d.]+:)?(\d+)$/gm;

/** Its command, and the files that it reads. */
function textOf(container: V1Container, pod: V1PodSpec, all: Rendered): string {
  return [...(container.command ?? []), ...filesOf(container, pod, all).values()].join('\n');
}

function isBelow(path: string, directory: string): boolean {
  return path === directory || path.startsWith(`${directory}/`);
}
