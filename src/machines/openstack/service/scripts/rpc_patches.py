"""Corrects two behaviors of oslo.messaging's RPC. Source: `amqpdriver.py` in oslo.messaging.

The patches are applied when the service imports oslo.messaging. An earlier import would precede eventlet's patches.
"""

import sys
import time
from importlib.machinery import PathFinder
from typing import Any, Optional


def requeue_after_stop(listener_class: Any) -> None:
    """Leaves the requests that arrive during a shutdown unacknowledged, so that RabbitMQ delivers them elsewhere.

    A stopped server stays subscribed until it closes its connection. It would acknowledge these requests without
    handling them, and their callers would time out.
    """
    receive = listener_class.__call__

    def receive_until_stopped(listener: Any, message: Any) -> None:
        if not listener._shutoff.is_set():
            receive(listener, message)

    listener_class.__call__ = receive_until_stopped


def poll_replies_often(waiters_class: Any) -> None:
    """Checks for a reply every 5 ms during the first second of a call.

    Up to OpenStack 2026.1, oslo.messaging checks only every 500 ms, so each call takes at least that long. It polls
    because a blocking read can hang with eventlet (Launchpad bug 2035113).
    """
    get_reply = waiters_class.get
    if "sleep" not in get_reply.__code__.co_names:
        return

    def get_reply_early(waiters: Any, msg_id: str, timeout: Optional[float]) -> Any:
        start, waited = time.monotonic(), 0.0
        limit = 1 if timeout is None else min(1, timeout / 2)
        while waited < limit and waiters._queues[msg_id].empty():
            time.sleep(0.005)
            waited = time.monotonic() - start
        # The original method must have time for one read, even if the process was suspended beyond the timeout.
        return get_reply(waiters, msg_id, None if timeout is None else timeout - min(waited, limit))

    waiters_class.get = get_reply_early


class PatchOnImport:
    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name != "oslo_messaging._drivers.amqpdriver":
            return None
        spec: Any = PathFinder.find_spec(name, path)
        load = spec.loader.exec_module

        def load_and_patch(module: Any) -> None:
            load(module)
            requeue_after_stop(module.RpcAMQPListener)
            poll_replies_often(module.ReplyWaiters)

        spec.loader.exec_module = load_and_patch
        return spec


sys.meta_path.insert(0, PatchOnImport())
