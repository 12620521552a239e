"""Runs a schema migration command, and recovers from an interrupted initial migration.

Usage: db_sync.py HOST:PORT USER DATABASE[,DATABASE...] STATUS_COMMAND_JSON COMMAND...

MariaDB cannot roll back DDL, and Alembic records a revision only after applying it, so every retry of an interrupted
migration would fail on tables that already exist. This script marks an empty database with a comment on the table
`alembic_version`, and clears the marker on success. Restoring a backup replaces that table. A database that is still
marked has therefore never been used, and its tables are dropped.

If the status command is not empty, its `upgrade check` must pass first. If $IS_RESTORED is set, no database may be
empty.
"""

import json
import os
import signal
import subprocess
import sys

import sqlalchemy

from pods.result import report_success

# This text is stored in databases. If it changes, a migration that was interrupted earlier cannot be recovered.
INCOMPLETE_MARKER = "its first schema is not complete"
# On an external server, the table `openstack_operator` records the owner of the database.
LIST_TABLES = (
    "SELECT table_name, table_comment FROM information_schema.tables "
    "WHERE table_schema = :name AND table_name <> 'openstack_operator'"
)


def read_table_comments(database: str) -> dict[str, str]:
    return {table: comment for table, comment in connection.execute(sqlalchemy.text(LIST_TABLES), {"name": database})}


signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before the migration started. The schema is unchanged."))
address, user, database_list, status_json, *command = sys.argv[1:]
databases, status_command = database_list.split(","), json.loads(status_json)
server_url = sqlalchemy.make_url(f"mysql+pymysql://{address}/?ssl_ca=/etc/openstack/database.crt")
with open("/etc/database/password", encoding="utf-8") as file:
    url = server_url.set(username=user, password=file.read())
engine = sqlalchemy.create_engine(url, isolation_level="AUTOCOMMIT", poolclass=sqlalchemy.NullPool)

new_databases = []
with engine.connect() as connection:
    for name in databases:
        if "IS_RESTORED" in os.environ and not read_table_comments(name):
            sys.exit(
                f"Database {name} is empty, although accept-data confirmed a restore. Import a backup that contains "
                "it, and confirm again with a new suffix, such as =restored:2. To create the missing databases "
                "instead, use =empty."
            )
    connection.exec_driver_sql("SET FOREIGN_KEY_CHECKS = 0")
    for name in databases:
        tables = read_table_comments(name)
        if not tables:
            connection.exec_driver_sql(
                f"CREATE TABLE `{name}`.alembic_version (version_num VARCHAR(32) NOT NULL, "
                f"CONSTRAINT alembic_version_pkc PRIMARY KEY (version_num)) COMMENT = '{INCOMPLETE_MARKER}'"
            )
        elif tables.pop("alembic_version", None) == INCOMPLETE_MARKER:
            problem = f"The initial schema migration of database {name} was interrupted."
            print(problem, "Dropping its tables and starting again.", flush=True)
            for table in tables:
                connection.exec_driver_sql(f"DROP TABLE `{name}`.`{table}`")
            connection.exec_driver_sql(f"DELETE FROM `{name}`.alembic_version")
        else:
            continue
        new_databases.append(name)

# An empty database has nothing to check.
if status_command and new_databases != databases:
    check = subprocess.run([*status_command, "upgrade", "check"], stdout=subprocess.PIPE, text=True, errors="replace")
    print(check.stdout, end="", flush=True)
    # oslo.upgradecheck exits with 1 for warnings, but so does Python for an uncaught exception.
    has_only_warnings = check.returncode == 1 and "Result: Warning" in check.stdout
    if (code := check.returncode) != 0 and not has_only_warnings:
        sys.exit(f"The upgrade check failed with exit code {code}. The schema is unchanged. Fix the error above.")

# The migration inherits this setting, so it can finish within the grace period of a deleted Pod.
signal.signal(signal.SIGTERM, signal.SIG_IGN)
is_schema_newer = False
with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as child:
    for line in child.stdout or ():
        print(line, end="", flush=True)
        is_schema_newer = is_schema_newer or "Can't locate revision" in line
if child.returncode != 0:
    if is_schema_newer:
        print(
            "The database schema belongs to a newer release than this image, and was not changed. Set spec.release to "
            "the newer release, or restore a backup taken on the release of this image."
        )
    sys.exit(child.returncode)

with engine.connect() as connection:
    for name in new_databases:
        connection.exec_driver_sql(f"ALTER TABLE `{name}`.alembic_version COMMENT = ''")
if new_databases == databases:
    report_success(isNewSchema=True)
