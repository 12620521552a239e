#!/bin/sh
# Creates the cell $CELL if it does not exist, and writes its UUID to the termination message.
set -eu
manage() { /var/lib/kolla/venv/bin/python3 /etc/nova/manage_batch.py "$@"; }

# Nova allows two cells with the same name, so check for an existing one.
cells=$(manage cell_v2 list_cells)
uuid=$(printf '%s\n' "$cells" |
  awk -F '|' -v name="$CELL" '{ gsub(/ /, "", $2); gsub(/ /, "", $3) } $2 == name { print $3; exit }')
if [ -z "$uuid" ]; then
  output=$(manage cell_v2 create_cell --verbose --name "$CELL" \
    --transport-url '{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}' \
    --database_connection '{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}') ||
    { printf '%s\n' "$output"; exit 1; }
  uuid=$(printf '%s\n' "$output" | tail -n 1)
fi
[ -n "$uuid" ] || { echo "nova-manage did not return a UUID for the new cell $CELL"; exit 1; }
printf %s "$uuid" >/dev/termination-log
