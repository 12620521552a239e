"""Runs the `glance-manage … db_sync` command in the arguments, and then loads the metadata definitions.

Loading skips namespaces that already exist, so the changes of an administrator are kept.
"""

import subprocess
import sys

*glance_manage, sync_action = sys.argv[1:]
for action in (sync_action, "db_load_metadefs"):
    if code := subprocess.run([*glance_manage, action]).returncode:
        sys.exit(code)
