import { z } from 'zod';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { defineKind } from '../../engine/kind.ts';
import { type RenderContext } from '../../engine/render-context.ts';
import { nodesStatusSchema } from '../../engine/status/nodes.ts';
import { applicationCredential } from '../../openstack/credentials/application-credential.ts';
import { rabbitmqUserCredential, rabbitmqUserRemovalJob } from '../../openstack/credentials/rabbitmq-user.ts';
import {
  withCredentialRotation,
  credentialSecret,
  type RotatableCredential,
} from '../../openstack/credentials/credential.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { databaseSqlFiles, getServiceDatabase, databasePasswordSecrets } from '../../openstack/database.ts';
import { generatedSecret, passwordGenerator } from '../../resources/secret.ts';
import { configSecret, configSourceDigest } from '../../openstack/config-secret.ts';
import type { SchemaMigrationOptions } from '../../openstack/db-sync.ts';
import { countReadyNodes, toNodesStatus } from '../../openstack/node-availability.ts';
import { metadataAgentDaemonSet, metadataAgentConfigFiles } from './metadata-agent.ts';
import { nodeAgentsStep } from '../../openstack/node-agent.ts';
import { nodeRolloutField } from '../../openstack/node-rollout.ts';
import {
  apiEndpointColumn,
  apiStatusFields,
  buildApiStatus,
  neutronApiPort as port,
  ownServiceUrl,
} from '../../openstack/api.ts';
import { catalogJobFiles, onKeystoneDataReplaced, type CatalogEntry } from '../../openstack/catalog.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../../tls/api-certificate.ts';
import { apiPortsForTlsMode } from '../../tls/api-tls.ts';
import { extraConfigField } from '../../openstack/extra-config.ts';
import {
  keystoneAuthtokenSection,
  keystoneAuthOptions,
  checkKeystoneExists,
  servicePasswordSecret,
} from '../../openstack/identity.ts';
import {
  messagingSpecFields,
  externalMessageQueueSecret,
  messagingConfigSections,
  messagingDependency,
  messagingTransportUrl,
} from '../../openstack/messaging.ts';
import { metadataProxySecret } from '../../openstack/metadata-secret.ts';
import {
  cacheConfigSection,
  commonOsloSections,
  databaseConfigSection,
  renderOsloConfig,
} from '../../openstack/oslo-config.ts';
import {
  getOvnConnectionInfo,
  ovnClientCertificateFiles,
  ovnClientLivenessProbe,
  ovnClientCertificatePaths,
  ovnConfigSection,
} from '../../openstack/ovn-client.ts';
import { resyncOvnOnDataAccepted, ovnDatabaseSyncJob } from './ovn-sync.ts';
import {
  catalogRegistrationStep,
  serviceCleanUpJobs,
  databaseCreationStep,
  withContractMigration,
  schemaMigrationStep,
} from '../../openstack/steps.ts';
import { ingressNetworkPolicy } from '../../resources/network-policy.ts';
import { podDisruptionBudget } from '../../resources/pdb.ts';
import { restrictedPodSpec, type ContainerMount, type ContainerOptions } from '../../resources/pod-spec.ts';
import { kollaVenvBinary, configFileMounts, tcpConnectedProbes } from '../../openstack/service-container.ts';
import { serviceResource } from '../../resources/service.ts';
import { orderWorkloadUpgrades } from '../../openstack/workload-upgrade-order.ts';
import { uwsgiConfigFiles, uwsgiContainerOptions } from '../../openstack/uwsgi.ts';
import { deploymentResource } from '../../resources/workload.ts';
import {
  databaseServiceRules,
  hostNameField,
  dependencyRefField,
  celValidations,
  commonServiceFields,
  commonServiceDependencies,
  patternStringField,
} from '../../openstack/spec-fields.ts';
import { apiCallTimeoutOptions, clusterClientTimeouts, servicePodDefaults } from '../../openstack/timeouts.ts';
import { relatedServiceImage, imageTagRequiredRules } from '../../openstack/images.ts';

const bridgeNamePattern = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;
const bridgeNameMessage =
  'externalBridge must start with a lowercase letter, contain only a-z, 0-9 and hyphens, and have at most 15 characters, such as br-ex';

