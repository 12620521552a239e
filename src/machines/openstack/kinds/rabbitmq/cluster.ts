import { type ManagedResource, type FileTemplates, unneeded } from '../../../engine/managed-resource.ts';
import { type RenderContext } from '../../../engine/render-context.ts';
import { defineQuorumCluster } from '../../../resources/clustering/membership.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { resourcePerName } from '../../../resources/for-each.ts';
import { memberCountSecret } from '../../clustering/member-count.ts';
import { clusterCertificate } from '../../tls/transport-certificate.ts';
import { asset } from '../../../engine/asset.ts';
import { clusterMemberMounts, type ServerContainer } from '../../clustering/clusterable-server.ts';
import { usesIPv6 } from '../../../resources/network/ip-family.ts';

const startMemberScript = asset(import.meta.url, 'scripts/start_member.sh');

/** The spec fields that configure RabbitMQ clustering. */
interface RabbitmqClusterSpec {
  readonly replicas: number;
  readonly clusterEnabled: boolean;
}

export function isRabbitmqClustered(spec: RabbitmqClusterSpec): boolean {
  return spec.clusterEnabled;
}

/** The options of the RabbitMQ StatefulSet. Its PVCs and the member count Secret use the same options. */
export const rabbitmqStatefulSetOptions = defineQuorumCluster<RabbitmqClusterSpec>({
  id: 'server',
  suffix: '',
  replicas: (cr) => cr.replicas,
  isClustered: isRabbitmqClustered,
  scaleDownMode: 'selfRemoval',
});

const distributionPort = 25672;
const tlsDirectory = '/etc/rabbitmq-transport';

/** The certificate with which the members authenticate each other. */
export const interNodeCertificate = clusterCertificate<RabbitmqClusterSpec>(isRabbitmqClustered);

/** The Secrets that must exist before the first member starts: the inter-node certificate and the member count. */
export const rabbitmqClusterSecrets: readonly ManagedResource<RabbitmqClusterSpec>[] = [
  ...interNodeCertificate.secrets,
  memberCountSecret<RabbitmqClusterSpec>({
    id: 'members',
    statefulSet: rabbitmqStatefulSetOptions,
    whenStandalone: { ...unneeded, message: 'RabbitMQ clustering is disabled' },
  }),
];

/**
 * The PodDisruptionBudget of a RabbitMQ cluster, and one headless Service per member. Each Service has its Pod's name,
 * which makes that name resolvable as a RabbitMQ node name. RabbitMQ stores the node name in its data, so a standalone
 * server must keep it when joining a cluster.
 */
export const rabbitmqMemberResources: readonly ManagedResource<RabbitmqClusterSpec>[] = [
  resourcePerName<RabbitmqClusterSpec>({
    id: 'member',
    names: (cr) => (isRabbitmqClustered(cr) ? [...Array(Math.max(cr.replicas, 3)).keys()].map(String) : []),
    resourceFor: (id, name) =>
      serviceResource({
        id,
        suffix: name,
        workloadId: rabbitmqStatefulSetOptions.id,
        podIndex: name,
        ports: { epmd: 4369, distribution: distributionPort },
        appProtocol: 'tcp',
        headless: true,
      }),
  }),
  podDisruptionBudget<RabbitmqClusterSpec>({
    workloadId: rabbitmqStatefulSetOptions.id,
    replicas: rabbitmqStatefulSetOptions.replicas,
    isQuorumCluster: true,
  }),
];

/** Returns the Erlang arguments of the server and the CLI. Both must use the same distribution protocol. */
export function erlangEnv(distributionArgs?: string, serverArgs?: string): Record<string, string> {
  // Disable busy-waiting in idle Erlang schedulers, which wastes CPU.
  const args = ['+sbwt none +sbwtdcpu none +sbwtdio none', serverArgs, distributionArgs];
  return {
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: args.filter(Boolean).join(' '),
    ...(distributionArgs !== undefined && { RABBITMQ_CTL_ERL_ARGS: distributionArgs }),
  };
}

/** Returns the container of a cluster member, which connects to the other members over TLS. */
export function rabbitmqMemberContainer(
  standalone: ServerContainer,
  scope: RenderContext<RabbitmqClusterSpec>,
): ServerContainer {
  const tlsArgs = `-proto_dist ${usesIPv6(scope) ? 'inet6_tls' : 'inet_tls'} -ssl_dist_optfile /etc/rabbitmq/distribution.config`;
  return {
    ...standalone,
    command: ['bash', '/etc/rabbitmq/start_member.sh'],
    tlsListeners: [...standalone.tlsListeners, { port: distributionPort, directory: tlsDirectory }],
    mounts: [...standalone.mounts, ...clusterMemberMounts(scope, '/etc/rabbitmq')],
    // Allow up to a day for startup, because a member without data waits for the other members.
    startup: { ...standalone.startup, failureThreshold: 86_400 },
    // Drain the broker before it stops, which moves its clients and queue leaders to the other cluster members, if any
    // exist.
    preStop: ['sh', '-c', 'PATH=/usr/lib/rabbitmq/bin:$PATH timeout 20 rabbitmq-upgrade -q drain || true'],
    env: {
      ...standalone.env,
      // Detect an unreachable member after 15 seconds instead of the default 60.
      ...erlangEnv(tlsArgs, '-kernel net_ticktime 15'),
      RABBITMQ_CONFIG_FILE: '/tmp/rabbitmq.conf',
    },
  };
}

/** After `discovery_retry_limit` failed attempts to join, RabbitMQ would start a separate cluster. */
const clusterConfig = `cluster_formation.peer_discovery_backend = classic_config
cluster_formation.discovery_retry_limit = 1000000
cluster_partition_handling = pause_minority
queue_leader_locator = balanced
quorum_queue.continuous_membership_reconciliation.enabled = true
quorum_queue.continuous_membership_reconciliation.auto_remove = true
quorum_queue.continuous_membership_reconciliation.target_group_size = 3
`;

/** Returns the configuration files that a cluster member needs in addition to those of a standalone server. */
export function rabbitmqClusterFiles(): FileTemplates {
  const certificateOptions = `{certfile, "${tlsDirectory}/tls.crt"}, {keyfile, "${tlsDirectory}/tls.key"}, {cacertfile, "${tlsDirectory}/ca.crt"}`;
  // Require TLS 1.3, the only version with which Erlang supports Ed25519 certificates. All members share one
  // certificate, so the connecting side does not check the server name.
  const commonOptions = `${certificateOptions}, {versions, ['tlsv1.3']}, {verify, verify_peer}`;
  return {
    'cluster.conf': [clusterConfig],
    'distribution.config': [
      `[{server, [${commonOptions}, {fail_if_no_peer_cert, true}]}, {client, [${commonOptions}, {server_name_indication, disable}]}].\n`,
    ],
    'start_member.sh': [startMemberScript],
  };
}
