"""Creates the share type that `default_share_type` names. An existing type is left as its administrator has set it.

Usage: create_share_type.py CONFIG_FILE
"""

import sys

from manila import context, exception
from manila.common import config
from manila.share import share_types

EXTRA_SPECS = {
    "driver_handles_share_servers": "False",
    "snapshot_support": "True",
    "create_share_from_snapshot_support": "True",
}

config.CONF(["--config-file", sys.argv[1]], project="manila")
admin, name = context.get_admin_context(), config.CONF.default_share_type
try:
    share_types.get_share_type_by_name(admin, name)
except exception.ShareTypeNotFoundByName:
    share_types.create(admin, name, EXTRA_SPECS)
    print("Created share type", name)
