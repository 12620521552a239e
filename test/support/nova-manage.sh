# shellcheck shell=sh
# Stub for the nova-manage commands that Nova's Jobs use. It reproduces the cases that Nova skips without an error.
# The state is in these files in $STATE:
#   tables/DATABASE  Exists if the schema of the database was migrated.
#   cells            One line per cell: name|uuid|transport_url|database_connection
[ "$1 $2" = '--config-file /etc/nova/nova.conf' ] || { echo "Unexpected configuration: $*"; exit 1; }
shift 2
touch "$STATE/cells"

# option NAME ARGUMENT...: prints the value of the option NAME.
option() {
  name=$1; shift
  while [ $# -gt 1 ]; do [ "$1" != "$name" ] || { echo "$2"; return; }; shift; done
}

case "$1 $2" in
  'api_db sync') mkdir -p "$STATE/tables"; touch "$STATE/tables/nova_api";;
  'db sync')
    # Without a cell0 mapping, Nova prints a warning and exits with 0.
    cell0=$(grep '^cell0|' "$STATE/cells" | sed 's|.*/\(.*\)?.*|\1|') || echo 'WARNING: cell0 mapping not found - not syncing cell0.'
    for database in $cell0 nova; do mkdir -p "$STATE/tables"; touch "$STATE/tables/$database"; done;;
  'cell_v2 map_cell0')
    [ -f "$STATE/tables/nova_api" ] || { echo "Table 'nova_api.cell_mappings' doesn't exist"; exit 1; }
    if grep -q '^cell0|' "$STATE/cells"; then echo 'Cell0 is already setup'; exit 0; fi
    echo "cell0|00000000-0000-0000-0000-000000000000|none:///|$(option --database_connection "$@")" >>"$STATE/cells";;
  *) echo "Unknown command: $*"; exit 1;;
esac
