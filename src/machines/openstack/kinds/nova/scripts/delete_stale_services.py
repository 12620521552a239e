"""Soft-deletes the service records of Nova's control services under other host names, such as in a restored database.

Usage: delete_stale_services.py CONFIG_FILE HOST...

Each HOST belongs to a current service, and keeps its records. So does a record that changed in the last hour, because
its process may still be running. The records of compute services are never deleted.
"""

import datetime
import sys

from nova import config, context, objects

CONTROL_BINARIES = {"nova-conductor", "nova-metadata", "nova-osapi_compute", "nova-scheduler"}

config_file, *current_hosts = sys.argv[1:]
config.parse_args(["delete-stale-services", "--config-file", config_file])
objects.register_all()
cutoff = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=1)
for service in objects.ServiceList.get_all(context.get_admin_context()):
    is_replaced = service.binary in CONTROL_BINARIES and service.host not in current_hosts
    if is_replaced and (service.updated_at or service.created_at) < cutoff:
        service.destroy()
        print("Deleted the record of", service.binary, "on", service.host)
