#!/bin/bash
# In a Galera cluster of MariaDB 11.8, a statement that sets the character set of an existing table or database without a
# collation has different results on the members. The member that receives it uses the default collation from
# `character_set_collations`, and the others use utf8mb3_general_ci. CREATE TABLE is replicated correctly.
# The first migrations of Keystone, Nova, Cinder and Designate contain such statements.
# Observed output: "member 0: utf8mb3_uca1400_ai_ci", "member 1: utf8mb3_general_ci".
# This script fails if the behavior changes. Requires root and Debian 13 with mariadb-server and mariadb-backup.
set -eu
workdir=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$workdir"' EXIT
cd "$workdir"

query() { mariadb --no-defaults "--socket=$workdir/$1.sock" --skip-column-names --execute "$2"; }
start() {
  mariadbd --no-defaults --user=root "--datadir=$workdir/$1" "--socket=$workdir/$1.sock" --skip-networking \
    --innodb-log-file-size=8M --binlog-format=ROW --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so \
    "--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:2767$1;ist.recv_addr=127.0.0.1:2768$1;gcache.size=8M" \
    "--wsrep-node-address=127.0.0.1:2767$1" "--wsrep-sst-receive-address=127.0.0.1:2769$1" \
    --wsrep-sst-method=mariabackup --wsrep-sst-auth=root: "--wsrep-cluster-address=gcomm://$2" >"$1.log" 2>&1 &
  for _ in $(seq 600); do query "$1" 'SELECT 1 FROM mysql.db' >/dev/null 2>&1 && return; sleep 0.5; done
  tail "$1.log"
  return 1
}

mariadb-install-db --no-defaults --user=root "--datadir=$workdir/0" --auth-root-authentication-method=normal >/dev/null 2>&1
mkdir 1
start 0 ''
start 1 127.0.0.1:27670
query 0 'CREATE DATABASE d; CREATE TABLE d.t (id CHAR(1) PRIMARY KEY); ALTER TABLE d.t CONVERT TO CHARACTER SET utf8mb3'
for member in 0 1; do
  echo "member $member: $(query $member "SET wsrep_sync_wait = 15; SELECT table_collation FROM information_schema.tables WHERE table_schema = 'd'")"
done | tee results
grep -qx 'member 0: utf8mb3_uca1400_ai_ci' results
grep -qx 'member 1: utf8mb3_general_ci' results
