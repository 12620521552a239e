"""Makes python-memcached connect with mutual TLS (ADR 16)."""

import logging
import socket
import ssl
import time
from pathlib import Path
from typing import Any

import memcache

directory = Path("/etc/memcached-client")
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.load_verify_locations(directory / "memcached-ca.crt")
context.load_cert_chain(directory / "memcached-tls.crt", directory / "memcached-tls.key")

# The time until which the process does not connect to each server. Keystone has a client for each of its eight cache
# regions, and a request would otherwise wait for the timeout of each one.
dead_until: dict[tuple[str, int], float] = {}


def get_tls_socket(host: Any) -> Any:
    """Returns the connection to a server, or None while it is unavailable. The caller treats None as a cache miss."""
    if host._check_dead():
        return None
    retry_time = dead_until.get(host.address, 0)
    if host.socket is None and time.time() < retry_time:
        host.mark_dead("another client could not connect")
        host.deaduntil = retry_time
    elif host.socket is None:
        try:
            host.socket = socket.socket(host.family)
            host.socket.settimeout(host.socket_timeout)
            # A large value takes several TLS records, and Nagle's algorithm would delay the last one.
            host.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            host.socket.connect(host.address)
            host.socket = context.wrap_socket(host.socket, server_hostname=host.address[0])
            host.buffer = b""
            # The client that missed an invalidation may never connect again, so the first one that does must flush.
            was_dead = dead_until.pop(host.address, None) is not None
            if host.flush_on_next_connect or (was_dead and host.flush_on_reconnect):
                host.flush_on_next_connect = 0
                host.flush()
        except OSError as error:
            logging.getLogger("memcache").warning("Cannot connect to Memcached at %s:%s: %s", *host.address, error)
            host.mark_dead(error)
            dead_until[host.address] = host.deaduntil
    return host.socket


memcache._Host._get_socket = get_tls_socket
