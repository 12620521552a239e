"""Waits up to $WAIT_SECONDS until every compute service has the service version of this release.

Usage: check_compute_versions.py --config-file FILE

A Pod can be ready before its service has registered. The SQL filter matches `service_get_minimum_version`, from which
Nova derives the RPC version pin.
"""

import os
import sys
import time

import nova.conf
import sqlalchemy
from nova import config
from nova.objects import service

config.parse_args(["compute-versions", *sys.argv[1:]])
engine = sqlalchemy.create_engine(nova.conf.CONF.database.connection)
query = sqlalchemy.text(
    "SELECT host FROM services WHERE `binary` = 'nova-compute' AND deleted = 0 AND forced_down = 0 "
    "AND version < :version ORDER BY host"
)
deadline = time.monotonic() + int(os.environ["WAIT_SECONDS"])
while True:
    with engine.connect() as connection:
        hosts = connection.execute(query, {"version": service.SERVICE_VERSION}).scalars().all()
    if not hosts:
        break
    if time.monotonic() >= deadline:
        names = ", ".join(hosts[:10]) + (f" and {len(hosts) - 10} more" if len(hosts) > 10 else "")
        sys.exit(
            f"nova-compute has not started with the new release on: {names}. Start nova-compute on each host. "
            "If a host is powered off, run: openstack compute service set --down HOST nova-compute"
        )
    time.sleep(2)
