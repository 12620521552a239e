import type { ManagedResource, FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { podDisruptionBudget } from '../../resources/pdb.ts';
import type { ContainerMount, ContainerOptions } from '../../resources/pod-spec.ts';
import { serviceResource } from '../../resources/service.ts';
import { resourcePerName } from '../../resources/for-each.ts';
import { memberCountSecret } from '../../openstack/member-count.ts';
import { transportSecretName, clusterMutualTlsSecrets } from '../../tls/transport-certificate.ts';

/** The spec fields that configure RabbitMQ clustering. */
interface RabbitmqClusterSpec {
  readonly replicas: number;
  readonly clusterEnabled: boolean;
}

export function isRabbitmqClustered(spec: RabbitmqClusterSpec): boolean {
  return spec.clusterEnabled;
}

/** The StatefulSet options that the server, its volumes and the member count share. */
export const rabbitmqStatefulSetOptions = {
  id: 'server',
  suffix: '',
  replicas: (cr: RabbitmqClusterSpec) => cr.replicas,
  scaleDownMode: 'selfRemoval',
} as const;

const distributionPort = 25672;

/** The Secrets that must exist before the first member starts: the inter-node certificate and the member count. */
export const rabbitmqClusterSecrets: readonly ManagedResource<RabbitmqClusterSpec>[] = [
  ...clusterMutualTlsSecrets<RabbitmqClusterSpec>(isRabbitmqClustered),
  memberCountSecret<RabbitmqClusterSpec>({
    id: 'members',
    statefulSet: rabbitmqStatefulSetOptions,
    isClustered: isRabbitmqClustered,
    whenStandalone: { reason: 'NotNeeded', message: 'RabbitMQ clustering is disabled' },
  }),
];

/**
 * One headless Service per member, and the PodDisruptionBudget. RabbitMQ stores its node name, which is the Pod name,
 * in its data. Each Service has the name of its Pod, so a standalone server keeps its node name when it becomes a
 * cluster member.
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
        headless: true,
      }),
  }),
  podDisruptionBudget<RabbitmqClusterSpec>({
    workloadId: rabbitmqStatefulSetOptions.id,
    replicas: rabbitmqStatefulSetOptions.replicas,
    isQuorumCluster: true,
  }),
];

/** Returns the container options that a cluster member needs in addition to those of a standalone server. */
export function rabbitmqMemberContainer(
  env: ContainerOptions['env'],
): Pick<ContainerOptions, 'command' | 'env' | 'preStop'> {
  const tlsArgs = '-proto_dist inet_tls -ssl_dist_optfile /etc/rabbitmq/distribution.config';
  const { RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: args } = env ?? {};
  return {
    command: ['bash', '/etc/rabbitmq/start.sh'],
    // Draining moves clients and queue leaders to the other members, if any exist.
    preStop: ['sh', '-c', 'PATH=/usr/lib/rabbitmq/bin:$PATH timeout 20 rabbitmq-upgrade -q drain || true'],
    env: {
      ...env,
      // Detect an unreachable member after 15 seconds instead of the default 60.
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: `${String(args)} -kernel net_ticktime 15 ${tlsArgs}`,
      RABBITMQ_CTL_ERL_ARGS: tlsArgs,
      RABBITMQ_CONFIG_FILE: '/tmp/rabbitmq.conf',
    },
  };
}

/** Mounts the member count and the inter-node certificate. */
export function rabbitmqMemberMounts(scope: RenderContext<RabbitmqClusterSpec>): readonly ContainerMount[] {
  return [
    { path: '/etc/rabbitmq-members', secret: managedResourceName(scope, 'members') },
    { path: '/etc/rabbitmq-transport', secret: transportSecretName(scope) },
  ];
}

const clusterConfig = `cluster_formation.peer_discovery_backend = classic_config
cluster_partition_handling = pause_minority
queue_leader_locator = balanced
quorum_queue.continuous_membership_reconciliation.enabled = true
quorum_queue.continuous_membership_reconciliation.auto_remove = true
quorum_queue.continuous_membership_reconciliation.target_group_size = 3
`;

/** Returns the configuration files that a cluster member needs in addition to those of a standalone server. */
export function rabbitmqClusterFiles(): FileTemplates {
  const directory = '/etc/rabbitmq-transport';
  const certificateOptions = `{certfile, "${directory}/tls.crt"}, {keyfile, "${directory}/tls.key"}, {cacertfile, "${directory}/ca.crt"}`;
  // Erlang supports Ed25519 certificates only with TLS 1.3. All members share one certificate, so the client does not
  // check the server name.
  const commonOptions = `${certificateOptions}, {versions, ['tlsv1.3']}, {verify, verify_peer}`;
  return {
    'cluster.conf': [clusterConfig],
    'distribution.config': [
      `[{server, [${commonOptions}, {fail_if_no_peer_cert, true}]}, {client, [${commonOptions}, {server_name_indication, disable}]}].\n`,
    ],
    'start.sh': [startScript],
  };
}

const joiningMarkerPath = '/var/lib/rabbitmq/joining';

/**
 * A probe script that fails until a new member has replicated the quorum queues. The member accepts connections before
 * that, but stopping the next member at that point would leave the queues without quorum.
 */
export const queuesReplicatedProbeScript = `if [ -e ${joiningMarkerPath} ]; then echo 'This member is joining the cluster and replicating the quorum queues'; exit 1; fi\n`;

/**
 * Starts a member, and handles joining and leaving the cluster. Only members without data read the peer list. A member
 * that has lost its volume cannot rejoin under its old name until another member runs `forget_cluster_node`.
 *
 * On scale-down, the highest ordinal leaves first. Members that cannot leave cleanly are removed before that, because a
 * dead member would count as half of a two-member cluster.
 */
const startScript = `set -eu
export PATH=/usr/lib/rabbitmq/bin:$PATH
name=\${HOSTNAME%-*} own=\${HOSTNAME##*-} data=/var/lib/rabbitmq/mnesia/rabbit@$HOSTNAME left=/var/lib/rabbitmq/left
count() { cat /etc/rabbitmq-members/count; }
if [ -e $left ]; then rm -rf "$data" $left; fi
until [ -d "$data" ] || [ "$own" -lt "$(count)" ]; do sleep 2; done
[ -d "$data" ] || touch ${joiningMarkerPath}
cat /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/cluster.conf >/tmp/rabbitmq.conf
for ((i = 0; i < $(count); i++)); do
  echo "cluster_formation.classic_config.nodes.$((i + 1)) = rabbit@$name-$i" >>/tmp/rabbitmq.conf
  if [ ! -d "$data" ] && [ $i != "$own" ] && (exec 3<>"/dev/tcp/$name-$i/5672") 2>/dev/null; then
    rabbitmqctl -q -n "rabbit@$name-$i" forget_cluster_node "rabbit@$HOSTNAME" || true
  fi
done
status() { status=$(rabbitmqctl -q cluster_status --formatter json); }
nodes() { grep -o "\\"$1\\":[^]]*" <<<"$status" | grep -o "@$name-[0-9]*" | sort; }
# Forgets all but the first so many, once their Pods are gone.
has_only() {
  for ((i = $1; i < 5; i++)); do if [ $i != "$own" ] && getent hosts "$name-$i" >/dev/null; then return 1; fi; done
  status || return 1
  for other in $(nodes disk_nodes); do
    i=\${other##*-}
    if [ "$i" != "$own" ] && [ "$i" -ge "$1" ]; then rabbitmqctl -q forget_cluster_node "rabbit$other" || return 1; fi
  done
}
all_run() { status && [ "$(nodes disk_nodes)" = "$(nodes running_nodes)" ]; }
(
  until (exec 3<>/dev/tcp/127.0.0.1/5672) 2>/dev/null; do sleep 2; done
  # Not for ever: a queue that has lost most of its copies takes no other.
  for _ in 1 2 3 4 5; do
    [ -e ${joiningMarkerPath} ] || break
    if failed=$(rabbitmq-queues -s grow "rabbit@$HOSTNAME" all --errors-only) && [[ $failed != *error* ]]; then break; fi
    sleep 3
  done
  rm -f ${joiningMarkerPath}
  known=
  until [ "$own" -ge "\${known:-5}" ] && all_run; do
    now=$(count)
    if [ "$now" = "$known" ] || ! has_only "$now"; then sleep 5; else known=$now; fi
  done
  # Who is one too many takes its queues and itself out of the cluster, and keeps nothing with which it could come back.
  rabbitmq-queues -q shrink "rabbit@$HOSTNAME" --errors-only || true
  until rabbitmqctl -q stop_app && rabbitmqctl -q reset; do sleep 5; done
  touch $left; kill 1
) &
exec rabbitmq-server
`;
