/** MariaDB: the standalone server, the Galera cluster with its proxy, and the database accounts. */

import * as z from 'zod';
import { Builtin, omitUndefined } from '../../../../kube/object.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { mariadbAccountFiles } from './accounts.ts';
import { requireBackupForUpgrade } from './upgrade.ts';
import { preventDowngrade } from '../../upgrade/downgrade-guard.ts';
import { diskSpaceProbeScript } from '../../../resources/pods/disk-space-probe.ts';
import { generatedSecret, passwordGenerator } from '../../../resources/data/secret.ts';
import { backedUpCondition, backupMaxAgeField, lastBackupEntry, recordLatestBackup } from './backup.ts';
import { configSecret, configSourceDigest } from '../../config/config-secret.ts';
import { replicatedVolumes, getReplicatedDataID } from '../../../resources/clustering/replicated-volumes.ts';
import {
  galeraConfigSections,
  galeraProxyResources,
  galeraCertificate,
  galeraSecrets,
  isGaleraEnabled,
  galeraMemberContainer,
  selectMariadbServiceTarget,
  mariadbStatefulSetOptions,
} from './galera.ts';
import { serverCAFile, serverCertificateMount, defineServerCertificate } from '../../tls/server-tls.ts';
import { findMissingClaim, singleReplicaVolume } from '../../../resources/data/volume.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../../../resources/network/network-policy.ts';
import { lockRestart } from '../../database/database-lock.ts';
import { mariadbCheckpointSecretId } from '../../restore-state.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { singleOrClusteredResource } from '../../../resources/for-each.ts';
import { deletionPolicyField, spreadField } from '../../config/spec-fields.ts';
import { imageFor } from '../../pods/images.ts';
import { tcpKeepaliveSysctls } from '../../clients/timeouts.ts';
import { serverOptionsField } from '../../config/server-options.ts';
import { hasNoGaleraOptions, mariadbOptionGroups, mariadbTuning } from './tuning.ts';
import { asset, shellCommand } from '../../../engine/asset.ts';
import {
  clusterableServer,
  clusterableServerFields,
  clusterableServerRules,
  clusteringField,
  protectServer,
  type ServerContainer,
} from '../../clustering/clusterable-server.ts';
import { iniTemplate } from '../../config/secret-encodings.ts';
import { withImageCheck } from '../../../resources/workloads/image-check.ts';
import { openStackOperator } from '../../operator.ts';
import { scratchSizeField } from '../../../resources/pods/scratch-volumes.ts';
import { externalServerField } from '../../clients/external-server.ts';
import {
  defineExternalServer,
  externalField,
  externalServerFiles,
  externalServerRules,
  externalServerSecrets,
  isExternal,
  unlessExternal,
} from './external.ts';
import { defineKindWithOverrides } from '../../../resources/pods/override-check.ts';
import { withEffectiveResources } from '../../../resources/pods/overrides.ts';
import { usesIPv6, wildcardAddress } from '../../../resources/network/ip-family.ts';
import { optionalTextField } from '../../../resources/field-validation.ts';
import { withDataGuards, type DataGuard } from '../../../resources/data/data-guard.ts';

const checkVersionScript = asset(import.meta.url, 'scripts/check_version.sh');
const startScript = asset(import.meta.url, 'scripts/start.sh');
const upgradeScript = asset(import.meta.url, 'scripts/upgrade.sh');

