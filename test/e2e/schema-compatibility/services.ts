import { expect } from 'vitest';

/** Sends a request to the running API. Rejects if the response status is not 2xx. */
export type SendApiRequest = (
  method: string,
  path: string,
  body?: unknown,
  headers?: Record<string, string>,
) => Promise<ApiResponse>;

export interface ApiResponse {
  readonly headers: Headers;
  // The JSON shape depends on the request.
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly body: any;
}

/**
 * Describes how to run an OpenStack service without Keystone, so that requests involve only the service and its
 * database.
 */
export interface SchemaTestService {
  /** Database names. The schema migration command operates on the first one. */
  readonly databases: readonly string[];
  readonly module: string;
  /** Returns the contents of the configuration files by path. `url` returns the connection URL of a database. */
  readonly files: (url: (database: string) => string) => Readonly<Record<string, string>>;
  /** Commands that create the schema or migrate it to this release. */
  readonly sync: readonly (readonly string[])[];
  /** Commands that run once, after the initial schema is created. */
  readonly bootstrap?: readonly (readonly string[])[];
  /**
   * Set if the service refuses to start once a newer release has registered in the database. The test then uses the
   * newer release only to migrate the schema.
   */
  readonly checksServiceVersions?: true;
  /** Writes test data: creates one OpenStack resource of each tested type, all with the given name. */
  readonly write: (request: SendApiRequest, name: string, run: (script: string) => Promise<string>) => Promise<void>;
  /** Reads back the test data that `write` created. Returns a name only if all resources with that name are intact. */
  readonly read: (request: SendApiRequest) => Promise<readonly string[]>;
}

const bin = '/var/lib/kolla/venv/bin';
const namesOf = (all: readonly { readonly name: string }[]): string[] => all.map(({ name }) => name);
/** Returns the names that occur in every list. */
const intersect = (...lists: readonly (readonly string[])[]): string[] =>
  (lists[0] ?? []).filter((name) => lists.every((list) => list.includes(name)));

const fernetKey = Buffer.alloc(32, 7).toString('base64url') + '=';
const keystoneConf = '/etc/keystone/keystone.conf';
const adminPassword = 'of-this-test-alone';

async function issueToken(request: SendApiRequest, user: string, password: string, project?: string): Promise<string> {
  const domain = { id: 'default' };
  const scope = project === undefined ? {} : { scope: { project: { name: project, domain } } };
  const { headers } = await request('POST', '/v3/auth/tokens', {
    auth: { identity: { methods: ['password'], password: { user: { name: user, domain, password } } }, ...scope },
  });
  return headers.get('x-subject-token') ?? '';
}

const keystone: SchemaTestService = {
  databases: ['keystone'],
  module: 'keystone.wsgi.api:application',
  files: (url) => ({
    [keystoneConf]: `[database]\nconnection = ${url('keystone')}\n[token]\nprovider = fernet\n`,
    '/etc/keystone/fernet-keys/0': fernetKey,
    '/etc/keystone/fernet-keys/1': fernetKey,
    '/etc/keystone/credential-keys/0': fernetKey,
  }),
  sync: [[`${bin}/keystone-manage`, '--config-file', keystoneConf, 'db_sync']],
  bootstrap: [
    [
      `${bin}/keystone-manage`,
      '--config-file',
      keystoneConf,
      'bootstrap',
      '--bootstrap-password',
      adminPassword,
      '--bootstrap-region-id',
      'RegionOne',
    ],
  ],
  write: async (request, name) => {
    const headers = { 'X-Auth-Token': await issueToken(request, 'admin', adminPassword, 'admin') };
    const project = (await request('POST', '/v3/projects', { project: { name } }, headers)).body.project.id;
    const user = (await request('POST', '/v3/users', { user: { name, password: name } }, headers)).body.user.id;
    const roles = (await request('GET', '/v3/roles?name=member', undefined, headers)).body.roles;
    await request('PUT', `/v3/projects/${project}/users/${user}/roles/${roles[0].id}`, undefined, headers);
    const credential = { type: 'ec2', blob: JSON.stringify({ access: name, secret: name }), project_id: project };
    await request('POST', '/v3/credentials', { credential: { ...credential, user_id: user } }, headers);
    const userHeaders = { 'X-Auth-Token': await issueToken(request, name, name, name) };
    await request(
      'POST',
      `/v3/users/${user}/application_credentials`,
      { application_credential: { name } },
      userHeaders,
    );
    await request('POST', '/v3/services', { service: { name, type: name } }, headers);
  },
  read: async (request) => {
    const headers = { 'X-Auth-Token': await issueToken(request, 'admin', adminPassword, 'admin') };
    const list = async (resource: string) =>
      (await request('GET', `/v3/${resource}`, undefined, headers)).body[resource];
    const users = namesOf(await list('users')).filter((name) => name !== 'admin');
    for (const name of users) expect(await issueToken(request, name, name, name)).not.toBe('');
    const credentials = (await list('credentials')).map((item: { blob: string }) => JSON.parse(item.blob).access);
    return intersect(users, namesOf(await list('projects')), namesOf(await list('services')), credentials);
  },
};

