"""The step of Manila in `kubectl openstack verify`."""

from types import SimpleNamespace
from typing import Any, Optional

from manila_checks import call_manila, create_share, list_in_manila
from pods.cloud_checks import CheckError, Client, poll
from pods.smoke_step import Run, Step


def list_shares(cloud: Any) -> list[Any]:
    found = list_in_manila(Client(cloud.session), "/shares/detail", "shares")
    return [SimpleNamespace(**share) for share in found]


def wait_for_share(cloud: Any, share_id: str, pending: str) -> Optional[str]:
    """Returns the status that follows `pending`, or None if the share no longer exists."""
    for is_late in poll():
        status = next((share.status for share in list_shares(cloud) if share.id == share_id), None)
        if status != pending or is_late:
            break
    return status


def check_share(run: Run) -> str:
    """Creates no access rule, because Ceph would keep a user for it."""
    share_id = create_share(run.context)["id"]
    if (status := wait_for_share(run.member, share_id, "creating")) != "available":
        messages = list_in_manila(run.context.member, "/messages", "messages", resource_id=share_id)
        causes = "".join(f": {message['user_message']}" for message in messages)
        raise CheckError(f"The share is in status {status} instead of available{causes}")
    locations = list_in_manila(run.context.member, f"/shares/{share_id}/export_locations", "export_locations")
    return f"Created a 1 GiB share at {locations[0]['path']}"


def delete_share(run: Run, cloud: Any, share: Any) -> None:
    """Manila rejects the deletion of a share that is being created or deleted."""
    if wait_for_share(cloud, share.id, "creating") not in ("deleting", None):
        call_manila(Client(cloud.session), "DELETE", f"/shares/{share.id}")
    if (status := wait_for_share(cloud, share.id, "deleting")) is not None:
        raise CheckError(f"The share {share.id} is in status {status} after its deletion")


STEP = Step(check_share, lambda _, cloud: list_shares(cloud), delete_share)
