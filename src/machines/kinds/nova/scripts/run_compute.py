"""Runs the nova-compute command in the arguments, and creates $HEARTBEAT_FILE when the host can build instances.

A host can be connected to RabbitMQ and still be unusable after a restart, for two reasons:

- The scheduler ignores a host whose last heartbeat is older than a minute.
- nova-compute keeps running if it fails to load its compute node at startup, for example because a conductor restarts.
  It then rejects every build until a periodic task has loaded the node.

The wrapper also keeps a restart from failing instance builds that are queued or running, and keeps
nova-compute from acting on outdated records after a restore.
"""

import contextlib
import importlib
import os
import sys
import threading
from pathlib import Path
from typing import Any

from restore_lock import LOCK_REASON, PREVIOUS_LOCK, is_restore_lock, matches_domain

heartbeat = Path(os.environ["HEARTBEAT_FILE"])
# The file can outlive a restart of the container.
heartbeat.unlink(missing_ok=True)

del sys.argv[0]
# This import selects eventlet or native threads, so it must precede the other Nova imports.
command = importlib.import_module("nova.cmd.compute")

from nova import exception, objects, utils  # noqa: E402
from nova import service as nova_service  # noqa: E402
from nova.compute import power_state  # noqa: E402
from nova.servicegroup import api  # noqa: E402
from nova.servicegroup.drivers import db, mc  # noqa: E402


def record_heartbeats(driver: Any) -> None:
    send_heartbeat = driver._report_state

    def report_state(self: Any, service: Any) -> None:
        send_heartbeat(self, service)
        if not service.model_disconnected and service.manager.rt.compute_nodes:
            heartbeat.touch()

    driver._report_state = report_state


def finish_long_tasks_on_stop(service_class: Any) -> None:
    """Waits for instance builds and snapshots before the host cleanup, while Nova still receives events from Neutron.

    Nova 2026.1 only sleeps for a fixed time. An instance whose build is interrupted gets the status ERROR.
    """
    stop = service_class.stop

    def stop_after_long_tasks(service: Any) -> None:
        cleanup_host = service.manager.cleanup_host

        def wait_and_clean_up() -> None:
            nova_service.LOG.info("Waiting for in-progress tasks to complete")
            utils.destroy_long_task_executor()
            cleanup_host()

        service.manager.cleanup_host = wait_and_clean_up
        stop(service)

    service_class.stop = stop_after_long_tasks


def keep_queued_builds_on_start(service_class: Any) -> None:
    """Gives a build request that was queued during the restart one minute to arrive.

    At startup, Nova sets each unclaimed instance that is scheduled to this host to ERROR, and then builds it anyway if
    its request is in the queue. A client that polls the status reports a failure. Source:
    `_error_out_instances_whose_build_was_interrupted` in `nova/compute/manager.py`.
    """
    start = service_class.start

    def start_with_queued_builds(service: Any) -> None:
        set_error = service.manager._set_instance_obj_error_state

        def set_error_if_request_is_lost(instance: Any) -> None:
            with contextlib.suppress(exception.InstanceNotFound):
                instance.refresh()
                if instance.task_state == "scheduling":
                    set_error(instance, clean_task_state=True)

        def set_error_unless_queued(instance: Any, *args: Any, **kwargs: Any) -> None:
            # The first step of a build clears this task state.
            if instance.task_state == "scheduling" and instance.host is None:
                timer = threading.Timer(60, set_error_if_request_is_lost, [instance])
                timer.daemon = True
                timer.start()
            else:
                set_error(instance, *args, **kwargs)

        service.manager._set_instance_obj_error_state = set_error_unless_queued
        try:
            start(service)
        finally:
            service.manager._set_instance_obj_error_state = set_error

    service_class.start = start_with_queued_builds


def is_unconfirmed(instance: Any) -> bool:
    return instance.locked and is_restore_lock(instance.locked_by, instance.system_metadata.get("locked_reason"))


def has_recorded_volumes(manager: Any, context: Any, instance: Any) -> bool:
    """A restart would attach the recorded volumes, although another instance may use one of them now."""
    recorded = objects.BlockDeviceMappingList.get_by_instance_uuid(context, instance.uuid)
    disks = manager.driver._host.get_guest(instance).get_all_disks()
    return {each.volume_id for each in recorded if each.volume_id} == {each.serial for each in disks if each.serial}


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
        """Nova would delete the backing file of a domain that was created after the backup."""
        if {*manager.driver.list_instance_uuids()} <= {each.uuid for each in instances}:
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


def use_scp_protocol(processutils: Any) -> None:
    """scp uses SFTP by default, whose paths the forced command of the migration account cannot check."""
    execute = processutils.execute

    def execute_with_option(*command: Any, **kwargs: Any) -> Any:
        return execute(*(("scp", "-O", *command[1:]) if command[:1] == ("scp",) else command), **kwargs)

    processutils.execute = execute_with_option


if "USE_SCP_PROTOCOL" in os.environ:
    use_scp_protocol(importlib.import_module("oslo_concurrency.processutils"))
keep_queued_builds_on_start(nova_service.Service)
protect_restored_instances_on_start(nova_service.Service)
# Only Nova 2026.1 has this function. Later releases wait for their tasks.
if hasattr(utils, "destroy_long_task_executor"):
    finish_long_tasks_on_stop(nova_service.Service)
# By default, Nova sends the first heartbeat five seconds after the service has started.
api.INITIAL_REPORTING_DELAY = 0
record_heartbeats(db.DbDriver)
record_heartbeats(mc.MemcachedDriver)
sys.exit(command.main())
