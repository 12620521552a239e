#!/bin/sh -e
# Writes a consistent dump of all databases to standard output without blocking writes. Runs in a MariaDB Pod.
#
# The dump omits database users, which the operator manages. It drops each database before it restores it, so that
# tables that a later migration created do not remain.

login=--defaults-file=/etc/mariadb/local.cnf
databases=$(mariadb "$login" -BNe "SELECT schema_name FROM information_schema.schemata WHERE schema_name NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys')")
[ -n "$databases" ] || { echo 'The server has no databases to back up.' >&2; exit 1; }
# `mariadb --one-database` runs every statement that follows the selected database, up to the next USE. A USE therefore
# precedes each DROP DATABASE. Otherwise, restoring one database would drop others.
# shellcheck disable=SC2086 # $databases is a list.
mariadb-dump "$login" --single-transaction --quick --routines --add-drop-database --databases $databases |
  LC_ALL=C sed '/^..!40000 DROP DATABASE /i USE mysql;'
