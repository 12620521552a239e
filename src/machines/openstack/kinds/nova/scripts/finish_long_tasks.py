"""Waits for instance builds and snapshots before the host cleanup, while Nova still receives events from Neutron.

Nova 2026.1 only sleeps for a fixed time. An instance whose build is interrupted gets the status ERROR.
"""

from typing import Any

from nova import service as nova_service
from nova import utils

stop = nova_service.Service.stop


def stop_after_long_tasks(service: Any) -> None:
    if service.rpcserver is None:
        # The start has failed or is unfinished, so no task runs. Nova would fail to stop the RPC servers that it lacks.
        super(nova_service.Service, service).stop()
        return
    cleanup_host = service.manager.cleanup_host

    def wait_and_clean_up() -> None:
        nova_service.LOG.info("Waiting for in-progress tasks to complete")
        utils.destroy_long_task_executor()
        cleanup_host()

    service.manager.cleanup_host = wait_and_clean_up
    stop(service)


nova_service.Service.stop = stop_after_long_tasks
