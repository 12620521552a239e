"""Evacuates all instances of the compute host $HOST. Prints one line per result, and fails if an instance is left.

The compute service is not forced down. That flag would have to be removed manually when the node returns, and it would
bypass Nova's own check that the host has stopped.
"""

import os
import sys
import time
from typing import Any

import openstack
from restore_lock import LOCK_REASON

# Nova reports a stopped service as up for another minute.
SERVICE_DOWN_SECONDS = 120
# Nova records the new host of an instance only after it has cleared the task state.
HOST_UPDATE_SECONDS = 60

host = os.environ["HOST"]
compute = openstack.connect(app_name="kubectl-openstack", api_timeout=60).compute


def request(method: str, path: str, body: Any = None) -> Any:
    # From microversion 2.95, an evacuated instance stays stopped. With 2.53, it returns to its previous state.
    # Microversion 2.73 adds the reason of a lock.
    version = "2.53" if method == "POST" else "2.73"
    return compute.request(path, method, json=body, microversion=version, connect_retries=6, raise_exc=False)


def get(path: str) -> Any:
    reply = request("GET", path)
    openstack.exceptions.raise_from_response(reply)
    return reply.json()


def wait_until_service_is_down() -> None:
    deadline = time.monotonic() + SERVICE_DOWN_SECONDS
    while True:
        services = get(f"/os-services?binary=nova-compute&host={host}")["services"]
        if not services:
            sys.exit(f"Nova has no compute host named {host}.")
        if services[0]["state"] == "down":
            return
        if time.monotonic() > deadline:
            sys.exit(f"nova-compute is still running on {host}, so the node is not powered off. Nothing was evacuated.")
        time.sleep(3)


def list_servers() -> list[Any]:
    servers: list[Any] = []
    query = f"/servers/detail?all_tenants=1&host={host}"
    while page := get(query + (f"&marker={servers[-1]['id']}" if servers else ""))["servers"]:
        servers += page
    # Nova treats the host filter as a regular expression, so node1 also selects node10.
    return [each for each in servers if each["OS-EXT-SRV-ATTR:host"] == host]


def describe(server: Any) -> str:
    return f"Instance {server['id']} ({server['name']!r})"


def wait_for_rebuild(server: Any) -> bool:
    """Prints the result of an evacuation, and returns true if it succeeded."""
    deadline = time.monotonic() + HOST_UPDATE_SECONDS
    while True:
        current = get(f"/servers/{server['id']}")["server"]
        new_host, status = current["OS-EXT-SRV-ATTR:host"], current["status"]
        if current["OS-EXT-STS:task_state"] is not None:
            deadline = time.monotonic() + HOST_UPDATE_SECONDS
        elif new_host != host or status == "ERROR" or time.monotonic() > deadline:
            break
        time.sleep(2)
    if new_host == host or status == "ERROR":
        print(f"{describe(server)} was not evacuated: {current.get('fault', {}).get('message', status)}")
        return False
    print(f"{describe(server)} is {status} on {new_host}")
    return True


wait_until_service_is_down()
servers = list_servers()
accepted = []
for server in servers:
    if (server.get("locked_reason") or "").startswith(LOCK_REASON):
        advice = "It may run on another node. Run `kubectl openstack audit`, and unlock it if it does not."
        print(f"{describe(server)} was not evacuated, because no node has confirmed it since a restore.", advice)
        continue
    reply = request("POST", f"/servers/{server['id']}/action", {"evacuate": {}})
    if reply.ok:
        accepted.append(server)
    else:
        print(f"{describe(server)} was not evacuated: {reply.text}")
evacuated = sum(wait_for_rebuild(server) for server in accepted)
print(f"Evacuated {evacuated} of {len(servers)} instances from {host}.")
sys.exit(evacuated < len(servers))
