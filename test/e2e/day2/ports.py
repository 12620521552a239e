"""Calls each port of a cloud by the library that its clients use: as it should be called, and in four wrong ways.

`given` stands before this text: for each server its host, ports, authority and the key of that. Prints one row for each.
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


def file(text):
    with tempfile.NamedTemporaryFile("w", delete=False) as made:
        made.write(text)
    return made.name


def again(server, key, days):
    """The same authority, by this key, with its end in so many days."""
    real, now = x509.load_pem_x509_certificate(server["authority"].encode()), datetime.datetime.now()
    times = now - datetime.timedelta(2), now + datetime.timedelta(days)
    made = x509.CertificateBuilder(real.issuer, real.subject, key.public_key(), 1, *times, list(real.extensions))
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    return file(made.sign(key, digest).public_bytes(serialization.Encoding.PEM).decode())


def http(_, host, port, trusted):
    requests.get(f"{'https' if trusted else 'http'}://{host}:{port}/", verify=trusted, timeout=20)


def sql(server, host, port, trusted):
    how = {"ssl": {"ca": trusted}} if trusted else {"ssl_disabled": True}
    pymysql.connect(host=host, port=port, user=server["user"], password=server["password"], **how).close()


def broker(server, host, port, trusted):
    how = trusted and {"ca_certs": trusted, "cert_reqs": ssl.CERT_REQUIRED}
    with amqp.Connection(f"{host}:{port}", server["user"], server["password"], ssl=how or False):
        pass


def ovsdb(server, host, port, trusted):
    stream = ovs.stream.Stream
    stream.ssl_set_private_key_file(file(server["leafKey"]))
    stream.ssl_set_certificate_file(file(server["certificate"]))
    stream.ssl_set_ca_cert_file(trusted)
    error, opened = stream.open_block(stream.open(f"{'ssl' if trusted else 'tcp'}:{socket.gethostbyname(host)}:{port}"), 20000)
    if error or ovs.jsonrpc.Connection(opened).transact_block(ovs.jsonrpc.Message.create_request("list_dbs", []))[0]:
        raise OSError(error)


def outcome(server, *how):
    try:
        globals()[server["by"]](server, *how)
        return "let"
    except (OSError, pymysql.OperationalError):
        return "refused"


def row(server):
    host, port, right = server["host"], server["port"], file(server["authority"])
    own = serialization.load_pem_private_key(server["key"].encode(), None)
    return " ".join([
        # By a copy, too: so that the expired one differs in nothing but its end.
        outcome(server, host, port, again(server, own, 1)),
        outcome(server, host, port, again(server, ed25519.Ed25519PrivateKey.generate(), 1)),
        outcome(server, host, server.get("plain", port), None),
        outcome(server, host, port, again(server, own, -1)),
        outcome(server, socket.gethostbyname(host), port, right),
    ])


print(json.dumps({name: row(server) for name, server in given.items()}))
