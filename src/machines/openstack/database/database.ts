import * as z from 'zod';
import { Builtin } from '../../../kube/object.ts';
import { parseDataAcceptance } from '../../engine/annotations.ts';
import type { ManagedResource, FileTemplates, Report } from '../../engine/managed-resource.ts';
import {
  isInvalidatedForNewData,
  isJobRunInvalidated,
  invalidateForNewData,
  type CheckpointPatch,
} from '../../engine/checkpoint.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef, SecretTemplate } from '../../engine/secret-template.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { databaseClientTimeouts } from '../clients/timeouts.ts';
import { cleanupJob } from '../clients/cleanup.ts';
import { getInstallationID, storeOwnerEnv, withStoreOwner } from '../clients/store-owner.ts';
import { caFileName, caFilePath, caFilesByMountPath } from '../tls/server-tls.ts';
import {
  externalServerCommand,
  getExternalServer,
  isDataIDOfServer,
  mysqlPort,
  parseExternalDataID,
} from '../clients/external-server.ts';
import { describeRestore, findRestoreOfData } from '../restore-state.ts';
import {
  releaseBeforeRestoreEntry,
  targetReleaseEntry,
  releaseBeforeRestore,
  schemaRelease,
} from '../upgrade/releases.ts';
import { secretDigest, userSecret, generatedSecret, passwordGenerator } from '../../resources/data/secret.ts';
import { dependencyImage } from '../pods/images.ts';
import { dependencyServers } from '../clients/server-addresses.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { defineEntry } from '../../engine/checkpoint-entry.ts';
import { withReport, withVariant } from '../../resources/refinement.ts';
import { getLiveJob } from '../../resources/jobs/live-job.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

export const mysqlUid = 42434;

/** MySQL's limit. The name of a custom resource has the same limit. */
const maxExternalUserLength = 32;

/** The connection details of a service's databases. The password is a reference to a Secret key. */
export interface ServiceDatabase {
  readonly host: string;
  readonly port: number;
  /** True if the operator does not run the server. */
  readonly isExternal: boolean;
  readonly user: string;
  readonly names: readonly string[];
  readonly password: (as: SecretValueRef['encoding']) => SecretValueRef;
  /** Set during a rotation. The server accepts this password too. */
  readonly previousPassword?: SecretValueRef;
  /** The oslo.db timeout options for clients. */
  readonly timeouts?: IniSections[string];
}

/** The key of the password Secret that holds the previous password while Pods still use it. */
export const previousPasswordKey = 'previous-password';

export interface DatabaseSpec {
  readonly database: { readonly secretName?: string | undefined };
}

/** The address at which `db-create` last succeeded. The Pods keep it until that Job has claimed an external successor. */
const claimedAddressEntry = defineEntry('database-address', 'resource', z.object({ host: z.string(), port: z.int() }));

function getRequestedAddress<Spec>(scope: RenderContext<Spec>): Pick<ServiceDatabase, 'host' | 'port'> {
  const { host = `${scope.dependency('database').name}.${scope.namespace}.svc`, port = mysqlPort } =
    getExternalServer(scope) ?? {};
  return { host, port };
}

function getAddressInUse<Spec>(scope: RenderContext<Spec>): Pick<ServiceDatabase, 'host' | 'port'> {
  return (getExternalServer(scope) && claimedAddressEntry.read(scope.checkpoint)) ?? getRequestedAddress(scope);
}

/**
 * Returns the connection details of a custom resource's databases. `baseNames` are the standard database names, such as
 * `nova` and `nova_api`. A resource that is named after its service uses them unchanged. Any other resource uses
 * `<resource_name>__<base name>`, so that control planes can share a MariaDB.
 */
