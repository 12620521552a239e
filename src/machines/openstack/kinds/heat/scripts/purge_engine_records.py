"""Deletes the records of engines that stopped more than a week ago, and then runs a command.

Usage: purge_engine_records.py CONFIG_FILE COMMAND...

Each start of heat-engine adds a record, which only the optional housekeeping would remove.
"""

import os
import sys

import sqlalchemy

from pods.service_database import connect

config_file, *command = sys.argv[1:]
try:
    with connect(config_file) as connection:
        connection.exec_driver_sql(
            "DELETE FROM service WHERE COALESCE(updated_at, created_at) < UTC_TIMESTAMP() - INTERVAL 7 DAY"
        )
except sqlalchemy.exc.DBAPIError as error:
    # The engine waits for its database, and the next start repeats the deletion.
    print("Cannot delete the records of stopped engines:", error.orig, flush=True)
os.execv(command[0], command)
