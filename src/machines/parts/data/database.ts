import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource, FileTemplates } from '../../engine/child.ts';
import { isInvalidatedForNewData, invalidateForNewData, type CheckpointPatch } from '../../engine/ledger.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { IniSections, SecretValueRef, SecretTemplate } from '../../engine/text.ts';
import { jobResource, getLiveJob, type BlockedResult } from '../pods/job.ts';
import { dependencyImage, type ContainerMount, type ContainerOptions } from '../pods/pod-spec.ts';
import { clusterClientTimeouts } from '../time-outs.ts';
import { observeSkippedCleanup } from './clean-up.ts';
import { caFilePath, caFilesByMountPath } from './encryption.ts';
import { releaseBeforeRestoreKey, releaseBeforeRestore, schemaRelease } from './releases.ts';
import { secretDigest } from './secret.ts';

const mysqlUid = 42434;

/** Where a resource keeps its database: names and the reference to its password. */
export interface ServiceDatabase {
  readonly host: string;
  readonly user: string;
  readonly names: readonly string[];
  readonly password: (as: SecretValueRef['encoding']) => SecretValueRef;
  /** Whether the server speaks TLS. */
  /** Options by which its clients give up. */
  readonly timeouts?: IniSections[string];
}

export interface DatabaseSpec {
  readonly database: { readonly secretName?: string | undefined };
}

/**
 * The database of a resource. One named like its service gets the plain names (`nova`, `nova_api`), any other
 * `<name with _>__<plain name>`: clouds that share a MariaDB never meet.
 */
export function getServiceDatabase<Spec extends DatabaseSpec>(
  scope: RenderContext<Spec>,
  baseNames: readonly string[] = [],
): ServiceDatabase {
  const service = scope.kind.toLowerCase();
  const names = baseNames.length === 0 ? [service] : baseNames;
  const usesBaseNames = scope.name === service;
  const prefix = scope.name.replaceAll('-', '_');
  const userSecretName = scope.cr.spec.database.secretName;
  return {
    host: `${scope.dependency('database').name}.${scope.namespace}.svc`,
    user: usesBaseNames ? service : `${prefix}__${service}`,
    names: usesBaseNames ? names : names.map((name) => `${prefix}__${name}`),
    password: (as) =>
      userSecretName === undefined
        ? { secret: managedResourceName(scope, 'db-password'), key: 'password', encoding: as }
        : { secret: userSecretName, key: 'password', providedBy: 'user', encoding: as },
    timeouts: clusterClientTimeouts(scope, 'database'),
  };
}

/** `mysql+pymysql://user:password@host:3306/name?ssl_ca=…`, for oslo.db. */
export function databaseConnectionUrl(database: ServiceDatabase, name = database.names[0] ?? ''): SecretTemplate {
  const tlsQuery = `?ssl_ca=${caFilePath('database')}`;
  return [`mysql+pymysql://${database.user}:`, database.password('url'), `@${database.host}:3306/${name}${tlsQuery}`];
}

/**
 * The identity of the data that this resource's records are about: the UID of MariaDB's volume claim. While MariaDB
 * does not say, it is the recorded one: unknown is no change.
 */
export function getDatabaseDataID<Spec>(scope: RenderContext<Spec>): string | undefined {
  return getDatabaseServerStatus(scope).dataID ?? scope.checkpoint.dataID;
}

interface DatabaseServerStatus {
  readonly dataID?: string;
  readonly acceptedData?: string;
}

function getDatabaseServerStatus<Spec>(scope: RenderContext<Spec>): DatabaseServerStatus {
  return (scope.dependency('database').object?.['status'] ?? {}) as DatabaseServerStatus;
}

/** Why nothing may be run on this database; its identity otherwise. */
export function verifyDatabaseDataID<Spec>(scope: RenderContext<Spec>): string | BlockedResult {
  const server = scope.dependency('database');
  const involvedObject = { kind: server.kind, name: server.name };
  const currentID = getDatabaseDataID(scope);
  if (currentID === undefined) {
    return {
      blocked: {
        reason: 'DependencyNotReady',
        message: `${server.kind}/${server.name} has not reported its data volume yet`,
        involvedObject,
      },
    };
  }
  const { dataID } = scope.checkpoint;
  if (dataID !== undefined && dataID !== currentID) {
    const message =
      `The database of this service was on volume ${dataID}, but ${server.kind}/${server.name} now has volume ${currentID}. If the database is in ` +
      `another ${server.kind} resource, reference that resource in the spec. Otherwise, restore a backup and annotate the ${server.kind} with ` +
      `openstack.k8s.io/accept-data=${currentID}=restored. To start with an empty database instead, use the value ${currentID}=empty`;
    const hint =
      getDatabaseServerStatus(scope).acceptedData?.startsWith(`${currentID}=`) === true
        ? '. If the annotation already had the same value, append a suffix such as :2 so that the operator detects a new request'
        : '';
    return { blocked: { stalled: true, reason: 'DataReplaced', message: message + hint, involvedObject } };
  }
  return currentID;
}

