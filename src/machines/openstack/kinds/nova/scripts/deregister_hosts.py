"""Deletes the compute services of the hosts in $HOSTS (separated by spaces) through the Nova API at $NOVA_URL.

Nova deletes a service together with its cell mapping, aggregate memberships and Placement resource provider. It rejects
the request while the host has instances. A service that is still up is skipped, because its process would keep running
without a service record until it restarts. So is a host in an aggregate that the operator does not manage: after a
reinstallation, it would return without the restrictions of that aggregate.

Nova only logs a failure to delete the resource provider, so this script checks Placement, at $PLACEMENT_URL. A remaining
provider would prevent a new node with the same name from registering.

OVN keeps the chassis of a removed node, so the Neutron agents of the deregistered hosts in $WITHOUT_NETWORK are deleted
as well, at $NEUTRON_URL.

The result maps each retained host to the cause: up, servers or aggregates.
"""

import contextlib
import os
import signal
import sys
import time
from typing import Any

from keystoneauth1 import exceptions

from pods.keystone_client import create_session, read_file
from pods.paging import list_all
from pods.result import is_too_large, report_success

hosts = os.environ["HOSTS"].split()
session = create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")
signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before all compute services were deregistered"))


def call_api(method: str, path: str) -> Any:
    headers = {"OpenStack-API-Version": "compute 2.69"}
    return session.request(os.environ["NOVA_URL"] + path, method, connect_retries=6, timeout=60, headers=headers)


def call_placement(method: str, path: str) -> Any:
    url = os.environ["PLACEMENT_URL"] + "/resource_providers" + path
    headers = {"OpenStack-API-Version": "placement 1.14"}
    return session.request(url, method, connect_retries=6, timeout=60, headers=headers)


def list_in_nova(path: str, key: str, **filters: str) -> list[Any]:
    return list_all(lambda page: call_api("GET", page).json(), path, key, **filters)


def is_compute_node(uuid: str) -> bool:
    try:
        call_api("GET", f"/os-hypervisors/{uuid}")
    except exceptions.NotFound:
        return False
    return True


def delete_provider(provider: Any, providers: list[Any]) -> None:
    """Deletes a resource provider after its children, such as the providers of GPUs."""
    for child in providers:
        if child["parent_provider_uuid"] == provider["uuid"]:
            delete_provider(child, providers)
    call_placement("DELETE", f"/{provider['uuid']}")


def is_orphaned(provider: Any, host: str) -> bool:
    # A provider has the name of its hypervisor, which can be fully qualified or belong to another compute service.
    is_named_after_host = provider["name"] == host or provider["name"].startswith(host + ".")
    return is_named_after_host and provider["parent_provider_uuid"] is None and not is_compute_node(provider["uuid"])


def delete_network_agents(host: str) -> None:
    url = os.environ["NEUTRON_URL"] + "/v2.0/agents"
    agents = list_all(lambda page: session.get(page, connect_retries=6, timeout=60).json(), url, "agents", host=host)
    for agent in agents:
        if agent["host"] == host:
            with contextlib.suppress(exceptions.NotFound):
                session.delete(f"{url}/{agent['id']}", connect_retries=6, timeout=60)
                print("Deleted the", agent["agent_type"], "of host", host)


aggregates = list_in_nova("/os-aggregates", "aggregates")
aggregated = {host for each in aggregates if not each["name"].startswith("node-groups-") for host in each["hosts"]}
retained = {}
# Nova reports a stopped service as up for another minute.
deadline = time.monotonic() + 120
while hosts:
    services = {each["host"]: each for each in list_in_nova("/os-services", "services", binary="nova-compute")}
    for host in list(hosts):
        service = services.get(host, {"state": "deleted"})
        if "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        if service["state"] == "up":
            if time.monotonic() < deadline:
                continue
            retained[host] = "up"
        elif service["state"] == "down" and host in aggregated:
            retained[host] = "aggregates"
        elif service["state"] == "down":
            try:
                call_api("DELETE", f"/os-services/{service['id']}")
                print("Deleted the compute service of host", host)
            except exceptions.NotFound:
                pass
            except exceptions.Conflict as error:
                print(f"Cannot delete the compute service of host {host}: {error}")
                retained[host] = "servers"
        hosts.remove(host)
    if hosts:
        time.sleep(2)

errors = []
providers = list_all(lambda page: call_placement("GET", page).json(), "", "resource_providers")
for host in sorted(set(os.environ["HOSTS"].split()) - retained.keys()):
    for orphan in (provider for provider in providers if is_orphaned(provider, host)):
        try:
            delete_provider(orphan, providers)
            print("Deleted the resource provider of host", host)
        except exceptions.Conflict:
            errors.append(
                f"Cannot delete the resource provider of the removed host {host}, because it has allocations. Run "
                f"'nova-manage placement audit --delete --resource_provider {orphan['uuid']}', and then retry this Job"
            )
for host in sorted(set(os.environ["WITHOUT_NETWORK"].split()) - retained.keys()):
    delete_network_agents(host)
if errors:
    sys.exit("\n".join(errors))

# An omitted host would count as deregistered.
if is_too_large(hosts=retained):
    sys.exit(
        f"Cannot deregister {len(retained)} removed compute hosts, which have instances or aggregates, or are up. "
        "Add them to the cloud again, or remove the cause, and then retry this Job"
    )
report_success(hosts=retained)
