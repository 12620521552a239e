#!/bin/bash
# Starts a standalone MariaDB server.
set -eu
# The rename is atomic, so an interrupted installation never leaves a partial data directory.
if [ ! -d /var/lib/mysql/data ]; then
  rm -rf /var/lib/mysql/data.new
  mariadb-install-db --defaults-file=/etc/mariadb/my.cnf --datadir=/var/lib/mysql/data.new --skip-test-db \
    --auth-root-authentication-method=normal
  mv /var/lib/mysql/data.new /var/lib/mysql/data
fi
# The server replaces this shell and never waits for child processes. Ignoring SIGCHLD makes the kernel reap them.
trap '' CHLD
env --default-signal=CHLD bash /etc/mariadb/upgrade.sh &
env --default-signal=CHLD bash /etc/mariadb/root_password.sh &
exec mariadbd --defaults-file=/etc/mariadb/my.cnf --init-file=/etc/mariadb/init.sql
