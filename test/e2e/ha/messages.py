"""Publishes numbered messages with publisher confirms until /tmp/stop exists, and then consumes them.

Creates /tmp/filled when each queue has its first 1000 messages. Prints a JSON object with the counts of each queue type.
Environment: BROKER (host:port), USER, PASSWORD and CA_FILE.
"""

import json
import os
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Barrier
from typing import Any

import amqp

queue_types = ["quorum", "classic"]
backlog = 1000
filled = Barrier(len(queue_types), Path("/tmp/filled").touch)


def connect() -> Any:
    login = [os.environ[name] for name in ("BROKER", "USER", "PASSWORD")]
    tls = {"ca_certs": os.environ["CA_FILE"], "cert_reqs": ssl.CERT_REQUIRED}
    return amqp.Connection(*login, ssl=tls, confirm_publish=True, read_timeout=10, write_timeout=10)


def publish_and_consume(queue: str) -> dict[str, float]:
    confirmed: dict[int, float] = {}
    number = 0

    def publish(channel: Any) -> None:
        nonlocal number
        number += 1
        channel.basic_publish(amqp.Message(str(number), delivery_mode=2), queue, "key", confirm_timeout=10)
        confirmed[number] = time.monotonic()

    # The exchange and the binding are declared only once, so they must survive the migration of the metadata store.
    with connect() as connection:
        channel = connection.channel()
        channel.exchange_declare(queue, "topic", durable=True, auto_delete=False)
        channel.queue_declare(queue, durable=True, auto_delete=False, arguments={"x-queue-type": queue})
        channel.queue_bind(queue, queue, "key")
        while number < backlog:
            publish(channel)
    filled.wait()

    while not Path("/tmp/stop").exists():
        connection = connect()
        try:
            connection.connect()
            channel = connection.channel()
            while not Path("/tmp/stop").exists():
                publish(channel)
                time.sleep(0.1)
        except (OSError, amqp.AMQPError, amqp.exceptions.MessageNacked):
            time.sleep(0.5)
        finally:
            connection.collect()

    received = set()
    with connect() as connection:
        channel = connection.channel()
        publish(channel)
        while message := channel.basic_get(queue, no_ack=True):
            received.add(int(message.body))
    times = list(confirmed.values())[backlog:]
    return {
        "confirmed": len(confirmed),
        "lost": len(confirmed.keys() - received),
        "longestPauseSeconds": round(max(times[i] - times[i - 1] for i in range(1, len(times))), 1),
    }


with ThreadPoolExecutor() as pool:
    print(json.dumps(dict(zip(queue_types, pool.map(publish_and_consume, queue_types), strict=True))))