export function getServiceDatabase<Spec extends DatabaseSpec>(
  scope: RenderContext<Spec>,
  baseNames: readonly string[] = [],
): ServiceDatabase {
  const service = scope.kind.toLowerCase();
  const names = baseNames.length === 0 ? [service] : baseNames;
  const usesBaseNames = scope.name === service;
  const userSecretName = scope.cr.spec.database.secretName;
  const external = getExternalServer(scope);
  const user = usesBaseNames ? service : qualifiedDatabaseName(scope.name, service);
  const source =
    userSecretName === undefined
      ? { secret: managedResourceName(scope, 'db-password') }
      : { secret: userSecretName, providedBy: 'user' as const };
  const previousPassword = { ...source, key: previousPasswordKey, encoding: 'sql' } as const;
  return {
    ...getAddressInUse(scope),
    isExternal: external !== undefined,
    user: external !== undefined && user.length > maxExternalUserLength ? scope.name.replaceAll('-', '_') : user,
    names: usesBaseNames ? names : names.map((name) => qualifiedDatabaseName(scope.name, name)),
    password: (encoding) => ({ ...source, key: 'password', encoding }),
    ...(secretDigest(scope, previousPassword) !== undefined && { previousPassword }),
    timeouts: databaseClientTimeouts(scope),
  };
}

/** Returns the name of a database or user of the custom resource `resourceName`, such as `cloud_nova__nova_api`. */
export function qualifiedDatabaseName(resourceName: string, baseName: string): string {
  return `${resourceName.replaceAll('-', '_')}__${baseName}`;
}

/** Returns the oslo.db connection URL: `mysql+pymysql://user:password@host:3306/name?ssl_ca=…`. */
export function databaseConnectionUrl(database: ServiceDatabase, name = database.names[0] ?? ''): SecretTemplate {
  const tlsQuery = `?ssl_ca=${caFilePath('database')}`;
  return [
    `mysql+pymysql://${database.user}:`,
    database.password('url'),
    `@${database.host}:${database.port}/${name}${tlsQuery}`,
  ];
}

/**
 * Returns the `[database]` section. Connections are recycled before MariaDB or its proxy closes them, and failed
 * connection attempts are retried indefinitely.
 */
export function databaseConfigSection(database: ServiceDatabase, name?: string): IniSections[string] {
  return {
    connection: databaseConnectionUrl(database, name),
    connection_recycle_time: 600,
    max_pool_size: 5,
    max_retries: -1,
    ...database.timeouts,
  };
}

/**
 * Returns the database's data ID, which is the UID of MariaDB's data PVC. If MariaDB's status omits the ID, returns the
 * last saved ID. A missing status is then not mistaken for a replaced volume.
 */
export function getDatabaseDataID<Spec>(scope: RenderContext<Spec>): string | undefined {
  return getDatabaseServerStatus(scope).dataID ?? scope.checkpoint.dataID;
}

export interface DatabaseServerStatus {
  readonly dataID?: string | undefined;
  readonly acceptedData?: string | undefined;
}

function getDatabaseServerStatus<Spec>(scope: RenderContext<Spec>): DatabaseServerStatus {
  return scope.dependency('database').object?.status ?? {};
}

/**
 * Returns the data ID, which identifies the database's volume. If the ID is unknown or has changed since it was saved,
 * or if a restore has not finished, returns a result that blocks Jobs and all later steps.
 */
