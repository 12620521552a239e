import { Builtin } from '../../../kube/object.ts';
import type { Child, Files } from '../../engine/child.ts';
import { isOutlived, outlive, type Lesson } from '../../engine/ledger.ts';
import { hasOwn } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Ini, SecretRef, Text } from '../../engine/text.ts';
import { job, jobOf, type Blocked } from '../pods/job.ts';
import { imageOfPeer, type Mount, type Program } from '../pods/pod-spec.ts';
import { timeOutsFor } from '../time-outs.ts';
import { skipped } from './clean-up.ts';
import { authorityPath, authorityPaths } from './encryption.ts';
import { beforeRestoreEntry, releaseBeforeRestore, releaseOn } from './releases.ts';
import { secretDigest } from './secret.ts';

const mysqlUser = 42434;

/** Where a resource keeps its database: names and the reference to its password. */
export interface Database {
  readonly host: string;
  readonly user: string;
  readonly names: readonly string[];
  readonly password: (as: SecretRef['as']) => SecretRef;
  /** Whether the server speaks TLS. */
  /** Options by which its clients give up. */
  readonly timeOuts?: Ini[string];
}

export interface DatabaseSpec {
  readonly database: { readonly secretName?: string | undefined };
}

/**
 * The database of a resource. One named like its service gets the plain names (`nova`, `nova_api`), any other
 * `<name with _>__<plain name>`: clouds that share a MariaDB never meet.
 */
export function databaseOf<Spec extends DatabaseSpec>(scope: Scope<Spec>, plain: readonly string[] = []): Database {
  const service = scope.kind.toLowerCase();
  const names = plain.length === 0 ? [service] : plain;
  const own = scope.name === service;
  const prefix = scope.name.replaceAll('-', '_');
  const given = scope.cr.spec.database.secretName;
  return {
    host: `${scope.peer('database').name}.${scope.namespace}.svc`,
    user: own ? service : `${prefix}__${service}`,
    names: own ? names : names.map((name) => `${prefix}__${name}`),
    password: (as) =>
      given === undefined
        ? { secret: childName(scope, 'db-password'), key: 'password', as }
        : { secret: given, key: 'password', whose: 'user', as },
    timeOuts: timeOutsFor(scope, 'database'),
  };
}

/** `mysql+pymysql://user:password@host:3306/name?ssl_ca=…`, for oslo.db. */
export function connection(database: Database, name = database.names[0] ?? ''): Text {
  const trust = `?ssl_ca=${authorityPath('database')}`;
  return [`mysql+pymysql://${database.user}:`, database.password('url'), `@${database.host}:3306/${name}${trust}`];
}

/**
 * The identity of the data that this resource's records are about: the UID of MariaDB's volume claim. While MariaDB
 * does not say, it is the recorded one: unknown is no change.
 */
export function identityOf<Spec>(scope: Scope<Spec>): string | undefined {
  return reportedBy(scope).dataID ?? scope.record.dataID;
}

interface Reported {
  readonly dataID?: string;
  readonly acceptedData?: string;
}

function reportedBy<Spec>(scope: Scope<Spec>): Reported {
  return (scope.peer('database').object?.['status'] ?? {}) as Reported;
}

/** Why nothing may be run on this database; its identity otherwise. */
export function trustedIdentity<Spec>(scope: Scope<Spec>): string | Blocked {
  const peer = scope.peer('database');
  const by = { kind: peer.kind, name: peer.name };
  const now = identityOf(scope);
  if (now === undefined) {
    return {
      blocked: {
        reason: 'DependencyNotReady',
        message: `${peer.kind}/${peer.name} has not reported its data volume yet`,
        by,
      },
    };
  }
  const { dataID } = scope.record;
  if (dataID !== undefined && dataID !== now) {
    const message =
      `The database of this service was on volume ${dataID}, but ${peer.kind}/${peer.name} now has volume ${now}. If the database is in ` +
      `another ${peer.kind} resource, reference that resource in the spec. Otherwise, restore a backup and annotate the ${peer.kind} with ` +
      `openstack.k8s.io/accept-data=${now}=restored. To start with an empty database instead, use the value ${now}=empty`;
    const hint =
      reportedBy(scope).acceptedData?.startsWith(`${now}=`) === true
        ? '. If the annotation already had the same value, append a suffix such as :2 so that the operator detects a new request'
        : '';
    return { blocked: { stalled: true, reason: 'DataReplaced', message: message + hint, by } };
  }
  return now;
}

