"""Makes python-memcached connect with mutual TLS (ADR 68).

Pods mount this file as memcache.py on PYTHONPATH, next to the certificate files. It replaces itself with the installed
module. It therefore runs only when OpenStack imports that module, which is after eventlet has patched the sockets.
"""

import importlib.machinery
import importlib.util
import logging
import socket
import ssl
import sys
from pathlib import Path
from typing import Any

directory = Path(__file__).parent
spec = importlib.machinery.PathFinder.find_spec("memcache", [path for path in sys.path if Path(path) != directory])
if spec is None or spec.loader is None:
    raise ImportError("The image must contain the Python package python-memcached")
memcache = sys.modules["memcache"] = importlib.util.module_from_spec(spec)
spec.loader.exec_module(memcache)

context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.load_verify_locations(directory / "memcached-ca.crt")
context.load_cert_chain(directory / "memcached-tls.crt", directory / "memcached-tls.key")


def get_tls_socket(host: Any) -> Any:
    """Returns the connection to a server, or None while it is unavailable. The caller treats None as a cache miss."""
    if host._check_dead():
        return None
    if host.socket is None:
        try:
            host.socket = socket.socket(host.family)
            host.socket.settimeout(host.socket_timeout)
            # A large value takes several TLS records, and Nagle's algorithm would delay the last one.
            host.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            host.socket.connect(host.address)
            host.socket = context.wrap_socket(host.socket, server_hostname=host.address[0])
            host.buffer = b""
            if host.flush_on_next_connect:
                host.flush()
                host.flush_on_next_connect = 0
        except OSError as error:
            logging.getLogger("memcache").warning("Cannot connect to Memcached at %s:%s: %s", *host.address, error)
            host.mark_dead(error)
    return host.socket


if not hasattr(memcache._Host, "_get_socket"):
    raise ImportError("This version of python-memcached is not supported. Install version 1.62 in the image")
memcache._Host._get_socket = get_tls_socket
