import { z } from 'zod';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { type Scope } from './engine/scope.ts';
import { nodesStatus } from './engine/status/nodes.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { brokerUser, brokerUserRemoval } from './parts/access/broker-user.ts';
import { loggedIn, secretFor, type Credential } from './parts/access/credential.ts';
import type { Unknown } from './parts/applied.ts';
import { databaseFiles, databaseOf } from './parts/data/database.ts';
import { databaseSecrets, generated, password } from './parts/data/secret.ts';
import { configFiles, sourceOf } from './parts/data/config.ts';
import type { Schema } from './parts/data/schema.ts';
import { countOf, nodesStatusOf } from './parts/nodes/counted.ts';
import { metadataAgent, metadataAgentFiles } from './parts/nodes/neutron-node.ts';
import { nodesStep } from './parts/nodes/node-part.ts';
import { nodeRollout } from './parts/nodes/node-rollout.ts';
import { apiColumn, apiStatus, apiStatusOf, networkPort as port, serviceUrl } from './parts/openstack/api.ts';
import { catalogFiles, otherCatalog, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { portsOf } from './parts/tls/api-tls.ts';
import { extraConfig } from './parts/openstack/extra-config.ts';
import { authtokenSection, loginSection, missingIdentity, servicePassword } from './parts/openstack/identity.ts';
import {
  messagingFields,
  messagingSecret,
  messagingSections,
  messagingUse,
  transportUrl,
} from './parts/openstack/messaging.ts';
import { metadataSecretOf } from './parts/openstack/metadata.ts';
import { cacheSection, commonSections, databaseSection, osloConfig } from './parts/openstack/oslo.ts';
import { networkOf, ovnFiles, ovnLiveness, ovnPaths, ovnSection } from './parts/openstack/ovn-client.ts';
import { acceptedNetworks, networksJob } from './parts/openstack/ovn-sync.ts';
import { catalogStep, cleanUpFor, databaseStep, onSchema, schemaStep } from './parts/openstack/steps.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { budget } from './parts/pods/budget.ts';
import { directPod, siblingImage, siblingRules, type Mount, type Program } from './parts/pods/pod-spec.ts';
import { bin, configMounts, connectedProbes } from './parts/pods/program.ts';
import { service } from './parts/pods/service.ts';
import { upgradeOrder } from './parts/pods/upgrade-order.ts';
import { uwsgiFiles, uwsgiProgram } from './parts/pods/uwsgi.ts';
import { deployment } from './parts/pods/workload.ts';
import { databaseRules, hostName, ref, refusedUnless, serviceFields, serviceUses, text } from './parts/spec.ts';
import { callTimeOuts, timeOutsFor } from './parts/time-outs.ts';

const bridgeForm = /^[a-z]([-a-z0-9]*[a-z0-9])?$/;
const bridgeInstead =
  'externalBridge must start with a lowercase letter, contain only a-z, 0-9 and hyphens, and have at most 15 characters, such as br-ex';

const spec = z.strictObject({
  ...serviceFields,
  ...messagingFields,
  ovnRef: ref('OVNNetwork', 'ovn'),
  mechanism: z
    .enum(['ovn', 'ovs'])
    .default('ovn')
    .describe('Neutron ML2 mechanism driver. Only ovn is supported. Defaults to ovn.'),
  externalBridge: text(15, bridgeForm, bridgeInstead)
    .meta(
      refusedUnless(
        { rule: `self.matches(r'${bridgeForm.source}')`, message: bridgeInstead },
        {
          // Open vSwitch may make it before the node does, which then has no cni0 or docker0. Docker has some with br-, too.
          rule: `!self.matches(r'${bridgeForm.source}') || self.matches('^br-') && !self.matches('^br-(int|tun|[0-9a-f]{12})$')`,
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
  novaMetadataHost: hostName
    .default('nova-metadata')
    .describe(
      'Hostname of the Nova metadata API. The Neutron metadata agent forwards requests from instances to this host. Defaults to nova-metadata.',
    ),
  nodeRollout,
  extraConfig: extraConfig(['neutron.conf', 'ml2_conf.ini']),
});

type Spec = z.output<typeof spec>;

const user = 42435;

const image = (scope: Scope<Spec>): string => siblingImage(scope, 'neutron-server', 'neutron-server');

const entry: CatalogEntry<Spec> = {
  type: 'network',
  name: 'neutron',
  roles: ['admin', 'service'],
  url: endpoint,
};

const credentials: readonly Credential<Spec>[] = [applicationCredential, brokerUser('service')];

const schema: Schema<Spec> = {
  image,
  status: () => [bin('neutron-status'), ...configArguments],
  program: (scope, phase) => ({
    user,
    command: [bin('neutron-db-manage'), ...configArguments, 'upgrade', phase === undefined ? 'heads' : `--${phase}`],
    mounts: mounts(scope),
  }),
};

/** The agent follows the server, so it never runs a release that the schema migration rejects or has not reached. */
const inUpgradeOrder = upgradeOrder<Spec>([{ ids: ['server'] }, { ids: ['metadata-agent'] }], 'same');

const agent = metadataAgent<Spec>({ files, unless: missingNetwork });

/** Neutron: networks, subnets, ports and routers, carried by OVN. */
export const neutron = defineKind(
  {
    kind: 'Neutron',
    plural: 'neutrons',
    about:
      'Neutron deploys the OpenStack Networking service, which manages networks, subnets, ports and routers with OVN.',
    spec,
    status: z.object({ ...apiStatus, nodes: nodesStatus.optional() }),
    columns: [apiColumn],
    rules: [
      ...databaseRules,
      {
        rule: "self.mechanism == 'ovn'",
        message: 'mechanism must be ovn, because ovs is not supported yet',
      },
      {
        rule: "self.tunnelType == 'geneve'",
        message: 'tunnelType must be geneve, because vxlan and gre are not supported yet',
      },
      ...siblingRules('neutron-server'),
    ],
  },
  {
    version: 1,
    scales: 'server',
    api: { port },
    recordOn: 'db-password',
    uses: {
      ...serviceUses,
      messaging: messagingUse,
      network: { kind: 'OVNNetwork', ref: (cr: Spec) => cr.ovnRef, vital: true },
    },
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the passwords, the metadata proxy secret and the configuration exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          messagingSecret<Spec>(),
          servicePassword<Spec>(),
          ...credentials.map(secretFor),
          generated<Spec>({
            id: metadataSecretOf.id,
            keys: { [metadataSecretOf.key]: password(32) },
            rotate: { as: 'metadata-secret', restarts: 'dependents' },
          }),
          ...apiCertificate('server'),
          configFiles<Spec>({
            id: 'config',
            files,
            unless: (scope) => missingIdentity(scope) ?? missingNetwork(scope),
          }),
        ],
      },
      DBCreated: databaseStep<Spec>(),
      DBSynced: schemaStep<Spec>(schema),
      OVNSynced: {
        about: 'The OVN northbound database is synchronized with the Neutron database.',
        needs: ['database', 'network'],
        apply: [
          networksJob<Spec>((scope) => ({
            name: 'ovn-sync',
            image: image(scope),
            user,
            command: [bin('neutron-ovn-db-sync-util'), ...configArguments, '--ovn-neutron_sync_mode=repair'],
            mounts: mounts(scope),
          })),
        ],
      },
      Deployed: {
        about: 'The Neutron API and its background workers are running and ready.',
        needs: ['database', 'cache', 'identity', 'messaging', 'network'],
        apply: loggedIn(
          credentials,
          onSchema(schema, [
            service<Spec>({
              id: 'server-service',
              suffix: 'server',
              to: 'server',
              ports: ({ cr }) => portsOf(cr.spec, port),
            }),
            budget<Spec>({ of: 'server', replicas: (cr) => cr.replicas }),
            deployment<Spec>({
              id: 'server',
              drainsConnections: true,
              replicas: (cr) => cr.replicas,
              image,
              config: (scope) => sourceOf(scope, files, ...configNames, 'uwsgi.ini'),
              pod: (scope) => {
                const server = uwsgiProgram(scope, {
                  directory: '/etc/neutron',
                  port,
                  answers: { up: '/healthcheck' },
                });
                return directPod(scope, {
                  name: 'neutron',
                  image: image(scope),
                  user,
                  ...server,
                  ...ovnLiveness(networkOf(scope), ['nb', 'sb'], server.liveness),
                  env: { OS_NEUTRON_CONFIG_DIR: '/etc/neutron' },
                  mounts: [...mounts(scope), ...server.mounts],
                  requests: { ...server.requests, memory: '256Mi' },
                  placement: scope.cr.spec,
                });
              },
            }),
            // Either would do its work twice if there were two of it.
            worker('periodic-workers', 'neutron-periodic-workers', [3306]),
            worker('ovn-maintenance-worker', 'neutron-ovn-maintenance-worker', [6641, 6642], (scope) =>
              ovnLiveness(networkOf(scope), ['nb', 'sb']),
            ),
          ]),
        ).map(inUpgradeOrder),
      },
      Bootstrapped: catalogStep<Spec>(entry),
      NodesReady: nodesStep([inUpgradeOrder(agent)], 'network'),
    },
    cleanUp: [...cleanUpFor<Spec>(), brokerUserRemoval()],
    rebase: [acceptedNetworks, otherCatalog],
    conditions: certificateConditions,
    status: (scope) => ({ ...apiStatusOf(scope, endpoint(scope)), nodes: nodesStatusOf(countOf(scope, agent)) }),
  },
);

function endpoint(scope: Scope<Spec>): string {
  return serviceUrl(scope, 'server', port);
}

const conf = '/etc/neutron/neutron.conf';
const ml2 = '/etc/neutron/plugins/ml2/ml2_conf.ini';
const configArguments = ['--config-file', conf, '--config-file', ml2];
const configNames = ['neutron.conf', 'ml2_conf.ini'];

function mounts(scope: Scope<Spec>): Mount[] {
  return configMounts(scope, { [conf]: 'neutron.conf', [ml2]: 'ml2_conf.ini', ...ovnPaths(networkOf(scope)) });
}

function worker(
  id: string,
  program: string,
  ports: readonly number[],
  probes?: (scope: Scope<Spec>) => Pick<Program, 'liveness'>,
) {
  return deployment<Spec>({
    id,
    replicas: (cr) => Math.min(cr.replicas, 1),
    image,
    isAside: true,
    config: (scope) => sourceOf(scope, files, ...configNames),
    pod: (scope) =>
      directPod(scope, {
        name: 'worker',
        image: image(scope),
        user,
        command: [bin(program), ...configArguments],
        mounts: mounts(scope),
        requests: { memory: '256Mi' },
        ...connectedProbes(...ports),
        ...probes?.(scope),
        placement: scope.cr.spec,
      }),
  });
}

function missingNetwork(scope: Scope<Spec>): Unknown | undefined {
  const { northboundDBAddresses, southboundDBAddresses } = networkOf(scope);
  if (northboundDBAddresses !== undefined && southboundDBAddresses !== undefined) return undefined;
  const { kind, name, object } = scope.peer('network');
  const message = `${kind}/${name} ${object === undefined ? 'does not exist' : 'has not reported the addresses of its databases yet'}`;
  return { unknown: { reason: 'DependencyNotReady', message, by: { kind, name } } };
}

function files(scope: Scope<Spec>): Files {
  const database = databaseOf(scope);
  const { extraConfig: extra, tunnelType } = scope.cr.spec;
  const client = { ...loginSection(scope, entry.name), ...callTimeOuts(scope, 15), endpoint_type: 'internal' };
  return {
    'neutron.conf': osloConfig('neutron.conf', extra, {
      DEFAULT: {
        use_stderr: true,
        core_plugin: 'ml2',
        service_plugins: 'ovn-router',
        state_path: '/tmp',
        // No agent speaks RPC with OVN.
        rpc_workers: 0,
        rpc_state_report_workers: 0,
        notify_nova_on_port_status_changes: true,
        notify_nova_on_port_data_changes: true,
        transport_url: transportUrl(scope),
      },
      database: databaseSection(database),
      // As itself everywhere, so that nothing waits for the users of others.
      nova: client,
      placement: client,
      cache: cacheSection(scope),
      keystone_authtoken: authtokenSection(scope, entry.name, entry.type),
      ...messagingSections(scope),
      ...commonSections,
    }),
    'ml2_conf.ini': osloConfig('ml2_conf.ini', extra, {
      ml2: {
        type_drivers: `flat,vlan,${tunnelType}`,
        tenant_network_types: tunnelType,
        mechanism_drivers: 'ovn',
        extension_drivers: 'port_security',
      },
      ml2_type_flat: { flat_networks: 'physnet1' },
      ml2_type_vlan: { network_vlan_ranges: 'physnet1' },
      // OVN's own header is larger than the default.
      ml2_type_geneve: { vni_ranges: '1:65536', max_header_size: 38 },
      ovn: {
        ...ovnSection(networkOf(scope), 'nb', 'sb'),
        ovn_metadata_enabled: true,
        ...timeOutsFor(scope, 'network'),
      },
    }),
    ...ovnFiles(networkOf(scope)),
    ...metadataAgentFiles(scope),
    ...uwsgiFiles(scope, { module: 'neutron.wsgi.api:application', port, conf, startTime: true }),
    ...catalogFiles(scope, entry),
    ...databaseFiles(database),
  };
}
