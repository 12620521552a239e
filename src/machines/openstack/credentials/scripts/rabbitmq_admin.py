"""Administers RabbitMQ through the management API at $URL.

Usage: rabbitmq_admin.py grant|revoke|remove|configure|enable-feature-flags

$USERS is a JSON list of {name, key, permissions}, where `key` is the name of the password file. `grant` creates these
users and the virtual host $VHOST. `revoke` deletes all other users whose name starts with $PREFIX. `remove` also
deletes the virtual host. `configure` combines `grant` and `revoke`, and limits each queue to $MAX_QUEUE_BYTES.
Queues that match the pattern $EXPIRING_QUEUES are deleted when they have no consumer for 30 minutes.

`enable-feature-flags` enables all stable feature flags. RabbitMQ rejects this while a member is down.
"""

import base64
import json
import os
import ssl
import sys
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

from pods.result import report_success

# oslo.messaging uses the same time for its reply and fanout queues.
QUEUE_EXPIRY_MS = 1_800_000


def read_secret(key: str) -> str:
    with open("/etc/broker/" + key, encoding="utf-8") as file:
        return file.read()


basic_auth = base64.b64encode(f"{read_secret('username')}:{read_secret('password')}".encode()).decode()
tls_context = ssl.create_default_context(cadata=read_secret("ca.crt"))
verb, vhost, users = sys.argv[1], os.getenv("VHOST", "/"), json.loads(os.getenv("USERS", "[]"))


def call_api(method: str, *path: str, **body: Any) -> Any:
    """Returns the parsed response body. Exits on any error, except when an object to delete does not exist."""
    url = "/".join([os.environ["URL"], *(urllib.parse.quote(segment, safe="") for segment in path)])
    headers = {"Authorization": "Basic " + basic_auth, "Content-Type": "application/json"}
    data = json.dumps(body).encode() if method == "PUT" else None
    request = urllib.request.Request(url, data, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60, context=tls_context) as response:
            return json.loads(response.read() or "null")
    except urllib.error.URLError as error:
        if method != "DELETE" or getattr(error, "code", None) != 404:
            # Other responses can quote a password from the request.
            has_reason = path[0] == "feature-flags"
            reason = error.read().decode() if has_reason and isinstance(error, urllib.error.HTTPError) else ""
            sys.exit(f"{method} {url}: {error} {reason}".strip())


def list_other_users() -> list[str]:
    others = {each["name"] for each in call_api("GET", "users")} - {user["name"] for user in users}
    return [name for name in others if name.startswith(os.environ["PREFIX"])]


def list_disabled_flags() -> list[str]:
    flags = call_api("GET", "feature-flags")
    return [flag["name"] for flag in flags if flag["stability"] != "experimental" and flag["state"] != "enabled"]


if verb == "enable-feature-flags":
    for name in list_disabled_flags():
        call_api("PUT", "feature-flags", name, "enable")
        print("Enabled feature flag", name)
    if remaining := list_disabled_flags():
        sys.exit("These feature flags are still disabled: " + ", ".join(remaining))
if verb in ("grant", "configure"):
    if vhost not in [each["name"] for each in call_api("GET", "vhosts")]:
        call_api("PUT", "vhosts", vhost)
    if verb == "configure":
        # A full queue drops its oldest messages. Unlike a policy, an operator policy cannot be overridden by another.
        policy = {"apply-to": "queues", "definition": {"max-length-bytes": int(os.environ["MAX_QUEUE_BYTES"])}}
        call_api("PUT", "operator-policies", vhost, "size-limit", pattern=".*", **policy)
    if pattern := os.getenv("EXPIRING_QUEUES"):
        policy = {"apply-to": "queues", "definition": {"expires": QUEUE_EXPIRY_MS}}
        call_api("PUT", "operator-policies", vhost, "expire-unused", pattern=pattern, **policy)
    for user in users:
        call_api("PUT", "users", user["name"], password=read_secret(user["key"]), tags="")
        for endpoint, permissions in user["permissions"].items():
            # RabbitMQ 4.3 rejects topic permissions for a missing exchange. Declare it as oslo.messaging does.
            exchange = permissions.get("exchange")
            if exchange and exchange not in [each["name"] for each in call_api("GET", "exchanges", vhost)]:
                call_api("PUT", "exchanges", vhost, exchange, type="topic", durable=True)
            call_api("PUT", endpoint, vhost, user["name"], **permissions)
        print("Configured RabbitMQ user", user["name"])
if verb == "grant" and not list_other_users():
    report_success(isOnlyCredential=True)
if verb in ("revoke", "remove", "configure"):
    for other_name in list_other_users():
        call_api("DELETE", "users", other_name)
        print("Deleted RabbitMQ user", other_name)
if verb == "remove" and vhost != "/":
    call_api("DELETE", "vhosts", vhost)