const spec = z.strictObject({
  ...commonServiceFields,
  ...messagingSpecFields,
  ovnRef: dependencyRefField('OVNNetwork', 'ovn'),
  mechanism: z
    .enum(['ovn', 'ovs'])
    .default('ovn')
    .describe('Neutron ML2 mechanism driver. Only ovn is supported. Defaults to ovn.'),
  externalBridge: patternStringField(15, bridgeNamePattern, bridgeNameMessage)
    .meta(
      celValidations(
        { rule: `self.matches(r'${bridgeNamePattern.source}')`, message: bridgeNameMessage },
        {
          // Open vSwitch could create the bridge before the node creates an interface of the same name, such as cni0 or
          // docker0, and the node would then lack that interface. Docker also names some of its bridges with the prefix
          // `br-`.
          rule: `!self.matches(r'${bridgeNamePattern.source}') || self.matches('^br-') && !self.matches('^br-(int|tun|[0-9a-f]{12})$')`,
          message:
            'externalBridge must start with br- and must not be br-int, br-tun or br- followed by 12 hexadecimal digits, because other names can conflict with interfaces on the node. Use a name such as br-ex',
        },
      ),
    )
    .default('br-ex')
    .describe(
      'Name of the Open vSwitch bridge that connects the nodes to the provider network physnet1. Must start with br-. Defaults to br-ex.',
    ),
  tunnelType: z
    .enum(['geneve', 'vxlan', 'gre'])
    .default('geneve')
    .describe(
      'Encapsulation protocol for tenant network traffic between nodes. Only geneve is supported. Defaults to geneve.',
    ),
  novaMetadataHost: hostNameField
    .default('nova-metadata')
    .describe(
      'Hostname of the Nova metadata API. The Neutron metadata agent forwards requests from instances to this host. Defaults to nova-metadata.',
    ),
  nodeRollout: nodeRolloutField,
  extraConfig: extraConfigField(['neutron.conf', 'ml2_conf.ini']),
});

type Spec = z.output<typeof spec>;

const serviceUid = 42435;

const image = (scope: RenderContext<Spec>): string => relatedServiceImage(scope, 'neutron-server', 'neutron-server');

const catalogEntry: CatalogEntry<Spec> = {
  type: 'network',
  name: 'neutron',
  roles: ['admin', 'service'],
  url: internalEndpoint,
};

const credentials: readonly RotatableCredential<Spec>[] = [applicationCredential, rabbitmqUserCredential('service')];

const schemaMigration: SchemaMigrationOptions<Spec> = {
  image,
  statusCommand: () => [kollaVenvBinary('neutron-status'), ...configArguments],
  container: (scope, phase) => ({
    user: serviceUid,
    command: [
      kollaVenvBinary('neutron-db-manage'),
      ...configArguments,
      'upgrade',
      phase === undefined ? 'heads' : `--${phase}`,
    ],
    mounts: serviceMounts(scope),
  }),
};

/**
 * The metadata agent is updated after the server, so it never runs a release that the schema migration has rejected or
 * not reached yet.
 */
const inUpgradeOrder = orderWorkloadUpgrades<Spec>([{ ids: ['server'] }, { ids: ['metadata-agent'] }], 'same');

const metadataAgentResource = metadataAgentDaemonSet<Spec>({ files: renderConfigFiles, blockedBy: checkOvnAddresses });

/**
 * The Neutron kind. Neutron is the OpenStack Networking service, which implements networks, subnets, ports and routers
 * with OVN.
 */
