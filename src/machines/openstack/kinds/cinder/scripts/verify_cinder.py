"""The step of Cinder in `kubectl openstack verify`."""

import contextlib
import time
from typing import Any

from pods.cloud_checks import CheckError, Client
from pods.smoke_step import Run, Step


def wait_for_volume(cloud: Any, volume: Any, status: str) -> None:
    """Waits for a status. The fault of a volume is only in Cinder's user messages."""
    deadline = time.monotonic() + 120
    while (current := cloud.block_storage.get_volume(volume.id).status) != status:
        if current.startswith("error") or time.monotonic() > deadline:
            client, headers = Client(cloud.session), {"OpenStack-API-Version": "volume 3.5"}
            messages = client.list_all("block-storage", "/messages", "messages", headers, resource_uuid=volume.id)
            causes = "".join(f": {message['user_message']}" for message in messages)
            raise CheckError(f"The volume is in status {current} instead of {status}{causes}")
        time.sleep(1)


def check_volume(run: Run) -> str:
    source = {"image_id": run.created["image"].id} if run.passed["image"] else {}
    volume = run.member.block_storage.create_volume(name=run.context.name, size=1, **source)
    wait_for_volume(run.member, volume, "available")
    result = "Created a 1 GiB volume" + (" from the image" if source else "")
    if "server" not in run.created:
        return result
    run.member.compute.post(
        f"/servers/{run.created['server'].id}/os-volume_attachments",
        json={"volumeAttachment": {"volumeId": volume.id}},
        raise_exc=True,
    )
    wait_for_volume(run.member, volume, "in-use")
    return f"{result} and attached it to the instance"


def delete_volume(run: Run, cloud: Any, volume: Any) -> None:
    """Waits for the deletion, because Ceph cannot delete an image while a volume is a clone of it."""
    if volume.status in ("creating", "downloading", "reserved", "attaching", "in-use", "detaching"):
        with contextlib.suppress(CheckError):
            wait_for_volume(cloud, volume, "available")
    cloud.block_storage.delete_volume(volume)
    cloud.block_storage.wait_for_delete(volume, wait=120)


STEP = Step(check_volume, lambda _, cloud: cloud.block_storage.volumes(), delete_volume, is_used_by_instances=True)