const allowAllRules = Object.fromEntries(
  ['add', 'get', 'upload', 'download', 'delete', 'modify'].map((resource) => [`${resource}_image`, '@']),
);

const glance: SchemaTestService = {
  databases: ['glance'],
  module: 'glance.wsgi.api:application',
  files: (url) => ({
    '/etc/glance/glance-api.conf':
      `[DEFAULT]\nenabled_backends = file:file\n[glance_store]\ndefault_backend = file\n[file]\nfilesystem_store_datadir = /var/lib/glance/images\n` +
      `[os_glance_tasks_store]\nfilesystem_store_datadir = /var/lib/glance/tasks\n[os_glance_staging_store]\nfilesystem_store_datadir = /var/lib/glance/staging\n` +
      `[oslo_policy]\npolicy_file = /etc/glance/open.json\n[wsgi]\npython_interpreter = ${bin}/python3\n[database]\nconnection = ${url('glance')}\n`,
    '/etc/glance/open.json': JSON.stringify({ ...allowAllRules, get_images: '@', publicize_image: '@' }),
    '/var/lib/glance/images/.made': '',
    '/var/lib/glance/tasks/.made': '',
    '/var/lib/glance/staging/.made': '',
  }),
  sync: [[`${bin}/glance-manage`, '--config-file', '/etc/glance/glance-api.conf', 'db_sync']],
  write: async (request, name) => {
    const image = { name, disk_format: 'raw', container_format: 'bare', visibility: 'public', tags: [name], of: name };
    const { id } = (await request('POST', '/v2/images', image)).body;
    await request('PUT', `/v2/images/${id}/file`, Buffer.from(name), { 'Content-Type': 'application/octet-stream' });
  },
  read: async (request) => {
    const { images } = (await request('GET', '/v2/images')).body;
    return images
      .filter((item: Record<string, unknown>) => item['status'] === 'active' && item['of'] === item['name'])
      .map((item: { tags: string[] }) => item.tags[0]);
  },
};

