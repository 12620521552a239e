"""Clears OpenSSL's error queue before each TLS read and write. Python imports this module at startup.

OpenSSL requires the thread's queue to be empty, but Python does not ensure that (python/cpython#148594), and under
eventlet all connections share one thread. This was observed to make nova-conductor spin indefinitely while it stayed
connected and ready.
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
