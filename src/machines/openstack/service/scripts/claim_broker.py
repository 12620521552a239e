"""Marks the virtual hosts of a service's external brokers as used by this installation.

Usage: claim_broker.py CONFIG_FILE [RPC=MARKER] [notifications=MARKER]

A marker is an unused exchange whose argument `alternate-exchange` is the ID of the owner. Unlike a message, it is not
subject to the broker's policies for queues.
"""

import re
import sys
from typing import Any, Optional

import oslo_messaging
from amqp.exceptions import NotFound, PreconditionFailed
from oslo_config import cfg

from pods.result import CheckError
from pods.store_owner import claim_store


def read_owner(connection: Any, marker: str) -> Optional[str]:
    """AMQP shows an argument only in the error for a declaration that lacks it."""
    try:
        for passive in (True, False):
            connection.channel().exchange_declare(marker, "fanout", passive, durable=True, auto_delete=False)
    except NotFound:
        pass
    except PreconditionFailed as error:
        if match := re.search(r"current is .*'([0-9a-f-]{36})'", str(error)):
            return match[1]
        raise
    return None


def claim_broker(purpose: str, marker: str) -> None:
    load = oslo_messaging.get_rpc_transport if purpose == "RPC" else oslo_messaging.get_notification_transport
    # The driver applies the same hosts and TLS options as in the service.
    with load(cfg.CONF)._driver._get_connection("listen", retry=3) as context:
        connection = context.connection.connection

        def write_owner(owner: str) -> None:
            channel, arguments = connection.channel(), {"alternate-exchange": owner}
            channel.exchange_delete(marker)
            channel.exchange_declare(marker, "fanout", durable=True, auto_delete=False, arguments=arguments)

        claim_store(f"RabbitMQ virtual host for {purpose}", read_owner(connection, marker), write_owner)


cfg.CONF(["--config-file", sys.argv[1]])
try:
    for argument in sys.argv[2:]:
        claim_broker(*argument.split("="))
except CheckError as conflict:
    conflict.exit()
