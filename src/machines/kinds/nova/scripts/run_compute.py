"""Runs the nova-compute command in the arguments, and creates $HEARTBEAT_FILE when the host can build instances.

A host can be connected to RabbitMQ and still be unusable after a restart, for two reasons:

- The scheduler ignores a host whose last heartbeat is older than a minute.
- nova-compute keeps running if it fails to load its compute node at startup, for example because a conductor restarts.
  It then rejects every build until a periodic task has loaded the node.

The wrapper also keeps a restart from failing instance builds that are queued or running.
"""

import contextlib
import importlib
import os
import sys
import threading
from pathlib import Path
from typing import Any

heartbeat = Path(os.environ["HEARTBEAT_FILE"])
# The file can outlive a restart of the container.
heartbeat.unlink(missing_ok=True)

del sys.argv[0]
# This import selects eventlet or native threads, so it must precede the other Nova imports.
command = importlib.import_module("nova.cmd.compute")

from nova import exception, utils  # noqa: E402
from nova import service as nova_service  # noqa: E402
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


keep_queued_builds_on_start(nova_service.Service)
# Only Nova 2026.1 has this function. Later releases wait for their tasks.
if hasattr(utils, "destroy_long_task_executor"):
    finish_long_tasks_on_stop(nova_service.Service)
# By default, Nova sends the first heartbeat five seconds after the service has started.
api.INITIAL_REPORTING_DELAY = 0
record_heartbeats(db.DbDriver)
record_heartbeats(mc.MemcachedDriver)
sys.exit(command.main())
