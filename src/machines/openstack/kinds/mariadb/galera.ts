import type { V1Probe } from '@kubernetes/client-node';
import { Builtin, type Deployment } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { type ManagedResource, type FileTemplates, unneeded } from '../../../engine/managed-resource.ts';
import { managedResourceName, type Cached, type RenderContext } from '../../../engine/render-context.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import { defineQuorumCluster } from '../../../resources/clustering/membership.ts';
import {
  hasOnlyOutdatedData,
  listOutdatedMembers,
  type ReplicatedVolumeOptions,
} from '../../../resources/clustering/replicated-volumes.ts';
import { maxMembers } from '../../../resources/data/volume.ts';
import { findRestoreOfData } from '../../restore-state.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { lockRestart, useDatabaseLock } from '../../database/database-lock.ts';
import { restrictedPodSpec, minimalResourceRequests } from '../../../resources/pods/pod-spec.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { configSecret } from '../../config/config-secret.ts';
import { mariadbSocketUser } from './accounts.ts';
import { memberCountSecret } from '../../clustering/member-count.ts';
import type { ImageSpec } from '../../upgrade/releases.ts';
import { diskSpaceProbeScript } from '../../../resources/pods/disk-space-probe.ts';
import { transportSecretName, clusterCertificate } from '../../tls/transport-certificate.ts';
import { auxiliaryImage } from '../../pods/images.ts';
import { asset, shellCommand, pythonProgram } from '../../../engine/asset.ts';
import { clusterMemberMounts, type ServerContainer } from '../../clustering/clusterable-server.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { Annotation } from '../../operator.ts';
import { listenAddress, usesIPv6 } from '../../../resources/network/ip-family.ts';
import { withReport, withVariant } from '../../../resources/refinement.ts';

const agentScript = pythonProgram(import.meta.url, 'scripts/galera_agent.py');
const startMemberScript = asset(import.meta.url, 'scripts/start_galera.sh');
const statusProbeScript = asset(import.meta.url, 'scripts/galera_status_probe.sh');
const livenessProbeScript = asset(import.meta.url, 'scripts/galera_liveness_probe.sh');
const startProxyScript = asset(import.meta.url, 'scripts/start_haproxy.sh');

/** The spec fields that configure Galera clustering. */
export interface GaleraSpec extends ImageSpec {
  readonly replicas: number;
  readonly galeraEnabled: boolean;
  readonly nodeSelector?: Record<string, string> | undefined;
  readonly tolerations?: readonly object[] | undefined;
}

type GaleraScope = RenderContext<GaleraSpec>;

export function isGaleraEnabled(spec: GaleraSpec): boolean {
  return spec.galeraEnabled;
}

/** The options of the MariaDB StatefulSet. Its PVCs and the member count Secret use the same options. */
export const mariadbStatefulSetOptions = defineQuorumCluster<GaleraSpec>({
  id: 'server',
  suffix: '',
  replicas: (cr) => cr.replicas,
  isClustered: isGaleraEnabled,
  // The holder of the lock may be waiting for an unavailable cluster to recover.
  lock: useDatabaseLock(
    'conversion',
    ({ name }) => name,
    ({ observation }) => observation.available === true,
  ),
});

const certificateDirectory = '/etc/mariadb-transport';
const agentPort = 4569;

const clusteringDisabled = { ...unneeded, message: 'Galera clustering is disabled' };

/**
 * Returns the files that the agent in each MariaDB Pod reads: the cluster UUID in the `discard-cluster-data` annotation,
 * and the members from which the cluster must not start.
 */
function agentInputFiles<Spec extends GaleraSpec>(
  scope: RenderContext<Spec>,
  volumes: ReplicatedVolumeOptions<Spec>,
): FileTemplates {
  // A restore and a manual import need a running cluster, so it may start once no service can reach it.
  const isUnused = getProxyDeployment(scope) === undefined || findRestoreOfData(scope, scope.name) !== undefined;
  const outdated = isUnused && hasOnlyOutdatedData(scope, volumes) ? [] : listOutdatedMembers(scope, volumes);
  return {
    discard: [scope.cr.metadata.annotations?.[Annotation.discardClusterData] ?? ''],
    outdated: [outdated.join(' ')],
  };
}

