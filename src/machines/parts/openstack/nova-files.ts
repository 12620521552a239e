import type { Files } from '../../engine/child.ts';
import type { Scope } from '../../engine/scope.ts';
import type { Ini, Text } from '../../engine/text.ts';
import { databaseFiles, databaseOf } from '../data/database.ts';
import { forgetScript } from '../nodes/nova-hosts.ts';
import { computeNodeFiles, libvirtSections, type NovaSpec } from '../nodes/nova-node.ts';
import { uwsgiFiles } from '../pods/uwsgi.ts';
import { callTimeOuts } from '../time-outs.ts';
import { apiOf, networkUrl, type PublicSpec } from './api.ts';
import { trustOption } from '../tls/api-tls.ts';
import { clearingFiles } from '../tls/error-queue.ts';
import { type CatalogEntry, catalogFiles } from './catalog.ts';
import { cellScript, discoverScript, novaSchemaScript } from './cell-scripts.ts';
import { proxySection, screenSection } from './consoles.ts';
import { authtokenSection, loginSection, regionOf } from './identity.ts';
import { chassisFiles } from './pretended-chassis.ts';
import { messagingSections, type MessagingSpec, transportUrl } from './messaging.ts';
import { metadataSecretOf } from './metadata.ts';
import { cacheSection, commonSections, databaseSection, type Extra, osloConfig } from './oslo.ts';

/** What Nova says that its files depend on. */
interface FilesSpec extends MessagingSpec, NovaSpec, PublicSpec {
  readonly extraConfig: readonly Extra[];
  readonly virtType: 'kvm' | 'qemu' | 'fake';
  readonly database: { readonly secretName?: string | undefined };
}

export const conf = '/etc/nova/nova.conf';
export const ports = { api: 8774, metadata: 8775 };
const databases = { api: 'nova_api', cell0: 'nova_cell0', cell: 'nova' };
export const novaDatabases = [databases.api, databases.cell, databases.cell0];

/** The settings of the server of this API. */
export function serverOf(id: 'api' | 'metadata'): string {
  return `${id}-uwsgi.ini`;
}

/**
 * Who tells a compute by which device of its node a port, a disk or an accelerator comes to a server, or what to mount for
 * one. Where the catalog said who that is, whoever writes it would choose among the devices of all nodes.
 */
function networkGiver<Spec extends FilesSpec>(scope: Scope<Spec>): Ini[string] {
  return { endpoint_override: networkUrl(apiOf(scope, 'network')) };
}

/** There is none of them in this version, so that nobody answers. Nova reads the version from the URL of Cinder. */
function otherGivers(): Ini {
  const nobody = 'http://127.0.0.1:9';
  return {
    cinder: { endpoint_template: `${nobody}/v3` },
    cyborg: { endpoint_override: nobody },
    manila: { endpoint_override: nobody },
  };
}

/** Every file that a program or Job of Nova reads. */
export function novaFiles<Spec extends FilesSpec>(scope: Scope<Spec>, entry: CatalogEntry<Spec>): Files {
  const database = databaseOf(scope, novaDatabases);
  const named = (name: string): string => database.names[novaDatabases.indexOf(name)] ?? name;
  const { extraConfig: extra, virtType } = scope.cr.spec;
  const neutron = scope.peer('network').name;
  const metadataSecret: Text = [
    { secret: metadataSecretOf.nameFor(neutron), key: metadataSecretOf.key, of: `Neutron/${neutron}`, as: 'ini' },
  ];
  const login = { ...loginSection(scope, entry.name), ...callTimeOuts(scope, 15) };
  const internal = { valid_interfaces: 'internal' };
  const network = { ...login, ...internal, ...networkGiver(scope) };
  const common: Ini = {
    service_user: { ...login, send_service_user_token: true },
    // As itself everywhere, so that nothing waits for the users of others.
    placement: { ...login, ...internal },
    glance: { region_name: regionOf(scope), ...internal, ...trustOption(scope), ...callTimeOuts(scope, 15) },
    upgrade_levels: { compute: 'auto' },
    ...otherGivers(),
    ...messagingSections(scope),
    ...commonSections,
  };
  const general = { use_stderr: true, state_path: '/var/lib/nova', transport_url: transportUrl(scope) };
  return {
    'nova.conf': osloConfig('nova.conf', extra, {
      DEFAULT: general,
      api_database: databaseSection(database, named(databases.api)),
      database: databaseSection(database, named(databases.cell)),
      cache: cacheSection(scope),
      keystone_authtoken: authtokenSection(scope, entry.name, entry.type),
      neutron: { ...network, service_metadata_proxy: true, metadata_proxy_shared_secret: metadataSecret },
      wsgi: { api_paste_config: '/etc/nova/api-paste.ini' },
      // The Job maps computes, when they are there.
      scheduler: { workers: 1, discover_hosts_in_cells_interval: -1 },
      conductor: { workers: 1 },
      vnc: proxySection(scope.cr.spec),
      ...common,
    }),
    // A compute has no way to a database.
    'nova-compute.conf': osloConfig('nova.conf', extra, {
      DEFAULT: {
        ...general,
        transport_url: transportUrl(scope, 'compute'),
        compute_driver: virtType === 'fake' ? 'fake.FakeDriverWithoutFakeNodes' : 'libvirt.LibvirtDriver',
      },
      ...(virtType === 'fake' ? {} : libvirtSections(virtType)),
      // It makes and binds ports, which may take long, and keeps nobody else waiting.
      neutron: { ...network, ...callTimeOuts(scope, 120) },
      vnc: screenSection(scope.cr.spec),
      ...common,
      glance: { ...common['glance'], ...callTimeOuts(scope, 600) },
    }),
    ...(virtType === 'fake' ? chassisFiles(scope) : computeNodeFiles(scope)),
    ...uwsgiFiles(scope, { module: 'nova.wsgi.osapi_compute:application', port: ports.api, conf }, serverOf('api')),
    ...uwsgiFiles(
      scope,
      { module: 'nova.wsgi.metadata:application', port: ports.metadata, conf },
      serverOf('metadata'),
    ),
    'schema.sh': [novaSchemaScript(named(databases.cell0))],
    'cell.sh': [cellScript],
    'discover.sh': [discoverScript],
    'forget.py': [forgetScript],
    ...clearingFiles,
    ...catalogFiles(scope, entry),
    ...databaseFiles(database),
  };
}
