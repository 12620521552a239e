"""Makes a server load its mounted certificates, and verifies the result with a TLS handshake on each port.

TLS_LISTENERS is a space-separated list of PROTOCOL:PORT:DIRECTORY. The arguments are an optional reload command.

Exits with 1 if a port serves another certificate. Exits with 75 if a restart would do harm: the files are damaged, or
the server is still starting, which can include a long recovery.
"""

import contextlib
import os
import socket
import ssl
import struct
import subprocess
import sys

TIMEOUT_SECONDS = 10
# The packet SSLRequest: length 32, sequence number 1, and the capabilities CLIENT_PROTOCOL_41 and CLIENT_SSL.
MYSQL_SSL_REQUEST = struct.pack("<B2xBI28x", 32, 1, 0x200 | 0x800)


def postpone(reason):
    print(f"The reload of the certificates is postponed: {reason}")
    sys.exit(os.EX_TEMPFAIL)


def connect_to_pod(port):
    """In a dual-stack Pod, the Raft port of OVN listens on only one of the addresses."""
    *others, last = os.environ["POD_IPS"].split(",")
    for address in others:
        with contextlib.suppress(ConnectionRefusedError):
            return socket.create_connection((address, port), TIMEOUT_SECONDS)
    return socket.create_connection((last, port), TIMEOUT_SECONDS)


class Listener:
    def __init__(self, text):
        self.protocol, self.port, directory = text.split(":")
        # Comparing the certificates replaces the verification, which an expired certificate would fail.
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        try:
            # This also checks that the key matches. Memcached would drop its working pair for a damaged one.
            self.tls.load_cert_chain(f"{directory}/tls.crt", f"{directory}/tls.key")
            with open(f"{directory}/tls.crt") as file:
                self.mounted = ssl.PEM_cert_to_DER_cert(file.read().split(ssl.PEM_FOOTER)[0] + ssl.PEM_FOOTER)
        except (OSError, ValueError) as error:
            postpone(f"{directory} has no valid key pair ({error})")

    @contextlib.contextmanager
    def connect(self):
        try:
            with connect_to_pod(int(self.port)) as connection:
                if self.protocol == "mysql":
                    connection.recv(4096)
                    connection.sendall(MYSQL_SSL_REQUEST)
                with self.tls.wrap_socket(connection) as secured:
                    yield secured
        except (ConnectionRefusedError, socket.timeout):
            postpone(f"port {self.port} does not respond")
        except OSError as error:
            sys.exit(f"The TLS connection to port {self.port} failed: {error}")

    def reload(self):
        if self.protocol == "memcached":
            with self.connect() as connection:
                connection.sendall(b"refresh_certs\r\n")
                connection.recv(4096)

    def is_current(self):
        with self.connect() as connection:
            return connection.getpeercert(binary_form=True) == self.mounted


listeners = [Listener(text) for text in os.environ["TLS_LISTENERS"].split()]
with contextlib.suppress(subprocess.TimeoutExpired):
    subprocess.run(sys.argv[1:] or ["true"], timeout=TIMEOUT_SECONDS, check=False)
for listener in listeners:
    listener.reload()
if outdated := [listener.port for listener in listeners if not listener.is_current()]:
    sys.exit(f"Waiting for the renewed certificate on port {', '.join(outdated)}")
print(f"Verified the renewed certificate on port {', '.join(listener.port for listener in listeners)}")
