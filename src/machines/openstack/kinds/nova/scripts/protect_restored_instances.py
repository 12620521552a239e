"""Keeps nova-compute from acting on outdated records after a restore."""

import os
from pathlib import Path
from typing import Any

from nova import objects
from nova import service as nova_service
from nova.compute import power_state

from pods.restore_lock import LOCK_REASON, PREVIOUS_LOCK, is_restore_lock, matches_domain


def is_unconfirmed(instance: Any) -> bool:
    return instance.locked and is_restore_lock(instance.locked_by, instance.system_metadata.get("locked_reason"))


def has_recorded_volumes(manager: Any, context: Any, instance: Any) -> bool:
    """A restart would attach the recorded volumes, although another instance may use one of them now."""
    recorded = objects.BlockDeviceMappingList.get_by_instance_uuid(context, instance.uuid)
    disks = manager.driver._host.get_guest(instance).get_all_disks()
    return {each.volume_id for each in recorded if each.volume_id} == {each.serial for each in disks if each.serial}


def list_shared_disk_owners() -> set[str]:
    """Returns the UUID of each instance that has a disk on the shared volume, on whichever node it runs."""
    directory = nova_service.CONF.instances_path
    disks = Path(directory).glob("????????-????-????-????-????????????/disk*") if os.path.ismount(directory) else ()
    return {disk.parent.name for disk in disks}


def confirm_instance(manager: Any, context: Any, instance: Any) -> bool:
    """Releases the restore's lock if this node's domain matches the record. Returns false if the lock stays."""
    if not is_unconfirmed(instance):
        return True
    # The fake driver forgets its instances at each restart, and has nothing to damage.
    if not nova_service.CONF.compute_driver.startswith("fake."):
        state = manager._get_power_state(instance)
        names = {power_state.NOSTATE: None, power_state.RUNNING: "running", power_state.PAUSED: "paused"}
        name = names.get(state, "stopped")
        if not matches_domain(instance, name) or (name and not has_recorded_volumes(manager, context, instance)):
            nova_service.LOG.warning("The domain does not match the restored record", instance=instance)
            return False
        instance.power_state = state
    previous = instance.system_metadata.pop("locked_reason").removeprefix(LOCK_REASON).removeprefix(PREVIOUS_LOCK)
    locked_by, _, reason = previous.partition(": ")
    instance.locked, instance.locked_by = bool(locked_by), locked_by or None
    if reason:
        instance.system_metadata["locked_reason"] = reason
    instance.save()
    return True


def protect_restored_instances(manager: Any) -> None:
    """Disables each action that nova-compute takes without a request, for instances that it has not confirmed.

    The state is in the database, so this also protects a node that was unreachable during the restore.
    """
    init_instance, sync_power_state = manager._init_instance, manager._sync_instance_power_state
    get_local_instances, manage_image_cache = manager._get_instances_on_driver, manager.driver.manage_image_cache
    run_tasks, all_tasks = manager.periodic_tasks, manager._periodic_tasks
    harmless = ("update_available_resource", "_sync_power_states", "_sync_scheduler_instance_info")

    def init_if_confirmed(context: Any, instance: Any) -> None:
        if confirm_instance(manager, context, instance):
            init_instance(context, instance)

    def sync_if_confirmed(context: Any, instance: Any, *args: Any, **kwargs: Any) -> None:
        # The caller may have read the instance before the restore.
        if not is_unconfirmed(objects.Instance.get_by_uuid(context, instance.uuid, expected_attrs=["system_metadata"])):
            sync_power_state(context, instance, *args, **kwargs)

    def list_confirmed(*args: Any, **kwargs: Any) -> list[Any]:
        """Nova destroys the domains in this list that it considers evacuated or deleted."""
        return [each for each in get_local_instances(*args, **kwargs) if not is_unconfirmed(each)]

    def manage_cache_if_all_known(context: Any, instances: Any) -> None:
        """Nova would delete the backing file of an instance that was created after the backup.

        On a shared volume, `instances` also omits those of a node that has been down for 24 hours.
        """
        owners = {*manager.driver.list_instance_uuids(), *list_shared_disk_owners()}
        if unknown := owners - {each.uuid for each in instances}:
            nova_service.LOG.warning("Not cleaning the image cache, which %s may still use", sorted(unknown))
        else:
            manage_image_cache(context, instances)

    def run_safe_tasks(context: Any, **kwargs: Any) -> Any:
        manager._periodic_tasks = [(name, task) for name, task in all_tasks if name in harmless]
        try:
            filters = {"host": manager.host, "locked": True, "deleted": False, "soft_deleted": True}
            locked = objects.InstanceList.get_by_filters(context, filters, expected_attrs=["system_metadata"])
            results = [confirm_instance(manager, context, each) for each in locked if each.host == manager.host]
            if all(results):
                manager._periodic_tasks = all_tasks
        except Exception as error:
            # An exception would end the timer of all periodic tasks.
            nova_service.LOG.warning("Cannot compare the locked instances with their domains: %s", error)
        return run_tasks(context, **kwargs)

    manager._init_instance, manager._sync_instance_power_state = init_if_confirmed, sync_if_confirmed
    manager._get_instances_on_driver, manager.driver.manage_image_cache = list_confirmed, manage_cache_if_all_known
    manager.periodic_tasks = run_safe_tasks


def protect_restored_instances_on_start(service_class: Any) -> None:
    start = service_class.start

    def start_protected(service: Any) -> None:
        # oslo.service starts the same object again after SIGHUP.
        if "periodic_tasks" not in vars(service.manager):
            protect_restored_instances(service.manager)
        start(service)

    service_class.start = start_protected


protect_restored_instances_on_start(nova_service.Service)
