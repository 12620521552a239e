"""Clears OpenSSL's error queue before each TLS read and write. It runs before OpenStack is imported.

OpenSSL requires the thread's queue to be empty, but Python does not ensure that (python/cpython#148594). The error of a
broken connection then fails the next read on a healthy connection in the same thread. An API then fails a request, and
nova-conductor can spin indefinitely while it stays connected and ready.
"""

import _ssl
import ctypes
import ssl

clear_errors = ctypes.CDLL(getattr(_ssl, "__file__", None)).ERR_clear_error


def with_cleared_errors(method):
    def wrapper(*args, **kwargs):
        clear_errors()
        return method(*args, **kwargs)

    return wrapper


for name in ("read", "write", "send", "do_handshake"):
    setattr(ssl.SSLSocket, name, with_cleared_errors(getattr(ssl.SSLSocket, name)))
