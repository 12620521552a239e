"""The main loop of a storage check. The file "passed" exists in the temporary directory while the check passes.

The operator reads only the Pod's status, so the loop reports a new problem by exiting with a result. After the
restart, it keeps running while the problem is unchanged. It therefore notices a repair without waiting for the kubelet's
back-off. With $CHECK_ONCE, it exits after the first check that passes.
"""

import os
import signal
import tempfile
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Optional

from pods.result import CheckError

INTERVAL_SECONDS = 30
RETRY_SECONDS = 5


def run_checks(find_problem: Callable[[], Optional[CheckError]]) -> int:
    """Returns the exit code of the process."""
    passed_file, reported_file = (Path(tempfile.gettempdir(), name) for name in ("passed", "reported"))
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    passed_file.unlink(missing_ok=True)
    # The file is consumed, so that the problem is reported again after a restart that has another cause.
    reported = reported_file.read_text() if reported_file.exists() else None
    reported_file.unlink(missing_ok=True)
    previous = None
    while not stopping.is_set():
        problem = find_problem()
        key = f"{problem.code} {problem.params}" if problem else ""
        if problem is None and os.getenv("CHECK_ONCE"):
            return 0
        if problem is None:
            reported = None
            passed_file.touch()
        elif key == previous and key != reported:  # A single failure can be a failover of the server.
            reported_file.write_text(key)
            problem.exit()
        previous = key
        stopping.wait(INTERVAL_SECONDS if problem is None else RETRY_SECONDS)
    # An interrupted Job must not count as a success.
    return 1 if os.getenv("CHECK_ONCE") else 0
