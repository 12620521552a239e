#!/bin/bash
# Writes a consistent dump, the encryption keys and the schema revisions to $WORK. Fails if the schema or a key changes
# meanwhile, because mariadb-dump can then succeed with an inconsistent result.
#
# Arguments: the login options of the MariaDB client. $KEYS has one directory per Secret. If $TEST_RESTORE is set, the
# script also loads the dump into a scratch server.
#
# $ENCRYPTED_DATABASES is a regular expression for the names of databases that are useless without a key. Of these, the
# dump contains only the ones in $DATABASES_WITH_KEYS, which is separated by commas. The others belong to deleted services.
#
# Each line of $ENCRYPTED_VALUES has the name of a directory in $KEYS, a database, and a query for the values that those
# keys must decrypt.
set -euo pipefail

login=("$@")
query() { mariadb "${login[@]}" --batch --skip-column-names --execute "$1"; }
fail() { echo "$1" >&2; exit 1; }
omitted=$(query "SELECT schema_name FROM information_schema.schemata
  WHERE schema_name REGEXP '$ENCRYPTED_DATABASES' AND NOT FIND_IN_SET(schema_name, '$DATABASES_WITH_KEYS')")
is_included="NOT IN ('information_schema', 'performance_schema', 'mysql', 'sys'"
for database in $omitted; do
  echo "Omitting the database $database, because no service provides its encryption key"
  is_included+=", '${database//[\'\\]/}'"
done
is_included+=')'
list_columns="SELECT table_schema, table_name, column_name, column_type FROM information_schema.columns
  WHERE table_schema $is_included ORDER BY BINARY table_schema, BINARY table_name, ordinal_position"

list_revisions() {
  query "SELECT table_schema FROM information_schema.tables WHERE table_name = 'alembic_version'
    AND table_schema $is_included ORDER BY 1" |
    while read -r database; do
      query "SELECT '$database', version_num FROM \`$database\`.alembic_version ORDER BY 2"
    done
}
list_keys() { (cd "$KEYS" && grep '' ./*/*); }

revisions=$(list_revisions)
columns=$(query "$list_columns")
key_contents=$(list_keys)
for secret in "$KEYS"/*; do
  mkdir -p "$WORK/keys/${secret##*/}"
  cp --dereference "$secret"/* "$WORK/keys/${secret##*/}"
done
mkdir -p "$WORK/encrypted"
while read -r secret database statement; do
  [ -n "$secret" ] || continue
  query "USE \`$database\`; $statement" >"$WORK/encrypted/$secret" 2>"$WORK/errors" && continue
  # A lost database or table must not prevent the backup of the others.
  grep -qE '^ERROR (1049|1146) ' "$WORK/errors" || fail "$(cat "$WORK/errors")"
  echo "Cannot check the keys of the database $database, because it has no table with encrypted values"
done <<<"${ENCRYPTED_VALUES:-}"
echo "$revisions" >"$WORK/revisions"
# This ID survives a restore, and differs in a new, empty cloud.
query "SELECT id FROM \`$KEYSTONE_DATABASE\`.role WHERE name = 'admin' AND domain_id = '<<null>>'" >"$WORK/cloud-id"

query "SELECT IFNULL(SUM(data_length + index_length), 0) FROM information_schema.tables
  WHERE table_schema $is_included" >"$WORK/data-bytes"

databases=$(query "SELECT schema_name FROM information_schema.schemata WHERE schema_name $is_included")
dump=$WORK/databases.sql.gz
# shellcheck disable=SC2086 # $databases is a list.
mariadb-dump "${login[@]}" --single-transaction --quick --routines --hex-blob --max-allowed-packet=1G \
  --add-drop-database --databases $databases | gzip >"$dump"
[[ $(gzip -dc "$dump" | tail -n 1) == '-- Dump completed'* ]] || fail 'The dump is incomplete.'
[[ $(list_revisions) == "$revisions" && $(query "$list_columns") == "$columns" ]] ||
  fail 'The database schema changed or became unreadable during the dump.'
[[ $(list_keys) == "$key_contents" ]] || fail 'An encryption key changed during the dump.'
[ -n "${TEST_RESTORE:-}" ] || exit 0

options=(--no-defaults "--datadir=$WORK/scratch" "--tmpdir=$WORK")
login=(--no-defaults "--socket=$WORK/scratch.sock" --skip-ssl)
mariadb-install-db "${options[@]}" >/dev/null 2>&1 || fail 'The scratch server could not be initialized.'
mariadbd "${options[@]}" "--socket=$WORK/scratch.sock" "--user=$(id -un)" --skip-networking --skip-grant-tables \
  --max-allowed-packet=1G --innodb-flush-log-at-trx-commit=0 2>/dev/null &
server=$!
trap 'kill $server && wait $server; rm -rf "$WORK/scratch"' EXIT
until query 'SELECT 1' >/dev/null 2>&1; do
  kill -0 $server 2>/dev/null || fail 'The scratch server did not start.'
  sleep 0.2
done
# The text of an SQL error can contain row data, so only its code and line number are reported.
gzip -dc "$dump" | mariadb "${login[@]}" --binary-mode --max-allowed-packet=1G 2>"$WORK/errors" ||
  fail "The test restore failed: $(grep -aoE '^ERROR [0-9]+[^:]*' "$WORK/errors")"
[[ $(list_revisions) == "$revisions" && $(query "$list_columns") == "$columns" ]] ||
  fail 'The test restore produced a different schema.'
