"""Creates the cell $CELL if it does not exist, and reports its UUID.

Usage: create_cell.py CONFIG_FILE

The row equals that of `nova-manage cell_v2 create_cell`, which would need seconds to import Nova.
"""

import os
import sys
import uuid

from pods.result import report_success
from pods.service_database import connect

# Each reader fills this template from its own configuration, so a password rotation does not change the cell.
URL_TEMPLATE = "{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}"
name = os.environ["CELL"]

with connect(sys.argv[1], "api_database") as connection:
    # Nova allows two cells with the same name, so check for an existing one.
    cell = connection.exec_driver_sql("SELECT uuid FROM cell_mappings WHERE name = %s ORDER BY id", (name,)).scalar()
    if cell is None:
        cell = str(uuid.uuid4())
        connection.exec_driver_sql(
            "INSERT INTO cell_mappings (created_at, uuid, name, transport_url, database_connection, disabled) "
            "VALUES (UTC_TIMESTAMP(), %s, %s, %s, %s, 0)",
            (cell, name, URL_TEMPLATE, URL_TEMPLATE),
        )
report_success(uuid=cell)
