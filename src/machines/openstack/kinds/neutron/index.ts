/** Neutron, the Networking service: its API and workers, the metadata agent, and the synchronization with OVN. */

import * as z from 'zod';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { middlewareSections } from '../../config/component-config.ts';
import { withRelaxedPythonGc, kollaVenvBinary } from '../../pods/service-container.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { keystoneAuthOptions } from '../../clients/identity.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import { nodeAgentsStep } from '../../nodes/node-agent.ts';
import { countReadyNodes, toNodesStatus } from '../../nodes/node-availability.ts';
import { defineNodeRollout } from '../../nodes/rollout-workflow.ts';
import { nodePriorityClassField, nodeRolloutField } from '../../nodes/node-rollout.ts';
import {
  checkOvnAddresses,
  getOvnConnectionInfo,
  ovnClientCertificateFiles,
  ovnClientCertificatePaths,
  ovnClientLivenessProbe,
  ovnConfigSection,
} from '../../nodes/ovn-client.ts';
import { dependencyRefField, hostNameField } from '../../config/spec-fields.ts';
import { apiCallTimeoutOptions, clusterClientTimeouts } from '../../clients/timeouts.ts';
import { sizeApiWorkers } from '../../config/api-workers.ts';
import { generatedSecret, passwordGenerator } from '../../../resources/data/secret.ts';
import { dependencyApiRef } from '../../clients/api.ts';
import { designateApiUrl } from '../designate/client.ts';
import { metadataProxySecret, neutronApiPort } from './client.ts';
import { metadataAgentConfigFiles, metadataAgentDaemonSet } from './metadata-agent.ts';
import { dnsServersOption, ml2Options, networkDefaults, networkFields, providerNetworkSections } from './networks.ts';
import { nodePolicy } from './node-policy.ts';
import { ovnDatabaseSyncJob, ovnSyncConditions, resyncOvnOnDataAccepted } from './ovn-sync.ts';
import { neutronRestrictedOptions } from './restricted-options.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { nodesStatusField } from '../../nodes/nodes-status-field.ts';
import { withEffectiveResources } from '../../../resources/pods/overrides.ts';
import { usesIPv6 } from '../../../resources/network/ip-family.ts';
import { cacheConfigSection } from '../../clients/cache.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { patches } from './patches.ts';

const loadPolicyScript = pythonProgram(import.meta.url, 'scripts/load_neutron_policy.py');
const fillGeneveTable = [kollaVenvBinary('python3'), pythonProgram(import.meta.url, 'scripts/fill_geneve_table.py')];
const config = { '/etc/neutron/neutron.conf': neutronSections, '/etc/neutron/plugins/ml2/ml2_conf.ini': ml2Sections };

const fields = {
  ovnRef: dependencyRefField('OVNNetwork', 'ovn'),
  designateRef: dependencyRefField('Designate', 'designate')
    .unwrap()
    .optional()
    .describe(
      'Name of a Designate resource in the same namespace. If set, Neutron creates A and PTR records for floating IPs that have a DNS name.',
    ),
  mechanism: z
    .enum(['ovn'])
    .default('ovn')
    .describe('Neutron ML2 mechanism driver. Only ovn is supported. Defaults to ovn.'),
  ...networkFields,
  tunnelType: z
    .enum(['geneve'])
    .default('geneve')
    .describe(
      'Encapsulation protocol for tenant network traffic between nodes. Only geneve is supported. Defaults to geneve.',
    ),
  novaMetadataHost: hostNameField
    .default('nova-metadata')
    .describe(
      'Hostname of the Nova metadata API. The Neutron metadata agent forwards requests from instances to this host. Defaults to nova-metadata.',
    ),
  novaMetadataProtocol: z
    .enum(['http', 'https'])
    .optional()
    .describe(
      'Protocol with which the Neutron metadata agent calls the Nova metadata API. Defaults to https if spec.tls.mode of this Neutron resource is Preferred or Required, and to http otherwise. Set this field if Nova and Neutron have different TLS settings.',
    ),
  nodeRollout: nodeRolloutField,
  nodePriorityClassName: nodePriorityClassField,
};

type Spec = ServiceSpec<typeof fields>;

const apiWorkerProfile = { memoryMiB: 256 };
const apiContainer = { component: 'server', container: 'neutron' };

const metadataAgentResource = metadataAgentDaemonSet<Spec>({
  files: metadataAgentConfigFiles,
  blockedBy: checkOvnAddresses,
});

/**
 * The Neutron kind. Neutron is the OpenStack Networking service, which implements networks, subnets, ports and routers
 * with OVN.
 */