export const neutron = defineKind(
  {
    kind: 'Neutron',
    plural: 'neutrons',
    description:
      'Neutron deploys the OpenStack Networking service, which manages networks, subnets, ports and routers with OVN.',
    spec,
    status: z.object({ ...apiStatusFields, nodes: nodesStatusSchema.optional() }),
    columns: [apiEndpointColumn],
    rules: [
      ...databaseServiceRules,
      {
        rule: "self.mechanism == 'ovn'",
        message: 'mechanism must be ovn, because ovs is not supported yet',
      },
      {
        rule: "self.tunnelType == 'geneve'",
        message: 'tunnelType must be geneve, because vxlan and gre are not supported yet',
      },
      ...imageTagRequiredRules('neutron-server'),
    ],
  },
  {
    version: 1,
    podDefaults: servicePodDefaults,
    scaleTarget: 'server',
    api: { port },
    checkpointSecret: 'db-password',
    dependencies: {
      ...commonServiceDependencies,
      messaging: messagingDependency,
      network: { kind: 'OVNNetwork', ref: (cr: Spec) => cr.ovnRef, critical: true },
    },
    steps: {
      SecretsReady: {
        description: 'The Secrets that contain the passwords, the metadata proxy secret and the configuration exist.',
        resources: [
          ingressNetworkPolicy<Spec>(),
          ...databasePasswordSecrets<Spec>(),
          externalMessageQueueSecret<Spec>(),
          servicePasswordSecret<Spec>(),
          ...credentials.map(credentialSecret),
          generatedSecret<Spec>({
            id: metadataProxySecret.id,
            keys: { [metadataProxySecret.key]: passwordGenerator(32) },
            rotate: { target: 'metadata-secret', restarts: 'dependents' },
          }),
          ...apiCertificateResources('server'),
          configSecret<Spec>({
            id: 'config',
            files: renderConfigFiles,
            blocker: (scope) => checkKeystoneExists(scope) ?? checkOvnAddresses(scope),
          }),
        ],
      },
      DBCreated: databaseCreationStep<Spec>(),
      DBSynced: schemaMigrationStep<Spec>(schemaMigration),
      OVNSynced: {
        description: 'The OVN northbound database is synchronized with the Neutron database.',
        dependsOn: ['database', 'network'],
        resources: [
          ovnDatabaseSyncJob<Spec>((scope) => ({
            name: 'ovn-sync',
            image: image(scope),
            user: serviceUid,
            command: [
              kollaVenvBinary('neutron-ovn-db-sync-util'),
              ...configArguments,
              '--ovn-neutron_sync_mode=repair',
            ],
            mounts: serviceMounts(scope),
          })),
        ],
      },
      Deployed: {
        description: 'The Neutron API and its background workers are running and ready.',
        dependsOn: ['database', 'cache', 'identity', 'messaging', 'network'],
        resources: withCredentialRotation(
          credentials,
          withContractMigration(schemaMigration, [
            serviceResource<Spec>({
              id: 'server-service',
              suffix: 'server',
              workloadId: 'server',
              ports: ({ cr }) => apiPortsForTlsMode(cr.spec, port),
            }),
            podDisruptionBudget<Spec>({ workloadId: 'server', replicas: (cr) => cr.replicas }),
            deploymentResource<Spec>({
              id: 'server',
              drainsConnections: true,
              replicas: (cr) => cr.replicas,
              image,
              config: (scope) => configSourceDigest(scope, renderConfigFiles, ...configFileNames, 'uwsgi.ini'),
              pod: (scope) => {
                const server = uwsgiContainerOptions(scope, {
                  directory: '/etc/neutron',
                  port,
                  healthPaths: { startupPath: '/healthcheck' },
                });
                return restrictedPodSpec(scope, {
                  name: 'neutron',
                  image: image(scope),
                  user: serviceUid,
                  ...server,
                  ...ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb', 'sb'], server.liveness),
                  env: { OS_NEUTRON_CONFIG_DIR: '/etc/neutron' },
                  mounts: [...serviceMounts(scope), ...server.mounts],
                  requests: { ...server.requests, memory: '256Mi' },
                  scheduling: scope.cr.spec,
                });
              },
            }),
            // Each worker runs at most one replica, because a second replica would duplicate its work.
            workerDeployment('periodic-workers', 'neutron-periodic-workers', [3306]),
            workerDeployment('ovn-maintenance-worker', 'neutron-ovn-maintenance-worker', [6641, 6642], (scope) =>
              ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb', 'sb']),
            ),
          ]),
        ).map(inUpgradeOrder),
      },
      Bootstrapped: catalogRegistrationStep<Spec>(catalogEntry),
      NodesReady: nodeAgentsStep([inUpgradeOrder(metadataAgentResource)], 'network'),
    },
    cleanUp: [...serviceCleanUpJobs<Spec>(), rabbitmqUserRemovalJob()],
    onDataReplaced: [resyncOvnOnDataAccepted, onKeystoneDataReplaced],
    conditions: certificateExpiryConditions,
    status: (scope) => ({
      ...buildApiStatus(scope, internalEndpoint(scope)),
      nodes: toNodesStatus(countReadyNodes(scope, metadataAgentResource)),
    }),
  },
);

function internalEndpoint(scope: RenderContext<Spec>): string {
  return ownServiceUrl(scope, 'server', port);
}