export function verifyDatabaseDataID<Spec>(scope: RenderContext<Spec>): string | BlockedResult {
  const server = scope.dependency('database');
  const involvedObject = { kind: server.kind, name: server.name };
  const restore = findRestoreOfData(scope, server.name);
  if (restore !== undefined) return { blocked: describeRestore(scope, restore) };
  const currentID = getDatabaseDataID(scope);
  if (currentID === undefined) {
    const message = `Waiting for ${server.kind}/${server.name} to report the ID of its data volume in its status`;
    return { blocked: { reason: 'DependencyNotReady', message, involvedObject } };
  }
  const { dataID } = scope.checkpoint;
  if (dataID !== undefined && dataID !== currentID) {
    const [mariadb, service] = [`${server.kind}/${server.name}`, `${scope.kind}/${scope.name}`];
    const change = parseExternalDataID(currentID)
      ? `the external server of ${mariadb} has changed`
      : `the data volume of ${mariadb} was replaced`;
    const annotate = `set the annotation openstack.k8s.io/accept-data on ${mariadb} to`;
    const advice = parseExternalDataID(currentID)
      ? `When that server has the current data, ${annotate} "${currentID}=moved". If it has an earlier backup, use`
      : `Restore a database backup. After a manual import, ${annotate}`;
    const message =
      `The database of ${service} may be missing, because ${change} (old ID ${dataID}, new ID ${currentID}). ` +
      `${advice} "${currentID}=restored". ` +
      `To start with an empty database instead, set the annotation to "${currentID}=empty". ` +
      `If the database is in a different MariaDB, recreate ${service} with spec.mariadbRef set to that MariaDB. Set its spec.deletionPolicy to Retain before you delete it`;
    const hint =
      parseDataAcceptance(getDatabaseServerStatus(scope).acceptedData).id === currentID
        ? 'The operator processes each value of the openstack.k8s.io/accept-data annotation only once. To use the same value again, append a suffix such as ":2"'
        : '';
    const fullMessage = hint === '' ? message : `${message}. ${hint}`;
    return { blocked: { stalled: true, reason: 'DataReplaced', message: fullMessage, involvedObject } };
  }
  return currentID;
}

/**
 * Blocks changes of a service's configuration until the address of an external server is checked and confirmed. The
 * running Pods keep the previous address, also while the MariaDB resource is being recreated.
 */
export function checkDatabaseAddress<Spec>(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const { dataID } = scope.checkpoint;
  if (dataID === undefined || isDataIDOfServer(dataID, getExternalServer(scope))) return undefined;
  const verified = verifyDatabaseDataID(scope);
  if (typeof verified !== 'string') return { unknown: verified.blocked };
  const { kind, name } = scope.dependency('database');
  const message = `Waiting for ${kind}/${name} to check the address of the database server`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: { kind, name } } };
}

/**
 * Describes evidence that the database already exists, such as a recorded Job run or an API Deployment. Returns
 * undefined without such evidence. An existing database may hold encrypted data, so its key must not be regenerated.
 * The `SecretLost` message includes this text.
 */
export function describeExistingDatabase<Spec>(scope: RenderContext<Spec>): string | undefined {
  if (Object.keys(scope.checkpoint.jobs).length > 0)
    return 'the existing database may contain data that was encrypted with the original keys';
  const consumers = [
    [Builtin.Job, 'db-sync'],
    [Builtin.Job, 'bootstrap'],
    [Builtin.Deployment, 'api'],
  ] as const;
  for (const [type, suffix] of consumers) {
    const name = managedResourceName(scope, suffix);
    // Count only objects that this custom resource owns. An unrelated object with the same name has not used the
    // encryption keys.
    if (ownedObjectExists(scope, { id: suffix, type, retain: false, name })) {
      return `${type.kind}/${name} may already have encrypted data with the original keys`;
    }
  }
  return undefined;
}

/** The name of the MariaDB that holds the database. */
const serverEntry = defineEntry('database-server', 'data', z.string());

/** The `accept-data` value that another MariaDB already had when the custom resource `uid` first referred to it. */
const earlierAcceptanceEntry = defineEntry(
  'earlier-acceptance',
  'data',
  z.object({ uid: z.string(), server: z.string(), accepted: z.string() }),
);

/**
 * Returns an update to the checkpoint, or undefined if nothing changes. The
 * update is due when a user confirms MariaDB's data with the `accept-data` annotation.
 *
 * A restored backup can be of any age, so the update invalidates all recorded runs and the idempotent Jobs run again.
 * If the annotation declares the data `=empty`, the update drops the recorded runs. An OpenStackRestore adds the time
 * of its backup to the annotation, and the runs that the restored data reflects then stay valid.
 */
