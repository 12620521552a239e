"""Connects to each TLS port of a control plane with the library that its clients use.

Makes five attempts per server: valid CA, wrong CA, no TLS, expired CA and wrong host name. Prints one row per server.
The caller prepends a definition of `servers`, which has the host, ports, CA certificate and CA key of each server.
"""

import datetime
import json
import socket
import ssl
import tempfile

import amqp
import ovs.jsonrpc
import ovs.stream
import pymysql
import requests
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ed25519


def write_temp_file(text):
    with tempfile.NamedTemporaryFile("w", delete=False) as file:
        file.write(text)
    return file.name


def reissue_ca(server, key, days):
    """Reissues the CA certificate with the given key and an expiry in `days` days. Returns the path of the file."""
    original, now = x509.load_pem_x509_certificate(server["caCertificate"].encode()), datetime.datetime.now()
    validity = now - datetime.timedelta(2), now + datetime.timedelta(days)
    builder = x509.CertificateBuilder(
        original.issuer, original.subject, key.public_key(), 1, *validity, list(original.extensions)
    )
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    return write_temp_file(builder.sign(key, digest).public_bytes(serialization.Encoding.PEM).decode())


def http(_, host, port, ca_file):
    requests.get(f"{'https' if ca_file else 'http'}://{host}:{port}/", verify=ca_file, timeout=20)


def sql(server, host, port, ca_file):
    options = {"ssl": {"ca": ca_file}} if ca_file else {"ssl_disabled": True}
    pymysql.connect(host=host, port=port, user=server["user"], password=server["password"], **options).close()


def broker(server, host, port, ca_file):
    options = ca_file and {"ca_certs": ca_file, "cert_reqs": ssl.CERT_REQUIRED}
    login = f"{host}:{port}", server["user"], server["password"]
    with amqp.Connection(*login, ssl=options or False, connect_timeout=20):
        pass


def ovsdb(server, host, port, ca_file):
    stream = ovs.stream.Stream
    stream.ssl_set_private_key_file(write_temp_file(server["leafKey"]))
    stream.ssl_set_certificate_file(write_temp_file(server["certificate"]))
    stream.ssl_set_ca_cert_file(ca_file)
    error, opened = stream.open_block(
        stream.open(f"{'ssl' if ca_file else 'tcp'}:{socket.gethostbyname(host)}:{port}"), 20000
    )
    if error or ovs.jsonrpc.Connection(opened).transact_block(ovs.jsonrpc.Message.create_request("list_dbs", []))[0]:
        raise OSError(error)


def try_connect(server, *options):
    try:
        globals()[server["protocol"]](server, *options)
        return "accepted"
    except (OSError, pymysql.OperationalError):
        return "rejected"


def check_server(server):
    host, port, ca_file = server["host"], server["port"], write_temp_file(server["caCertificate"])
    ca_key = serialization.load_pem_private_key(server["key"].encode(), None)
    return " ".join(
        [
            # The valid case also uses a reissued CA, so that the expired case differs only in the expiry date.
            try_connect(server, host, port, reissue_ca(server, ca_key, 1)),
            try_connect(server, host, port, reissue_ca(server, ed25519.Ed25519PrivateKey.generate(), 1)),
            try_connect(server, host, server.get("plaintextPort", port), None),
            try_connect(server, host, port, reissue_ca(server, ca_key, -1)),
            try_connect(server, socket.gethostbyname(host), port, ca_file),
        ]
    )


print(json.dumps({name: check_server(server) for name, server in servers.items()}))  # noqa: F821
