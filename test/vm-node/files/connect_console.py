"""Usage: connect_console.py PORT. Fails unless the console and this client accept each other's current certificate."""

import socket
import ssl
import struct
import sys

PKI = "/run/libvirt/vnc-pki"
VENCRYPT, X509_NONE = 19, 260

connection = socket.create_connection(("127.0.0.1", int(sys.argv[1])))


def read(size: int) -> bytes:
    return connection.recv(size, socket.MSG_WAITALL)


connection.sendall(read(12))  # RFB version
read(2)  # security types
connection.sendall(bytes([VENCRYPT]))
connection.sendall(read(2))  # VeNCrypt version
read(6)  # acknowledgement and subtypes
connection.sendall(struct.pack("!I", X509_NONE))
read(1)

context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.load_verify_locations(f"{PKI}/ca-cert.pem")
context.load_cert_chain(f"{PKI}/server-cert.pem", f"{PKI}/server-key.pem")
sys.exit(context.wrap_socket(connection).recv(4) != bytes(4))