export function checkpointPatchForAcceptedData<Spec>(scope: RenderContext<Spec>): CheckpointPatch | undefined {
  const { dataID, acceptedData: accepted = 'nothing' } = getDatabaseServerStatus(scope);
  const { dataID: recordedID, handledRequests } = scope.checkpoint;
  if (dataID !== undefined && recordedID !== dataID && isOnOtherServer(scope)) {
    // This resource now refers to a different MariaDB. Any existing `accept-data` annotation on that MariaDB was meant
    // for other services. Save the annotation's value and wait until the user changes it.
    const current = { uid: scope.cr.metadata.uid ?? '', server: scope.dependency('database').name, accepted };
    const earlier = earlierAcceptanceEntry.read(scope.checkpoint);
    if (earlier?.uid !== current.uid || earlier.server !== current.server)
      return { entries: earlierAcceptanceEntry.write(current) };
    if (earlier.accepted === accepted) return undefined;
  }
  const isAccepted = parseDataAcceptance(accepted).id === dataID;
  if (dataID === undefined || recordedID === undefined || (recordedID !== dataID && !isAccepted)) return undefined;
  const lastHandled = recordedID === dataID ? handledRequests['acceptedData'] : 'replaced';
  if (lastHandled === accepted) return undefined;
  // Save the `accept-data` value but rerun no Job in two cases: the value is the first one observed, or it does not
  // name the current volume.
  if (lastHandled === undefined || !isAccepted) return { handledRequests: { acceptedData: accepted } };
  return invalidateOutdatedJobs(scope, dataID, accepted);
}

function invalidateOutdatedJobs<Spec>(scope: RenderContext<Spec>, dataID: string, accepted: string): CheckpointPatch {
  const { dataID: recordedID, jobs } = scope.checkpoint;
  const { mode, suffix = '' } = parseDataAcceptance(accepted);
  const [isEmpty, backup] = [mode === 'empty', mode === 'restored' ? suffix : ''];
  const backupTime = recordedID === dataID ? Number(/\bt(\d+)$/.exec(backup)?.[1]) * 1000 : Number.NaN;
  const outdatedJobs = Object.entries(jobs).filter(([id]) => !survivesRestore(scope, id, backupTime));
  const invalidatedJobs = outdatedJobs.map(([id, inputs]) => {
    const jobUid = getLiveJob(scope, id)?.metadata.uid;
    const updatedInputs = 'database' in inputs ? { ...inputs, database: dataID } : inputs;
    return [id, isEmpty && jobUid === undefined ? undefined : invalidateForNewData(updatedInputs, jobUid)] as const;
  });
  // Read the OpenStack release of the backup from an `accept-data` suffix such as `=restored:2025.1`. An empty string
  // means that the release is unknown.
  const release = /^(\d{4}\.\d)(:|$)/.exec(backup)?.[1] ?? '';
  const previous = isEmpty ? '' : (schemaRelease(scope.checkpoint) ?? releaseBeforeRestore(scope.checkpoint));
  const isSchemaOutdated = !survivesRestore(scope, 'db-sync', backupTime);
  return {
    handledRequests: { acceptedData: accepted },
    dataID,
    jobs: Object.fromEntries(invalidatedJobs),
    ...(isSchemaOutdated && { release }),
    entries: {
      ...serverEntry.write(scope.dependency('database').name),
      ...(isSchemaOutdated && { ...releaseBeforeRestoreEntry.write(previous), ...targetReleaseEntry.write(undefined) }),
    },
  };
}

/**
 * Returns true if the result of a Job's last run still holds after a restore. `backupTime` is in milliseconds since the
 * epoch: 0 for a backup of another installation, and NaN if nothing is known about the data (ADR 3).
 */
function survivesRestore<Spec>(scope: RenderContext<Spec>, id: string, backupTime: number): boolean {
  const lastRun = scope.checkpoint.jobs[id];
  if (Number.isNaN(backupTime) || lastRun === undefined || isJobRunInvalidated(lastRun)) return false;
  // A backup contains neither the users of MariaDB nor those of RabbitMQ.
  if (id === 'db-create' || id.startsWith('broker-user-')) return true;
  return Date.parse(getLiveJob(scope, id)?.status?.completionTime ?? '') < backupTime;
}

