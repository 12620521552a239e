"""Creates the cell $CELL if it does not exist, and reports its UUID.

The arguments are passed to oslo.config. `nova-manage` would need two commands, and each would import Nova again.
"""

import os
import sys
from typing import Optional

import pods.relaxed_gc

from nova.cmd.manage import CellV2Commands

# `nova.cmd` selects eventlet or native threads, so it must precede the other Nova imports.
# isort: split
from nova import config, context, objects

from pods.result import report_success

# Each reader fills this template from its own configuration, so a password rotation does not change the cell.
URL_TEMPLATE = "{scheme}://{username}:{password}@{hostname}:{port}/{path}?{query}"
name = os.environ["CELL"]


def find_cell_uuid() -> Optional[str]:
    cells = objects.CellMappingList.get_all(context.get_admin_context())
    return next((cell.uuid for cell in cells if cell.name == name), None)


config.parse_args(sys.argv)
objects.register_all()
# Nova allows two cells with the same name, so check for an existing one.
if find_cell_uuid() is None:
    CellV2Commands().create_cell(name=name, transport_url=URL_TEMPLATE, database_connection=URL_TEMPLATE)
uuid = find_cell_uuid()
if uuid is None:
    sys.exit(f"Nova did not create the cell {name}. See the previous error.")
report_success(uuid=uuid)
