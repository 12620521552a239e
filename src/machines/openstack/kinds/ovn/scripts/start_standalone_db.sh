#!/bin/sh -e
# Starts a standalone OVN database. Creates the database file atomically, or converts it to the schema of the image.
#
# Environment: DB_FILE_PREFIX (such as ovnnb), DB_SCHEMA (the path of the schema file), DB_PORT, DB_LISTEN_HOST
# and PROBE_INTERVAL_MS.
file=/var/lib/openvswitch/$DB_FILE_PREFIX.db run=/run/ovn/${DB_FILE_PREFIX}_db tls=/etc/ovn-transport
if [ ! -f "$file" ]; then
  rm -f "$file.new"; ovsdb-tool create "$file.new" "$DB_SCHEMA"; mv "$file.new" "$file"
# Never convert to an older schema, which would delete tables and columns. ovsdb-server can serve any schema.
elif [ "$(ovsdb-tool needs-conversion "$file" "$DB_SCHEMA")" = yes ] &&
  { ovsdb-tool db-version "$file" && ovsdb-tool schema-version "$DB_SCHEMA"; } | sort --check=quiet --version-sort; then
  ovsdb-tool convert "$file" "$DB_SCHEMA"
fi
# Only the southbound database also trusts the CA of the node agents.
ca=/etc/ovn-transport/ca.crt
if [ -n "${CHASSIS_CA_FILE:-}" ]; then awk 1 $ca "$CHASSIS_CA_FILE" >/tmp/ca.crt; ca=/tmp/ca.crt; fi
# The command line has no option for the inactivity probe of a listener.
printf '{"databases": {"%s": {}}, "remotes": {"punix:%s": {}, "pssl:%s:%s": {"inactivity-probe": %s}}}' \
  "$file" "$run.sock" "$DB_PORT" "$DB_LISTEN_HOST" "$PROBE_INTERVAL_MS" >/tmp/ovsdb-server.json
exec ovsdb-server -vconsole:info --pidfile="$run.pid" --unixctl="$run.ctl" --config-file=/tmp/ovsdb-server.json \
  --private-key=$tls/tls.key --certificate=$tls/tls.crt --ca-cert=$ca
