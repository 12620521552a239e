"""Writes the error that ends a service to the termination message of its container. `container-exit.ts` reads it.

A service logs further errors while it stops, so the end of its log often lacks the cause. The result has one of two codes:

  fatalError   The first exception that ended a process. It is written immediately, because workers skip exit handlers.
  recentError  Without such an exception, the first error in the last seconds before the interpreter exited.
"""

import atexit
import contextlib
import fcntl
import json
import logging
import os
import re
import time
import traceback
from collections import deque
from typing import Any

from pods.result import serialize

# The loggers with which oslo.service and Cotyledon report that a service or one of its workers has failed.
LAUNCHER = re.compile(r"cotyledon\b|oslo_service\.(.+\.)?service$")
# A fatal error explains those that follow it within this time, which covers a graceful shutdown.
FATAL_SECONDS = 300
RECENT_SECONDS = 10
MAX_LENGTH = 600

recent_errors: deque[tuple[float, str]] = deque(maxlen=100)
handle = logging.Logger.handle


def format_error(error: BaseException) -> str:
    return "".join(traceback.format_exception_only(type(error), error)).strip()


def describe(record: logging.LogRecord, error: Any) -> str:
    """Returns the message and the exception. The operator masks a partial Secret only at the end of a text."""
    if error is None:
        return record.getMessage()[:MAX_LENGTH]
    chain = [error]
    while (earlier := chain[-1].__cause__ or chain[-1].__context__) is not None and earlier not in chain:
        chain.append(earlier)
    origin = f" (after {format_error(chain[-1])})" if len(chain) > 1 else ""
    return f"{record.getMessage()}: {format_error(error)}{origin}"[:MAX_LENGTH]


def is_replaceable(text: bytes) -> bool:
    """Returns true if the termination message is empty, or has an error that cannot explain a later exit."""
    if not text:
        return True
    result = json.loads(text)
    is_old = result["code"] == "fatalError" and result["params"]["at"] < time.time() - FATAL_SECONDS
    return is_old or result["code"] == "recentError"


def report(code: str, message: str) -> None:
    with open(os.environ.get("TERMINATION_LOG", "/dev/termination-log"), "r+b") as file:
        # All workers share the file.
        fcntl.flock(file, fcntl.LOCK_EX)
        if is_replaceable(file.read()):
            file.seek(0)
            file.write(serialize(outcome="failed", code=code, params={"at": int(time.time())}, message=message))
            file.truncate()


def inspect_and_handle(self: logging.Logger, record: logging.LogRecord) -> None:
    # A failure here must not affect the service.
    with contextlib.suppress(Exception):
        if record.levelno >= logging.ERROR:
            error = record.exc_info[1] if record.exc_info else None
            message = describe(record, error)
            recent_errors.append((time.monotonic(), message))
            # oslo.log reports an uncaught exception with the level CRITICAL.
            if error is not None and (record.levelno >= logging.CRITICAL or LAUNCHER.match(record.name)):
                report("fatalError", message)
    handle(self, record)


def report_recent_error() -> None:
    with contextlib.suppress(Exception):
        start = time.monotonic() - RECENT_SECONDS
        if messages := [message for logged_at, message in list(recent_errors) if logged_at >= start]:
            report("recentError", messages[0])


logging.Logger.handle = inspect_and_handle  # type: ignore[method-assign]
atexit.register(report_recent_error)