/**
 * What shows that the database was made, and may hold what only a key of the resource opens: its records, a Job or a
 * running API. For `irreplaceable`.
 */
export function describeExistingDatabase<Spec>(scope: RenderContext<Spec>): string | undefined {
  if (Object.keys(scope.checkpoint.jobs).length > 0)
    return 'the existing database depends on the original contents of the Secret';
  const consumers = [
    [Builtin.Job, 'db-sync'],
    [Builtin.Job, 'bootstrap'],
    [Builtin.Deployment, 'api'],
  ] as const;
  for (const [type, suffix] of consumers) {
    const name = managedResourceName(scope, suffix);
    // What is somebody else's was not made with it.
    if (ownedObjectExists(scope, { id: suffix, type, holds: 'nothing', name })) {
      return `${type.kind}/${name} has already used it`;
    }
  }
  return undefined;
}

/**
 * What becomes of the records when a person has accepted MariaDB's data, on another volume or put back on this one. What
 * ran before says nothing about a copy, which is as old as it is: every Job runs again, and changes nothing that is right.
 * Of data that is `empty` nothing is remembered.
 */
export function checkpointPatchForAcceptedData<Spec>(scope: RenderContext<Spec>): CheckpointPatch | undefined {
  const { dataID, acceptedData: accepted = 'nothing' } = getDatabaseServerStatus(scope);
  const { dataID: recordedID, handledRequests, jobs } = scope.checkpoint;
  if (dataID !== undefined && recordedID !== dataID && isOnOtherServer(scope)) {
    // An acceptance that predates this reference was meant for other services. Record it, and wait for a new one.
    const reference = `${scope.cr.metadata.uid}/${scope.dependency('database').name} `;
    const earlier = handledRequests['earlierAcceptance'];
    if (earlier?.startsWith(reference) !== true)
      return { handledRequests: { earlierAcceptance: reference + accepted } };
    if (earlier === reference + accepted) return undefined;
  }
  const isAccepted = accepted.startsWith(`${dataID}=`);
  if (dataID === undefined || recordedID === undefined || (recordedID !== dataID && !isAccepted)) return undefined;
  const lastHandled = recordedID === dataID ? handledRequests['acceptedData'] : 'other data';
  if (lastHandled === accepted) return undefined;
  const handledPatch = { handledRequests: { acceptedData: accepted } };
  // The first observed value is only recorded: no Job has run on other data.
  if (lastHandled === undefined || !isAccepted) return handledPatch;
  const isEmpty = /=empty(:|$)/.test(accepted);
  const invalidatedJobs = Object.entries(jobs).map(([id, inputs]) => {
    const jobUid = getLiveJob(scope, id)?.metadata.uid;
    const updatedInputs = 'database' in inputs ? { ...inputs, database: dataID } : inputs;
    return [id, isEmpty && jobUid === undefined ? undefined : invalidateForNewData(updatedInputs, jobUid)] as const;
  });
  // A suffix such as `=restored:2025.1` specifies the release of the backup. Otherwise, that release is unknown.
  const release = /=restored:(\d{4}\.\d)(:|$)/.exec(accepted)?.[1] ?? '';
  const previous = isEmpty ? '' : (schemaRelease(scope.checkpoint) ?? releaseBeforeRestore(scope.checkpoint));
  return {
    handledRequests: { ...handledPatch.handledRequests, databaseServer: scope.dependency('database').name },
    dataID,
    release,
    jobs: Object.fromEntries(invalidatedJobs),
    jobOutputs: { [releaseBeforeRestoreKey]: previous, 'db-sync': undefined },
  };
}

/** Returns true if the resource refers to a different MariaDB than the one on which its database was created. */
function isOnOtherServer<Spec>(scope: RenderContext<Spec>): boolean {
  const recorded = scope.checkpoint.handledRequests['databaseServer'];
  return recorded !== undefined && recorded !== scope.dependency('database').name;
}

/** SQL that may run any number of times and leaves one user with one password and all rights on its databases. */
export function createDatabaseSql(database: ServiceDatabase): SecretTemplate {
  const account = `'${database.user}'@'%'`;
  return [
    ...database.names.map((name) => `CREATE DATABASE IF NOT EXISTS \`${name}\` CHARACTER SET utf8mb3;\n`),
    `CREATE USER IF NOT EXISTS ${account} IDENTIFIED BY '`,
    database.password('sql'),
    `';\nALTER USER ${account} IDENTIFIED BY '`,
    database.password('sql'),
    `';\n`,
    ...database.names.map((name) => `GRANT ALL PRIVILEGES ON \`${name}\`.* TO ${account};\n`),
  ];
}

/** Rows of grants as `databaseSql` makes them: for a user's own databases, with `_` as it stands. */
const wildcardGrantCondition =
  "o.Host = '%' AND o.Db REGEXP '^[a-z0-9]*_[a-z0-9_]*$' AND LOCATE(CONCAT(o.User, '_'), CONCAT(o.Db, '_')) = 1";

