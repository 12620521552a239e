"""Refuses the requests that could destroy a volume while a restore has locked it. `volume_lock.py` describes the lock.

The status `maintenance` is no alternative. A forced deletion and the deletion of a group ignore it, a detachment resets
it, and it prevents the extension that repairs a record.
"""

import functools
import inspect
import logging
from collections.abc import Callable
from typing import Any

from cinder import exception
from cinder.backup import api as backup_api
from cinder.compute import nova
from cinder.db import api as db
from cinder.group import api as group_api
from cinder.volume import api as volume_api

from pods.restore_lock import LOCK_REASON
from pods.volume_lock import VOLUME_LOCK


def list_attachments(context: Any, volume_id: str) -> list[Any]:
    return list(db.volume_attachment_get_all_by_volume_id(context.elevated(), volume_id))


def require_unlocked(context: Any, volume_id: str, new_size: int = 0) -> None:
    """Permits an extension to `new_size` GiB if the audit has measured the image, and that size does not truncate it."""
    entries = db.volume_admin_metadata_get(context.elevated(), volume_id)
    locks = {key: size for key, size in entries.items() if key.startswith(VOLUME_LOCK)}
    if not locks:
        return
    for attachment in list_attachments(context, volume_id):
        locks.pop(f"{VOLUME_LOCK}:{attachment.id}", None)
    if not all(size and new_size >= int(size) for size in locks.values()):
        raise exception.InvalidVolume(
            reason=f"Volume {volume_id} is locked, because its record may be outdated after a restore of the cloud. "
            "An administrator must run `kubectl openstack audit`, and repair the differences of this volume."
        )


def is_instance_confirmed(context: Any, instance_id: str) -> bool:
    try:
        server = nova.novaclient(context, privileged_user=True, api_version="2.73").servers.get(instance_id)
    except Exception as error:
        logging.getLogger("cinder.restored_volumes").warning("Cannot read instance %s: %s", instance_id, error)
        return False
    return not (server.locked_reason or "").startswith(LOCK_REASON)


def check_volume(context: Any, volume: Any, **_: Any) -> None:
    require_unlocked(context, volume.id)


def check_extension(context: Any, volume: Any, new_size: Any, **_: Any) -> None:
    require_unlocked(context, volume.id, int(new_size))


def check_attachment(ctxt: Any, volume_ref: Any, instance_uuid: Any, **_: Any) -> None:
    """A migration creates a second attachment for the same instance."""
    if not instance_uuid or all(each.instance_uuid != instance_uuid for each in list_attachments(ctxt, volume_ref.id)):
        require_unlocked(ctxt, volume_ref.id)


def check_backup_target(context: Any, volume_id: Any = None, **_: Any) -> None:
    if volume_id is not None:
        require_unlocked(context, volume_id)


def check_group(context: Any, group: Any, **_: Any) -> None:
    for volume in db.volume_get_all_by_generic_group(context.elevated(), group.id):
        require_unlocked(context, volume.id)


def confirm_attachment(ctxt: Any, attachment: Any, **_: Any) -> None:
    """Keeps the deletion of an attachment from locking its volume, if a compute node has confirmed the instance."""
    key, admin = f"{VOLUME_LOCK}:{attachment.id}", ctxt.elevated()
    is_restored = key in db.volume_admin_metadata_get(admin, attachment.volume_id)
    if is_restored and is_instance_confirmed(ctxt, attachment.instance_uuid):
        db.volume_admin_metadata_delete(admin, attachment.volume_id, key)


def call_before(api: type, name: str, hook: Callable[..., None]) -> None:
    method = getattr(api, name)
    signature = inspect.signature(method)

    @functools.wraps(method)
    def call(*args: Any, **kwargs: Any) -> Any:
        hook(**signature.bind(*args, **kwargs).arguments)
        return method(*args, **kwargs)

    setattr(api, name, call)


for name in ("delete", "retype", "migrate_volume", "revert_to_snapshot", "reimage"):
    call_before(volume_api.API, name, check_volume)
# These are the steps of an attachment before API version 3.27.
for name in ("reserve_volume", "initialize_connection", "attach"):
    call_before(volume_api.API, name, check_volume)
call_before(volume_api.API, "_extend", check_extension)
call_before(volume_api.API, "attachment_create", check_attachment)
call_before(volume_api.API, "attachment_delete", confirm_attachment)
call_before(backup_api.API, "restore", check_backup_target)
call_before(group_api.API, "delete", check_group)