const placement: SchemaTestService = {
  databases: ['placement'],
  module: 'placement.wsgi.api:application',
  files: (url) => ({
    '/etc/placement/placement.conf': `[api]\nauth_strategy = noauth2\n[placement_database]\nconnection = ${url('placement')}\n`,
  }),
  sync: [[`${bin}/placement-manage`, '--config-file', '/etc/placement/placement.conf', 'db', 'sync']],
  write: async (request, name) => {
    const headers = { 'OpenStack-API-Version': 'placement 1.39', 'X-Auth-Token': 'admin' };
    const { uuid } = (await request('POST', '/resource_providers', { name }, headers)).body;
    const inventories = { VCPU: { total: 8 }, MEMORY_MB: { total: 1024 } };
    const inventoryUpdate = { resource_provider_generation: 0, inventories };
    await request('PUT', `/resource_providers/${uuid}/inventories`, inventoryUpdate, headers);
    const trait = `CUSTOM_${name.toUpperCase()}`;
    await request('PUT', `/traits/${trait}`, undefined, headers);
    await request(
      'PUT',
      `/resource_providers/${uuid}/traits`,
      { traits: [trait], resource_provider_generation: 1 },
      headers,
    );
    const allocations = { [uuid]: { resources: { VCPU: 2 } } };
    const consumer = {
      project_id: name,
      user_id: name,
      consumer_type: 'TEST',
      consumer_generation: null,
    };
    await request('PUT', `/allocations/${crypto.randomUUID()}`, { allocations, ...consumer }, headers);
  },
  read: async (request) => {
    const headers = { 'OpenStack-API-Version': 'placement 1.39', 'X-Auth-Token': 'admin' };
    const { resource_providers: all } = (await request('GET', '/resource_providers', undefined, headers)).body;
    const intact: string[] = [];
    for (const { uuid, name } of all) {
      const { usages } = (await request('GET', `/resource_providers/${uuid}/usages`, undefined, headers)).body;
      const { traits } = (await request('GET', `/resource_providers/${uuid}/traits`, undefined, headers)).body;
      if (usages.VCPU === 2 && traits[0] === `CUSTOM_${name.toUpperCase()}`) intact.push(name);
    }
    return intact;
  },
};

const neutronConf = ['--config-file', '/etc/neutron/neutron.conf'];

const neutron: SchemaTestService = {
  databases: ['neutron'],
  module: 'neutron.wsgi.api:application',
  files: (url) => ({
    '/etc/neutron/neutron.conf':
      `[DEFAULT]\nauth_strategy = noauth\ncore_plugin = ml2\nservice_plugins = router,qos,trunk\ntransport_url = fake://\n` +
      `api_paste_config = /etc/neutron/api-paste.ini\n[oslo_concurrency]\nlock_path = /tmp\n[database]\nconnection = ${url('neutron')}\n`,
    '/etc/neutron/plugins/ml2/ml2_conf.ini':
      `[ml2]\ntype_drivers = geneve\ntenant_network_types = geneve\nmechanism_drivers = openvswitch\nextension_drivers = port_security,qos\n` +
      `[ml2_type_geneve]\nvni_ranges = 1:1000\nmax_header_size = 38\n`,
  }),
  sync: [[`${bin}/neutron-db-manage`, '--subproject', 'neutron', ...neutronConf, 'upgrade', 'heads']],
  write: async (request, name) => {
    const create = async (resource: string, fields: object): Promise<string> => {
      const [plural, singular] = [`${resource}s`, resource.replaceAll('-', '_')];
      const { body } = await request('POST', `/v2.0/${plural}`, { [singular]: { project_id: 'p', ...fields } });
      return body[singular].id;
    };
    const network = await create('network', { name });
    await request('PUT', `/v2.0/networks/${network}/tags/${name}`);
    const subnet = await create('subnet', { name, network_id: network, ip_version: 4, cidr: '10.1.0.0/24' });
    const group = await create('security-group', { name });
    await create('security-group-rule', { security_group_id: group, direction: 'ingress', protocol: 'tcp' });
    await create('port', { name, network_id: network, security_groups: [group] });
    const router = await create('router', { name });
    await request('PUT', `/v2.0/routers/${router}/add_router_interface`, { subnet_id: subnet });
    const policy = { policy: { project_id: 'p', name } };
    await request('POST', '/v2.0/qos/policies', policy);
  },
  read: async (request) => {
    const list = async (path: string, field = path) =>
      (await request('GET', `/v2.0/${path}`)).body[field.replaceAll('-', '_')];
    const tags = (await list('networks')).flatMap((item: { tags: string[] }) => item.tags);
    const ports = (await list('ports')).filter((item: { fixed_ips: unknown[] }) => item.fixed_ips.length === 1);
    const lists = ['networks', 'subnets', 'routers', 'security-groups'].map(async (resource) =>
      namesOf(await list(resource)),
    );
    return intersect(
      tags,
      namesOf(ports),
      namesOf(await list('qos/policies', 'policies')),
      ...(await Promise.all(lists)),
    );
  },
};

