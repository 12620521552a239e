"""Runs `neutron-ovn-db-sync-util` with the arguments, and then creates the address sets, which that tool omits.

The tool creates and deletes objects, but does not revert the attributes of an existing one. OVN would also ignore
updates while it has a higher revision number than Neutron. If $REBUILD is set, the script therefore first deletes
Neutron's objects from the northbound database. $REBUILD holds the address and the TLS options for `ovsdb-client`.
"""

import json
import os
import subprocess
import sys

# The root tables that Neutron writes. OVSDB deletes the rows of other tables together with their parents.
TABLES = "Logical_Switch Logical_Router Address_Set DHCP_Options DNS Load_Balancer HA_Chassis_Group BFD".split()


def delete_objects(address: str, *tls_options: str) -> None:
    operations: list[object] = [{"op": "delete", "table": table, "where": []} for table in TABLES]
    # This group keeps its rules, so that a recreated port drops all traffic until its security groups are complete.
    operations.append({"op": "delete", "table": "Port_Group", "where": [["name", "!=", "neutron_pg_drop"]]})
    command = ["ovsdb-client", "--timeout=120", *tls_options, "transact", address]
    output = subprocess.check_output([*command, json.dumps(["OVN_Northbound", *operations])], text=True)
    if any("error" in (result or {}) for result in json.loads(output)):
        sys.exit(f"The northbound database rejected the deletion of the old objects: {output}")


del sys.argv[0]
from neutron.cmd.ovn import neutron_ovn_db_sync_util  # noqa: E402
from neutron_lib import context  # noqa: E402
from neutron_lib.plugins import directory  # noqa: E402

if "REBUILD" in os.environ:
    delete_objects(*os.environ["REBUILD"].split())
neutron_ovn_db_sync_util.main()
plugin = directory.get_plugin()
client = plugin.mechanism_manager.mech_drivers["ovn-sync"].obj.ovn_client
for group in plugin.get_address_groups(context.get_admin_context()):
    client.create_address_group(context.get_admin_context(), group)
