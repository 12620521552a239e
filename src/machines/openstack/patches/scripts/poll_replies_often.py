"""Checks for a reply every 5 ms during the first second of a call.

Up to OpenStack 2026.1, oslo.messaging checks only every 500 ms, so each call takes at least that long. It polls
because a blocking read can hang with eventlet (Launchpad bug 2035113).
"""

import time
from typing import Any, Optional

from oslo_messaging._drivers.amqpdriver import ReplyWaiters

get_reply = ReplyWaiters.get


def get_reply_early(waiters: Any, msg_id: str, timeout: Optional[float]) -> Any:
    start, waited = time.monotonic(), 0.0
    limit = 1 if timeout is None else min(1, timeout / 2)
    while waited < limit and waiters._queues[msg_id].empty():
        time.sleep(0.005)
        waited = time.monotonic() - start
    # The original method must have time for one read, even if the process was suspended beyond the timeout.
    return get_reply(waiters, msg_id, None if timeout is None else timeout - min(waited, limit))


ReplyWaiters.get = get_reply_early