/** Deletes the proxies while the cluster has only outdated data. A restore needs them, and stops the services first. */
function withoutOutdatedData<Spec extends GaleraSpec>(
  proxy: ManagedResource<Spec>,
  volumes: ReplicatedVolumeOptions<Spec>,
): ManagedResource<Spec> {
  const deleted = optionalResource(proxy, (scope) => ({
    reason: 'DataReplaced',
    message: `Deployment/${proxy.name(scope)} must not run, because the Galera cluster has only outdated data`,
    checkpointPatch: { completed: { [proxy.id]: undefined } },
  }));
  const stopped = withReport(deleted, () => ({
    health: 'progressing',
    impact: { severity: 'Disrupted', available: false },
  }));
  return withVariant(proxy, (scope) =>
    hasOnlyOutdatedData(scope, volumes) && findRestoreOfData(scope, scope.name) === undefined ? stopped : undefined,
  );
}

function getProxyDeployment(scope: GaleraScope): Cached<Deployment> | undefined {
  const name = managedResourceName(scope, 'proxy');
  return scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name });
}

/** Wraps a managed resource so that its object exists only while Galera is enabled. */
function onlyWithGalera<Spec extends GaleraSpec>(resource: ManagedResource<Spec>): ManagedResource<Spec> {
  return optionalResource(resource, (scope) => (isGaleraEnabled(scope.cr.spec) ? undefined : clusteringDisabled));
}

/** The certificate with which the members authenticate each other. */
export const galeraCertificate = clusterCertificate<GaleraSpec>(isGaleraEnabled);

/**
 * Declares the Secrets that must exist before the first member starts: the replication certificate, the member count and the
 * HAProxy configuration.
 */
export const galeraSecrets = <Spec extends GaleraSpec>(
  volumes: ReplicatedVolumeOptions<Spec>,
): readonly ManagedResource<Spec>[] => [
  ...galeraCertificate.secrets,
  memberCountSecret<Spec>({
    id: 'members',
    statefulSet: mariadbStatefulSetOptions,
    whenStandalone: clusteringDisabled,
    files: (scope) => agentInputFiles(scope, volumes),
  }),
  onlyWithGalera(configSecret<GaleraSpec>({ id: 'proxy-config', files: proxyFiles })),
];

const proxyDeployment = deploymentResource<GaleraSpec>({
  id: 'proxy',
  replicas: proxyReplicas,
  image: proxyImage,
  pod: (scope) =>
    restrictedPodSpec(scope, {
      name: 'haproxy',
      image: proxyImage(scope),
      user: 42454,
      command: shellCommand(startProxyScript),
      ports: { mysql: 3306, health: 8404 },
      mounts: [
        { path: '/etc/haproxy', secret: managedResourceName(scope, 'proxy-config') },
        { path: '/etc/members.crt', secret: transportSecretName(scope), file: 'ca.crt' },
      ],
      startup: { ...proxyHttpProbe('/'), periodSeconds: 1, failureThreshold: 60 },
      // The high failure threshold keeps the proxy ready while Galera elects a new writer. If all proxies became
      // unready, the Service name would resolve to no address, and clients would cache that result.
      readiness: { ...proxyHttpProbe('/ready'), periodSeconds: 2, failureThreshold: 15 },
      liveness: { ...proxyHttpProbe('/'), periodSeconds: 10, failureThreshold: 3 },
      gracePeriodSeconds: 40,
      // Every query passes through the proxy, so it needs more than the minimal CPU request.
      requests: { ...minimalResourceRequests, cpu: '100m' },
      scheduling: scope.cr.spec,
    }),
});

/**
 * Declares the headless Service, the PodDisruptionBudgets and the HAProxy Deployment of a Galera cluster. All clients
 * write to one member, because Galera detects lock conflicts between members only at commit time. The members elect
 * that writer and HAProxy polls each of them, so failover does not depend on the operator.
 */