/**
 * In a GRANT, and only there, `_` in the name of a database stands for any character: one for `a_b` opens `axb`, too.
 * Each `db-create` Job therefore ends by escaping the wildcards in the grants of all services on this MariaDB (ADR 12).
 */
const escapeGrantWildcardsSql = [
  'USE mysql;',
  // Of two grants for one database, where it was made exact before.
  `DELETE o FROM db o JOIN db e ON e.Host = o.Host AND e.User = o.User AND e.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${wildcardGrantCondition};`,
  `UPDATE IGNORE db o SET o.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${wildcardGrantCondition};`,
  'FLUSH PRIVILEGES;',
];

export function dropDatabaseSql(database: ServiceDatabase): SecretTemplate {
  return [
    ...database.names.map((name) => `DROP DATABASE IF EXISTS \`${name}\`;\n`),
    `DROP USER IF EXISTS '${database.user}'@'%';\n`,
  ];
}

/** What the Jobs that create and drop read. */
export function databaseSqlFiles(database: ServiceDatabase): FileTemplates {
  return { 'database.sql': createDatabaseSql(database), 'drop.sql': dropDatabaseSql(database) };
}

/** What Jobs work on of which one runs at a time: they would change tables and passwords under each other. */
export const databaseJobMutex = 'database';

/** Job `-db-create`: makes the databases and the user, and gives the user its present password. */
export function databaseCreateJob<Spec extends DatabaseSpec>(
  options: { readonly baseNames?: readonly string[] } = {},
): ManagedResource<Spec> {
  return jobResource<Spec>({
    id: 'db-create',
    mutex: databaseJobMutex,
    inputs: (scope) => {
      const dataID = verifyDatabaseDataID(scope);
      if (typeof dataID !== 'string') return dataID;
      const database = getServiceDatabase(scope, options.baseNames);
      const password = secretDigest(scope, database.password('sql')) ?? '';
      return { database: dataID, user: database.user, password };
    },
    container: (scope) => sqlJobContainer(scope, 'db-create', 'database.sql', escapeGrantWildcardsSql),
    checkpointOnSuccess: (scope) => ({
      dataID: getDatabaseDataID(scope),
      handledRequests: {
        acceptedData: getDatabaseServerStatus(scope).acceptedData ?? 'nothing',
        databaseServer: scope.dependency('database').name,
      },
      ...recordNewDatabaseInstance(scope),
    }),
  });
}

/**
 * What tells this database from one of the same name before it or after it: the UID of the Job that made it, or that gave
 * its user back to a copy.
 */
export function getDatabaseInstanceID<Spec>({ checkpoint }: RenderContext<Spec>): string | undefined {
  return checkpoint.jobOutputs['db-create'] ?? checkpoint.dataID;
}

function recordNewDatabaseInstance<Spec>(scope: RenderContext<Spec>): CheckpointPatch {
  const lastRun = scope.checkpoint.jobs['db-create'];
  if (lastRun !== undefined && !isInvalidatedForNewData(lastRun)) return {};
  return { jobOutputs: { 'db-create': getLiveJob(scope, 'db-create')?.metadata.uid } };
}

/** Job `-db-drop`, for `deletionPolicy: Delete`. Skipped where there is nothing to drop, or nobody to ask. */
export function databaseDropJob<Spec extends DatabaseSpec>(): ManagedResource<Spec> {
  const baseJob = jobResource<Spec>({
    id: 'db-drop',
    inputs: (scope) => ({ database: scope.checkpoint.dataID ?? '', uid: scope.cr.metadata.uid ?? '' }),
    container: (scope) => sqlJobContainer(scope, 'db-drop', 'drop.sql'),
  });
  return {
    ...baseJob,
    undoes: 'db-create',
    observe: (scope) =>
      observeSkippedCleanup(scope, {
        dependency: 'database',
        setupJobId: 'db-create',
        messagePrefix: "The operator did not drop this service's database",
      }) ?? baseJob.observe(scope),
  };
}

function sqlJobContainer<Spec extends DatabaseSpec>(
  scope: RenderContext<Spec>,
  name: string,
  file: string,
  extraStatements: readonly string[] = [],
): ContainerOptions {
  const server = scope.dependency('database');
  const mounts: ContainerMount[] = [
    { path: '/etc/database/admin.cnf', secret: `${server.name}-config`, file: 'admin.cnf' },
    { path: `/etc/database/${file}`, secret: managedResourceName(scope, 'config'), file },
    ...Object.entries(caFilesByMountPath(scope)).map(([at, file]) => ({
      path: at,
      secret: managedResourceName(scope, 'config'),
      file,
    })),
    { path: '/tmp', empty: true },
  ];
  return {
    name,
    image: dependencyImage(scope, 'database', 'mariadb-server'),
    user: mysqlUid,
    command: [
      'mariadb',
      '--defaults-file=/etc/database/admin.cnf',
      `--ssl-ca=${caFilePath('database')}`,
      '--batch',
      '--execute',
      [`source /etc/database/${file}`, ...extraStatements].join('\n'),
    ],
    mounts,
  };
}
