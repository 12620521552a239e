import { z } from 'zod';
import { Builtin } from '../kube/object.ts';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { ini } from './engine/text.ts';
import { accountFiles } from './parts/data/mariadb-accounts.ts';
import { checkVersionScript } from './parts/data/mariadb-version.ts';
import { neverOlder } from './parts/data/never-older.ts';
import { roomAt } from './parts/data/room.ts';
import { generated, password } from './parts/data/secret.ts';
import { backedUp, backupMaxAgeHours } from './parts/data/backup.ts';
import { configFiles, sourceOf } from './parts/data/config.ts';
import { copiesOf, identityOfCopies, unlessOfCluster } from './parts/data/copies.ts';
import {
  galeraOptions,
  galeraProxies,
  galeraSecrets,
  isCluster,
  member,
  memberFiles,
  memberMounts,
  servedBy,
  server,
} from './parts/data/galera.ts';
import { certificateFiles, serverCertificate } from './parts/data/encryption.ts';
import { claimToWaitFor, volumeOf } from './parts/data/volume.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { apart, directPod, imageFor } from './parts/pods/pod-spec.ts';
import { updatedAfterMigrations } from './parts/pods/migration.ts';
import { service } from './parts/pods/service.ts';
import { statefulSet } from './parts/pods/stateful-set.ts';
import { oneOrSeveral } from './parts/several.ts';
import {
  clusterRules,
  deletionPolicy,
  image,
  networkPolicy,
  placement,
  release,
  releaseRules,
  replicas,
  spread,
  storage,
  storageRules,
} from './parts/spec.ts';

const spec = z.strictObject({
  replicas: replicas(5),
  image,
  release,
  ...placement,
  storage,
  galeraEnabled: z
    .boolean()
    .default(false)
    .describe(
      'Whether to run MariaDB as a Galera cluster. A cluster of 3 members tolerates the loss of one member. Cannot be disabled after it is enabled. Defaults to false.',
    ),
  spread,
  backupMaxAgeHours,
  networkPolicy,
  deletionPolicy,
});

type Spec = z.output<typeof spec>;

const user = 42434;

const volume = {
  id: 'data',
  component: 'server',
  set: server,
  of: (scope: Scope<Spec>) => scope.name,
  replicas: (cr: Spec) => cr.replicas,
  storage: (cr: Spec) => cr.storage,
};
const data = oneOrSeveral(volumeOf<Spec>({ ...volume, isIdentity: true }), copiesOf<Spec>(volume), isCluster);

/** MariaDB: one server with one volume, or a Galera cluster of several. Everything that holds data in a cloud is in here. */
export const mariadb = defineKind(
  {
    kind: 'MariaDB',
    plural: 'mariadbs',
    about: 'MariaDB deploys the SQL database for the OpenStack services, as a single server or a Galera cluster.',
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
    rules: [...releaseRules, ...clusterRules('galeraEnabled', 'a Galera cluster'), ...storageRules],
  },
  {
    version: 1,
    scales: 'server',
    recordOn: 'root-password',
    reached: { users: [3306] },
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the root password, the TLS certificate and the configuration exist.',
        apply: [
          ingressPolicy<Spec>(),
          generated<Spec>({
            id: 'root-password',
            keys: { password: password(32) },
            rotate: { as: 'root-password' },
            irreplaceable: (scope) => {
              // One that is somebody else's holds nothing of ours, and is told as that.
              const isOurs = (at: number): boolean =>
                claimToWaitFor(scope, scope.name, 'server', { from: at, to: at + 1 }) === undefined;
              const found = [0, ...Array(scope.cr.spec.replicas).keys()].find(isOurs);
              const name = `data-${scope.name}-${found}`;
              return found === undefined
                ? undefined
                : `the database on PersistentVolumeClaim/${name} was initialized with the root password from that Secret`;
            },
          }),
          ...serverCertificate<Spec>(),
          configFiles<Spec>({ id: 'config', files }),
          ...galeraSecrets,
        ],
      },
      Deployed: {
        about: 'MariaDB is running and responds to queries, and its data volumes are bound.',
        apply: [
          service<Spec>({
            id: 'service',
            suffix: '',
            to: servedBy,
            ports: { mysql: 3306 },
            headless: true,
            // A proxy on a lost node would be tried first for as long as its Pod is there.
            onlyReady: (scope) => servedBy(scope) === 'proxy',
          }),
          neverOlder(
            updatedAfterMigrations(
              statefulSet<Spec>({
                id: 'server',
                suffix: '',
                service: (scope) => (isCluster(scope.cr.spec) ? childName(scope, 'members') : scope.name),
                replicas: (cr) => cr.replicas,
                areMembers: isCluster,
                unless: (scope) =>
                  isCluster(scope.cr.spec) ? undefined : unlessOfCluster(scope, volume, 'galeraEnabled: true'),
                image: (scope) => imageFor(scope, 'mariadb-server'),
                storage: (cr) => cr.storage,
                config: (scope) => sourceOf(scope, files),
                pod: (scope) => ({
                  ...(isCluster(scope.cr.spec) ? apart(scope, 'server', scope.cr.spec.spread) : {}),
                  ...directPod(scope, {
                    name: 'mariadb',
                    image: imageFor(scope, 'mariadb-server'),
                    user,
                    command: ['bash', '-c', 'bash /etc/mariadb/check-version.sh && exec bash /etc/mariadb/start.sh'],
                    ports: { mysql: 3306 },
                    mounts: [
                      { at: '/etc/mariadb', secret: childName(scope, 'config') },
                      { at: '/var/lib/mysql', volume: 'data' },
                      { at: '/run/mysqld', empty: true },
                      { at: '/tmp', empty: true },
                      ...(isCluster(scope.cr.spec) ? memberMounts(scope) : []),
                    ],
                    startup: { exec: { command: query }, periodSeconds: 1, failureThreshold: 300, timeoutSeconds: 5 },
                    readiness: {
                      exec: { command: isWell },
                      periodSeconds: 5,
                      timeoutSeconds: 5,
                    },
                    liveness: { exec: { command: ping }, periodSeconds: 10, failureThreshold: 6, timeoutSeconds: 5 },
                    grace: 60,
                    requests: { cpu: '200m', memory: '384Mi' },
                    placement: scope.cr.spec,
                    ...(isCluster(scope.cr.spec) ? member(scope) : {}),
                  }),
                }),
              }),
            ),
            { image: (scope) => imageFor(scope, 'mariadb-server') },
          ),
          data,
          ...galeraProxies,
        ],
      },
    },
    conditions: (scope) => [backedUp(scope)],
    status: (scope) => ({
      ...dataID(scope),
      ...(scope.record.handledRequests['acceptData'] === undefined
        ? {}
        : { acceptedData: scope.record.handledRequests['acceptData'] }),
    }),
  },
);

