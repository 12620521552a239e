"""The checks of Cinder. It has no write check, because a volume would take space in the storage backend."""

from collections.abc import Iterator
from typing import Any

from cloud_checks import CheckError, Context, Sample, collected, list_down, monitored, sample_services

VOLUME_STATUSES = ("attaching", "available", "creating", "deleting", "detaching", "error", "error_deleting", "in-use")


def list_cinder_services(context: Context) -> Any:
    return context.admin.get("block-storage", "/os-services")["services"]


def list_pools(context: Context) -> Any:
    """The API calls cinder-scheduler through the message queue."""
    return context.admin.get("block-storage", "/scheduler-stats/get_pools?detail=true")["pools"]


@monitored("cinder", "read")
def read_volumes(context: Context) -> None:
    context.member.get("block-storage", "/volumes?limit=1")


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
