"""The requests of the recovery to Nova, Placement and Cinder."""

import os
from functools import cache
from typing import Any, Optional

from keystoneauth1 import exceptions

from pods.keystone_client import create_session, read_file
from pods.paging import list_all
from pods.restore_lock import LOCK_REASON

HOST, TASK = "OS-EXT-SRV-ATTR:host", "OS-EXT-STS:task_state"
# From compute 2.95, an evacuated instance stays stopped. With 2.80, it returns to its previous state.
VERSIONS = {"NOVA": "compute 2.80", "PLACEMENT": "placement 1.14", "CINDER": "volume 3.27"}


@cache
def get_session() -> Any:
    return create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")


def call(service: str, method: str, path: str, body: Any = None) -> Any:
    """An action is never repeated, because Nova would evacuate an instance to two hosts."""
    options = {"headers": {"OpenStack-API-Version": VERSIONS[service]}, "connect_retries": 0 if method == "POST" else 6}
    reply = get_session().request(os.environ[f"{service}_URL"] + path, method, json=body, timeout=60, **options)
    return reply.json() if reply.content else None


def list_in_nova(path: str, key: str, **filters: str) -> list[Any]:
    return list_all(lambda page: call("NOVA", "GET", page), path, key, **filters)


def list_services() -> dict[str, Any]:
    return {each["host"]: each for each in list_in_nova("/os-services", "services", binary="nova-compute")}


def set_disabled_reason(service: Any, reason: Optional[str]) -> None:
    body = {"status": "disabled", "disabled_reason": reason} if reason else {"status": "enabled"}
    call("NOVA", "PUT", f"/os-services/{service['id']}", body)
    print(f"The compute service of host {service['host']} is {body['status']}")


def list_servers(host: str) -> list[Any]:
    servers = list_in_nova("/servers/detail", "servers", all_tenants="1", host=host)
    # Nova treats the host filter as a regular expression, so node1 also selects node10.
    return [each for each in servers if each[HOST] == host]


def get_server(server: Any) -> Any:
    """Returns the current state of an instance, or None if it has been deleted."""
    try:
        return call("NOVA", "GET", f"/servers/{server['id']}")["server"]
    except exceptions.NotFound:
        return None


def get_last_migration(server: Any) -> Any:
    return next(iter(list_in_nova("/os-migrations", "migrations", instance_uuid=server["id"])), {})


def send_action(server: Any, action: str, body: Any) -> Optional[str]:
    """Returns Nova's response if it rejects the action."""
    try:
        call("NOVA", "POST", f"/servers/{server['id']}/action", {action: body})
    except (exceptions.BadRequest, exceptions.Conflict, exceptions.Forbidden, exceptions.NotFound) as error:
        return str(getattr(error.response, "text", error))
    return None


def has_stop_action(server: Any) -> bool:
    """Returns true if the last request that changed the power state was a stop. Nova also records a guest's shutdown."""
    actions = list_in_nova(f"/servers/{server['id']}/os-instance-actions", "instanceActions")
    changes = ("stop", "start", "create", "reboot", "unshelve", "restore", "rescue", "unrescue")
    return next((each["action"] for each in actions if each["action"] in changes), None) == "stop"


def is_locked_by_restore(server: Any) -> bool:
    return bool((server.get("locked_reason") or "").startswith(LOCK_REASON))


def describe(server: Any) -> str:
    return f"Instance {server['id']} ({server['name']!r})"
