import { z } from 'zod';
import { Builtin } from '../../../kube/object.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { defineKind } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { iniTemplate } from '../../engine/secret-template.ts';
import { mariadbAccountFiles } from './accounts.ts';
import { mariadbVersionCheckScript } from './version-check.ts';
import { preventDowngrade } from '../../openstack/downgrade-guard.ts';
import { diskSpaceProbeScript } from '../../resources/disk-space-probe.ts';
import { generatedSecret, passwordGenerator } from '../../resources/secret.ts';
import { backedUpCondition, backupMaxAgeHoursField } from './backup.ts';
import { configSecret, configSourceDigest } from '../../openstack/config-secret.ts';
import {
  replicatedVolumes,
  getReplicatedDataID,
  rejectStandaloneOnClusterData,
} from '../../resources/replicated-volumes.ts';
import {
  galeraConfigSections,
  galeraProxyResources,
  galeraSecrets,
  isGaleraEnabled,
  galeraMemberContainer,
  galeraAgentFiles,
  galeraMemberMounts,
  selectMariadbServiceTarget,
  mariadbStatefulSetOptions,
} from './galera.ts';
import { serverCertificateFiles, serverCertificateSecrets } from '../../tls/server-tls.ts';
import { findMissingClaim, singleReplicaVolume } from '../../resources/volume.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../../resources/network-policy.ts';
import { podAntiAffinityFor, restrictedPodSpec } from '../../resources/pod-spec.ts';
import { deferUpdatesDuringMigrations } from '../../resources/migration-job.ts';
import { serviceResource } from '../../resources/service.ts';
import { statefulSetResource } from '../../resources/stateful-set.ts';
import { singleOrClusteredResource } from '../../resources/for-each.ts';
import {
  clusterReplicaRules,
  deletionPolicyField,
  imageField,
  schedulingFields,
  releaseField,
  releaseMatchesImageRules,
  replicasField,
  spreadField,
  storageField,
  storageRules,
} from '../../openstack/spec-fields.ts';
import { imageFor } from '../../openstack/images.ts';
import { tcpKeepaliveSysctls } from '../../openstack/timeouts.ts';

