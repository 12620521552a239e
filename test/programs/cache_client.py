"""Clients for the servers of local-cloud.ts.

Usage: cache_client.py FUNCTION. Reads the arguments as a JSON list, and prints the result as JSON.
"""

import json
import select
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request

TOKENS = "https://cloud-keystone-api.default.svc:13000/v3/auth/tokens"
URLS = {"Keystone": TOKENS, "Placement": "https://cloud-placement-api.default.svc:13778/resource_classes"}


def api_context():
    return ssl.create_default_context(cafile="/etc/openstack/apis.crt")


def log_in(password):
    admin = {"name": "admin", "domain": {"id": "default"}}
    identity = {"methods": ["password"], "password": {"user": {**admin, "password": password}}}
    body = json.dumps({"auth": {"identity": identity, "scope": {"project": admin}}}).encode()
    request = urllib.request.Request(TOKENS, body, {"Content-Type": "application/json"})
    return urllib.request.urlopen(request, context=api_context()).headers["X-Subject-Token"]


def validate(api, token, count):
    """Sends requests for which the API validates the token."""
    headers = {"X-Auth-Token": token, "X-Subject-Token": token, "OpenStack-API-Version": "placement 1.2"}
    context = api_context()
    for _ in range(count):
        urllib.request.urlopen(urllib.request.Request(URLS[api], headers=headers), context=context).read()


def count_hits(port, identity):
    """Returns Memcached's hit count, or None if it refuses the client.

    `identity` is None for no TLS, "" for no certificate, or a certificate and its key. The client accepts any server,
    so that only the server can cause a refusal.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if identity:
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(identity.encode())
            context.load_cert_chain(file.name)
    try:
        connection = socket.create_connection(("127.0.0.1", port))
        if identity is not None:
            connection = context.wrap_socket(connection)
        connection.sendall(b"stats\r\n")
        return next((int(line.split()[2]) for line in connection.makefile("rb") if b" get_hits " in line), None)
    except OSError:
        return None


def create_regions(config, count, **overrides):
    """Returns regions of oslo.cache. Each has its own connections, like the eight regions of Keystone."""
    from oslo_cache import core
    from oslo_config import cfg

    core.configure(cfg.CONF)
    cfg.CONF([], default_config_files=[config])
    for name, value in overrides.items():
        cfg.CONF.set_override(name, value, "cache")
    return [core.configure_cache_region(cfg.CONF, core.create_region()) for _ in range(count)]


def count_connection_attempts(config):
    """Reads from eight regions while the server does not respond. Returns the number of connections to the server."""
    server = socket.create_server(("127.0.0.1", 0))
    address = f"127.0.0.1:{server.getsockname()[1]}"
    for region in create_regions(config, 8, memcache_servers=[address], memcache_dead_retry=3600):
        region.get("key")
    attempts = 0
    while select.select([server], [], [], 0)[0]:
        server.accept()
        attempts += 1
    return attempts


def use_cache(config, options):
    """Returns the length of a value that oslo.cache reads, or None for a miss. With `write`, it stores one first."""
    if options.get("eventlet"):
        import eventlet

        eventlet.monkey_patch()
    overrides = {"memcache_servers": [options["server"]]} if "server" in options else {}
    region, other_region = create_regions(config, 2, **overrides)
    if "write" in options:
        region.set("key", "x" * options["write"])
    if options.get("deleteDuringOutage"):
        subprocess.run(["ip", "link", "set", "lo", "down"], check=True)
        (other_region if options["deleteDuringOutage"] == "other region" else region).delete("key")
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        # Wait until the client uses the server again.
        while not region.get("other"):
            region.set("other", 1)
            time.sleep(0.1)
    value = region.get("key")
    return len(value) if value else None


print(json.dumps(globals()[sys.argv[1]](*json.load(sys.stdin))))
