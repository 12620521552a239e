"""Records the heartbeats of cinder-scheduler, cinder-volume and cinder-backup for the probes.

Each service touches a file in $HEARTBEAT_DIRECTORY after it has stored a heartbeat in the database. A service whose
driver has failed keeps running without heartbeats, and Cinder still lists it as up for a minute after each start.
"""

import os
import shutil
from pathlib import Path

from cinder import context, service

heartbeats = Path(os.environ["HEARTBEAT_DIRECTORY"])
send_heartbeat = service.Service.report_state


def report_state(self: service.Service) -> None:
    send_heartbeat(self)
    if not self.manager.is_working() or self.model_disconnected:
        return
    heartbeat = heartbeats / self.host
    # A backend reports its capabilities before it listens for requests. A scheduler that starts between these steps
    # misses the report, and its own request for one is lost. It would reject all volumes for up to two minutes.
    if not heartbeat.exists() and hasattr(self.manager, "publish_service_capabilities"):
        self.manager.publish_service_capabilities(context.get_admin_context())
    heartbeat.touch()


# The directory outlives a restart of the container.
shutil.rmtree(heartbeats, ignore_errors=True)
heartbeats.mkdir()
service.Service.report_state = report_state
