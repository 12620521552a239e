#!/bin/sh
# Maps the compute hosts in $HOSTS (separated by spaces) to the cell $CELL_UUID. Waits for each host to register, and
# fails if one does not. $1 is the path of manage_batch.py.
set -eu
manage_batch=$1
manage() { /var/lib/kolla/venv/bin/python3 "$manage_batch" "$@"; }

attempts=0
by_service=
while :; do
  output=$(manage cell_v2 discover_hosts --cell_uuid "$CELL_UUID" $by_service + cell_v2 list_hosts --cell_uuid "$CELL_UUID") ||
    { printf '%s\n' "$output"; exit 1; }
  mapped=$(printf '%s\n' "$output" | awk -F '|' '{ gsub(/ /, "", $4); print $4 }')
  missing=
  for host in $HOSTS; do
    printf '%s\n' "$mapped" | grep -qxF "$host" || missing="$missing $host"
  done
  [ -n "$missing" ] || exit 0
  attempts=$((attempts + 1))
  # Before version 31.3, Nova treats a deregistered host that returns as already mapped. --by-service detects that case.
  [ "$attempts" -lt 3 ] || by_service=--by-service
  [ "$attempts" -lt 90 ] || { echo "Timed out waiting for these compute hosts to register with Nova:$missing"; exit 1; }
  sleep 1
done
