"""Applies the connection timeout of an ldaps:// server to its TLS handshake too."""

import socket
import ssl
from typing import Optional
from urllib.parse import urlsplit


def is_handshake_late(url: str, timeout_seconds: Optional[float]) -> bool:
    """Sends no data. libldap verifies the certificate on its own connection, and reports all other errors."""
    server = urlsplit(url)
    if server.scheme != "ldaps":
        return False
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    try:
        with socket.create_connection((server.hostname, server.port or 636), timeout_seconds) as connection:
            context.wrap_socket(connection, server_hostname=server.hostname).close()
    except (OSError, ValueError) as error:
        return isinstance(error, socket.timeout)
    return False
