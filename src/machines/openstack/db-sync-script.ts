import type { ContainerOptions } from '../resources/pod-spec.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from './service-container.ts';
import type { ServiceDatabase } from './database.ts';

const passwordPath = '/etc/database/password';

/**
 * Runs a schema migration command, and recovers from an interrupted initial migration. MariaDB cannot roll back DDL,
 * and Alembic records a revision only after applying it, so every retry would fail on tables that already exist.
 *
 * The script marks an empty database with a comment on the `alembic_version` table, and clears the mark on success.
 * Restoring a backup replaces that table. A database that is still marked has therefore never been used, and its tables
 * are dropped.
 */
const dbSyncScript = `import json
import os
import signal
import subprocess
import sys

import sqlalchemy

signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before the migration started. The schema is unchanged."))
host, user, names, status, *command = sys.argv[1:]
status = json.loads(status)
with open("${passwordPath}", encoding="utf-8") as file:
    url = sqlalchemy.URL.create("mysql+pymysql", user, file.read(), host, 3306)
engine = sqlalchemy.create_engine(url, isolation_level="AUTOCOMMIT", poolclass=sqlalchemy.NullPool)
mark = "its first schema is not complete"
tables = sqlalchemy.text("SELECT table_name, table_comment FROM information_schema.tables WHERE table_schema = :name")
unfinished = []
with engine.connect() as connection:
    for name in names.split(","):
        if "IS_RESTORED" in os.environ and not connection.execute(tables, {"name": name}).all():
            sys.exit(
                f"Database {name} is empty, although accept-data confirmed a restore. Import a backup that contains it, and "
                "confirm again with a new suffix, such as =restored:2. To create the missing databases instead, use =empty."
            )
    connection.exec_driver_sql("SET FOREIGN_KEY_CHECKS = 0")
    for name in names.split(","):
        found = {table: comment for table, comment in connection.execute(tables, {"name": name})}
        if not found:
            connection.exec_driver_sql(
                f"CREATE TABLE \`{name}\`.alembic_version (version_num VARCHAR(32) NOT NULL, "
                f"CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num)) COMMENT = '{mark}'"
            )
        elif found.pop("alembic_version", None) == mark:
            print(f"The initial schema migration of database {name} was interrupted. Dropping its tables and starting again.", flush=True)
            for table in found:
                connection.exec_driver_sql(f"DROP TABLE \`{name}\`.\`{table}\`")
            connection.exec_driver_sql(f"DELETE FROM \`{name}\`.alembic_version")
        else:
            continue
        unfinished.append(name)
# An empty database has nothing to check.
if status and unfinished != names.split(","):
    check = subprocess.run([*status, "upgrade", "check"], check=False, stdout=subprocess.PIPE, text=True, errors="replace")
    print(check.stdout, end="", flush=True)
    # oslo.upgradecheck exits with 1 for warnings, but so does Python for an uncaught exception.
    has_only_warnings = check.returncode == 1 and "Result: Warning" in check.stdout
    if check.returncode != 0 and not has_only_warnings:
        sys.exit(f"The upgrade check failed with exit code {check.returncode}. The schema is unchanged. Fix the error above.")
# The migration inherits this setting, so it can finish within the grace period of a deleted Pod.
signal.signal(signal.SIGTERM, signal.SIG_IGN)
is_newer = False
with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as running:
    for line in running.stdout:
        print(line, end="", flush=True)
        is_newer = is_newer or "Can't locate revision" in line
if running.returncode != 0:
    if is_newer:
        print("The database schema belongs to a newer release than this image, and was not changed. Set spec.release to the newer release, or restore a backup taken on the release of this image.")
    sys.exit(running.returncode)
with engine.connect() as connection:
    for name in unfinished:
        connection.exec_driver_sql(f"ALTER TABLE \`{name}\`.alembic_version COMMENT = ''")
`;

/**
 * Wraps a db-sync container so that an interrupted initial migration can be retried. If `statusCommand` is not empty,
 * its `upgrade check` must pass before the migration starts.
 */
export function withInitialSyncRecovery(
  database: ServiceDatabase,
  { command, mounts, ...rest }: ContainerOptions,
  statusCommand: readonly string[],
): ContainerOptions {
  const { secret, key } = database.password('url');
  const { host, user, names } = database;
  return {
    ...rest,
    command: [
      kollaVenvBinary('python3'),
      '-c',
      dbSyncScript,
      host,
      user,
      names.join(','),
      JSON.stringify(statusCommand),
      ...withRelaxedPythonGc(command),
    ],
    mounts: [...mounts, { path: passwordPath, secret, file: key }],
  };
}
