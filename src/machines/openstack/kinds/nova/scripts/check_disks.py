"""Checks repeatedly that $DISKS_DIRECTORY has the instance disks of this cloud and accepts writes."""

import os
import shutil
import socket
import sys
from pathlib import Path

from pods.atomic_file import write_atomically
from pods.claim_check import require_no_loss, run_claim_checks
from pods.result import CheckError
from pods.store_owner import claim_store

GIB = 1 << 30

root = Path(os.environ["DISKS_DIRECTORY"])
# verify_shared_disks.sh reads this file on each compute node.
marker = root / ".openstack-owner"
# The old and the new Pod of a rollout run concurrently.
probe = root / f".check-{socket.gethostname()}"


def check_disks() -> None:
    try:
        owner = marker.read_text()
    except FileNotFoundError:
        owner = None
        require_no_loss(root, lambda uuid: (root / uuid).is_dir())
    claim_store("directory of the instance disks", owner, lambda own: write_atomically(marker, own))
    total, _, free = shutil.disk_usage(root)
    # Disks are thin, and a guest pauses if its disk cannot grow.
    if free < min(total // 20, 10 * GIB):
        raise CheckError("full", f"The file system has {free / GIB:.1f} GiB free")
    write_atomically(probe, "passed")
    probe.unlink()


sys.exit(run_claim_checks(root, check_disks))
