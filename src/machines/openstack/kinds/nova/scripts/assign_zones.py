"""Puts compute hosts into availability zones through the Nova API at $NOVA_URL.

$ZONES has one entry HOST=ZONE for each host, separated by spaces. An empty zone means Nova's default zone. Each zone is a
host aggregate whose name starts with PREFIX. Other aggregates and hosts that are not listed stay unchanged
in Nova.

The scheduler finds the hosts of a zone through the aggregates in Placement, at $PLACEMENT_URL. If Nova cannot add a
host to the aggregate in Placement, it only logs a warning. This script adds the missing hosts.

The result lists the hosts whose instances prevent the change.
"""

import os
import re
import sys
from functools import partial
from typing import Any

from keystoneauth1 import exceptions

from pods.keystone_client import create_session, read_file
from pods.paging import list_all
from pods.result import report_success

PREFIX = "node-groups-"

session = create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")
errors: list[str] = []


class RejectedError(Exception):
    """Nova has rejected a request. The argument is Nova's explanation."""


def call_api(method: str, path: str, body: Any = None) -> Any:
    url, headers = os.environ["NOVA_URL"] + path, {"OpenStack-API-Version": "compute 2.69"}
    response = session.request(url, method, json=body, headers=headers, connect_retries=6, timeout=60, raise_exc=False)
    if response.status_code in (400, 409):
        raise RejectedError(*(error["message"] for error in response.json().values()))
    response.raise_for_status()
    return response.json() if response.content else None


def call_placement(method: str, path: str, body: Any = None) -> Any:
    url, headers = os.environ["PLACEMENT_URL"] + path, {"OpenStack-API-Version": "placement 1.19"}
    return session.request(url, method, json=body, headers=headers, connect_retries=6, timeout=60).json()


list_in_nova = partial(list_all, partial(call_api, "GET"))
list_providers = partial(list_all, partial(call_placement, "GET"), "/resource_providers", "resource_providers")


def copy_to_placement(aggregate: Any, hypervisors: list[Any]) -> None:
    """The ID of a hypervisor is also the UUID of its resource provider."""
    member_ids = {member["uuid"] for member in list_providers(member_of=aggregate["uuid"])}
    for hypervisor in hypervisors:
        host = hypervisor["service"]["host"]
        if host in aggregate["hosts"] and hypervisor["id"] not in member_ids:
            print(f"Adding {host} to the aggregate {aggregate['name']} in Placement")
            path = f"/resource_providers/{hypervisor['id']}/aggregates"
            try:
                current = call_placement("GET", path)
            except exceptions.NotFound:
                errors.append(f"Compute host {host} has no resource provider in Placement. Check its nova-compute log")
                continue
            call_placement("PUT", path, {**current, "aggregates": [*current["aggregates"], aggregate["uuid"]]})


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


# A zone can contain spaces, but no equals sign.
zones = dict(re.findall(r"(\S+)=([^=]*)(?: |$)", os.environ["ZONES"]))
services = list_in_nova("/os-services", "services", binary="nova-compute")
if any("state" not in service for service in services):
    sys.exit("Nova cannot list the compute hosts, because the cell database does not respond")
registered = {service["host"] for service in services}
all_aggregates = list_in_nova("/os-aggregates", "aggregates")
aggregates = {each["name"]: each for each in all_aggregates if each["name"].startswith(PREFIX)}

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
            blocked.append(host)
        else:
            errors.append(message)
hypervisors = list_in_nova("/os-hypervisors/detail", "hypervisors")
for aggregate in aggregates.values():
    if aggregate["hosts"]:
        copy_to_placement(aggregate, hypervisors)
    else:
        call_api("DELETE", f"/os-aggregates/{aggregate['id']}")
if errors:
    sys.exit("\n".join(errors))
# A result has at most 4096 bytes, and a host name has up to 253.
report_success(hosts=dict.fromkeys(blocked[:15], "servers"))
