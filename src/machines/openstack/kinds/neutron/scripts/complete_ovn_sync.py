"""Makes `neutron-ovn-db-sync-util` create the objects that it omits.

The tool creates and deletes objects, but does not revert the attributes of an existing one. OVN would also ignore
updates while it has a higher revision number than Neutron. If $REBUILD is set, the patch therefore first deletes
Neutron's objects from the northbound database. It does so after Neutron has loaded, to shorten the interruption.
"""

import os
from typing import Any

from neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.ovn_db_sync import OvnNbSynchronizer
from neutron_lib import context

# The root tables that Neutron writes. OVSDB deletes the rows of other tables together with their parents.
TABLES = "Logical_Switch Logical_Router Port_Group Address_Set DHCP_Options DNS Load_Balancer"
# Ports refer to these rows, for example the gateway ports of routers since 2026.2. OVSDB checks references before it
# deletes the ports of a deleted parent, so these tables need a second transaction.
REFERENCED_TABLES = "HA_Chassis_Group BFD"
# This port group keeps its rules, so that a recreated port drops all traffic until its security groups are complete.
DROP_GROUP = "neutron_pg_drop"

do_sync = OvnNbSynchronizer.do_sync


def delete_objects(api: Any, tables: str) -> None:
    with api.transaction(check_error=True) as transaction:
        for table in tables.split():
            for row in api.db_list_rows(table).execute(check_error=True):
                if table != "Port_Group" or row.name != DROP_GROUP:
                    transaction.add(api.db_destroy(table, row.uuid))


def sync_completely(synchronizer: Any) -> None:
    client = synchronizer._ovn_client
    api, create_network = client._nb_idl, client.create_network

    def create_network_with_uplink(*args: Any) -> Any:
        """With Neutron 2026.1, the tool creates a provider network without its localnet port. A second call adds it."""
        create_network(*args)
        return create_network(*args)

    client.create_network = create_network_with_uplink
    if "REBUILD" in os.environ:
        delete_objects(api, TABLES)
        delete_objects(api, REFERENCED_TABLES)
    for group in synchronizer.core_plugin.get_address_groups(context.get_admin_context()):
        client.create_address_group(context.get_admin_context(), group)
    do_sync(synchronizer)


OvnNbSynchronizer.do_sync = sync_completely
