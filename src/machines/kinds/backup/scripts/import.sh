#!/bin/bash
# Replaces the databases with the dump in $WORK. Arguments: the login options of the MariaDB client.
set -euo pipefail

# `--binary-mode` disables the client's own commands. The text of an SQL error can contain row data, so only its code
# and line number are reported.
gzip -dc "$WORK/databases.sql.gz" | mariadb "$@" --binary-mode --max-allowed-packet=1G 2>"$WORK/errors" && exit
echo "The import failed: $(grep -aoE '^ERROR [0-9]+[^:]*' "$WORK/errors")" >&2
exit 1
