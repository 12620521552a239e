"""Keeps an RPC server from losing the requests that RabbitMQ delivers while the server shuts down.

A stopped oslo.messaging server stays subscribed until it closes its connection. While it closes the connection, it
acknowledges the pending requests but never handles them, so their callers time out. This patch leaves those requests
unacknowledged, so RabbitMQ delivers them to another server. Source: `RpcAMQPListener` in oslo.messaging's
`amqpdriver.py`.

The patch is applied when the service imports oslo.messaging. An earlier import would precede eventlet's monkey patch.
"""

import sys
from importlib.machinery import PathFinder
from typing import Any


class RequeueAfterStop:
    def find_spec(self, name: str, path: Any, target: Any = None) -> Any:
        if name != "oslo_messaging._drivers.amqpdriver":
            return None
        spec: Any = PathFinder.find_spec(name, path)
        load = spec.loader.exec_module

        def load_and_patch(module: Any) -> None:
            load(module)
            receive = module.RpcAMQPListener.__call__

            def receive_until_stopped(listener: Any, message: Any) -> None:
                if not listener._shutoff.is_set():
                    receive(listener, message)

            module.RpcAMQPListener.__call__ = receive_until_stopped

        spec.loader.exec_module = load_and_patch
        return spec


sys.meta_path.insert(0, RequeueAfterStop())
