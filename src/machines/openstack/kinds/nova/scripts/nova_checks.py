"""The checks of Nova."""

import time
from collections.abc import Iterator
from typing import Any

from neutron_checks import require_own_network
from pods.cloud_checks import (
    CannotCheckError,
    CheckError,
    Context,
    Sample,
    collected,
    list_down,
    monitored,
    poll,
    sample_services,
)

NOVA_CONTROLLERS = ("nova-scheduler", "nova-conductor")
INSTANCE_STATUSES = ("active", "build", "error", "paused", "shelved_offloaded", "shutoff", "suspended", "verify_resize")


@monitored("nova", "read")
def read_instances(context: Context) -> None:
    context.member.get("compute", "/servers?limit=1")


@monitored("nova", "write", every=2)
def replace_server_group(context: Context) -> None:
    """Nova really deletes the rows of a server group."""
    member = context.member
    for group in member.list_all("compute", "/os-server-groups", "server_groups"):
        member.call("compute", "DELETE", f"/os-server-groups/{group['id']}")
    body = {"server_group": {"name": context.name, "policies": ["affinity"]}}
    member.call("compute", "POST", "/os-server-groups", json=body)


def list_nova_services(context: Context) -> Any:
    return context.admin.list_all("compute", "/os-services", "services")


def describe_down_services(services: list[Any], needs_compute: bool = True) -> str:
    """Names the Nova services that are required to boot an instance and are down. Returns "" if all are up."""
    down = list_down(services, (*NOVA_CONTROLLERS, "nova-compute") if needs_compute else NOVA_CONTROLLERS)
    hint = " (nova-compute reports through RabbitMQ and nova-conductor)" if "nova-compute" in down else ""
    return f"no heartbeat in the last minute from {', '.join(down)}{hint}" if down else ""


@monitored("nova", "queue")
def check_nova_heartbeats(context: Context) -> None:
    services = list_nova_services(context)
    has_computes = any(each["binary"] == "nova-compute" and each["status"] == "enabled" for each in services)
    if down := describe_down_services(services, has_computes):
        raise CheckError(f"Nova has {down}", "ServicesDown")


def boot_instance(context: Context, image_id: str, flavor_id: str, networks: Any) -> str:
    """Returns the ID of a new instance when it is ACTIVE."""
    body = {"server": {"name": context.name, "imageRef": image_id, "flavorRef": flavor_id, "networks": networks}}
    headers = {"OpenStack-API-Version": "compute 2.37"}
    server = context.member.call("compute", "POST", "/servers", json=body, headers=headers).json()["server"]
    start = time.monotonic()
    for is_late in poll(240):
        server = context.member.get("compute", f"/servers/{server['id']}")["server"]
        waited = time.monotonic() - start
        if server["status"] == "ACTIVE":
            break
        if server["status"] == "ERROR":
            fault = server.get("fault", {}).get("message") or "Nova reports ERROR without a fault message"
            down = describe_down_services(list_nova_services(context))
            raise CheckError(f"{fault} ({down or context.member.probe('placement')})")
        # A service that has just started has not sent a heartbeat yet.
        down = describe_down_services(list_nova_services(context)) if waited > 20 else ""
        if down or is_late:
            message = f"The instance is still in status {server['status']} after {waited:.0f} s"
            raise CheckError(f"{message}: {down}", "ServicesDown") if down else CheckError(message, "Timeout")
    return str(server["id"])


def delete_instances(context: Context) -> None:
    """Deletes all instances of the monitor's project, and waits until they are gone."""
    for server in context.member.list_all("compute", "/servers", "servers"):
        context.member.call("compute", "DELETE", f"/servers/{server['id']}")
    for is_late in poll():
        if not context.member.list_all("compute", "/servers", "servers"):
            return
        if is_late:
            raise CheckError("The instance still exists 120 s after its deletion", "Timeout")


def check_instance(context: Context) -> None:
    """The check of `spec.monitor.instance`. It first deletes the instance of a killed monitor."""

    def find_id(kind: str, found: list[Any]) -> str:
        name = context.settings["instance"][kind]
        ids = [each["id"] for each in found if each["name"] == name]
        if len(ids) != 1:
            raise CannotCheckError(f"spec.monitor.instance.{kind} must match one public {kind}, but matches {len(ids)}")
        return str(ids[0])

    delete_instances(context)
    query = {"name": context.settings["instance"]["image"], "visibility": "public"}
    image_id = find_id("image", context.member.list_all("image", "/v2/images", "images", **query))
    flavor_id = find_id("flavor", context.member.list_all("compute", "/flavors", "flavors"))
    try:
        boot_instance(context, image_id, flavor_id, [{"uuid": require_own_network(context)}])
    finally:
        delete_instances(context)


@collected("nova", "services")
def collect_nova_services(context: Context) -> Iterator[Sample]:
    return sample_services("nova", list_nova_services(context))


@collected("nova", "instances")
def collect_instances(context: Context) -> Iterator[Sample]:
    """Lists each status separately, because the list with details is much more expensive."""
    for status in INSTANCE_STATUSES:
        servers = context.admin.list_all("compute", "/servers", "servers", all_tenants="true", status=status.upper())
        yield "openstack_instances", {"status": status}, len(servers)