const configPath = '/etc/neutron/neutron.conf';
const ml2ConfigPath = '/etc/neutron/plugins/ml2/ml2_conf.ini';
const configArguments = ['--config-file', configPath, '--config-file', ml2ConfigPath];
const configFileNames = ['neutron.conf', 'ml2_conf.ini'];

function serviceMounts(scope: RenderContext<Spec>): ContainerMount[] {
  return configFileMounts(scope, {
    [configPath]: 'neutron.conf',
    [ml2ConfigPath]: 'ml2_conf.ini',
    ...ovnClientCertificatePaths(getOvnConnectionInfo(scope)),
  });
}

function workerDeployment(
  id: string,
  executable: string,
  ports: readonly number[],
  probes?: (scope: RenderContext<Spec>) => Pick<ContainerOptions, 'liveness'>,
) {
  return deploymentResource<Spec>({
    id,
    replicas: (cr) => Math.min(cr.replicas, 1),
    image,
    isAuxiliary: true,
    config: (scope) => configSourceDigest(scope, renderConfigFiles, ...configFileNames),
    pod: (scope) =>
      restrictedPodSpec(scope, {
        name: 'worker',
        image: image(scope),
        user: serviceUid,
        command: [kollaVenvBinary(executable), ...configArguments],
        mounts: serviceMounts(scope),
        requests: { memory: '256Mi' },
        ...tcpConnectedProbes(...ports),
        ...probes?.(scope),
        scheduling: scope.cr.spec,
      }),
  });
}

function checkOvnAddresses(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const { northboundDBAddresses, southboundDBAddresses } = getOvnConnectionInfo(scope);
  if (northboundDBAddresses !== undefined && southboundDBAddresses !== undefined) return undefined;
  const { kind, name, object } = scope.dependency('network');
  const message = `${kind}/${name} ${object === undefined ? 'does not exist' : 'has not reported the addresses of its databases yet'}`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const database = getServiceDatabase(scope);
  const { extraConfig: extra, tunnelType } = scope.cr.spec;
  const clientOptions = {
    ...keystoneAuthOptions(scope, catalogEntry.name),
    ...apiCallTimeoutOptions(scope, 15),
    endpoint_type: 'internal',
  };
  return {
    'neutron.conf': renderOsloConfig('neutron.conf', extra, {
      DEFAULT: {
        use_stderr: true,
        core_plugin: 'ml2',
        service_plugins: 'ovn-router',
        state_path: '/tmp',
        // With the OVN driver, no Neutron agent uses RPC.
        rpc_workers: 0,
        rpc_state_report_workers: 0,
        notify_nova_on_port_status_changes: true,
        notify_nova_on_port_data_changes: true,
        transport_url: messagingTransportUrl(scope),
      },
      database: databaseConfigSection(database),
      // Neutron calls Nova and Placement with its own service user, so it does not have to wait until their users
      // exist.
      nova: clientOptions,
      placement: clientOptions,
      cache: cacheConfigSection(scope),
      keystone_authtoken: keystoneAuthtokenSection(scope, catalogEntry.name, catalogEntry.type),
      ...messagingConfigSections(scope),
      ...commonOsloSections,
    }),
    'ml2_conf.ini': renderOsloConfig('ml2_conf.ini', extra, {
      ml2: {
        type_drivers: `flat,vlan,${tunnelType}`,
        tenant_network_types: tunnelType,
        mechanism_drivers: 'ovn',
        extension_drivers: 'port_security',
      },
      ml2_type_flat: { flat_networks: 'physnet1' },
      ml2_type_vlan: { network_vlan_ranges: 'physnet1' },
      // OVN's Geneve header is larger than Neutron's default `max_header_size`.
      ml2_type_geneve: { vni_ranges: '1:65536', max_header_size: 38 },
      ovn: {
        ...ovnConfigSection(getOvnConnectionInfo(scope), 'nb', 'sb'),
        ovn_metadata_enabled: true,
        ...clusterClientTimeouts(scope, 'network'),
      },
    }),
    ...ovnClientCertificateFiles(getOvnConnectionInfo(scope)),
    ...metadataAgentConfigFiles(scope),
    ...uwsgiConfigFiles(scope, { module: 'neutron.wsgi.api:application', port, conf: configPath, startTime: true }),
    ...catalogJobFiles(scope, catalogEntry),
    ...databaseSqlFiles(database),
  };
}