/** What is there now, also while nobody has accepted it yet: those who use it compare it with what they remember. */
function dataID(scope: Scope<Spec>): { dataID?: string } {
  const identity = isCluster(scope.cr.spec) ? identityOfCopies(scope, volume) : undefined;
  if (identity !== undefined) return { dataID: identity };
  const claim = scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name: claimOf(scope) });
  const id = claim?.metadata.uid ?? scope.record.dataID;
  return id === undefined ? {} : { dataID: id };
}

/** Runs a query, because `ping` also succeeds when access is denied. */
const query = ['mariadb', '--defaults-file=/etc/mariadb/local.cnf', '--batch', '--execute', 'SELECT 1'];

/**
 * With room to write besides: a server with a full volume goes on answering. The query takes the place of the shell: a
 * probe that comes to no end is over only when nothing of it is left.
 */
const isWell = ['sh', '-ec', `${roomAt('/var/lib/mysql')}exec ${query.slice(0, -1).join(' ')} 'SELECT 1'`];

/** Succeeds as long as the server answers at all; a bare connection would be logged as aborted each time. */
const ping = ['mariadb-admin', '--defaults-file=/etc/mariadb/local.cnf', 'ping'];

function claimOf(scope: { readonly name: string }): string {
  return `data-${scope.name}-0`;
}

function files(scope: Scope<Spec>): Files {
  const galera = isCluster(scope.cr.spec) ? galeraOptions() : undefined;
  return {
    'my.cnf': ini({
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
        // From 11.6 on the server otherwise fails concurrent updates that OpenStack does not repeat.
        'loose-innodb_snapshot_isolation': 'OFF',
        ssl_cert: '/etc/mariadb/tls.crt',
        ssl_key: '/etc/mariadb/tls.key',
        ...galera?.['mariadbd'],
      },
    }),
    ...accountFiles(scope),
    ...certificateFiles(scope),
    'check-version.sh': [checkVersionScript],
    'upgrade.sh': [upgradeScript],
    ...(galera === undefined ? { 'start.sh': [startScript + upgradeBeside + begin] } : memberFiles),
  };
}

/** Brings the server's own tables to its version, where they were written by another one. The databases of others need nothing. */
const upgradeScript = `until mariadb --defaults-file=/etc/mariadb/local.cnf --execute 'SELECT 1' >/dev/null 2>&1; do sleep 2; done
if mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed; then
  exec mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf
fi
`;

/** A rename makes the data directory appear whole or not at all, so an installation that was interrupted costs no data. */
const startScript = `set -eu
if [ ! -d /var/lib/mysql/data ]; then
  rm -rf /var/lib/mysql/data.new
  mariadb-install-db --defaults-file=/etc/mariadb/my.cnf --datadir=/var/lib/mysql/data.new --skip-test-db \\
    --auth-root-authentication-method=normal
  mv /var/lib/mysql/data.new /var/lib/mysql/data
fi
`;

const begin = 'exec mariadbd --defaults-file=/etc/mariadb/my.cnf --init-file=/etc/mariadb/init.sql\n';

/** The server, which takes the place of the shell, waits for no child: so the kernel takes away what has ended. */
const upgradeBeside = `trap '' CHLD
env --default-signal=CHLD bash /etc/mariadb/upgrade.sh &
env --default-signal=CHLD bash /etc/mariadb/root-password.sh &
`;