export const neutron = defineOpenStackService({
  kind: 'Neutron',
  description:
    'Neutron deploys the OpenStack Networking service, which manages networks, subnets, ports and routers with OVN.',
  image: 'neutron-server',
  uid: 42435,
  catalog: { type: 'network', roles: ['admin', 'service'] },
  fields,
  crd: {
    status: { nodes: nodesStatusField },
    rules: [
      {
        rule: "!has(self.novaMetadataProtocol) || self.novaMetadataProtocol == 'http' || has(self.tls)",
        message:
          'novaMetadataProtocol must not be https unless spec.tls is set, because the metadata agent verifies the Nova metadata API with the CA from spec.tls',
      },
      ...imageTagRequiredRules('neutron-server'),
    ],
  },
  dependencies: {
    network: { kind: 'OVNNetwork', ref: (cr) => cr.ovnRef, critical: true },
    dns: { kind: 'Designate', ref: (cr) => cr.designateRef },
  },
  messaging: {},
  api: {
    port: neutronApiPort,
    workload: apiContainer.component,
    wsgi: 'neutron.wsgi.api:application',
    healthPath: '/healthcheck',
    needsStartTime: true,
    workers: apiWorkerProfile,
    mountedFiles: ({ cr }) => nodePolicy.mountedFiles(cr.spec),
    preload: [
      loadPolicyScript,
      patches['neutron-ovsdb-reconnect'],
      patches['neutron-migrated-port'],
      patches['neutron-hash-ring'],
      patches['neutron-gateway-ports'],
    ],
    container: (scope, { liveness }) => ({
      ...ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb', 'sb'], liveness),
      env: { OS_NEUTRON_CONFIG_DIR: '/etc/neutron' },
    }),
  },
  workers: {
    'periodic-workers': {
      command: ['neutron-periodic-workers'],
      connectsTo: ['database'],
      // The readiness probe tests for a database connection, but this process disconnects after startup until its next
      // periodic task. That took a minute with Neutron 2026.2, so the probe tolerates five minutes without a
      // connection.
      container: (_, { readiness }) => ({ readiness: { ...readiness, failureThreshold: 20 } }),
    },
    'ovn-maintenance-worker': {
      command: ['neutron-ovn-maintenance-worker'],
      connectsTo: [6641, 6642],
      container: (scope) => ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb', 'sb']),
    },
  },
  upgrade: (standard) => ({
    ...standard,
    groups: [...standard.groups, { name: 'Agents', label: 'node agents', workloads: [metadataAgentResource.id] }],
  }),
  database: {
    sync: ['neutron-db-manage', 'upgrade', 'heads'],
    phases: {
      expand: ['neutron-db-manage', 'upgrade', '--expand'],
      contract: ['neutron-db-manage', 'upgrade', '--contract'],
    },
    container: ({ cr }, { command }) => {
      // Without `--subproject`, the command also migrates every plugin that is installed in the image.
      const migrate = hasExternalPlugin(cr.spec) ? command : command.toSpliced(1, 0, '--subproject', 'neutron');
      // The request is the Job's CPU share on a busy node. This migration is the longest of a new cloud.
      const requests = { cpu: '200m' };
      return { command: [...fillGeneveTable, ...Object.keys(config), ...withRelaxedPythonGc(migrate)], requests };
    },
    otherInputs: (spec) => (hasExternalPlugin(spec) ? { subprojects: 'all' } : {}),
    rollback: 'supported',
  },
  secrets: [
    generatedSecret<Spec>({
      id: metadataProxySecret.id,
      keys: { [metadataProxySecret.key]: passwordGenerator(32) },
      rotate: { target: 'metadata-secret', restarts: 'dependents' },
    }),
  ],
  config,
  optionReaders: { [middlewareSections]: ['server'] },
  configBlocker: checkOvnAddresses,
  files: (scope) => ({ ...ovnClientCertificateFiles(getOvnConnectionInfo(scope)), ...nodePolicy.files(scope.cr.spec) }),
  nodeFiles: metadataAgentConfigFiles,
  mountedFiles: (scope) => ovnClientCertificatePaths(getOvnConnectionInfo(scope)),
  checks: { script: pythonProgram(import.meta.url, 'scripts/neutron_checks.py'), adminPaths: ['/v2.0/agents'] },
  patches,
  restrictedOptions: [neutronRestrictedOptions],
  stepDescriptions: {
    SecretsReady: 'The Secrets that contain the passwords, the metadata proxy secret and the configuration exist.',
    Deployed: 'The Neutron API and its background workers are running and ready.',
  },
  steps: ({ Deployed, Bootstrapped, ...earlierSteps }, { container }) => ({
    ...earlierSteps,
    OVNSynced: {
      actor: 'syncOVN',
      description: 'The OVN northbound database is synchronized with the Neutron database.',
      completeWhen: 'OVN sync Job succeeded',
      dependsOn: ['database', 'network'],
      resources: [
        ovnDatabaseSyncJob<Spec>((scope) =>
          container(scope, 'ovn-sync', ['neutron-ovn-db-sync-util', '--ovn-neutron_sync_mode=repair']),
        ),
      ],
    },
    Deployed,
    Bootstrapped,
    NodesReady: nodeAgentsStep([metadataAgentResource], 'network'),
  }),
  workflows: [defineNodeRollout([metadataAgentResource])],
  conditions: ovnSyncConditions,
  onDataAccepted: resyncOvnOnDataAccepted,
  status: (scope) => ({ nodes: toNodesStatus(countReadyNodes(scope, metadataAgentResource)) }),
  controlPlane: {
    isRequired: true,
    upgradeAfter: ['Placement'],
    calls: ['compute', 'placement'],
    managedFields: {
      mechanism: ({ cr }) => cr.spec.networkBackend,
      // Leave the protocol unset, so that it follows Neutron's own TLS mode. That mode matches Nova's, because the
      // control plane changes the TLS modes of all services together.
      novaMetadataProtocol: () => undefined,
      novaMetadataHost: (scope) => `${managedResourceName(scope, 'nova-metadata')}.${scope.namespace}.svc`,
    },
    sectionFields: {
      ovnRef: fields.ovnRef
        .unwrap()
        .optional()
        .describe(
          'Name of an existing OVNNetwork resource in the same namespace. Set this field to make Neutron use an OVNNetwork that you manage yourself, instead of one that the control plane creates. Must not be set together with spec.ovnNetwork.',
        ),
    },
  },
});

