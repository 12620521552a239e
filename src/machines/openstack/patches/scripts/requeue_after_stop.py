"""Leaves the requests that arrive during a shutdown unacknowledged, so that RabbitMQ delivers them elsewhere.

A stopped server stays subscribed until it closes its connection. It would acknowledge these requests without
handling them, and their callers would time out.
"""

from typing import Any

from oslo_messaging._drivers.amqpdriver import RpcAMQPListener

receive = RpcAMQPListener.__call__


def receive_until_stopped(listener: Any, message: Any) -> None:
    if not listener._shutoff.is_set():
        receive(listener, message)


RpcAMQPListener.__call__ = receive_until_stopped
