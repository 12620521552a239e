"""Runs the nova-compute command in the arguments, and creates $HEARTBEAT_FILE when the host can build instances.

A host can be connected to RabbitMQ and still be unusable after a restart, for two reasons:

- The scheduler ignores a host whose last heartbeat is older than a minute.
- nova-compute keeps running if it fails to load its compute node at startup, for example because a conductor restarts.
  It then rejects every build until a periodic task has loaded the node.

With Nova 2026.1, the wrapper also delays a shutdown until all instance builds and snapshots have finished.
"""

import importlib
import os
import sys
from pathlib import Path
from typing import Any

heartbeat = Path(os.environ["HEARTBEAT_FILE"])
# The file can outlive a restart of the container.
heartbeat.unlink(missing_ok=True)

del sys.argv[0]
# This import selects eventlet or native threads, so it must precede the other Nova imports.
command = importlib.import_module("nova.cmd.compute")

from nova import service as nova_service  # noqa: E402
from nova import utils  # noqa: E402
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


# Only Nova 2026.1 has this function. Later releases wait for their tasks.
if hasattr(utils, "destroy_long_task_executor"):
    finish_long_tasks_on_stop(nova_service.Service)
# By default, Nova sends the first heartbeat five seconds after the service has started.
api.INITIAL_REPORTING_DELAY = 0
record_heartbeats(db.DbDriver)
record_heartbeats(mc.MemcachedDriver)
sys.exit(command.main())