const spec = z.strictObject({
  ...clusterableServerFields,
  galeraEnabled: clusteringField('MariaDB as a Galera cluster'),
  external: externalServerField,
  spread: spreadField,
  extraConfig: serverOptionsField('my.cnf', mariadbOptionGroups),
  backupMaxAge: backupMaxAgeField,
  scratchSize: scratchSizeField,
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;

const image = (scope: RenderContext<Spec>): string => imageFor(scope, 'mariadb-server');

const tlsDirectory = '/etc/mariadb-tls';

const server = clusterableServer<Spec, 'galeraEnabled'>({
  statefulSet: mariadbStatefulSetOptions,
  flagField: 'galeraEnabled',
  volumeId: 'data',
  storage: (cr) => cr.storage,
  service: (scope) => (isGaleraEnabled(scope.cr.spec) ? managedResourceName(scope, 'members') : scope.name),
  image,
  config: (scope) => configSourceDigest(scope, renderConfigFiles),
  container: serverContainer,
  asMember: galeraMemberContainer,
});

const serverCertificate = defineServerCertificate<Spec>(isExternal);

const checked = withImageCheck(
  requireBackupForUpgrade(preventDowngrade(lockRestart(server.workload), { image }), image),
  configSecret<Spec>({ id: 'config', files: renderConfigFiles }),
);

const externalServer = defineExternalServer(checked.config);

const dataGuard: DataGuard<Spec> = {
  writers: ['server'],
  fields: [...protectServer('galeraEnabled', 'a Galera cluster'), externalField],
  usesExistingStore: ({ cr }) => isExternal(cr.spec),
};

/**
 * The MariaDB kind: a standalone server with one volume, a Galera cluster, or an external server. It hosts the databases
 * of all OpenStack services.
 */
export const mariadb = defineKindWithOverrides(
  {
    operator: openStackOperator,
    kind: 'MariaDB',
    plural: 'mariadbs',
    description:
      'MariaDB deploys the SQL database for the OpenStack services, as a single server or a Galera cluster, or connects them to an external server.',
    spec,
    status: z.object({
      dataID: optionalTextField(
        64,
        'Identifier of the MariaDB data, derived from the UID of the PersistentVolumeClaim or from the address of the external server. The operator uses the identifier to detect that the database volume was replaced.',
      ),
      lastBackupTime: optionalTextField(
        32,
        'Time of the latest verified OpenStackBackup, in RFC 3339 format. Undo backups do not count.',
      ),
      acceptedData: optionalTextField(
        128,
        'Last value of the openstack.k8s.io/accept-data annotation that the operator processed. You set that annotation after you replace or restore the database volume, to allow the OpenStack services to use the data on the volume.',
      ),
    }),
    rules: [
      ...clusterableServerRules('galeraEnabled', 'a Galera cluster'),
      ...externalServerRules,
      {
        rule: `self.galeraEnabled || ${hasNoGaleraOptions('self')}`,
        message:
          'extraConfig must not contain Galera options, such as gcache.size or wsrep_slave_threads, unless galeraEnabled is true',
      },
    ],
  },
  withDataGuards<Spec>([dataGuard], {
    version: 1,
    podDefaults: ({ cr }) => (cr.spec.galeraEnabled ? { sysctls: tcpKeepaliveSysctls } : {}),
    scaleTarget: 'server',
    checkpointSecret: mariadbCheckpointSecretId,
    allowFrom: { dependents: [3306], otherKinds: { OpenStackBackup: [3306], OpenStackRestore: [3306] } },
    workflows: [serverCertificate.caRollover, galeraCertificate.caRollover, mariadbStatefulSetOptions.membership],
    steps: {
      SecretsReady: {
        actor: 'createSecrets',
        description: 'The Secrets that contain the root password, the TLS certificate and the configuration exist.',
        completeWhen: 'Secrets exist',
        resources: [
          recordLatestBackup(ingressNetworkPolicy<Spec>()),
          generatedSecret<Spec>({
            id: mariadbCheckpointSecretId,
            keys: { password: passwordGenerator(32) },
            rotate: {
              target: 'root-password',
              noEffectReason: ({ external }) =>
                external &&
                `the password of the external server comes from your own Secret/${external.secretName} (spec.external.secretName). Change it on the server, and then edit that Secret`,
            },
            findDependentData: (scope) => {
              // Count only PVCs that this MariaDB owns, because other PVCs do not contain its data. Those are reported
              // separately as ownership conflicts.
              const hasOwnedClaim = (ordinal: number): boolean =>
                findMissingClaim(scope, scope.name, 'server', { from: ordinal, to: ordinal + 1 }) === undefined;
              const ownedOrdinal = [0, ...Array(scope.cr.spec.replicas).keys()].find(hasOwnedClaim);
              const name = `data-${scope.name}-${ownedOrdinal}`;
              return ownedOrdinal === undefined
                ? undefined
                : `the database on PersistentVolumeClaim/${name} still requires the original root password`;
            },
          }),
          ...externalServerSecrets,
          ...serverCertificate.secrets.map(externalServer.withTrustedCA),
          checked.config,
          ...galeraSecrets(server.volumes),
        ],
      },
      Deployed: {
        actor: 'deploy',
        description:
          'MariaDB is running and responds to queries, and its data volumes are bound. An external server has passed its check.',
        completeWhen: 'Pods ready',
        resources: [
          unlessExternal(
            serviceResource<Spec>({
              id: 'service',
              suffix: '',
              workloadId: selectMariadbServiceTarget,
              ports: { mysql: 3306 },
              appProtocol: 'tcp',
              headless: true,
              // When the Service selects the proxies, publish only the ready ones. Clients would otherwise keep trying a
              // proxy on a failed node until its Pod is deleted.
              publishesOnlyReady: (scope) => selectMariadbServiceTarget(scope) === 'proxy',
            }),
          ),
          unlessExternal(checked.workload),
          checked.job,
          unlessExternal(
            singleOrClusteredResource(
              singleReplicaVolume<Spec>({ ...server.volumes, definesDataID: true }),
              replicatedVolumes<Spec>(server.volumes),
              isGaleraEnabled,
            ),
          ),
          ...galeraProxyResources(server.volumes),
          externalServer.check,
        ],
      },
    },
    conditions: (scope) => [backedUpCondition(scope)],
    status: (scope) => ({
      ...dataIDStatus(scope),
      ...omitUndefined({
        acceptedData: scope.checkpoint.handledRequests['acceptData'],
        lastBackupTime: lastBackupEntry.read(scope.checkpoint),
      }),
    }),
  }),
);

/**
 * Returns `status.dataID`, which identifies the volumes that hold the databases. Services store this ID and treat a
 * change as replaced data. The ID always describes the current volumes, even before an administrator accepts a
 * replacement.
 */
function dataIDStatus(scope: RenderContext<Spec>): { dataID?: string } {
  const { external } = scope.cr.spec;
  if (external !== undefined) return omitUndefined({ dataID: externalServer.getDataID(scope, external) });
  const identity = isGaleraEnabled(scope.cr.spec) ? getReplicatedDataID(scope, server.volumes) : undefined;
  if (identity !== undefined) return { dataID: identity };
  const { lookup, namespace, name } = scope;
  const claim = lookup.get(Builtin.PersistentVolumeClaim, { namespace, name: `data-${name}-0` });
  const id = claim?.metadata.uid ?? scope.checkpoint.dataID;
  return id === undefined ? {} : { dataID: id };
}

function serverContainer(scope: RenderContext<Spec>): ServerContainer {
  const execute = ['mariadb', '--defaults-file=/etc/mariadb/local.cnf', '--batch', '--execute'];
  // A query is needed to test the server, because `ping` also succeeds when access is denied.
  const query = [...execute, 'SELECT 1'];
  // Check the free disk space as well, because a server with a full volume still responds to queries.
  const checkDiskAndQuery = shellCommand(diskSpaceProbeScript, '/var/lib/mysql', ...query);
  // Use `mariadb-admin ping` instead of a TCP probe, because MariaDB would log each TCP probe as an aborted connection.
  const ping = ['mariadb-admin', '--defaults-file=/etc/mariadb/local.cnf', 'ping'];
  return {
    name: 'mariadb',
    user: 42434,
    command: ['bash', '-c', 'bash /etc/mariadb/check_version.sh && exec bash /etc/mariadb/start.sh'],
    ports: { mysql: 3306 },
    tlsListeners: [{ port: 3306, directory: tlsDirectory, protocol: 'mysql' }],
    // The statement also reloads the certificate of Galera. It is not replicated.
    reloadCommand: [...execute, 'FLUSH SSL'],
    mounts: [
      { path: '/etc/mariadb', secret: managedResourceName(scope, 'config') },
      serverCertificateMount(scope, tlsDirectory),
      { path: '/var/lib/mysql', volume: 'data' },
      { path: '/run/mysqld', empty: true },
      { path: '/tmp', empty: true },
    ],
    startup: { exec: { command: query }, periodSeconds: 1, failureThreshold: 300, timeoutSeconds: 5 },
    readiness: { exec: { command: checkDiskAndQuery }, periodSeconds: 8, failureThreshold: 2, timeoutSeconds: 5 },
    liveness: { exec: { command: ping }, periodSeconds: 20, failureThreshold: 3, timeoutSeconds: 5 },
    gracePeriodSeconds: 60,
    requests: { cpu: '200m', memory: '512Mi' },
  };
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  if (scope.cr.spec.external !== undefined) return externalServerFiles(scope.cr.spec.external);
  const tuning = mariadbTuning(withEffectiveResources(scope, { component: 'server', container: 'mariadb' }));
  const galera = isGaleraEnabled(scope.cr.spec) ? galeraConfigSections(scope, tuning.provider) : undefined;
  return {
    'my.cnf': iniTemplate({
      ...galera,
      mariadbd: {
        datadir: '/var/lib/mysql/data',
        tmpdir: '/tmp',
        socket: '/run/mysqld/mysqld.sock',
        'pid-file': '/run/mysqld/mysqld.pid',
        'bind-address': usesIPv6(scope) ? '*' : wildcardAddress(scope),
        port: 3306,
        'skip-name-resolve': 'ON',
        ...tuning.server,
        'character-set-server': 'utf8mb3',
        // MariaDB 11.5 changed the collation of `CHARSET=utf8`, and a foreign key needs equal collations. A session in a
        // database with the earlier collation therefore gets the earlier defaults. Older servers ignore the statement.
        init_connect:
          "/*M!110201 SET character_set_collations = IF(@@collation_database = 'utf8mb3_general_ci', '', @@character_set_collations) */",
        log_bin_trust_function_creators: 1,
        // Disable snapshot isolation, which is on by default since MariaDB 11.6. It makes concurrent updates fail with
        // an error that OpenStack does not retry.
        'loose-innodb_snapshot_isolation': 'OFF',
        ssl_cert: `${tlsDirectory}/tls.crt`,
        ssl_key: `${tlsDirectory}/tls.key`,
        require_secure_transport: 'ON',
        ...galera?.['mariadbd'],
      },
    }),
    ...mariadbAccountFiles(scope),
    ...serverCAFile(scope),
    'check_version.sh': [checkVersionScript],
    'upgrade.sh': [upgradeScript],
    ...(galera === undefined && { 'start.sh': [startScript] }),
  };
}