/** The service plugins whose tables belong to Neutron's own schema. Source: its entry points `neutron.service_plugins`. */
const builtInPlugins = new Set(
  `auto_allocate conntrack_helper evpn flavors local_ip log metering ndp_proxy network_ip_availability
  network_segment_range ovn-bgp ovn-router placement port_forwarding pvlan qos revisions router segments tag timestamp
  trunk`.split(/\s+/),
);

/** Returns true if `extraConfig` may enable a service plugin of another project, such as VPNaaS. */
function hasExternalPlugin({ extraConfig }: Spec): boolean {
  return extraConfig
    .filter(({ key }) => key === 'service_plugins')
    .some(({ value }) => value === undefined || value.match(/[\w.-]+/g)?.some((name) => !builtInPlugins.has(name)));
}

/** Neutron's user creates the reverse zones, which requires its role `admin`. */
function designateSection(scope: RenderContext<Spec>): IniSections[string] {
  const { region_name: _, ...login } = keystoneAuthOptions(scope, 'neutron');
  return { ...login, ...apiCallTimeoutOptions(scope, 30), url: designateApiUrl(dependencyApiRef(scope, 'dns')) };
}

function neutronSections(scope: RenderContext<Spec>): IniSections {
  const hasDns = scope.hasDependency('dns');
  const clientOptions = {
    ...keystoneAuthOptions(scope, 'neutron'),
    ...apiCallTimeoutOptions(scope, 15),
    endpoint_type: 'internal',
  };
  return {
    DEFAULT: {
      core_plugin: 'ml2',
      ...networkDefaults(scope.cr.spec),
      state_path: '/tmp',
      // Under uWSGI, `api_workers` starts no processes. On 2026.1 and older, a value above the real number of processes
      // disables the same cache as the patch `neutron-hash-ring`. Newer releases ignore `api_workers`.
      api_workers: sizeApiWorkers(withEffectiveResources(scope, apiContainer), apiWorkerProfile).count + 1,
      // Disable the RPC workers, because no Neutron agent uses RPC with the OVN driver.
      rpc_workers: 0,
      rpc_state_report_workers: 0,
      notify_nova_on_port_status_changes: true,
      notify_nova_on_port_data_changes: true,
      ...(hasDns && { external_dns_driver: 'designate' }),
    },
    // Neutron authenticates to Nova and Placement as its own service user. It therefore works even before their
    // Keystone users exist.
    nova: clientOptions,
    placement: clientOptions,
    ...(hasDns && { designate: designateSection(scope) }),
    cache: cacheConfigSection(scope),
  };
}

function ml2Sections(scope: RenderContext<Spec>): IniSections {
  const { tunnelType } = scope.cr.spec;
  return {
    ml2: {
      type_drivers: `flat,vlan,${tunnelType}`,
      tenant_network_types: tunnelType,
      mechanism_drivers: 'ovn',
      ...ml2Options(scope.cr.spec),
      // Tunnels use the addresses of the nodes by default, and an IPv6 header is 20 bytes longer.
      ...(usesIPv6(scope) && { overlay_ip_version: 6 }),
    },
    ...providerNetworkSections(scope.cr.spec),
    // Raise `max_header_size`, because OVN's Geneve header is larger than Neutron's default.
    ml2_type_geneve: { vni_ranges: '1:65536', max_header_size: 38 },
    ovn: {
      ...ovnConfigSection(getOvnConnectionInfo(scope), 'nb', 'sb'),
      ovn_metadata_enabled: true,
      dns_servers: dnsServersOption(scope.cr.spec),
      ...clusterClientTimeouts(scope, 'network'),
    },
  };
}