/** Returns true if the resource now refers to a different MariaDB than when its database was created. */
function isOnOtherServer<Spec>(scope: RenderContext<Spec>): boolean {
  const recorded = serverEntry.read(scope.checkpoint);
  return recorded !== undefined && recorded !== scope.dependency('database').name;
}

/**
 * Since MariaDB 11.5, the default collation is another one. With it, the Galera members would get different schemas from
 * OpenStack's migrations (findings/galera-alter-character-set.sh). The server's `init_connect` keeps this one for tables.
 */
const databaseOptions = 'CHARACTER SET utf8mb3 COLLATE utf8mb3_general_ci';

/**
 * Returns idempotent SQL that creates the databases and the user, sets the password, and grants the user all privileges
 * on those databases.
 */
export function createDatabaseSql(database: ServiceDatabase): SecretTemplate {
  const account = `'${database.user}'@'%'`;
  return [
    ...database.names.map((name) => `CREATE DATABASE IF NOT EXISTS \`${name}\` ${databaseOptions};\n`),
    `CREATE USER IF NOT EXISTS ${account} IDENTIFIED BY '`,
    database.password('sql'),
    `';\nALTER USER ${account} `,
    ...(bothPasswordsSql(database) ?? passwordSql(database)),
    ';\n',
    ...database.names.map((name) => `GRANT ALL PRIVILEGES ON \`${name}\`.* TO ${account};\n`),
  ];
}

const passwordSql = ({ password }: ServiceDatabase): SecretTemplate => ["IDENTIFIED BY '", password('sql'), "'"];

/** Returns MariaDB's clause for an account with two passwords, or undefined if no rotation is in progress. */
function bothPasswordsSql({ password, previousPassword }: ServiceDatabase): SecretTemplate | undefined {
  const method = (ref: SecretValueRef) => ["mysql_native_password USING PASSWORD('", ref, "')"];
  return previousPassword && ['IDENTIFIED VIA ', ...method(password('sql')), ' OR ', ...method(previousPassword)];
}

/**
 * Matches the rows in `mysql.db` that `createDatabaseSql` creates: grants on a user's own databases, with unescaped
 * underscores.
 */
const wildcardGrantCondition =
  "o.Host = '%' AND o.Db REGEXP '^[a-z0-9]*_[a-z0-9_]*$' AND LOCATE(CONCAT(o.User, '_'), CONCAT(o.Db, '_')) = 1";

/**
 * In a GRANT statement, `_` in a database name is a wildcard, so a grant on `a_b` also covers `axb`. Each `db-create`
 * Job therefore finishes by escaping the wildcards in the grants of all services on this MariaDB (ADR 16).
 */
const escapeGrantWildcardsSql = [
  'USE mysql;',
  // Delete the wildcard grant if an earlier run already created the escaped one.
  `DELETE o FROM db o JOIN db e ON e.Host = o.Host AND e.User = o.User AND e.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${wildcardGrantCondition};`,
  `UPDATE IGNORE db o SET o.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${wildcardGrantCondition};`,
  'FLUSH PRIVILEGES;',
];

/** Returns idempotent SQL that drops the databases and the user. */
export function dropDatabaseSql(database: ServiceDatabase): SecretTemplate {
  return [
    ...database.names.map((name) => `DROP DATABASE IF EXISTS \`${name}\`;\n`),
    `DROP USER IF EXISTS '${database.user}'@'%';\n`,
  ];
}