/**
 * What shows that the database was made, and may hold what only a key of the resource opens: its records, a Job or a
 * running API. For `irreplaceable`.
 */
export function databaseMade<Spec>(scope: Scope<Spec>): string | undefined {
  if (Object.keys(scope.record.jobs).length > 0)
    return 'the existing database depends on the original contents of the Secret';
  const built = [
    [Builtin.Job, 'db-sync'],
    [Builtin.Job, 'bootstrap'],
    [Builtin.Deployment, 'api'],
  ] as const;
  for (const [type, suffix] of built) {
    const name = childName(scope, suffix);
    // What is somebody else's was not made with it.
    if (hasOwn(scope, { id: suffix, type, holds: 'nothing', name })) {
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
export function acceptedData<Spec>(scope: Scope<Spec>): Lesson | undefined {
  const { dataID, acceptedData: accepted = 'nothing' } = reportedBy(scope);
  const { dataID: old, handledRequests, jobs } = scope.record;
  if (dataID !== undefined && old !== dataID && isOnOtherServer(scope)) {
    // An acceptance that predates this reference was meant for other services. Record it, and wait for a new one.
    const reference = `${scope.cr.metadata.uid}/${scope.peer('database').name} `;
    const earlier = handledRequests['earlierAcceptance'];
    if (earlier?.startsWith(reference) !== true)
      return { handledRequests: { earlierAcceptance: reference + accepted } };
    if (earlier === reference + accepted) return undefined;
  }
  const isAccepted = accepted.startsWith(`${dataID}=`);
  if (dataID === undefined || old === undefined || (old !== dataID && !isAccepted)) return undefined;
  const known = old === dataID ? handledRequests['acceptedData'] : 'other data';
  if (known === accepted) return undefined;
  const noted = { handledRequests: { acceptedData: accepted } };
  // The first observed value is only recorded: no Job has run on other data.
  if (known === undefined || !isAccepted) return noted;
  const isEmpty = /=empty(:|$)/.test(accepted);
  const again = Object.entries(jobs).map(([id, key]) => {
    const job = jobOf(scope, id)?.metadata.uid;
    const now = 'database' in key ? { ...key, database: dataID } : key;
    return [id, isEmpty && job === undefined ? undefined : outlive(now, job)] as const;
  });
  // A suffix such as `=restored:2025.1` specifies the release of the backup. Otherwise, that release is unknown.
  const release = /=restored:(\d{4}\.\d)(:|$)/.exec(accepted)?.[1] ?? '';
  const previous = isEmpty ? '' : (releaseOn(scope.record) ?? releaseBeforeRestore(scope.record));
  return {
    handledRequests: { ...noted.handledRequests, databaseServer: scope.peer('database').name },
    dataID,
    release,
    jobs: Object.fromEntries(again),
    jobOutputs: { [beforeRestoreEntry]: previous, 'db-sync': undefined },
  };
}

/** Returns true if the resource refers to a different MariaDB than the one on which its database was created. */
function isOnOtherServer<Spec>(scope: Scope<Spec>): boolean {
  const recorded = scope.record.handledRequests['databaseServer'];
  return recorded !== undefined && recorded !== scope.peer('database').name;
}

/** SQL that may run any number of times and leaves one user with one password and all rights on its databases. */
export function databaseSql(database: Database): Text {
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
const byPattern =
  "o.Host = '%' AND o.Db REGEXP '^[a-z0-9]*_[a-z0-9_]*$' AND LOCATE(CONCAT(o.User, '_'), CONCAT(o.Db, '_')) = 1";

/**
 * In a GRANT, and only there, `_` in the name of a database stands for any character: one for `a_b` opens `axb`, too.
 * Each `db-create` Job therefore ends by escaping the wildcards in the grants of all services on this MariaDB (ADR 12).
 */
const exactGrants = [
  'USE mysql;',
  // Of two grants for one database, where it was made exact before.
  `DELETE o FROM db o JOIN db e ON e.Host = o.Host AND e.User = o.User AND e.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${byPattern};`,
  `UPDATE IGNORE db o SET o.Db = REPLACE(o.Db, '_', '\\\\_') WHERE ${byPattern};`,
  'FLUSH PRIVILEGES;',
];

export function dropSql(database: Database): Text {
  return [
    ...database.names.map((name) => `DROP DATABASE IF EXISTS \`${name}\`;\n`),
    `DROP USER IF EXISTS '${database.user}'@'%';\n`,
  ];
}

/** What the Jobs that create and drop read. */
export function databaseFiles(database: Database): Files {
  return { 'database.sql': databaseSql(database), 'drop.sql': dropSql(database) };
}

/** What Jobs work on of which one runs at a time: they would change tables and passwords under each other. */
export const onDatabase = 'database';

/** Job `-db-create`: makes the databases and the user, and gives the user its present password. */
export function databaseJob<Spec extends DatabaseSpec>(part: { readonly plain?: readonly string[] } = {}): Child<Spec> {
  return job<Spec>({
    id: 'db-create',
    alone: onDatabase,
    key: (scope) => {
      const identity = trustedIdentity(scope);
      if (typeof identity !== 'string') return identity;
      const database = databaseOf(scope, part.plain);
      const password = secretDigest(scope, database.password('sql')) ?? '';
      return { database: identity, user: database.user, password };
    },
    program: (scope) => sqlProgram(scope, 'db-create', 'database.sql', exactGrants),
    learn: (scope) => ({
      dataID: identityOf(scope),
      handledRequests: {
        acceptedData: reportedBy(scope).acceptedData ?? 'nothing',
        databaseServer: scope.peer('database').name,
      },
      ...madeAnew(scope),
    }),
  });
}

/**
 * What tells this database from one of the same name before it or after it: the UID of the Job that made it, or that gave
 * its user back to a copy.
 */
export function contentOf<Spec>({ record }: Scope<Spec>): string | undefined {
  return record.jobOutputs['db-create'] ?? record.dataID;
}

function madeAnew<Spec>(scope: Scope<Spec>): Lesson {
  const before = scope.record.jobs['db-create'];
  if (before !== undefined && !isOutlived(before)) return {};
  return { jobOutputs: { 'db-create': jobOf(scope, 'db-create')?.metadata.uid } };
}

/** Job `-db-drop`, for `deletionPolicy: Delete`. Skipped where there is nothing to drop, or nobody to ask. */
export function dropJob<Spec extends DatabaseSpec>(): Child<Spec> {
  const child = job<Spec>({
    id: 'db-drop',
    key: (scope) => ({ database: scope.record.dataID ?? '', uid: scope.cr.metadata.uid ?? '' }),
    program: (scope) => sqlProgram(scope, 'db-drop', 'drop.sql'),
  });
  return {
    ...child,
    undoes: 'db-create',
    look: (scope) =>
      skipped(scope, {
        peer: 'database',
        made: 'db-create',
        what: "The operator did not drop this service's database",
      }) ?? child.look(scope),
  };
}

function sqlProgram<Spec extends DatabaseSpec>(
  scope: Scope<Spec>,
  name: string,
  file: string,
  then: readonly string[] = [],
): Program {
  const peer = scope.peer('database');
  const mounts: Mount[] = [
    { at: '/etc/database/admin.cnf', secret: `${peer.name}-config`, file: 'admin.cnf' },
    { at: `/etc/database/${file}`, secret: childName(scope, 'config'), file },
    ...Object.entries(authorityPaths(scope)).map(([at, file]) => ({ at, secret: childName(scope, 'config'), file })),
    { at: '/tmp', empty: true },
  ];
  return {
    name,
    image: imageOfPeer(scope, 'database', 'mariadb-server'),
    user: mysqlUser,
    command: [
      'mariadb',
      '--defaults-file=/etc/database/admin.cnf',
      `--ssl-ca=${authorityPath('database')}`,
      '--batch',
      '--execute',
      [`source /etc/database/${file}`, ...then].join('\n'),
    ],
    mounts,
  };
}
