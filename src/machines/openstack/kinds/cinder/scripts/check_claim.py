"""Checks repeatedly that the claim $CLAIM has the data of this cloud and accepts writes. `claim-check.ts` describes the codes.

The check creates the directory only if Cinder's database lists no data in it, or if $ACCEPTED_LOSSES has the ID of the
newest volume or backup. That confirmation expires with the next one.
"""

import errno
import os
import sys
import threading
from concurrent.futures import Future, wait
from typing import Optional

from claim_store import GIB, Store, write_atomically
from pods.check_loop import run_checks
from pods.result import CheckError
from pods.store_owner import claim_store

TIMEOUT_SECONDS = 20
CODES = {
    errno.ESTALE: "stale",
    **dict.fromkeys((errno.ENOSPC, errno.EDQUOT), "full"),
    **dict.fromkeys((errno.EACCES, errno.EPERM, errno.EROFS), "noPermission"),
}

store = Store(os.environ["CLAIM"])
pending: list[Future[None]] = []


def require_no_data() -> None:
    from pods.audit import query

    try:
        newest = query(f"{os.environ['STORED_OBJECTS']} AND deleted = 0 ORDER BY created_at DESC, id LIMIT 1")
    except Exception as error:
        raise CheckError("database", f"Cannot read the database: {type(error).__name__}") from error
    if newest and newest[0].id not in os.environ.get("ACCEPTED_LOSSES", "").split(","):
        raise CheckError("empty", f"{store.root} is missing or incomplete", newest=newest[0].id)


def check_store() -> None:
    if not (store.marker.exists() and store.data.exists()):
        if not (store.data.exists() and any(store.data.iterdir())):
            require_no_data()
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
        raise CheckError("full", f"The file system has {available / GIB:.1f} GiB free, and needs {needed / GIB:.1f} GiB")


def run_into(result: Future[None]) -> None:
    try:
        check_store()
    except Exception as error:
        result.set_exception(error)
    else:
        result.set_result(None)


def find_problem() -> Optional[CheckError]:
    """A system call on a hard mount returns only when the server does, so one other thread waits for it."""
    if not pending:
        pending.append(Future())
        threading.Thread(target=run_into, args=[*pending], daemon=True).start()
    if wait(pending, TIMEOUT_SECONDS).not_done:
        return CheckError("unreachable", f"{store.root} does not respond within {TIMEOUT_SECONDS} s")
    try:
        pending.pop().result()
    except CheckError as error:
        return error
    except OSError as error:
        return CheckError(CODES.get(error.errno or 0, "unreachable"), error)
    return None


sys.exit(run_checks(find_problem))
