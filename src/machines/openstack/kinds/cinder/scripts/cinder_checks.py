"""The checks of Cinder."""

import time
from collections.abc import Iterator
from typing import Any

from pods.cloud_checks import CheckError, Context, Sample, collected, ensure_one, list_down, monitored, sample_services

VOLUME_STATUSES = ("attaching", "available", "creating", "deleting", "detaching", "error", "error_deleting", "in-use")


def list_cinder_services(context: Context) -> Any:
    return context.admin.list_all("block-storage", "/os-services", "services")


def list_pools(context: Context) -> Any:
    """The API calls cinder-scheduler through the message queue."""
    return context.admin.list_all("block-storage", "/scheduler-stats/get_pools?detail=true", "pools")


@monitored("cinder", "read")
def read_volumes(context: Context) -> None:
    context.member.get("block-storage", "/volumes?limit=1")


@monitored("cinder", "write", every=3)
def update_volume(context: Context) -> None:
    """The RBD image of the volume stays empty. The update needs no backend, so it also works in the status error."""

    def call(method: str, path: str, **options: Any) -> Any:
        return context.member.call("block-storage", method, "/volumes" + path, **options)

    def delete(volume: Any) -> None:
        if volume["status"] in ("available", "error"):
            call("DELETE", f"/{volume['id']}")

    volumes = context.member.list_all("block-storage", "/volumes/detail", "volumes", name=context.name)
    found = [each for each in volumes if each["status"] != "deleting"]
    if found and found[0]["status"] == "error" and context.may_replace(86_400):
        delete(found.pop(0))
    body = {"volume": {"name": context.name, "size": 1}}
    volume = ensure_one(found, lambda: call("POST", "", json=body).json()["volume"], delete)
    # Cinder rejects updates during a migration that an administrator has locked.
    if volume["status"] != "maintenance":
        call("PUT", f"/{volume['id']}", json={"volume": {"description": f"Checked at {int(time.time())}"}})


@monitored("cinder", "queue")
def check_cinder_heartbeats(context: Context) -> None:
    """Each heartbeat is a write to the database."""
    if down := list_down(list_cinder_services(context), ("cinder-scheduler", "cinder-volume")):
        raise CheckError(f"Cinder has no heartbeat in the last minute from {', '.join(down)}", "ServicesDown")
    list_pools(context)


@collected("cinder", "services")
def collect_cinder_services(context: Context) -> Iterator[Sample]:
    return sample_services("cinder", list_cinder_services(context))


@collected("cinder", "pools")
def collect_pools(context: Context) -> Iterator[Sample]:
    for pool in list_pools(context):
        for metric, field in (("capacity", "total_capacity_gb"), ("free", "free_capacity_gb")):
            # A driver can also report "unknown" or "infinite".
            if isinstance(gibibytes := pool["capabilities"].get(field), (int, float)):
                yield f"openstack_volume_pool_{metric}_bytes", {"pool": pool["name"]}, gibibytes * 2**30


@collected("cinder", "volumes")
def collect_volumes(context: Context) -> Iterator[Sample]:
    for status in VOLUME_STATUSES:
        query = {"all_tenants": "true", "status": status, "with_count": "true", "limit": "1"}
        headers = {"OpenStack-API-Version": "volume 3.45"}
        page = context.admin.get("block-storage", "/volumes", params=query, headers=headers)
        yield "openstack_volumes", {"status": status}, page["count"]