/** Returns the files for the `db-create` and `db-drop` Jobs. */
export function databaseSqlFiles(database: ServiceDatabase): FileTemplates {
  if (!database.isExternal)
    return { 'database.sql': createDatabaseSql(database), 'drop.sql': dropDatabaseSql(database) };
  return {
    'account.cnf': [`[client]\nuser = ${database.user}\npassword = "`, database.password('option'), '"\n'],
    'password.sql': passwordSql(database),
    'both-passwords.sql': bothPasswordsSql(database) ?? ['\n'],
  };
}

/**
 * The mutex of all Jobs that use the database. Concurrent Jobs could change tables and passwords that another Job is
 * using.
 */
export const databaseJobMutex = 'database';

/** Declares the `-db-create` Job, which creates the databases and the user, and sets the user's current password. */
export function databaseCreateJob<Spec extends DatabaseSpec>(
  options: { readonly baseNames?: readonly string[] } = {},
): ManagedResource<Spec> {
  const job = jobResource<Spec>({
    id: 'db-create',
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const dataID = verifyDatabaseDataID(scope);
      if (typeof dataID !== 'string') return dataID;
      const database = getServiceDatabase(scope, options.baseNames);
      const password = secretDigest(scope, database.password('sql')) ?? '';
      const previousPassword = database.previousPassword && secretDigest(scope, database.previousPassword);
      return {
        database: dataID,
        user: database.user,
        password,
        ...(previousPassword && { previousPassword }),
        ...(database.isExternal && storeOwnerEnv(scope)),
      };
    },
    container: (scope) =>
      externalJobContainer(scope, 'db-create', isNewDatabase(scope) ? 'create' : 'update', options.baseNames) ??
      sqlJobContainer(scope, 'db-create', 'database.sql', escapeGrantWildcardsSql),
    checkpointOnSuccess: (scope) => ({
      dataID: getDatabaseDataID(scope),
      handledRequests: { acceptedData: getDatabaseServerStatus(scope).acceptedData ?? 'nothing' },
      entries: {
        ...serverEntry.write(scope.dependency('database').name),
        ...(isNewDatabase(scope) && databaseInstanceEntry.write(getLiveJob(scope, 'db-create')?.metadata.uid)),
      },
    }),
  });
  const recorded = withReport(job, (scope, { completed }) => (completed ? recordClaimedAddress(scope) : undefined));
  const external = withStoreOwner(recorded);
  return withVariant(recorded, (scope) => getExternalServer(scope) && external);
}

function recordClaimedAddress(scope: RenderContext<unknown>): Report | undefined {
  if (!isDataIDOfServer(getDatabaseDataID(scope) ?? '', getExternalServer(scope))) return undefined;
  const [requested, { host, port }] = [getRequestedAddress(scope), getAddressInUse(scope)];
  const checkpointPatch = { entries: claimedAddressEntry.write(requested) };
  // The configuration changes only after the checkpoint has the address. No migration may start before that.
  const isInUse = host === requested.host && port === requested.port;
  return { checkpointPatch, ...(!isInUse && { impact: { completed: false }, requeueAt: scope.now + 1000 }) };
}

const databaseInstanceEntry = defineEntry('database-instance', 'data', z.string());

/**
 * Returns an ID that changes whenever the database is recreated or restored. The ID is the UID of the first `db-create`
 * Job after that event.
 */
export function getDatabaseInstanceID<Spec>({ checkpoint }: RenderContext<Spec>): string | undefined {
  return databaseInstanceEntry.read(checkpoint) ?? checkpoint.dataID;
}

/** Returns true if no `db-create` Job has succeeded for the current data. */
function isNewDatabase<Spec>({ checkpoint }: RenderContext<Spec>): boolean {
  const lastRun = checkpoint.jobs['db-create'];
  return lastRun === undefined || isInvalidatedForNewData(lastRun);
}

/**
 * Declares the `-db-drop` Job for `deletionPolicy: Delete`. It is skipped if the database was never created or MariaDB
 * no longer exists.
 */
