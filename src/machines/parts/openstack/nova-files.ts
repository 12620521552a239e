import type { FileTemplates } from '../../engine/child.ts';
import type { RenderContext } from '../../engine/scope.ts';
import type { IniSections, SecretTemplate } from '../../engine/text.ts';
import { databaseSqlFiles, getServiceDatabase } from '../data/database.ts';
import { deregisterComputeHostsScript } from '../nodes/nova-hosts.ts';
import { computeNodeConfigFiles, libvirtConfigSections, type ComputeNodeSpec } from '../nodes/nova-node.ts';
import { uwsgiConfigFiles } from '../pods/uwsgi.ts';
import { apiCallTimeoutOptions } from '../time-outs.ts';
import { dependencyApiRef, neutronApiUrl, type ApiEndpointSpec } from './api.ts';
import { apiCAFileOption } from '../tls/api-tls.ts';
import { opensslErrorWorkaroundFiles } from '../tls/error-queue.ts';
import { type CatalogEntry, catalogJobFiles } from './catalog.ts';
import { createCellScript, discoverComputeHostsScript, novaSchemaScript } from './cell-scripts.ts';
import { proxyVncConfigSection, computeVncConfigSection } from './consoles.ts';
import { keystoneAuthtokenSection, keystoneAuthOptions, getKeystoneRegion } from './identity.ts';
import { fakeChassisCertificateFiles } from './pretended-chassis.ts';
import { messagingConfigSections, type MessagingSpec, messagingTransportUrl } from './messaging.ts';
import { metadataProxySecret } from './metadata.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  type ExtraConfigEntry,
  renderOsloConfig,
} from './oslo.ts';

/** What Nova says that its files depend on. */
interface NovaConfigSpec extends MessagingSpec, ComputeNodeSpec, ApiEndpointSpec {
  readonly extraConfig: readonly ExtraConfigEntry[];
  readonly virtType: 'kvm' | 'qemu' | 'fake';
  readonly database: { readonly secretName?: string | undefined };
}

export const novaConfigPath = '/etc/nova/nova.conf';
export const novaApiPorts = { api: 8774, metadata: 8775 };
const databases = { api: 'nova_api', cell0: 'nova_cell0', cell: 'nova' };
export const novaDatabaseNames = [databases.api, databases.cell, databases.cell0];

/** The settings of the server of this API. */
export function novaUwsgiFileName(id: 'api' | 'metadata'): string {
  return `${id}-uwsgi.ini`;
}

/**
 * Who tells a compute by which device of its node a port, a disk or an accelerator comes to a server, or what to mount for
 * one. Where the catalog said who that is, whoever writes it would choose among the devices of all nodes.
 */
function pinnedNeutronEndpoint<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>): IniSections[string] {
  return { endpoint_override: neutronApiUrl(dependencyApiRef(scope, 'network')) };
}

/** There is none of them in this version, so that nobody answers. Nova reads the version from the URL of Cinder. */
function disabledServiceSections(): IniSections {
  const unreachableUrl = 'http://127.0.0.1:9';
  return {
    cinder: { endpoint_template: `${unreachableUrl}/v3` },
    cyborg: { endpoint_override: unreachableUrl },
    manila: { endpoint_override: unreachableUrl },
  };
}

/** Every file that a program or Job of Nova reads. */
export function renderNovaConfigFiles<Spec extends NovaConfigSpec>(
  scope: RenderContext<Spec>,
  entry: CatalogEntry<Spec>,
): FileTemplates {
  const database = getServiceDatabase(scope, novaDatabaseNames);
  const actualDatabaseName = (name: string): string => database.names[novaDatabaseNames.indexOf(name)] ?? name;
  const { extraConfig: extra, virtType } = scope.cr.spec;
  const neutron = scope.dependency('network').name;
  const metadataSecret: SecretTemplate = [
    {
      secret: metadataProxySecret.nameFor(neutron),
      key: metadataProxySecret.key,
      owner: `Neutron/${neutron}`,
      encoding: 'ini',
    },
  ];
  const authOptions = { ...keystoneAuthOptions(scope, entry.name), ...apiCallTimeoutOptions(scope, 15) };
  const internalInterface = { valid_interfaces: 'internal' };
  const neutronOptions = { ...authOptions, ...internalInterface, ...pinnedNeutronEndpoint(scope) };
  const sharedSections: IniSections = {
    service_user: { ...authOptions, send_service_user_token: true },
    // As itself everywhere, so that nothing waits for the users of others.
    placement: { ...authOptions, ...internalInterface },
    glance: {
      region_name: getKeystoneRegion(scope),
      ...internalInterface,
      ...apiCAFileOption(scope),
      ...apiCallTimeoutOptions(scope, 15),
    },
    upgrade_levels: { compute: 'auto' },
    ...disabledServiceSections(),
    ...messagingConfigSections(scope),
    ...commonOsloSections,
  };
  const defaultSection = { use_stderr: true, state_path: '/var/lib/nova', transport_url: messagingTransportUrl(scope) };
  return {
    'nova.conf': renderOsloConfig('nova.conf', extra, {
      DEFAULT: defaultSection,
      api_database: databaseConfigSection(database, actualDatabaseName(databases.api)),
      database: databaseConfigSection(database, actualDatabaseName(databases.cell)),
      cache: cacheConfigSection(scope),
      keystone_authtoken: keystoneAuthtokenSection(scope, entry.name, entry.type),
      neutron: { ...neutronOptions, service_metadata_proxy: true, metadata_proxy_shared_secret: metadataSecret },
      wsgi: { api_paste_config: '/etc/nova/api-paste.ini' },
      // The Job maps computes, when they are there.
      scheduler: { workers: 1, discover_hosts_in_cells_interval: -1 },
      conductor: { workers: 1 },
      vnc: proxyVncConfigSection(scope.cr.spec),
      ...sharedSections,
    }),
    // A compute has no way to a database.
    'nova-compute.conf': renderOsloConfig('nova.conf', extra, {
      DEFAULT: {
        ...defaultSection,
        transport_url: messagingTransportUrl(scope, 'compute'),
        compute_driver: virtType === 'fake' ? 'fake.FakeDriverWithoutFakeNodes' : 'libvirt.LibvirtDriver',
      },
      ...(virtType === 'fake' ? {} : libvirtConfigSections(virtType)),
      // It makes and binds ports, which may take long, and keeps nobody else waiting.
      neutron: { ...neutronOptions, ...apiCallTimeoutOptions(scope, 120) },
      vnc: computeVncConfigSection(scope.cr.spec),
      ...sharedSections,
      glance: { ...sharedSections['glance'], ...apiCallTimeoutOptions(scope, 600) },
    }),
    ...(virtType === 'fake' ? fakeChassisCertificateFiles(scope) : computeNodeConfigFiles(scope)),
    ...uwsgiConfigFiles(
      scope,
      { module: 'nova.wsgi.osapi_compute:application', port: novaApiPorts.api, conf: novaConfigPath },
      novaUwsgiFileName('api'),
    ),
    ...uwsgiConfigFiles(
      scope,
      { module: 'nova.wsgi.metadata:application', port: novaApiPorts.metadata, conf: novaConfigPath },
      novaUwsgiFileName('metadata'),
    ),
    'schema.sh': [novaSchemaScript(actualDatabaseName(databases.cell0))],
    'cell.sh': [createCellScript],
    'discover.sh': [discoverComputeHostsScript],
    'forget.py': [deregisterComputeHostsScript],
    ...opensslErrorWorkaroundFiles,
    ...catalogJobFiles(scope, entry),
    ...databaseSqlFiles(database),
  };
}
