"""Puts compute hosts into availability zones through the Nova API at $NOVA_URL.

$ZONES has one entry HOST=ZONE for each host, separated by spaces. An empty zone means Nova's default zone. Each zone is a
host aggregate whose name starts with PREFIX. Other aggregates and hosts that are not listed stay unchanged.

The termination message is "none", or HOST=servers for the hosts whose instances prevent the change, separated by commas.
"""

import os
import sys
from typing import Any

from keystone_client import create_session, read_file

PREFIX = "node-groups-"

session = create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")


class RejectedError(Exception):
    """Nova has rejected a request. The argument is Nova's explanation."""


def call_api(method: str, path: str, body: Any = None) -> Any:
    url = os.environ["NOVA_URL"] + path
    response = session.request(url, method, json=body, connect_retries=6, timeout=60, raise_exc=False)
    if response.status_code in (400, 409):
        raise RejectedError(*(error["message"] for error in response.json().values()))
    response.raise_for_status()
    return response.json() if response.content else None


def change_membership(aggregate: Any, action: str, host: str) -> None:
    result = call_api("POST", f"/os-aggregates/{aggregate['id']}/action", {action: {"host": host}})
    aggregate["hosts"] = result["aggregate"]["hosts"]


def assign(host: str, zone: str) -> None:
    for name, aggregate in aggregates.items():
        if host in aggregate["hosts"] and name != PREFIX + zone:
            change_membership(aggregate, "remove_host", host)
    if not zone:
        return
    if (name := PREFIX + zone) not in aggregates:
        created = call_api("POST", "/os-aggregates", {"aggregate": {"name": name, "availability_zone": zone}})
        aggregates[name] = {**created["aggregate"], "hosts": []}
    if host not in aggregates[name]["hosts"]:
        change_membership(aggregates[name], "add_host", host)
        print(f"Added {host} to the availability zone {zone}")


zones = dict(entry.split("=") for entry in os.environ["ZONES"].split())
registered = {service["host"] for service in call_api("GET", "/os-services?binary=nova-compute")["services"]}
all_aggregates = call_api("GET", "/os-aggregates")["aggregates"]
aggregates = {each["name"]: each for each in all_aggregates if each["name"].startswith(PREFIX)}

errors = []
blocked = []
# A node that has been unreachable since it was added has no compute service yet.
for host in sorted(registered & zones.keys()):
    try:
        assign(host, zones[host])
    except RejectedError as error:
        message = f"Cannot change the availability zone of {host}: {error}"
        # Nova has no error code for a host with instances. See AggregateAPI in nova/compute/api.py.
        if "instance" in str(error):
            print(message)
            blocked.append(f"{host}=servers")
        else:
            errors.append(message)
for aggregate in aggregates.values():
    if not aggregate["hosts"]:
        call_api("DELETE", f"/os-aggregates/{aggregate['id']}")
if errors:
    sys.exit("\n".join(errors))
with open("/dev/termination-log", "w", encoding="utf-8") as file:
    # Kubernetes truncates the message to 4096 bytes, and a host name has up to 253.
    file.write(",".join(blocked[:15]) or "none")
