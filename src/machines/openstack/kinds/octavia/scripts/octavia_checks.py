"""The checks of Octavia."""

import time
from typing import Any

from neutron_checks import require_own_network
from pods.cloud_checks import CheckError, Context, ensure_one, monitored, poll


def call_octavia(context: Context, method: str, path: str = "", **options: Any) -> Any:
    return context.member.call("load-balancer", method, "/v2/lbaas/loadbalancers" + path, **options)


@monitored("octavia", "read")
def read_load_balancers(context: Context) -> Any:
    return context.member.list_all("load-balancer", "/v2/lbaas/loadbalancers", "loadbalancers")


def wait_for_load_balancer(context: Context, lb_id: str) -> str:
    """Returns the provisioning status once no change is pending."""
    for is_late in poll():
        found = [each["provisioning_status"] for each in read_load_balancers(context) if each["id"] == lb_id]
        status = str(found[0]) if found else "DELETED"
        if not status.startswith("PENDING"):
            break
        if is_late:
            raise CheckError(f"The load balancer is still in status {status}. Check the log of the driver agent")
    return status


def delete_load_balancer(context: Context, lb_id: str) -> None:
    wait_for_load_balancer(context, lb_id)
    call_octavia(context, "DELETE", f"/{lb_id}")
    if (status := wait_for_load_balancer(context, lb_id)) != "DELETED":
        raise CheckError(f"The load balancer is in status {status} after its deletion")


@monitored("octavia", "write", every=5)
def update_load_balancer(context: Context) -> None:
    """The status ACTIVE needs Neutron, the OVN northbound database and the driver agent."""

    def create() -> Any:
        body = {"loadbalancer": {"name": context.name, "vip_network_id": require_own_network(context)}}
        return call_octavia(context, "POST", json=body).json()["loadbalancer"]

    found = read_load_balancers(context)
    if found and found[0]["provisioning_status"] == "ERROR" and context.may_replace():
        delete_load_balancer(context, found.pop(0)["id"])
    lb_id = ensure_one(found, create, lambda duplicate: delete_load_balancer(context, duplicate["id"]))["id"]
    if (status := wait_for_load_balancer(context, lb_id)) == "ACTIVE":
        body = {"loadbalancer": {"description": f"Checked at {int(time.time())}"}}
        call_octavia(context, "PUT", f"/{lb_id}", json=body)
        status = wait_for_load_balancer(context, lb_id)
    if status != "ACTIVE":
        raise CheckError(f"The load balancer is in status {status}. Check the log of the Octavia API")
