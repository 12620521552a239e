"""The checks of Neutron."""

import time
from collections.abc import Iterator
from typing import Any

from pods.cloud_checks import CannotCheckError, CheckError, Context, Sample, collected, ensure_one, monitored


def list_own_networks(context: Context) -> Any:
    # Another project could share a network with the same name.
    query = {"name": context.name, "project_id": context.member.find_project_id()}
    return context.member.list_all("network", "/v2.0/networks", "networks", **query)


def require_own_network(context: Context) -> str:
    """Returns the ID of the network of `update_network`, for the checks of other services."""
    for network in list_own_networks(context):
        if network["subnets"]:
            return str(network["id"])
    raise CannotCheckError(f"The network {context.name} does not exist yet")


@monitored("neutron", "read")
def read_networks(context: Context) -> None:
    context.member.get("network", "/v2.0/subnets?limit=1&fields=id")


@monitored("neutron", "write", every=2)
def update_network(context: Context) -> Any:
    """Neutron also writes each change to the OVN northbound database before it responds."""

    def create(kind: str, **fields: Any) -> Any:
        body = {kind: {"name": context.name, **fields}}
        return context.member.call("network", "POST", f"/v2.0/{kind}s", json=body).json()[kind]

    network = ensure_one(
        list_own_networks(context),
        lambda: create("network"),
        lambda network: context.member.call("network", "DELETE", f"/v2.0/networks/{network['id']}"),
    )
    if not network.get("subnets"):
        create("subnet", network_id=network["id"], ip_version=4, cidr="192.0.2.0/24")
    body = {"network": {"description": f"Checked at {int(time.time())}"}}
    context.member.call("network", "PUT", f"/v2.0/networks/{network['id']}", json=body)
    return network


@monitored("neutron", "ovn")
def check_chassis(context: Context) -> None:
    """Listing the agents increments `nb_cfg`. An agent is alive if its chassis has received a recent value."""
    agents = context.admin.list_all("network", "/v2.0/agents", "agents")
    chassis = [agent for agent in agents if agent["binary"] == "ovn-controller"]
    if chassis and not any(agent["alive"] for agent in chassis):
        message = f"None of the {len(chassis)} OVN chassis has confirmed the latest northbound configuration (nb_cfg)"
        raise CheckError(message, "OVNNotSynced")


@collected("neutron", "agents")
def collect_agents(context: Context) -> Iterator[Sample]:
    for agent in context.admin.list_all("network", "/v2.0/agents", "agents"):
        labels = {"service": "neutron", "binary": agent["binary"], "host": agent["host"]}
        yield "openstack_service_up", labels, agent["alive"]
