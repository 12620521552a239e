"""Shared code of the Jobs that apply the inventory $INVENTORY. `requests.ts` defines the content of $REQUEST.

A failed entry does not stop the others. `finish` reports the failed entries, as a rejection if only a change can
fix them. A run that changes nothing prints nothing.
"""

import base64
import contextlib
import gzip
import json
import os
import signal
import sys
from collections.abc import Iterator
from typing import Any, Optional

from keystoneauth1 import exceptions

from pods.keystone_client import Keystone, read_file
from pods.paging import list_all
from pods.result import exit_with_problem

INVENTORY = os.environ["INVENTORY"]
OWNER_PREFIX = "Managed by OpenStackInventory "
# Marks the objects of this inventory. It omits the namespace, so that it stays valid if a backup is restored elsewhere.
OWNER = OWNER_PREFIX + INVENTORY
# The status quotes at most 800 characters.
MAX_MESSAGE_LENGTH = 720

signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before all entries were applied"))
# The Job that revokes everything needs no file, so it also works with a Secret that is out of date.
request: Any = {"projects": [], "accounts": [], "assignments": []}
if os.environ["REQUEST"]:
    request = json.loads(gzip.decompress(base64.b64decode(read_file(os.environ["REQUEST"]))))
keystone = Keystone(os.environ["AUTH_URL"], read_file("/etc/catalog/admin-password"))
problems: list[tuple[str, bool]] = []


class RejectedError(Exception):
    """The entry cannot be applied until the spec or the object changes."""


@contextlib.contextmanager
def entry(path: str) -> Iterator[None]:
    """Records an error as a problem of the entry `spec.PATH`, and continues after the block."""
    try:
        yield
    except Exception as error:
        status = getattr(error, "http_status", None) or getattr(error, "status_code", None)
        is_final = isinstance(error, (RejectedError, exceptions.EndpointNotFound)) or status in (400, 403, 409, 415)
        text = " ".join(str(getattr(error, "details", None) or error).split()).rstrip(".")
        problems.append((f"spec.{path}: {text}", is_final))
        print(problems[-1][0], file=sys.stderr)


def finish() -> None:
    if not problems:
        return
    lines = [text[:350] for text, _ in problems]
    while len("; ".join(lines)) > MAX_MESSAGE_LENGTH:
        lines.pop()
    if omitted := len(problems) - len(lines):
        lines.append(f"the log of the Job lists {omitted} more")
    exit_with_problem(
        "rejected" if all(is_final for _, is_final in problems) else "failed", "badEntry", "; ".join(lines)
    )


def select_one(found: list[Any], marker_key: str) -> Any:
    """Returns the object of this inventory among those with the same name, or else the only one, or None."""
    candidates = [each for each in found if each.get(marker_key) == OWNER] or found
    if len(candidates) > 1:
        raise RejectedError(f"{len(candidates)} objects have this name. Rename all but one")
    return candidates[0] if candidates else None


def check_owner(marker: Optional[str], desired: Any) -> None:
    """Raises an error unless the object with this marker is, or may become, an object of this inventory."""
    if marker == OWNER:
        return
    if marker and marker.startswith(OWNER_PREFIX):
        raise RejectedError(f"the object belongs to OpenStackInventory/{marker[len(OWNER_PREFIX) :]}. Use another name")
    if not desired["adopt"]:
        raise RejectedError("the object exists, but this inventory did not create it. To manage it, set adopt to true")


def list_changes(live: Any, desired: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in desired.items() if live.get(key) != value}


def check_fixed(live: Any, desired: dict[str, Any]) -> None:
    if changes := list_changes(live, desired):
        differences = ", ".join(f"{key} from {live.get(key)} to {value}" for key, value in changes.items())
        raise RejectedError(f"cannot change {differences}. Revert the change, or use a new name")


def connect() -> Any:
    # The import takes about a second, and the identity Job does not need it.
    import openstack

    return openstack.connection.Connection(
        session=keystone.session, region_name=os.environ["REGION"], interface="internal"
    )


def call(service: Any, method: str, path: str, body: Any = None, **options: Any) -> Any:
    """Sends a request through a proxy of openstacksdk. Returns the parsed response, or None if it is empty."""
    import openstack

    response = service.request(path, method, json=body, **options)
    openstack.exceptions.raise_from_response(response)
    return response.json() if response.content else None


def list_objects(service: Any, path: str, key: str, **filters: str) -> list[Any]:
    return list_all(lambda page: call(service, "GET", page), path, key, **filters)