export const galeraProxyResources = <Spec extends GaleraSpec>(
  volumes: ReplicatedVolumeOptions<Spec>,
): readonly ManagedResource<Spec>[] => [
  onlyWithGalera(
    serviceResource<GaleraSpec>({
      id: 'members-service',
      suffix: 'members',
      workloadId: mariadbStatefulSetOptions.id,
      ports: { mysql: 3306, copy: 4444, galera: 4567, catchup: 4568, state: agentPort },
      appProtocol: 'tcp',
      headless: true,
    }),
  ),
  podDisruptionBudget<GaleraSpec>({
    workloadId: mariadbStatefulSetOptions.id,
    replicas: mariadbStatefulSetOptions.replicas,
    isQuorumCluster: true,
  }),
  podDisruptionBudget<GaleraSpec>({ workloadId: 'proxy', replicas: proxyReplicas }),
  onlyWithGalera(withoutOutdatedData<Spec>(lockRestart(proxyDeployment), volumes)),
];

/**
 * Returns which Pods the MariaDB Service selects: the database server or the Galera proxies. A server that converts to
 * Galera stays selected until the first proxy is ready.
 */
export function selectMariadbServiceTarget(scope: GaleraScope): string {
  if (!isGaleraEnabled(scope.cr.spec)) return mariadbStatefulSetOptions.id;
  const { namespace, name } = scope;
  const live = scope.lookup.get(Builtin.Service, { namespace, name });
  // A new Service selects the proxies from the start, because it has no clients to interrupt. Selecting the database
  // Pods would send writes to all of them.
  if (live === undefined) return 'proxy';
  const { selector } = live.spec ?? {};
  const { readyReplicas = 0 } = getProxyDeployment(scope)?.status ?? {};
  return selector?.[Label.component] === 'proxy' || readyReplicas > 0 ? 'proxy' : mariadbStatefulSetOptions.id;
}

/** Returns the `my.cnf` options that a Galera member needs in addition to those of a standalone server. */
export function galeraConfigSections(
  scope: GaleraScope,
  providerTuning: Readonly<Record<string, string | number>>,
): IniSections {
  const provider = {
    'socket.ssl_cert': `${certificateDirectory}/tls.crt`,
    'socket.ssl_key': `${certificateDirectory}/tls.key`,
    'socket.ssl_ca': `${certificateDirectory}/ca.crt`,
    ...providerTuning,
    // Galera listens on IPv4 by default, even if the member has an IPv6 address.
    ...(usesIPv6(scope) && { 'gmcast.listen_addr': `tcp://${listenAddress(scope, 4567)}` }),
    // Disable Galera's automatic recovery of the last saved cluster membership. Instead, the agents in the Pods choose
    // the bootstrap member by comparing data positions.
    'pc.recovery': 'false',
    // Galera suspects that a member has failed after this much time without a response. All writes stall for this long
    // when a member fails.
    'evs.suspect_timeout': 'PT3S',
    'evs.inactive_timeout': 'PT10S',
    // The timeout for a change of the cluster membership. If one member joins while another member fails, the change
    // takes about five seconds. The default, half of `evs.inactive_timeout`, is also five seconds. If the timeout
    // expires during the change, the cluster can lose quorum.
    'evs.install_timeout': 'PT7.5S',
  };
  const options = Object.entries(provider).map((option) => option.join('='));
  return {
    mariadbd: {
      binlog_format: 'ROW',
      innodb_autoinc_lock_mode: 2,
      wsrep_on: 'ON',
      wsrep_cluster_name: 'openstack',
      wsrep_provider_options: [`"${options.join(';')}"`],
      wsrep_sst_method: 'mariabackup',
      wsrep_sst_auth: `${mariadbSocketUser}:`,
    },
    // Encrypt state transfers with `encrypt: 4`, which authenticates both sides with the shared certificate. `encrypt:
    // 3` would also require the certificate to contain the peer's address.
    sst: {
      encrypt: 4,
      tcert: `${certificateDirectory}/tls.crt`,
      tkey: `${certificateDirectory}/tls.key`,
      tca: `${certificateDirectory}/ca.crt`,
    },
  };
}

