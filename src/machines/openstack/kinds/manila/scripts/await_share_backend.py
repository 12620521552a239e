"""Makes a new manila-scheduler wait for the first report of the backend. Source: `manila/scheduler/host_manager.py`.

A scheduler requests the reports once, when it starts. That request is lost while manila-share restarts.
"""

import time
from typing import Any

from manila import context
from manila.manager import SchedulerDependentManager
from manila.scheduler.host_manager import HostManager

# Cinder's scheduler waits equally long by default. Source: the option `scheduler_driver_init_wait_time`.
WAIT_SECONDS = 60

deadline = time.monotonic() + WAIT_SECONDS
list_pools = HostManager.get_all_host_states_share


def list_reported_pools(manager: Any, *args: Any, **kwargs: Any) -> Any:
    while not manager.service_states and time.monotonic() < deadline:
        time.sleep(0.5)
    return list_pools(manager, *args, **kwargs)


def report_again(manager: Any, *_: Any, **__: Any) -> None:
    """The first report precedes the RPC server, so a scheduler that starts between the two would get none."""
    manager._publish_service_capabilities(context.get_admin_context())


HostManager.get_all_host_states_share = list_reported_pools
SchedulerDependentManager.init_host_with_rpc = report_again
