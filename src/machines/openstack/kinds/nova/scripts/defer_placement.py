"""Lets the conductor and the scheduler start while Placement is down.

Both tolerate a `DiscoveryFailure`, and then create the client on first use. However, openstacksdk reports an endpoint
that does not respond as `NotSupported`. Invalid credentials still end the process.
"""

from typing import Any

from keystoneauth1.exceptions import DiscoveryFailure
from nova.scheduler.client import report
from openstack.exceptions import NotSupported

create_client = report.SchedulerReportClient._create_client


def create_client_if_available(self: Any) -> Any:
    try:
        return create_client(self)
    except NotSupported as error:
        raise DiscoveryFailure(str(error)) from error


report.SchedulerReportClient._create_client = create_client_if_available
