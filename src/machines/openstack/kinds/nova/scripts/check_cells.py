"""Runs a command, unless a cell mapping belongs to another deployment.

Usage: check_cells.py CONFIG_FILE CELL_NAME CELL0_DATABASE COMMAND...

Nova connects to the URLs in its mappings, so an imported database can lead it to the servers of its source. The
operator's mappings are templates, which take the address from the configuration of their reader.
"""

import os
import sys

import sqlalchemy

from pods.service_database import connect

CELL0_UUID = "00000000-0000-0000-0000-000000000000"
config_file, cell_name, cell0_database, *command = sys.argv[1:]


def is_template(url: str, path: str = "{path}") -> bool:
    return (url or "").endswith("@{hostname}:{port}/" + path + "?{query}")


with connect(config_file, "api_database") as connection:
    query = "SELECT uuid, name, database_connection, transport_url FROM cell_mappings"
    cells = connection.exec_driver_sql(query).all() if sqlalchemy.inspect(connection).has_table("cell_mappings") else []

# The messages omit the URLs, which can contain passwords.
for uuid, name, database, broker in cells:
    is_cell0 = uuid == CELL0_UUID
    if not (is_template(database, cell0_database) if is_cell0 else is_template(database) and is_template(broker)):
        sys.exit(
            f"The mapping of cell {uuid} leads to the database or broker of another deployment. "
            "Follow 'Correct the cell mappings' in the documentation of manual backups."
        )
    if not is_cell0 and name != cell_name:
        sys.exit(
            f"Cell {uuid} is named {name}, but spec.cellName is {cell_name}. Rename it in the table cell_mappings."
        )
os.execvp(command[0], command)