const adminHeaders = {
  'X-User-Id': 'admin',
  'X-Project-Id': 'p',
  'X-Roles': 'admin,member,reader',
  'OpenStack-API-Version': 'compute 2.90',
};
const novaConf = ['--config-file', '/etc/nova/nova.conf'];
const novaManage = [`${bin}/nova-manage`, ...novaConf];

const nova: SchemaTestService = {
  checksServiceVersions: true,
  databases: ['nova', 'nova_api', 'nova_cell0'],
  module: 'nova.wsgi.osapi_compute:application',
  files: (url) => ({
    '/etc/nova/nova.conf':
      `[DEFAULT]\ntransport_url = fake://\n[oslo_concurrency]\nlock_path = /tmp\n` +
      `[database]\nconnection = ${url('nova')}\n[api_database]\nconnection = ${url('nova_api')}\n`,
    // Let Nova run without Keystone. This request pipeline trusts the identity headers and skips authentication.
    '/etc/nova/api-paste.ini':
      '[composite:osapi_compute]\nuse = call:nova.api.openstack.urlmap:urlmap_factory\n/v2.1: open\n' +
      '[pipeline:open]\npipeline = id faults who compute\n' +
      '[filter:id]\npaste.filter_factory = nova.api.compute_req_id:ComputeReqIdMiddleware.factory\n' +
      '[filter:faults]\npaste.filter_factory = nova.api.openstack:FaultWrapper.factory\n' +
      '[filter:who]\npaste.filter_factory = nova.api.auth:NovaKeystoneContext.factory\n' +
      '[app:compute]\npaste.app_factory = nova.api.openstack.compute:APIRouterV21.factory\n',
  }),
  sync: [
    [...novaManage, 'api_db', 'sync'],
    [...novaManage, 'db', 'sync'],
  ],
  bootstrap: [
    [...novaManage, 'cell_v2', 'map_cell0'],
    [...novaManage, 'db', 'sync'],
    [...novaManage, 'cell_v2', 'create_cell', '--name', 'cell1'],
  ],
  write: async (request, name, run) => {
    await request('POST', '/v2.1/flavors', { flavor: { name, ram: 64, vcpus: 1, disk: 0 } }, adminHeaders);
    await request('POST', '/v2.1/os-aggregates', { aggregate: { name } }, adminHeaders);
    await request('POST', '/v2.1/os-server-groups', { server_group: { name, policy: 'affinity' } }, adminHeaders);
    await run(createInstanceScript(name));
  },
  read: async (request) => {
    const list = async (path: string, field: string) =>
      (await request('GET', `/v2.1/${path}`, undefined, adminHeaders)).body[field];
    return intersect(
      namesOf(await list('flavors', 'flavors')),
      namesOf(await list('os-aggregates', 'aggregates')),
      namesOf(await list('os-server-groups', 'server_groups')),
      namesOf(await list('servers?all_tenants=1', 'servers')),
    );
  },
};

/** Returns a Python script that adds an instance and its compute service to the database, as nova-conductor would. */
const createInstanceScript = (name: string): string => `
from nova import config, context, objects
objects.register_all()
config.parse_args(["test", "--config-file", "/etc/nova/nova.conf"])
admin = context.RequestContext("admin", "p", is_admin=True)
cell = [each for each in objects.CellMappingList.get_all(admin) if not each.is_cell0()][0]
flavor = objects.Flavor.get_by_name(admin, "${name}")
with context.target_cell(admin, cell) as inside:
    service = objects.Service(inside, host="${name}", binary="nova-compute", topic="compute", report_count=1)
    service.create()
    instance = objects.Instance(inside, project_id="p", user_id="admin", display_name="${name}", host="${name}", vm_state="active", flavor=flavor)
    instance.system_metadata = {}
    instance.create()
objects.InstanceMapping(admin, instance_uuid=instance.uuid, cell_mapping=cell, project_id="p", user_id="admin", queued_for_delete=False).create()
`;

