"""Maps new compute hosts to the cell $CELL_UUID. Fails if a host in $HOSTS is still unmapped after SECONDS.

Usage: discover_hosts.py CONFIG_FILE SECONDS

The rows equal those of `nova-manage cell_v2 discover_hosts`, which would need seconds to import Nova.
"""

import os
import sys
import time

from pods.service_database import connect

config_file, seconds = sys.argv[1:]
desired, cell_uuid = set(os.environ["HOSTS"].split()), os.environ["CELL_UUID"]
deadline = time.monotonic() + int(seconds)

with connect(config_file, "api_database") as api, connect(config_file) as cell:
    cell_id = api.exec_driver_sql("SELECT id FROM cell_mappings WHERE uuid = %s", (cell_uuid,)).scalar()
    if cell_id is None:
        sys.exit(f"Nova's API database has no cell {cell_uuid}")

    def list_mapped() -> set[str]:
        return set(api.exec_driver_sql("SELECT host FROM host_mappings WHERE cell_id = %s", (cell_id,)).scalars())

    while True:
        missing = desired - list_mapped()
        for host, is_marked in cell.exec_driver_sql("SELECT host, mapped FROM compute_nodes WHERE deleted = 0").all():
            # Before Nova 31.3, a deregistered host that returns is still marked as mapped.
            if not is_marked or host in missing:
                api.exec_driver_sql(
                    "INSERT INTO host_mappings (created_at, cell_id, host) VALUES (UTC_TIMESTAMP(), %s, %s) "
                    "ON DUPLICATE KEY UPDATE id = id",
                    (cell_id, host),
                )
                cell.exec_driver_sql("UPDATE compute_nodes SET mapped = 1 WHERE host = %s AND deleted = 0", (host,))
                print("Mapped host", host)
        if not (missing := desired - list_mapped()):
            break
        if time.monotonic() >= deadline:
            sys.exit(f"Timed out waiting for these compute hosts to register with Nova: {' '.join(sorted(missing))}")
        time.sleep(1)
