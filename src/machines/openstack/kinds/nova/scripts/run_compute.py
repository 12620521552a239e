"""Runs the nova-compute command in the arguments. The patch `nova-heartbeat` creates $HEARTBEAT_FILE for the probes."""

import importlib
import os
import sys
from pathlib import Path

import pods.relaxed_gc

from pods.load_patch import load_modules


def get_reserved_memory_mb() -> int:
    """Returns the memory to keep for the operating system, the kubelet, the Pods and the overhead of QEMU."""
    total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2**20
    return max(total // 10, min(4096, total // 4), 512)


load_modules(os.environ["COMPUTE_PATCHES"])
heartbeat = Path(os.environ["HEARTBEAT_FILE"])
# The file can outlive a restart of the container.
heartbeat.unlink(missing_ok=True)
if "nova-heartbeat" in os.environ.get("DISABLED_PATCHES", "").split(","):
    heartbeat.touch()

del sys.argv[0]
compute = importlib.import_module("nova.cmd.compute")
if "RESERVE_HOST_MEMORY" in os.environ:
    # A value in nova.conf overrides this default.
    compute.CONF.set_default("reserved_host_memory_mb", get_reserved_memory_mb())
sys.exit(compute.main())
