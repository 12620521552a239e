import { relaxedGcPythonSnippet } from '../../openstack/service-container.ts';

/**
 * Shell prelude for Nova's Jobs, which receive their parameters in environment variables.
 *
 * It defines `manage`, which runs several `nova-manage` commands separated by `+`. Importing Nova takes seconds, so
 * `manage` imports it once and forks one process per command.
 */
const novaManagePrelude = `set -eu
manage() { /var/lib/kolla/venv/bin/python3 -c '
${relaxedGcPythonSnippet}
import os
import sys

from nova.cmd.manage import main

gc.freeze()
commands = [[]]
for word in sys.argv[1:]:
    if word == "+":
        commands.append([])
    else:
        commands[-1].append(word)
for command in commands:
    child = os.fork()
    if child == 0:
        sys.argv = ["nova-manage", "--config-file", "/etc/nova/nova.conf", *command]
        sys.exit(main())
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code != 0:
        sys.exit(f"nova-manage {command[0]} {command[1]} exited with code {code}")
' "$@"; }
`;

/**
 * Returns the shell script that migrates the schemas of Nova's three databases.
 *
 * cell0 must be mapped before `db sync`, which otherwise skips the cell0 database and still succeeds. The URLs in the
 * mappings are templates that each reader fills from its own configuration, so a password rotation does not change
 * them.
 */
export function novaSchemaScript(cell0: string): string {
  return `${novaManagePrelude}
manage api_db sync \\
  + cell_v2 map_cell0 --database_connection '{scheme}://{username}:{password}@{hostname}:{port}/${cell0}?{query}' \\
  + db sync
`;
}

/**
 * Python script that lists the compute hosts that are too old for the target release, and then runs the `nova-status`
 * command in its arguments. `nova-status` reports that such hosts exist, but does not name them.
 */
export const novaUpgradeCheckScript = `import os
import sys

import nova.conf
import sqlalchemy
from nova import config
from nova.objects import service

config.parse_args(sys.argv[1:4])
oldest = service.OLDEST_SUPPORTED_SERVICE_VERSION
query = sqlalchemy.text(
    "SELECT host FROM services WHERE \`binary\` = 'nova-compute' AND deleted = 0 AND forced_down = 0 AND version < :version ORDER BY host"
)
with sqlalchemy.create_engine(nova.conf.CONF.database.connection).connect() as connection:
    old = connection.execute(query, {"version": service.SERVICE_VERSION_ALIASES[oldest]}).scalars().all()
if old:
    some = ", ".join(old[:10]) + (f" and {len(old) - 10} more" if len(old) > 10 else "")
    print(f"The target release does not support compute services older than {oldest}, which these hosts run: {some}. Upgrade them to the currently deployed release first, or delete their compute services.")
    sys.exit(2)
os.execv(sys.argv[1], sys.argv[1:])
`;

/**
 * Shell script that creates the cell `$CELL` if it does not exist, and writes the cell's UUID to the termination
 * message. The existence check is required because Nova allows two cells with the same name.
 */
export const createCellScript = `${novaManagePrelude}
cells=$(manage cell_v2 list_cells)
found=$(printf '%s\\n' "$cells" |
  awk -F '|' -v name="$CELL" '{ gsub(/ /, "", $2); gsub(/ /, "", $3) } $2 == name { print $3; exit }')
if [ -z "$found" ]; then
  said=$(manage cell_v2 create_cell --verbose --name "$CELL" \\
    --transport-url '{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}' \\
    --database_connection '{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}') || { printf '%s\\n' "$said"; exit 1; }
  found=$(printf '%s\\n' "$said" | tail -n 1)
fi
[ -n "$found" ] || { echo "nova-manage did not return a UUID for the new cell $CELL"; exit 1; }
printf %s "$found" >/dev/termination-log
`;

/**
 * Shell script that maps the compute hosts `$HOSTS` to the cell `$CELL_UUID`. It waits for each host to register, and
 * fails if one does not.
 *
 * Before version 31.3, Nova treated a deregistered host that returned as already mapped. The script falls back to
 * `--by-service`, which detects that case.
 */
export const discoverComputeHostsScript = `${novaManagePrelude}
left=90
by=
while :; do
  said=$(manage cell_v2 discover_hosts --cell_uuid "$CELL_UUID" $by + cell_v2 list_hosts --cell_uuid "$CELL_UUID") ||
    { printf '%s\\n' "$said"; exit 1; }
  mapped=$(printf '%s\\n' "$said" | awk -F '|' '{ gsub(/ /, "", $4); print $4 }')
  missing=
  for host in $HOSTS; do
    printf '%s\\n' "$mapped" | grep -qxF "$host" || missing="$missing $host"
  done
  [ -n "$missing" ] || exit 0
  left=$((left - 1))
  [ "$left" -gt 87 ] || by=--by-service
  [ "$left" -gt 0 ] || { echo "Timed out waiting for these compute hosts to register with Nova:$missing"; exit 1; }
  sleep 1
done
`;
