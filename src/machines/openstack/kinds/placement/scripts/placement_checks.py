"""The checks of Placement."""

from collections.abc import Iterator

from keystoneauth1 import exceptions

from pods.cloud_checks import CannotCheckError, Context, Sample, collected, monitored


@monitored("placement", "read")
def read_usages(context: Context) -> None:
    query = {"project_id": context.member.find_project_id()}
    context.member.get("placement", "/usages", params=query, headers={"OpenStack-API-Version": "placement 1.9"})


@monitored("placement", "write", every=2)
def replace_trait(context: Context) -> None:
    """A member writes to Placement only by booting an instance, so the policy allows this write to the monitor."""
    headers = {"OpenStack-API-Version": "placement 1.6"}
    try:
        for method in ("PUT", "DELETE"):
            context.member.call("placement", method, "/traits/CUSTOM_OPENSTACK_MONITOR", headers=headers)
    except exceptions.Forbidden:
        rules = "placement:traits:update and placement:traits:delete"
        raise CannotCheckError(f"The policy rules {rules} must allow the role {context.name}") from None


def list_unusable_hosts(context: Context) -> list[str]:
    services = context.admin.list_all("compute", "/os-services", "services", binary="nova-compute")
    return [each["host"] for each in services if (each["state"], each["status"]) != ("up", "enabled")]


@collected("placement", "capacity")
def collect_capacity(context: Context) -> Iterator[Sample]:
    capacity = dict.fromkeys(("VCPU", "MEMORY_MB", "DISK_GB"), 0.0)
    usage = dict(capacity)
    # The capacity and the usage of each provider that can run instances. Hosts with shared disks report the same space.
    hosts: dict[str, list[tuple[int, int]]] = {"VCPU": [], "MEMORY_MB": []}
    unusable = list_unusable_hosts(context)
    for provider in context.admin.list_all("placement", "/resource_providers", "resource_providers"):
        path = f"/resource_providers/{provider['uuid']}"
        inventories = context.admin.get("placement", f"{path}/inventories")["inventories"]
        usages = context.admin.get("placement", f"{path}/usages")["usages"]
        for resource in capacity.keys() & inventories.keys():
            inventory = inventories[resource]
            total = int((inventory["total"] - inventory["reserved"]) * inventory["allocation_ratio"])
            capacity[resource] += total
            usage[resource] += usages.get(resource, 0)
            # The name of a provider can be the fully qualified name of its host.
            if resource in hosts and not any(f"{provider['name']}.".startswith(f"{host}.") for host in unusable):
                hosts[resource].append((total, usages.get(resource, 0)))
    for resource, entries in hosts.items():
        if entries and len(entries) + len(unusable) > 1:
            spare = sum(total - used for total, used in entries) - max(total for total, _ in entries)
            yield "openstack_spare_capacity", {"resource": resource}, spare
    for resource in capacity:
        yield "openstack_capacity", {"resource": resource}, capacity[resource]
        yield "openstack_usage", {"resource": resource}, usage[resource]
