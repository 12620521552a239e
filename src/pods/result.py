"""Reports the result of a program to the operator, as one JSON object in the termination message.

A schema next to the Job validates `params`, which must never contain a Secret. The operator redacts `message` like a log.
"""

import json
import os
import sys
from pathlib import Path
from typing import Any, NoReturn

# Kubernetes truncates a longer termination message.
MAX_BYTES = 4096
# A status quotes at most this many characters.
MAX_MESSAGE_LENGTH = 800


def serialize(**result: Any) -> bytes:
    return json.dumps(result, separators=(",", ":"), ensure_ascii=False).encode(errors="replace")


def is_too_large(**params: Any) -> bool:
    return len(serialize(outcome="passed", params=params)) > MAX_BYTES


def write_result(result: bytes) -> None:
    Path(os.environ.get("TERMINATION_LOG", "/dev/termination-log")).write_bytes(result)


def report_success(**params: Any) -> None:
    if is_too_large(**params):
        sys.exit(f"The result is larger than the {MAX_BYTES} bytes of a termination message")
    write_result(serialize(outcome="passed", params=params))


def exit_with_problem(outcome: str, code: str, message: str, **params: Any) -> NoReturn:
    """`outcome` is "rejected" if another run with the same inputs would fail too, and otherwise "failed"."""
    message = message[:MAX_MESSAGE_LENGTH]
    while len(result := serialize(outcome=outcome, code=code, params=params, message=message)) > MAX_BYTES and message:
        message = message[: len(message) // 2]
    write_result(result)
    sys.exit(1)


class CheckError(Exception):
    """A problem that a check has found, and that can clear without a change of the check's inputs."""

    def __init__(self, code: str, detail: object, **params: Any) -> None:
        super().__init__(detail)
        self.code, self.params = code, params

    def exit(self) -> NoReturn:
        print(self, file=sys.stderr)
        exit_with_problem("failed", self.code, str(self), **self.params)
