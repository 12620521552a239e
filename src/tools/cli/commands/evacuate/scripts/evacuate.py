"""Evacuates all instances of the compute host $HOST. Prints one line per result, and fails if an instance is left.

Paused and suspended instances are evacuated only if $RESTART_PAUSED is "true".

The compute service is not forced down. That flag would have to be removed manually when the node returns, and it would
bypass Nova's own check that the host has stopped.
"""

import os
import random
import sys
import time
from typing import Any, Optional

import openstack

from pods.paging import list_all
from pods.restore_lock import LOCK_REASON

# Nova reports a stopped service as up for another minute.
SERVICE_DOWN_SECONDS = 120
# Nova records the new host of an instance only after it has cleared the task state.
HOST_UPDATE_SECONDS = 60
# The scheduler can select one host for two concurrent evacuations of an anti-affinity group. Nova then fails one or both
# with this message, and does not reschedule them. See GroupAffinityViolation in nova/exception.py.
GROUP_CONFLICT = "instance group policy was violated"
MAX_RETRIES = 3
# See nova/compute/power_state.py.
POWERED_OFF = 4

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
        services = list_all(get, "/os-services", "services", binary="nova-compute", host=host)
        if not services:
            sys.exit(f"Nova has no compute host named {host}.")
        if services[0]["state"] == "down":
            return
        if time.monotonic() > deadline:
            sys.exit(f"nova-compute is still running on {host}, so the node is not powered off. Nothing was evacuated.")
        time.sleep(3)


def list_servers() -> list[Any]:
    servers = list_all(get, "/servers/detail", "servers", all_tenants="1", host=host)
    # Nova treats the host filter as a regular expression, so node1 also selects node10.
    return [each for each in servers if each["OS-EXT-SRV-ATTR:host"] == host]


def describe(server: Any) -> str:
    return f"Instance {server['id']} ({server['name']!r})"


def is_stopped(server: Any) -> bool:
    """A failed evacuation sets the status ERROR, and keeps the power state."""
    if server["status"] == "ERROR":
        return bool(server.get("OS-EXT-STS:power_state") == POWERED_OFF)
    return bool(server["status"] == "SHUTOFF")


def send_action(server: Any, action: str, body: Any) -> Optional[str]:
    """Returns Nova's response if it rejects the action."""
    reply = request("POST", f"/servers/{server['id']}/action", {action: body})
    return None if reply.ok else str(reply.text)


def start_evacuation(server: Any) -> Optional[str]:
    """Returns the reason if the evacuation has not started."""
    if (server.get("locked_reason") or "").startswith(LOCK_REASON):
        return (
            "no node has confirmed it since a restore. "
            "It may run on another node. Run `kubectl openstack audit`, and unlock it if it does not."
        )
    if server["status"] in ("PAUSED", "SUSPENDED"):
        if os.environ.get("RESTART_PAUSED") != "true":
            return f"it is {server['status']}. To boot it on another node, run the command again with --restart-paused."
        # Nova evacuates only active, stopped and failed instances.
        if rejection := send_action(server, "os-resetState", {"state": "error"}):
            return rejection
    return send_action(server, "evacuate", {})


def wait_for_rebuild(server: Any) -> Optional[str]:
    """Prints the new host of an instance, or returns the reason why it has none."""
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
        return str(current.get("fault", {}).get("message", status))
    print(f"{describe(server)} is {status} on {new_host}")
    # Nova always boots a failed instance, so a retry starts an instance that was stopped.
    if status == "ACTIVE" and is_stopped(server):
        print(f"{describe(server)} was stopped before:", send_action(server, "os-stop", None) or "stopping it again")
    return None


def retry_group_conflict(server: Any, failure: Optional[str]) -> Optional[str]:
    for _ in range(MAX_RETRIES):
        if failure is None or GROUP_CONFLICT not in failure:
            break
        print(f"{describe(server)} conflicted with another member of its server group. Retrying.")
        # The Job for another failed node may retry a member of the same group.
        time.sleep(random.uniform(0, 10))
        failure = send_action(server, "evacuate", {}) or wait_for_rebuild(server)
    return failure


wait_until_service_is_down()
servers = list_servers()
rejections = [start_evacuation(server) for server in servers]
failures = [rejections[index] or wait_for_rebuild(server) for index, server in enumerate(servers)]
evacuated = 0
# Retry one instance at a time, after all others have finished.
for index, server in enumerate(servers):
    if failure := retry_group_conflict(server, failures[index]):
        print(f"{describe(server)} was not evacuated: {failure}")
    else:
        evacuated += 1
print(f"Evacuated {evacuated} of {len(servers)} instances from {host}.")
sys.exit(evacuated < len(servers))
