"""Gives a build request that was queued during the restart one minute to arrive.

At startup, Nova sets each unclaimed instance that is scheduled to this host to ERROR, and then builds it anyway if
its request is in the queue. A client that polls the status reports a failure. Source:
`_error_out_instances_whose_build_was_interrupted` in `nova/compute/manager.py`.
"""

import contextlib
import threading
from typing import Any

from nova import exception
from nova import service as nova_service

start = nova_service.Service.start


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


nova_service.Service.start = start_with_queued_builds
