"""Names the compute hosts that are too old for the target release, and otherwise runs `nova-status`.

Usage: upgrade_check.py NOVA_STATUS --config-file FILE ARGUMENT...

`nova-status` reports that such hosts exist, but does not name them.
"""

import os
import sys

import nova.conf
import sqlalchemy
from nova import config
from nova.objects import service

config.parse_args(sys.argv[1:4])
oldest = service.OLDEST_SUPPORTED_SERVICE_VERSION
query = sqlalchemy.text(
    "SELECT host FROM services WHERE `binary` = 'nova-compute' AND deleted = 0 AND forced_down = 0 "
    "AND version < :version ORDER BY host"
)
with sqlalchemy.create_engine(nova.conf.CONF.database.connection).connect() as connection:
    hosts = connection.execute(query, {"version": service.SERVICE_VERSION_ALIASES[oldest]}).scalars().all()
if hosts:
    names = ", ".join(hosts[:10]) + (f" and {len(hosts) - 10} more" if len(hosts) > 10 else "")
    print(
        f"The target release does not support compute services older than {oldest}, which these hosts run: {names}. "
        "Upgrade them to the currently deployed release first, or delete their compute services."
    )
    sys.exit(2)
os.execv(sys.argv[1], sys.argv[1:])
