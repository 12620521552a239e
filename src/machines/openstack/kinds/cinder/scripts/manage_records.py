"""Aligns the records in Cinder's database with the spec. Both commands are idempotent.

Usage: manage_records.py create-types|clean-up CONFIG_FILE NAME...

`create-types` creates one volume type for each backend NAME. `clean-up` runs the online data migrations, and deletes the
records of services that no longer run. Each NAME is then a running service, as BINARY/HOST.
"""

import sys

from cinder import objects

objects.register_all()

from cinder import context, exception  # noqa: E402
from cinder.cmd import manage  # noqa: E402
from cinder.db import api as db  # noqa: E402
from oslo_config import cfg  # noqa: E402

verb, config_file, *names = sys.argv[1:]
cfg.CONF(["--config-file", config_file], project="cinder")
admin = context.get_admin_context()


def create_types() -> None:
    for name in names:
        extra_specs = {"volume_backend_name": name}
        try:
            volume_type = db.volume_type_get_by_name(admin, name)
        except exception.VolumeTypeNotFoundByName:
            db.volume_type_create(admin, {"name": name, "is_public": True, "extra_specs": extra_specs})
            print("Created volume type", name)
        else:
            db.volume_type_extra_specs_update_or_create(admin, volume_type["id"], extra_specs)


def clean_up() -> None:
    for service in objects.ServiceList.get_all(admin):
        # A service that was stopped in the last minute still counts as up.
        is_managed = service.host.partition("@")[0] == cfg.CONF.host
        if f"{service.binary}/{service.host}" not in names and (is_managed or not service.is_up):
            service.destroy()
            print("Deleted the record of", service.binary, "on", service.host)
    # This call exits with 1 if it has migrated rows, and with 2 after an error.
    try:
        manage.DbCommands().online_data_migrations()
    except SystemExit as result:
        if result.code not in (0, 1):
            raise


{"create-types": create_types, "clean-up": clean_up}[verb]()
