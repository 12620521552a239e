"""Gives a reinstalled host the ID that Nova has recorded for it, unless the host should have instances."""

from typing import Any

from nova import context, exception, objects
from nova.compute.manager import ComputeManager
from nova.virt import node

ensure_identity = ComputeManager._ensure_existing_node_identity


def restore_identity(manager: Any, service: Any) -> None:
    if node.read_local_node_uuid() is None:
        admin = context.get_admin_context()
        records = objects.ComputeNodeList.get_all_by_host(admin, manager.host)
        if len(records) == 1:
            # Nova would start an instance whose local disks are lost from a new copy of its image.
            if objects.InstanceList.get_uuids_by_host(admin, manager.host) or manager.driver.list_instance_uuids():
                raise exception.InvalidConfiguration(
                    f"Host {manager.host} has lost its identity, but still has instances. Evacuate or delete them. "
                    f"If their disks are intact, write {records[0].uuid} to /var/lib/nova/compute_id instead."
                )
            node.write_local_node_uuid(records[0].uuid)
    ensure_identity(manager, service)


ComputeManager._ensure_existing_node_identity = restore_identity
