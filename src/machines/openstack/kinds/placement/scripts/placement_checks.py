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


@collected("placement", "capacity")
def collect_capacity(context: Context) -> Iterator[Sample]:
    capacity = dict.fromkeys(("VCPU", "MEMORY_MB", "DISK_GB"), 0.0)
    usage = dict(capacity)
    for provider in context.admin.list_all("placement", "/resource_providers", "resource_providers"):
        path = f"/resource_providers/{provider['uuid']}"
        inventories = context.admin.get("placement", f"{path}/inventories")["inventories"]
        usages = context.admin.get("placement", f"{path}/usages")["usages"]
        for resource in capacity.keys() & inventories.keys():
            inventory = inventories[resource]
            capacity[resource] += int((inventory["total"] - inventory["reserved"]) * inventory["allocation_ratio"])
            usage[resource] += usages.get(resource, 0)
    for resource in capacity:
        yield "openstack_capacity", {"resource": resource}, capacity[resource]
        yield "openstack_usage", {"resource": resource}, usage[resource]
