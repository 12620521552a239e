/** Octavia, the Load Balancer service, with the OVN provider (ADR 23). */

import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { dependencyRefField } from '../../config/spec-fields.ts';
import { apiCallTimeoutOptions, clusterClientTimeouts } from '../../clients/timeouts.ts';
import {
  checkOvnAddresses,
  getOvnConnectionInfo,
  ovnClientCertificateFiles,
  ovnClientCertificatePaths,
  ovnClientLivenessProbe,
  ovnConfigSection,
} from '../../nodes/ovn-client.ts';
import { imageTagRequiredRules } from '../../pods/images.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { keystoneAuthOptions } from '../../clients/identity.ts';
import { ovnSyncConditions } from '../neutron/ovn-sync.ts';
import { driverAgentContainer, ownConnectionsEnv, socketMount } from './driver-agent.ts';
import { checkSameOvnNetwork, loadBalancerSyncJob, repairPendingScript } from './ovn-sync.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { patches } from './patches.ts';

const prepareApiScript = pythonProgram(import.meta.url, 'scripts/prepare_api.py');
const purgeScript = pythonProgram(import.meta.url, 'scripts/purge.py');

const fields = {
  neutronRef: dependencyRefField('Neutron', 'neutron'),
  ovnRef: dependencyRefField('OVNNetwork', 'ovn'),
};

type Spec = ServiceSpec<typeof fields>;

function octaviaSections(scope: RenderContext<Spec>): IniSections {
  const client = { ...keystoneAuthOptions(scope, 'octavia'), ...apiCallTimeoutOptions(scope, 15) };
  return {
    api_settings: {
      enabled_provider_drivers: 'ovn:OVN',
      default_provider_driver: 'ovn',
      healthcheck_enabled: true,
    },
    driver_agent: { enabled_provider_agents: 'ovn' },
    service_auth: client,
    neutron: { ...client, valid_interfaces: 'internal' },
    ovn: {
      ...ovnConfigSection(getOvnConnectionInfo(scope), 'nb', 'sb'),
      // Each API request connects to the northbound database. By default, it pauses up to 180 s between attempts.
      ovsdb_retry_max_interval: 2,
      ...clusterClientTimeouts(scope, 'network'),
    },
  };
}

/** The Octavia kind. Octavia is the OpenStack Load Balancer service. OVN forwards the traffic on the nodes. */
export const octavia = defineOpenStackService({
  kind: 'Octavia',
  description:
    'Octavia deploys the OpenStack Load Balancer service, which balances TCP, UDP and SCTP traffic with OVN.',
  image: 'octavia-api',
  uid: 42437,
  // With only `service`, Neutron hides the floating IPs of other projects, and in 2025.1 also their subnets.
  catalog: { type: 'load-balancer', roles: ['admin', 'service'] },
  // Only the worker of the amphora provider sends notifications (16.1.0 to 19.0.0).
  notificationExchange: false,
  fields,
  crd: { rules: imageTagRequiredRules('octavia-api') },
  dependencies: {
    network: { kind: 'OVNNetwork', ref: (cr) => cr.ovnRef, critical: true },
    neutron: { kind: 'Neutron', ref: (cr) => cr.neutronRef },
  },
  api: {
    port: 9876,
    // Octavia 2025.1 has no module `octavia.wsgi`.
    wsgi: 'octavia.api.app:setup_app()',
    healthPath: '/healthcheck',
    preload: [prepareApiScript, ...Object.values(patches), repairPendingScript],
    container: (scope, { liveness, mounts }) => ({
      ...ovnClientLivenessProbe(getOvnConnectionInfo(scope), ['nb'], liveness),
      env: ownConnectionsEnv,
      mounts: [...mounts, socketMount],
      nativeSidecars: [driverAgentContainer(scope, [...mounts, socketMount])],
    }),
  },
  database: { sync: ['octavia-db-manage', 'upgrade', 'head'], rollback: 'unsupported' },
  housekeeping: ({ days }) => [{ name: 'purge of deleted load balancers', script: purgeScript, args: [days] }],
  config: { '/etc/octavia/octavia.conf': octaviaSections },
  configBlocker: (scope) => checkSameOvnNetwork(scope) ?? checkOvnAddresses(scope),
  files: (scope) => ovnClientCertificateFiles(getOvnConnectionInfo(scope)),
  mountedFiles: (scope) => ovnClientCertificatePaths(getOvnConnectionInfo(scope)),
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/octavia_checks.py'),
    smokeTest: { step: 'balancer', order: 4, script: pythonProgram(import.meta.url, 'scripts/verify_octavia.py') },
  },
  dashboard: {
    subject: 'load balancer',
    module: 'octavia_dashboard',
    distribution: 'octavia-dashboard',
  },
  patches,
  restrictedOptions: [
    castellanRestrictedOptions,
    {
      credential: `
        ca_private_key_passphrase heartbeat_key jobboard_backend_password jobboard_redis_sentinel_password
        persistence_connection server_certs_key_passphrase`,
      destination: 'ovn_nb_connection ovn_sb_connection',
      access: 'allow_invisible_resource_usage auth_strategy',
      code: `
        audit_map_file barbican_auth cert_generator cert_manager compute_driver network_driver octavia_plugins
        statistics_drivers`,
      wiring: `
        default_provider_driver enabled_provider_agents enabled_provider_drivers get_socket_path healthcheck_enabled
        stats_socket_path status_socket_path`,
    },
  ],
  stepDescriptions: { Deployed: 'The Octavia API and its driver agent are running and ready.' },
  steps: (standard, { container }) => ({
    ...standard,
    OVNSynced: {
      actor: 'syncOVN',
      description: 'The OVN northbound database contains the load balancers.',
      completeWhen: 'OVN sync Job succeeded',
      dependsOn: ['database', 'network', 'neutron'],
      resources: [loadBalancerSyncJob<Spec>((scope) => container(scope, 'ovn-sync', ['python3']))],
    },
  }),
  conditions: ovnSyncConditions,
  controlPlane: {
    calls: ['network'],
    managedFields: { ovnRef: (scope) => scope.cr.spec.neutron?.ovnRef ?? managedResourceName(scope, 'ovn') },
  },
});
