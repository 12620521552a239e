"""Creates $HEARTBEAT_FILE when the compute host can build instances.

A host can be connected to RabbitMQ and still be unusable after a restart, for two reasons:

- The scheduler ignores a host whose last heartbeat is older than a minute.
- nova-compute keeps running if it fails to load its compute node at startup, for example because a conductor restarts.
  It then rejects every build until a periodic task has loaded the node.
"""

import os
from pathlib import Path
from typing import Any

from nova.servicegroup import api
from nova.servicegroup.drivers import db, mc

heartbeat = Path(os.environ["HEARTBEAT_FILE"])


def record_heartbeats(driver: Any) -> None:
    send_heartbeat = driver._report_state

    def report_state(self: Any, service: Any) -> None:
        send_heartbeat(self, service)
        if not service.model_disconnected and service.manager.rt.compute_nodes:
            heartbeat.touch()

    driver._report_state = report_state


# The service has finished its start when it schedules the first heartbeat, so a delay only postpones its readiness.
api.INITIAL_REPORTING_DELAY = 0
record_heartbeats(db.DbDriver)
record_heartbeats(mc.MemcachedDriver)
