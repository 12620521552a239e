#!/bin/bash
# Upgrades MariaDB's system tables if a different server version wrote them. The service databases need no upgrade.
until mariadb --defaults-file=/etc/mariadb/local.cnf --execute 'SELECT 1' >/dev/null 2>&1; do sleep 2; done
if mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf --check-if-upgrade-is-needed; then
  exec mariadb-upgrade --defaults-file=/etc/mariadb/local.cnf
fi