const cinderHeaders = { 'X-Auth-Token': 'admin:admin' };

/** Without a scheduler, the volumes stay in the status `creating`. */
const cinder: SchemaTestService = {
  databases: ['cinder'],
  module: 'cinder.wsgi.api:application',
  files: (url) => ({
    '/etc/cinder/cinder.conf': `[DEFAULT]\nauth_strategy = noauth\ntransport_url = fake://\nstate_path = /tmp\nallow_availability_zone_fallback = true\n[database]\nconnection = ${url('cinder')}\n`,
  }),
  sync: [[`${bin}/cinder-manage`, '--config-file', '/etc/cinder/cinder.conf', 'db', 'sync']],
  write: async (request, name) => {
    await request('POST', '/v3/types', { volume_type: { name, extra_specs: { of: name } } }, cinderHeaders);
    await request('POST', '/v3/volumes', { volume: { name, size: 1, volume_type: name } }, cinderHeaders);
  },
  read: async (request) => {
    const { volumes } = (await request('GET', '/v3/volumes/detail', undefined, cinderHeaders)).body;
    return namesOf(volumes.filter((volume: Record<string, string>) => volume['volume_type'] === volume['name']));
  },
};

/** Only designate-central uses the database. The test has no broker, so the API calls central in its own process. */
const designateWsgiScript = `
from types import SimpleNamespace
from designate.api import wsgi
from designate import context, objects, rpc
from designate.central import rpcapi, service
application = wsgi.init_application()
central = service.Service()
central.notifier = rpc.get_notifier("central")
rpcapi.CentralAPI.get_instance().client = SimpleNamespace(call=lambda caller, method, **args: getattr(central, method)(caller, **args))
admin = context.DesignateContext.get_admin_context(all_tenants=True)
pool = central.storage.find_pool(admin, {"name": "default"})
if len(pool.ns_records) == 0:
    pool.ns_records.append(objects.PoolNsRecord(hostname="ns.example.org.", priority=1))
    central.storage.update_pool(admin, pool)
`;

/** Without a worker, the zones stay in the status `PENDING`. */
const designate: SchemaTestService = {
  databases: ['designate'],
  module: 'designate_with_central:application',
  files: (url) => ({
    // uWSGI imports modules from its working directory.
    '/designate_with_central.py': designateWsgiScript,
    '/etc/designate/designate.conf':
      `[DEFAULT]\ntransport_url = fake://\nstate_path = /tmp\n[service:api]\nauth_strategy = noauth\n` +
      `[heartbeat_emitter]\nemitter_type = noop\n[storage:sqlalchemy]\nconnection = ${url('designate')}\n`,
  }),
  sync: [[`${bin}/designate-manage`, '--config-file', '/etc/designate/designate.conf', 'database', 'sync']],
  write: async (request, name) => {
    const zone = { name: `${name}.test.`, email: 'hostmaster@example.org' };
    const { id } = (await request('POST', '/v2/zones', zone, adminHeaders)).body;
    const recordset = { name: zone.name, type: 'TXT', records: [name] };
    await request('POST', `/v2/zones/${id}/recordsets`, recordset, adminHeaders);
  },
  read: async (request) => {
    const get = async (path: string) => (await request('GET', `/v2/${path}`, undefined, adminHeaders)).body;
    const names: string[] = [];
    for (const { id } of (await get('zones')).zones)
      for (const { records } of (await get(`zones/${id}/recordsets?type=TXT`)).recordsets) names.push(...records);
    return names;
  },
};

export const schemaTestServices: Readonly<Record<string, SchemaTestService>> = {
  Keystone: keystone,
  Designate: designate,
  Glance: glance,
  Cinder: cinder,
  Placement: placement,
  Neutron: neutron,
  Nova: nova,
};
