"""Checks repeatedly that the claim $CLAIM has the data of this cloud and accepts writes."""

import os
import sys

from claim_store import GIB, Store
from pods.atomic_file import write_atomically
from pods.claim_check import require_no_loss, run_claim_checks
from pods.result import CheckError
from pods.store_owner import claim_store

store = Store(os.environ["CLAIM"])


def check_store() -> None:
    if not (store.marker.exists() and store.data.exists()):
        if not (store.data.exists() and any(store.data.iterdir())):
            require_no_loss(store.root)
        store.root.mkdir(mode=0o700, exist_ok=True)
        store.data.mkdir(exist_ok=True)
        store.data.chmod(0o755)
    owner = store.marker.read_text() if store.marker.exists() else None
    claim_store(f"directory {store.claim} of the claim", owner, lambda own: write_atomically(store.marker, own))
    write_atomically(store.root / "check", "passed")
    available, reserve = store.measure_file_system()
    # Cinder itself fills the file system up to the reserve.
    needed = store.count_unallocated() + reserve // 2 if any(store.data.iterdir()) else reserve + GIB
    if available < needed:
        raise CheckError(
            "full", f"The file system has {available / GIB:.1f} GiB free, and needs {needed / GIB:.1f} GiB"
        )


sys.exit(run_claim_checks(store.root, check_store))