const spec = z.strictObject({
  replicas: replicasField(5),
  image: imageField,
  release: releaseField,
  ...schedulingFields,
  storage: storageField,
  galeraEnabled: z
    .boolean()
    .default(false)
    .describe(
      'Whether to run MariaDB as a Galera cluster. A cluster of 3 members tolerates the loss of one member. Cannot be disabled after it is enabled. Defaults to false.',
    ),
  spread: spreadField,
  backupMaxAgeHours: backupMaxAgeHoursField,
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;

const serviceUid = 42434;

const dataVolumeOptions = {
  id: 'data',
  component: 'server',
  statefulSet: mariadbStatefulSetOptions,
  statefulSetName: (scope: RenderContext<Spec>) => scope.name,
  replicas: (cr: Spec) => cr.replicas,
  storage: (cr: Spec) => cr.storage,
};
const dataVolumes = singleOrClusteredResource(
  singleReplicaVolume<Spec>({ ...dataVolumeOptions, definesDataID: true }),
  replicatedVolumes<Spec>(dataVolumeOptions),
  isGaleraEnabled,
);

/**
 * The MariaDB kind: a standalone server with one volume, or a Galera cluster. It hosts the databases of all OpenStack
 * services.
 */
export const mariadb = defineKind(
  {
    kind: 'MariaDB',
    plural: 'mariadbs',
    description: 'MariaDB deploys the SQL database for the OpenStack services, as a single server or a Galera cluster.',
    spec,
    status: z.object({
      dataID: z
        .string()
        .max(64)
        .optional()
        .describe(
          'Identifier of the stored data, derived from the UID of the PersistentVolumeClaim. Dependent services use this identifier to detect that the data was replaced.',
        ),
      acceptedData: z
        .string()
        .max(128)
        .optional()
        .describe(
          'Most recent value of the openstack.k8s.io/accept-data annotation that the operator processed. An administrator sets this annotation to confirm replaced or restored data.',
        ),
    }),
    rules: [...releaseMatchesImageRules, ...clusterReplicaRules('galeraEnabled', 'a Galera cluster'), ...storageRules],
  },
  {
    version: 1,
    podDefaults: ({ cr }) => (cr.spec.galeraEnabled ? { sysctls: tcpKeepaliveSysctls } : {}),
    scaleTarget: 'server',
    checkpointSecret: 'root-password',
    allowFrom: { dependents: [3306] },
    steps: {
      SecretsReady: {
        description: 'The Secrets that contain the root password, the TLS certificate and the configuration exist.',
        resources: [
          ingressNetworkPolicy<Spec>(),
          generatedSecret<Spec>({
            id: 'root-password',
            keys: { password: passwordGenerator(32) },
            rotate: { target: 'root-password' },
            findDependentData: (scope) => {
              // A PVC with another owner does not contain this resource's data. It is reported separately as an
              // ownership conflict.
              const hasOwnedClaim = (ordinal: number): boolean =>
                findMissingClaim(scope, scope.name, 'server', { from: ordinal, to: ordinal + 1 }) === undefined;
              const ownedOrdinal = [0, ...Array(scope.cr.spec.replicas).keys()].find(hasOwnedClaim);
              const name = `data-${scope.name}-${ownedOrdinal}`;
              return ownedOrdinal === undefined
                ? undefined
                : `the database on PersistentVolumeClaim/${name} was initialized with the root password from that Secret`;
            },
          }),
          ...serverCertificateSecrets<Spec>(),
          configSecret<Spec>({ id: 'config', files: renderConfigFiles }),
          ...galeraSecrets,
        ],
      },
      Deployed: {
        description: 'MariaDB is running and responds to queries, and its data volumes are bound.',
        resources: [
          serviceResource<Spec>({
            id: 'service',
            suffix: '',
            workloadId: selectMariadbServiceTarget,
            ports: { mysql: 3306 },
            headless: true,
            // Otherwise, clients would try a proxy on a failed node first, until the Pod of that proxy is deleted.
            publishesOnlyReady: (scope) => selectMariadbServiceTarget(scope) === 'proxy',
          }),
          preventDowngrade(
            deferUpdatesDuringMigrations(
              statefulSetResource<Spec>({
                id: 'server',
                suffix: '',
                service: (scope) =>
                  isGaleraEnabled(scope.cr.spec) ? managedResourceName(scope, 'members') : scope.name,
                replicas: (cr) => cr.replicas,
                isQuorumCluster: isGaleraEnabled,
                blockedBy: (scope) =>
                  isGaleraEnabled(scope.cr.spec)
                    ? undefined
                    : rejectStandaloneOnClusterData(scope, dataVolumeOptions, 'galeraEnabled: true'),
                image: (scope) => imageFor(scope, 'mariadb-server'),
                storage: (cr) => cr.storage,
                config: (scope) => configSourceDigest(scope, renderConfigFiles),
                pod: (scope) => ({
                  ...(isGaleraEnabled(scope.cr.spec) ? podAntiAffinityFor(scope, 'server', scope.cr.spec.spread) : {}),
                  ...restrictedPodSpec(scope, {
                    name: 'mariadb',
                    image: imageFor(scope, 'mariadb-server'),
                    user: serviceUid,
                    command: ['bash', '-c', 'bash /etc/mariadb/check-version.sh && exec bash /etc/mariadb/start.sh'],
                    ports: { mysql: 3306 },
                    mounts: [
                      { path: '/etc/mariadb', secret: managedResourceName(scope, 'config') },
                      { path: '/var/lib/mysql', volume: 'data' },
                      { path: '/run/mysqld', empty: true },
                      { path: '/tmp', empty: true },
                      ...(isGaleraEnabled(scope.cr.spec) ? galeraMemberMounts(scope) : []),
                    ],
                    startup: {
                      exec: { command: testQueryCommand },
                      periodSeconds: 1,
                      failureThreshold: 300,
                      timeoutSeconds: 5,
                    },
                    readiness: {
                      exec: { command: readinessCommand },
                      periodSeconds: 5,
                      timeoutSeconds: 5,
                    },
                    liveness: {
                      exec: { command: pingCommand },
                      periodSeconds: 10,
                      failureThreshold: 6,
                      timeoutSeconds: 5,
                    },
                    gracePeriodSeconds: 60,
                    requests: { cpu: '200m', memory: '384Mi' },
                    scheduling: scope.cr.spec,
                    ...(isGaleraEnabled(scope.cr.spec) ? galeraMemberContainer(scope) : {}),
                  }),
                }),
              }),
            ),
            { image: (scope) => imageFor(scope, 'mariadb-server') },
          ),
          dataVolumes,
          ...galeraProxyResources,
        ],
      },
    },
    conditions: (scope) => [backedUpCondition(scope)],
    status: (scope) => ({
      ...dataIDStatus(scope),
      ...(scope.checkpoint.handledRequests['acceptData'] === undefined
        ? {}
        : { acceptedData: scope.checkpoint.handledRequests['acceptData'] }),
    }),
  },
);

/**
 * Returns `status.dataID` for the current volumes, even if an administrator has not accepted the data yet. Dependent
 * resources compare the value with the one in their checkpoint.
 */
function dataIDStatus(scope: RenderContext<Spec>): { dataID?: string } {
  const identity = isGaleraEnabled(scope.cr.spec) ? getReplicatedDataID(scope, dataVolumeOptions) : undefined;
  if (identity !== undefined) return { dataID: identity };
  const claim = scope.lookup.get(Builtin.PersistentVolumeClaim, {
    namespace: scope.namespace,
    name: firstClaimName(scope),
  });
  const id = claim?.metadata.uid ?? scope.checkpoint.dataID;
  return id === undefined ? {} : { dataID: id };
}

/** Runs a query, because `ping` also succeeds when access is denied. */
const testQueryCommand = ['mariadb', '--defaults-file=/etc/mariadb/local.cnf', '--batch', '--execute', 'SELECT 1'];

/**
 * Checks the free disk space and then runs a query, because a server with a full volume still responds to queries. The
 * query replaces the shell through `exec`, because a probe that hangs finishes only after all of its processes have
 * exited.
 */
const readinessCommand = [
  'sh',
  '-ec',
  `${diskSpaceProbeScript('/var/lib/mysql')}exec ${testQueryCommand.slice(0, -1).join(' ')} 'SELECT 1'`,
];

/**
 * Succeeds whenever the server responds. A plain TCP probe is not used, because MariaDB would log each probe as an
 * aborted connection.
 */
const pingCommand = ['mariadb-admin', '--defaults-file=/etc/mariadb/local.cnf', 'ping'];

function firstClaimName(scope: { readonly name: string }): string {
  return `data-${scope.name}-0`;
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const galera = isGaleraEnabled(scope.cr.spec) ? galeraConfigSections() : undefined;
  return {
    'my.cnf': iniTemplate({
      ...galera,
      mariadbd: {
        datadir: '/var/lib/mysql/data',
        tmpdir: '/tmp',
        socket: '/run/mysqld/mysqld.sock',
        'pid-file': '/run/mysqld/mysqld.pid',
        'bind-address': '0.0.0.0',
        port: 3306,
        'skip-name-resolve': 'ON',
        max_connections: 1000,
        innodb_buffer_pool_size: '128M',
        'character-set-server': 'utf8mb3',
        log_bin_trust_function_creators: 1,
        // Since MariaDB 11.6, snapshot isolation is on by default. It fails concurrent updates, which OpenStack does
        // not retry.
        'loose-innodb_snapshot_isolation': 'OFF',
        ssl_cert: '/etc/mariadb/tls.crt',
        ssl_key: '/etc/mariadb/tls.key',
        ...galera?.['mariadbd'],
      },
    }),
    ...mariadbAccountFiles(scope),
    ...serverCertificateFiles(scope),
    'check-version.sh': [mariadbVersionCheckScript],
    'upgrade.sh': [upgradeScript],
    ...(galera === undefined
      ? { 'start.sh': [startScript + backgroundTasksScript + execServerScript] }
      : galeraAgentFiles),
  };
}

/** Upgrades MariaDB's system tables if a different server version wrote them. The service databases need no upgrade. */
const upgradeScript = `until mariadb --defaults-file=/etc/mariadb/local.cnf --execute 'SELECT 1' >/dev/null 2>&1; do sleep 2; done
if mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed; then
  exec mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf
fi
`;

/**
 * Initializes the data directory under a temporary name and renames it atomically, so an interrupted installation never
 * leaves a partial data directory.
 */
const startScript = `set -eu
if [ ! -d /var/lib/mysql/data ]; then
  rm -rf /var/lib/mysql/data.new
  mariadb-install-db --defaults-file=/etc/mariadb/my.cnf --datadir=/var/lib/mysql/data.new --skip-test-db \\
    --auth-root-authentication-method=normal
  mv /var/lib/mysql/data.new /var/lib/mysql/data
fi
`;

const execServerScript = 'exec mariadbd --defaults-file=/etc/mariadb/my.cnf --init-file=/etc/mariadb/init.sql\n';

/**
 * Starts the upgrade and root password scripts in the background. The server replaces the shell and never waits for
 * child processes, so SIGCHLD is ignored to make the kernel reap them.
 */
const backgroundTasksScript = `trap '' CHLD
env --default-signal=CHLD bash /etc/mariadb/upgrade.sh &
env --default-signal=CHLD bash /etc/mariadb/root-password.sh &
`;
