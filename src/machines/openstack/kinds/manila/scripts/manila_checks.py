"""The checks of Manila."""

import time
from collections.abc import Iterator
from typing import Any

from pods.cloud_checks import (
    CheckError,
    Client,
    Context,
    Sample,
    collected,
    ensure_one,
    list_down,
    monitored,
    sample_services,
)

# Version 2.60 is the first one whose URLs need no project ID.
MANILA_HEADERS = {"X-OpenStack-Manila-API-Version": "2.60"}


def call_manila(client: Client, method: str, path: str, **options: Any) -> Any:
    return client.call("sharev2", method, path, headers=dict(MANILA_HEADERS), **options)


def list_in_manila(client: Client, path: str, key: str, **filters: str) -> list[Any]:
    return client.list_all("sharev2", path, key, MANILA_HEADERS, **filters)


def list_manila_services(context: Context) -> Any:
    return list_in_manila(context.admin, "/services", "services")


def create_share(context: Context) -> Any:
    body = {"share": {"name": context.name, "size": 1, "share_proto": "CEPHFS"}}
    return call_manila(context.member, "POST", "/shares", json=body).json()["share"]


@monitored("manila", "read")
def read_shares(context: Context) -> Any:
    return list_in_manila(context.member, "/shares/detail", "shares", name=context.name)


@monitored("manila", "write", every=3)
def update_share(context: Context) -> None:
    """The share stays empty. The update needs no backend, so it also works in the status error."""

    def delete(share: Any) -> None:
        if share["status"] in ("available", "error"):
            call_manila(context.member, "DELETE", f"/shares/{share['id']}")

    found = [each for each in read_shares(context) if each["status"] != "deleting"]
    if found and found[0]["status"] == "error" and context.may_replace(86_400):
        delete(found.pop(0))
    share = ensure_one(found, lambda: create_share(context), delete)
    body = {"share": {"display_description": f"Checked at {int(time.time())}"}}
    call_manila(context.member, "PUT", f"/shares/{share['id']}", json=body)


@monitored("manila", "queue")
def check_manila_heartbeats(context: Context) -> None:
    """For the list of pools, the API calls manila-scheduler through the message queue."""
    if down := list_down(list_manila_services(context), ("manila-scheduler", "manila-share")):
        raise CheckError(f"Manila has no heartbeat in the last minute from {', '.join(down)}", "ServicesDown")
    call_manila(context.admin, "GET", "/scheduler-stats/pools")


@collected("manila", "services")
def collect_manila_services(context: Context) -> Iterator[Sample]:
    return sample_services("manila", list_manila_services(context))
