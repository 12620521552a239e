import type { FileTemplates } from '../../../engine/managed-resource.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import type { SecretTemplate } from '../../../engine/secret-template.ts';
import { dependencyApiRef, type ApiEndpointSpec } from '../../clients/api.ts';
import { entriesForComponent } from '../../config/component-config.ts';
import { getServiceDatabase, databaseConfigSection } from '../../database/database.ts';
import { getKeystoneRegion, keystoneAuthOptions, keystoneAuthtokenSection } from '../../clients/identity.ts';
import { barbicanSectionsWithServiceToken } from '../../clients/key-manager.ts';
import { messagingConfigSections, messagingTransportUrl, type MessagingSpec } from '../../clients/messaging.ts';
import { defaultGroupName, getNodeGroup } from '../../nodes/node-groups.ts';
import { cacheConfigSection } from '../../clients/cache.ts';
import { commonOsloSections, renderOsloConfig, type ExtraConfigEntry } from '../../config/oslo-config.ts';
import { apiCallTimeoutOptions } from '../../clients/timeouts.ts';
import { loggingOptions } from '../../config/logging.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { nodeAuthOptions } from '../../credentials/node-user.ts';
import { notificationsSection } from '../../clients/notifications.ts';
import { apiCAFileOption } from '../../tls/api-tls.ts';
import { metadataProxySecret, neutronApiUrl } from '../neutron/client.ts';
import { novaBrokerAccess } from './broker-access.ts';
import { computeNodeConfigFiles, type ComputeNodeSpec } from './compute-node.ts';
import { computeVncConfigSection, proxyVncConfigSection } from './consoles.ts';
import { fakeChassisCertificateFiles } from './fake-chassis.ts';
import { libvirtConfigFiles, libvirtConfigSections } from './libvirt.ts';
import { computeConfigKey } from './node-groups.ts';
import { novaOptionReaders } from './option-readers.ts';
import { cinderSection } from './storage.ts';
import { vendorDataConfig } from './vendor-data.ts';

/** The fields of the Nova spec that the configuration files depend on. */
export interface NovaConfigSpec extends MessagingSpec, ComputeNodeSpec, ApiEndpointSpec {
  readonly extraConfig: readonly ExtraConfigEntry[];
  readonly cellName: string;
  readonly virtType: 'kvm' | 'qemu' | 'fake';
  readonly database: { readonly secretName?: string | undefined };
}

export const novaConfigPath = '/etc/nova/nova.conf';
export const novaApiPorts = { api: 8774, metadata: 8775 };
const databases = { api: 'nova_api', cell0: 'nova_cell0', cell: 'nova' };
export const novaDatabaseNames = [databases.api, databases.cell, databases.cell0];

export function cell0DatabaseName<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>): string {
  return (
    getServiceDatabase(scope, novaDatabaseNames).names[novaDatabaseNames.indexOf(databases.cell0)] ?? databases.cell0
  );
}

/**
 * Returns the option that gives Nova a fixed Neutron URL, bypassing the Keystone catalog.
 *
 * Neutron, Cinder, Cyborg and Manila control which host devices and mounts an instance gets. If their URLs came from
 * the catalog, anyone who can edit it could access the devices of all nodes.
 */
function pinnedNeutronEndpoint<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>): IniSections[string] {
  return { endpoint_override: neutronApiUrl(dependencyApiRef(scope, 'network')) };
}

/**
 * Returns the `nova.conf` sections for Cinder, Cyborg and Manila. These services control which host devices an instance
 * gets, so Nova uses fixed URLs instead of their catalog entries. A service that is not deployed gets an unreachable
 * URL.
 *
 * The unreachable Cinder URL ends in `/v3`, because Nova parses the API version from it. It contains
 * `cinder-is-not-deployed`, because users see the URL in the error when they request a volume.
 */
function optionalServiceSections<Spec extends NovaConfigSpec>(
  scope: RenderContext<Spec>,
  login: IniSections[string],
): IniSections {
  const unreachableUrl = 'http://127.0.0.1:9';
  return {
    cinder: cinderSection(scope, login) ?? { endpoint_template: `${unreachableUrl}/cinder-is-not-deployed/v3` },
    cyborg: { endpoint_override: unreachableUrl },
    manila: { endpoint_override: unreachableUrl },
  };
}

/** Returns one `nova.conf` for each node group. The options of a group override `spec.extraConfig`. */
function computeConfigFiles(scope: RenderContext<NovaConfigSpec>, sections: IniSections): FileTemplates {
  const { spec } = scope.cr;
  const groups = [getNodeGroup(spec, defaultGroupName), ...(spec.nodeGroups ?? [])];
  const shared = entriesForComponent(spec.extraConfig, novaOptionReaders, 'compute');
  return Object.fromEntries(
    groups.map(({ name, extraConfig = [] }) => [
      computeConfigKey(name),
      renderOsloConfig(scope, 'nova.conf', [...shared, ...extraConfig], sections),
    ]),
  );
}