/** Returns the container of a Galera member, in which the agent starts and supervises MariaDB. */
export function galeraMemberContainer(standalone: ServerContainer, scope: GaleraScope): ServerContainer {
  const [status, liveness] = [shellCommand(statusProbeScript), shellCommand(livenessProbeScript)];
  const statusAndDisk = shellCommand(statusProbeScript + diskSpaceProbeScript, '/var/lib/mysql');
  // The timeout of the startup and readiness probes. It must exceed 300 seconds, because the probe script can wait that
  // long for a new status message.
  const timeoutSeconds = 600;
  return {
    ...standalone,
    command: ['bash', '-c', startMemberScript, 'start_galera.sh', agentScript],
    env: { MEMBERS: managedResourceName(scope, 'members'), ...(usesIPv6(scope) && { IP_FAMILY: 'IPv6' }) },
    ports: { mysql: 3306, galera: 4567, state: agentPort },
    tlsListeners: [
      ...standalone.tlsListeners,
      ...[4567, agentPort].map((port) => ({ port, directory: certificateDirectory })),
    ],
    mounts: [...standalone.mounts, ...clusterMemberMounts(scope, '/etc/mariadb')],
    // Allow up to a day for startup, because a Galera member may have to wait for the other members or for a full state
    // transfer (SST).
    startup: { exec: { command: status }, timeoutSeconds, periodSeconds: 1, failureThreshold: 86_400 },
    readiness: { exec: { command: statusAndDisk }, timeoutSeconds, periodSeconds: 5, failureThreshold: 1 },
    liveness: { exec: { command: liveness }, periodSeconds: 20, failureThreshold: 3, timeoutSeconds: 10 },
  };
}

/**
 * Returns the number of HAProxy Pods: one per Galera member, up to three. With three Pods, the Service keeps an
 * endpoint even if two nodes lose contact with the API server.
 */
function proxyReplicas(cr: GaleraSpec): number {
  return isGaleraEnabled(cr) ? Math.min(cr.replicas, 3) : 0;
}

function proxyImage(scope: GaleraScope): string {
  return auxiliaryImage(scope, 'mariadb-server', 'haproxy');
}

function proxyHttpProbe(path: string): V1Probe {
  return { httpGet: { path, port: 8404, scheme: 'HTTP' }, timeoutSeconds: 3 };
}

/**
 * Returns the HAProxy configuration. These settings hide a failover from clients:
 *
 * - `retries` and `redispatch` retry a failed connection. A restarted member may not be listening yet, but HAProxy
 * treats it as up until the first health check.
 * - `tcp-request` holds a new connection for up to three seconds while no member is the writer.
 * - `fall` and `fastinter` mark a member as down almost immediately if it rejects the check, but only after six seconds
 * if it does not respond. By then, Galera has replaced a writer that was not merely slow. A longer timeout is not an
 * alternative, because HAProxy limits the TLS handshake of a check to `inter`.
 * - With `send-state`, a member that HAProxy has marked as down delays its response until it becomes the writer, for up
 * to eight seconds. `timeout check` allows that delay.
 *
 * `timeout resolve` and `resolve-prefer` reduce the DNS queries. Only a new Pod has a new address, and its MariaDB needs
 * several seconds to start.
 */
function proxyFiles(scope: GaleraScope): FileTemplates {
  const members = managedResourceName(scope, 'members');
  const servers = Array.from({ length: maxMembers }, (_, ordinal) => `${scope.name}-${ordinal}`).map(
    (name) => `    server ${name} "${name}.${members}.\${DOMAIN}:3306"`,
  );
  return {
    'haproxy.cfg': [
      `global
    maxconn 4000
    hard-stop-after 20s
defaults
    timeout connect 3s
    timeout client 1h
    timeout server 1h
    retries 1
    option redispatch 1
resolvers cluster
    parse-resolv-conf
    accepted_payload_size 8192
    hold valid 1s
    timeout resolve 4s
frontend health
    mode http
    timeout client 5s
    bind ${listenAddress(scope, 8404)}
    http-request return status 503 if { path /ready } { nbsrv(mariadb) eq 0 }
    http-request return status 200
listen mariadb
    mode tcp
    bind ${listenAddress(scope, 3306)}
    tcp-request inspect-delay 3s
    tcp-request content accept if { nbsrv(mariadb) gt 0 } || WAIT_END
    option clitcpka
    option srvtcpka
    timeout check 10s
    option httpchk GET /writer
    http-check send-state
    http-check expect status 200
    default-server resolvers cluster resolve-prefer ${usesIPv6(scope) ? 'ipv6' : 'ipv4'} init-addr none check port ${agentPort} check-ssl verify required ca-file /etc/members.crt inter 1s fastinter 50ms fall 6 rise 1 on-marked-down shutdown-sessions
${servers.join('\n')}
`,
    ],
  };
}
