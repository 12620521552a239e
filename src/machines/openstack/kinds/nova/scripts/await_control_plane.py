"""Makes a starting nova-compute continue as soon as the conductor, Keystone and Placement respond."""

import time
from typing import Any

from keystoneauth1 import exceptions
from nova.conductor import api
from nova.scheduler.client import report
from openstack.exceptions import NotSupported
from oslo_log import log

UNAVAILABLE = (NotSupported, exceptions.ConnectionError, exceptions.DiscoveryFailure, exceptions.HttpServerError)
# After this time, the process exits with the error, so that the status reports it.
WAIT_SECONDS = 120

wait_for_conductor = api.API.wait_until_ready
create_client = report.SchedulerReportClient.__init__


def ping_often(self: Any, context: Any, early_timeout: int = 2, early_attempts: int = 60) -> None:
    """RabbitMQ drops a request while no conductor has declared its queue, so only the next request can succeed."""
    wait_for_conductor(self, context, early_timeout, early_attempts)


def create_first_client(self: Any, *args: Any, **kwargs: Any) -> None:
    report.SchedulerReportClient.__init__ = create_client
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        try:
            return create_client(self, *args, **kwargs)
        except UNAVAILABLE as error:
            if time.monotonic() > deadline:
                raise
            log.getLogger("nova").warning("Waiting for Keystone and Placement: %s", error)
            time.sleep(2)


api.API.wait_until_ready = ping_often
report.SchedulerReportClient.__init__ = create_first_client