/** Returns the `nova.conf` of the control services and the Jobs. */
export function novaControlSections<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>): IniSections {
  const database = getServiceDatabase(scope, novaDatabaseNames);
  const actualDatabaseName = (name: string): string => database.names[novaDatabaseNames.indexOf(name)] ?? name;
  const neutron = scope.dependency('network').name;
  const metadataSecret: SecretTemplate = [
    {
      secret: metadataProxySecret.nameFor(neutron),
      key: metadataProxySecret.key,
      owner: `Neutron/${neutron}`,
      encoding: 'ini',
    },
  ];
  const { defaultSection, neutronOptions, userTokenOptions, sharedSections } = sharedConfig(
    scope,
    keystoneAuthOptions(scope, 'nova'),
  );
  return {
    DEFAULT: { ...defaultSection, allow_resize_to_same_host: true },
    api_database: databaseConfigSection(database, actualDatabaseName(databases.api)),
    database: databaseConfigSection(database, actualDatabaseName(databases.cell)),
    cache: cacheConfigSection(scope),
    keystone_authtoken: keystoneAuthtokenSection(scope, 'nova', 'compute'),
    // The API checks that a project exists before it changes the project's quotas or flavor access.
    keystone: userTokenOptions,
    neutron: { ...neutronOptions, service_metadata_proxy: true, metadata_proxy_shared_secret: metadataSecret },
    wsgi: { api_paste_config: '/etc/nova/api-paste.ini' },
    // Periodic discovery is disabled, because the `-discover-hosts` Job maps new compute hosts.
    scheduler: { workers: 1, discover_hosts_in_cells_interval: -1 },
    conductor: { workers: 1 },
    vnc: proxyVncConfigSection(scope),
    ...sharedSections,
  };
}

/** Returns the files of nova-compute and libvirt. They must contain no credential of the control services. */
export function renderNovaNodeFiles<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>): FileTemplates {
  const { virtType } = scope.cr.spec;
  const { defaultSection, neutronOptions, sharedSections } = sharedConfig(scope, nodeAuthOptions(scope));
  return {
    ...computeConfigFiles(scope, {
      DEFAULT: {
        ...defaultSection,
        transport_url: messagingTransportUrl(scope, novaBrokerAccess, 'compute'),
        compute_driver: virtType === 'fake' ? 'fake.FakeDriverWithoutFakeNodes' : 'libvirt.LibvirtDriver',
        ...(virtType === 'fake' ? {} : { resume_guests_state_on_host_boot: true }),
      },
      ...(virtType === 'fake' ? {} : libvirtConfigSections(scope)),
      // Give nova-compute a longer timeout for calls to Neutron. Creating and binding ports can be slow, and the wait
      // does not block other requests.
      neutron: { ...neutronOptions, ...apiCallTimeoutOptions(scope, 120) },
      vnc: computeVncConfigSection(scope.cr.spec),
      ...sharedSections,
      glance: { ...sharedSections['glance'], ...apiCallTimeoutOptions(scope, 600) },
    }),
    ...(virtType === 'fake'
      ? fakeChassisCertificateFiles(scope)
      : { ...computeNodeConfigFiles(scope), ...libvirtConfigFiles(scope) }),
    ...vendorDataConfig(scope.cr.spec).files,
  };
}

/** Returns the options that nova-compute and the control services share. `login` holds their keystoneauth options. */
function sharedConfig<Spec extends NovaConfigSpec>(scope: RenderContext<Spec>, login: IniSections[string]) {
  const authOptions = { ...login, ...apiCallTimeoutOptions(scope, 15) };
  const internalInterface = { valid_interfaces: 'internal' };
  const neutronOptions = { ...authOptions, ...internalInterface, ...pinnedNeutronEndpoint(scope) };
  // These options are for the APIs that Nova calls with the token of the user.
  const userTokenOptions = {
    region_name: getKeystoneRegion(scope),
    ...internalInterface,
    ...apiCAFileOption(scope),
    ...apiCallTimeoutOptions(scope, 15),
  };
  const sharedSections: IniSections = {
    service_user: { ...authOptions, send_service_user_token: true },
    // Nova authenticates to other services as its own service user. It therefore works even before their Keystone users
    // exist.
    placement: { ...authOptions, ...internalInterface },
    glance: userTokenOptions,
    ...barbicanSectionsWithServiceToken(scope),
    upgrade_levels: { compute: 'auto' },
    ...optionalServiceSections(scope, login),
    ...messagingConfigSections(scope),
    ...commonOsloSections,
    oslo_messaging_notifications: notificationsSection(scope, 'nova'),
  };
  const defaultSection = {
    ...loggingOptions(scope),
    state_path: '/var/lib/nova',
    transport_url: messagingTransportUrl(scope, novaBrokerAccess),
  };
  return { defaultSection, neutronOptions, userTokenOptions, sharedSections };
}
