"""Runs the nova-compute command in the arguments. The patch `nova-heartbeat` creates $HEARTBEAT_FILE for the probes."""

import importlib
import os
import sys
from pathlib import Path

heartbeat = Path(os.environ["HEARTBEAT_FILE"])
# The file can outlive a restart of the container.
heartbeat.unlink(missing_ok=True)
if "nova-heartbeat" in os.environ.get("DISABLED_PATCHES", "").split(","):
    heartbeat.touch()

del sys.argv[0]
sys.exit(importlib.import_module("nova.cmd.compute").main())