export function databaseDropJob<Spec extends DatabaseSpec>(baseNames?: readonly string[]): ManagedResource<Spec> {
  const baseJob = jobResource<Spec>({
    id: 'db-drop',
    inputs: (scope) => ({ database: scope.checkpoint.dataID ?? '', uid: scope.cr.metadata.uid ?? '' }),
    container: (scope) =>
      externalJobContainer(scope, 'db-drop', 'drop', baseNames) ?? sqlJobContainer(scope, 'db-drop', 'drop.sql'),
  });
  const messagePrefix = "The operator did not drop this service's database";
  return {
    ...cleanupJob(baseJob, { dependency: 'database', setupJobId: 'db-create', messagePrefix }),
    removes: 'databases',
  };
}

/** Returns a container with the MariaDB client and the login options of the administrative account. */
function adminContainer<Spec>(
  scope: RenderContext<Spec>,
  name: string,
  files: Readonly<Record<string, string>>,
): Omit<ContainerOptions, 'command'> {
  const secret = managedResourceName(scope, 'config');
  return {
    name,
    image: dependencyImage(scope, 'database', 'mariadb-server'),
    user: mysqlUid,
    servers: dependencyServers(scope, 'database'),
    mounts: [
      { path: '/etc/database/admin.cnf', secret: `${scope.dependency('database').name}-config`, file: 'admin.cnf' },
      ...Object.entries(files).map(([path, file]) => ({ path, secret, file })),
      { path: '/tmp', empty: true },
    ],
  };
}

/** Returns the container of a Job for an external server, or undefined if the operator runs the server. */
function externalJobContainer<Spec extends DatabaseSpec>(
  scope: RenderContext<Spec>,
  name: string,
  action: 'create' | 'update' | 'drop',
  baseNames: readonly string[] | undefined,
): ContainerOptions | undefined {
  const database = getServiceDatabase(scope, baseNames);
  if (!database.isExternal) return undefined;
  const files = Object.keys(databaseSqlFiles(database)).map((file) => [`/etc/database/${file}`, file]);
  return {
    ...adminContainer(scope, name, { ...Object.fromEntries(files), '/etc/database/ca.crt': caFileName('database') }),
    env: { TAKE_OVER_FROM: storeOwnerEnv(scope).TAKE_OVER_FROM },
    command: externalServerCommand(action, getInstallationID(scope), database.user, ...database.names),
  };
}

function sqlJobContainer<Spec extends DatabaseSpec>(
  scope: RenderContext<Spec>,
  name: string,
  file: string,
  extraStatements: readonly string[] = [],
): ContainerOptions {
  return {
    ...adminContainer(scope, name, { [`/etc/database/${file}`]: file, ...caFilesByMountPath(scope) }),
    command: [
      'mariadb',
      '--defaults-file=/etc/database/admin.cnf',
      `--ssl-ca=${caFilePath('database')}`,
      '--batch',
      // By default, `source` ignores a failed statement, and the Job would succeed.
      '--abort-source-on-error',
      // A failed statement can contain the password. Older clients never print it, and `loose` makes them ignore the option.
      '--loose-skip-print-query-on-error',
      '--execute',
      [`source /etc/database/${file}`, ...extraStatements].join('\n'),
    ],
  };
}

/**
 * Declares the Secrets for the database password: an optional user-provided Secret, and the generated `-db-password`
 * Secret. The generated Secret also stores the checkpoint.
 */
export function databasePasswordSecrets<Spec extends DatabaseSpec>(): ManagedResource<Spec>[] {
  return [
    userSecret<Spec>({
      id: 'database-secret',
      name: (cr) => cr.database.secretName,
      key: 'password',
      field: 'database.secretName',
    }),
    generatedSecret<Spec>({
      id: 'db-password',
      keys: { password: passwordGenerator(32) },
      rotate: {
        target: 'db-password',
        restarts: 'self',
        previousKey: previousPasswordKey,
        noEffectReason: ({ database: { secretName } }) =>
          secretName &&
          `the database password comes from your own Secret/${secretName} (spec.database.secretName). To rotate the password, edit that Secret`,
      },
    }),
  ];
}
