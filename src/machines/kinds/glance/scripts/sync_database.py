"""Runs `glance-manage` with the given options to migrate the schema and then to load the metadata definitions.

Loading skips namespaces that already exist, so the changes of an administrator are kept.
"""

import subprocess
import sys
from pathlib import Path

glance_manage = Path(sys.executable).with_name("glance-manage")
for action in ("db_sync", "db_load_metadefs"):
    if code := subprocess.run([glance_manage, *sys.argv[1:], action]).returncode:
        sys.exit(code)
