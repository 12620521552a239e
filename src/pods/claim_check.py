"""Checks a PersistentVolumeClaim repeatedly. `claim-check.ts` sets the environment and describes the codes."""

import errno
import os
import threading
from collections.abc import Callable
from concurrent.futures import Future, wait
from pathlib import Path
from typing import Optional

from pods.check_loop import run_checks
from pods.result import CheckError

TIMEOUT_SECONDS = 20
CODES = {
    errno.ESTALE: "stale",
    **dict.fromkeys((errno.ENOSPC, errno.EDQUOT), "full"),
    **dict.fromkeys((errno.EACCES, errno.EPERM, errno.EROFS), "noPermission"),
}

# A slow database, or the import of its client, must not count as a file system that hangs.
is_querying = threading.Event()


def require_no_loss(root: Path, has_files: Callable[[str], bool] = lambda _: False) -> None:
    """Raises CheckError if the database lists an object without files, unless $ACCEPTED_LOSSES has the newest one's ID.

    That confirmation expires with the next object.
    """
    is_querying.set()
    try:
        from pods.audit import query

        stored = query(f"{os.environ['STORED_OBJECTS']} AND deleted = 0 ORDER BY created_at DESC, id")
    except Exception as error:
        raise CheckError("database", f"Cannot read the database: {type(error).__name__}") from error
    finally:
        is_querying.clear()
    newest = next((each.id for each in stored if not has_files(each.id)), None)
    if newest and newest not in os.environ.get("ACCEPTED_LOSSES", "").split(","):
        raise CheckError("empty", f"{root} is missing or incomplete", newest=newest)


def run_claim_checks(root: Path, check: Callable[[], None]) -> int:
    """Returns the exit code of the process. `check` raises CheckError or OSError."""
    pending: list[Future[None]] = []

    def run_into(result: Future[None]) -> None:
        try:
            check()
        except Exception as error:
            result.set_exception(error)
        else:
            result.set_result(None)

    def find_problem() -> Optional[CheckError]:
        """A system call on a hard mount returns only when the server does, so one other thread waits for it."""
        if not pending:
            pending.append(Future())
            threading.Thread(target=run_into, args=[*pending], daemon=True).start()
        while wait(pending, TIMEOUT_SECONDS).not_done:
            if not is_querying.is_set():
                return CheckError("unreachable", f"{root} does not respond within {TIMEOUT_SECONDS} s")
        try:
            pending.pop().result()
        except CheckError as error:
            return error
        except OSError as error:
            return CheckError(CODES.get(error.errno or 0, "unreachable"), error)
        return None

    return run_checks(find_problem)
