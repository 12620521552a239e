"""Runs the cinder-scheduler, cinder-volume or cinder-backup command in the arguments, without sudo.

Each service touches a file in $HEARTBEAT_DIRECTORY after it has stored a heartbeat in the database. A service whose
driver has failed keeps running without heartbeats, and Cinder still lists it as up for a minute after each start.
"""

import importlib
import os
import shutil
import sys
from pathlib import Path

del sys.argv[0]
# This import applies eventlet's patches, so it must precede the other Cinder imports.
command = importlib.import_module("cinder.cmd." + Path(sys.argv[0]).name.removeprefix("cinder-"))

from cinder import context, service, utils  # noqa: E402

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
# Cinder runs qemu-img through sudo, and has no option to change that. The image files belong to the service user.
utils.get_root_helper = lambda: "env"
sys.exit(command.main())
