"""Keeps the signal handlers of a uWSGI worker (ADR 22)."""

import signal
from typing import Any

set_signal_handler = signal.signal


def keep_shutdown_handlers(number: int, handler: Any) -> Any:
    """Replaces `signal.signal`, so that the application cannot take over the signals that stop a worker."""
    if number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        return signal.SIG_DFL
    return set_signal_handler(number, handler)


signal.signal = keep_shutdown_handlers  # type: ignore[assignment]
