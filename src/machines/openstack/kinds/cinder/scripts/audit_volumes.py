"""Compares Cinder's volumes with the RBD images in its pools and the files on its claims, and releases the locked volumes that match.

`settings["pools"]` maps the configuration section of each backend to its pool, and `settings["claims"]` to the ID of
its claim. `settings["user"]` is the Ceph user.
`settings["novaVolumes"]` has the ID prefixes of the volumes whose attachments differ in Nova's audit, or is `unknown`.
"""

import json
import re
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, Optional

import sqlalchemy

from claim_store import GIB, Store, get_format, get_virtual_size, is_written_by_guest
from pods.audit import Difference, connect_to_database, list_rbd_images, query, report, settings
from pods.volume_lock import VOLUME_LOCK

VOLUMES = """SELECT id, COALESCE(_name_id, id) AS name_id, size, host, status, multiattach,
  COALESCE(updated_at, created_at) < UTC_TIMESTAMP() - INTERVAL 1 HOUR AS is_old,
  EXISTS (SELECT 1 FROM volume_attachment a
    WHERE a.volume_id = volumes.id AND a.deleted = 0 AND a.attach_status != 'reserved') AS is_attached
  FROM volumes WHERE deleted = 0"""
LOCKS = f"""SELECT id, volume_id FROM volume_admin_metadata m WHERE deleted = 0 AND `key` LIKE '{VOLUME_LOCK}%'
  AND NOT EXISTS (SELECT 1 FROM volume_attachment a
    WHERE a.volume_id = m.volume_id AND a.deleted = 0 AND m.key = CONCAT('{VOLUME_LOCK}:', a.id))"""
RELEASE_LOCK = "DELETE FROM volume_admin_metadata WHERE id = :id"
RECORD_SIZE = "UPDATE volume_admin_metadata SET value = :size WHERE id = :id"
STABLE_STATES = ("available", "in-use", "reserved", "awaiting-transfer", "maintenance")


class Image(NamedTuple):
    pool: str
    size: int
    is_open: bool
    # The active file of a volume on a claim. `pool` then is the ID of the claim.
    file: Optional[str] = None

    @property
    def minimum_gib(self) -> int:
        """The smallest size to which Cinder can set the image without truncating it."""
        return -(-self.size // GIB)


def is_open(image: Any) -> bool:
    """rbd-mirror watches each mirrored image, so only the lock of a writer reveals the other clients of such an image."""
    import rbd

    if not list(image.watchers_list()):
        return False
    return image.mirror_image_get_info()["state"] != rbd.RBD_MIRROR_IMAGE_ENABLED or bool(image.list_lockers())


def list_images(checks_clients: bool) -> dict[str, Image]:
    def describe(image: Any) -> tuple[int, bool]:
        return image.size(), checks_clients and is_open(image)

    return {
        name.removeprefix("volume-"): Image(pool, *description)
        for pool in {*settings["pools"].values()}
        for name, description in list_rbd_images(settings["user"], pool, describe).items()
        if re.fullmatch("volume-[-0-9a-f]{36}", name)
    }


def list_files(claim: str) -> Optional[dict[str, Image]]:
    """Returns None if the claim lacks the data of this cloud. The check of its backend may still be starting."""
    store, deadline = Store(claim), time.monotonic() + 30
    while not store.is_claimed():
        if time.monotonic() > deadline:
            return None
        time.sleep(2)
    images = {}
    for name in {path.stem for path in store.data.glob("volume-*")}:
        with suppress(FileNotFoundError):
            chain = store.data / f"{name}.info"
            path = store.data / (json.loads(chain.read_text())["active"] if chain.exists() else name)
            file = f"{claim}/data/{path.name}"
            images[name.removeprefix("volume-")] = Image(claim, get_virtual_size(path), is_written_by_guest(path), file)
    return images


def compare_volume(volume: Any, image: Optional[Image], is_locked: bool, pools: dict[str, str]) -> Iterator[Difference]:
    # The host has the form HOST@BACKEND#POOL.
    backend = (volume.host or "").partition("@")[2].partition("#")[0]
    recorded_pool = pools.get(backend)
    place = "claim" if backend in settings["claims"] else "pool"
    if recorded_pool is None:
        if place == "claim":
            remedy = "Resolve the problem that `kubectl openstack why` shows for the claim."
            yield Difference("volume", volume.id, "unchecked", f"The backend {backend} lacks its data.", remedy)
        elif is_locked and backend:
            remedy = "Add its backend to the spec of Cinder."
            yield Difference("volume", volume.id, "unchecked", f"The backend {backend} is not configured.", remedy)
        return
    if image is None:
        if volume.status in STABLE_STATES or (volume.is_old and not volume.status.startswith("error")):
            remedy = f"Its data is lost. Delete its attachments, and run `openstack volume delete --force {volume.id}`."
            yield Difference(
                "volume", volume.id, "missing", f"The {place} {recorded_pool} has no image for it.", remedy
            )
        return
    # cinder-volume sets a volume to `error` if the backup caught it while it was being created.
    if volume.status not in STABLE_STATES and (volume.is_old or is_locked or volume.status == "error"):
        remedy = f"Correct its status with `openstack volume set --state STATUS {volume.id}`."
        yield Difference("volume", volume.id, "changed", f"It has an image, but the status {volume.status}.", remedy)
    if image.pool != recorded_pool:
        remedy = f"Detach it, and move the image volume-{volume.name_id} back with `rbd migration`."
        if image.file or place == "claim":
            remedy = f"Detach it, and copy it back to {recorded_pool} with `qemu-img convert -O raw`."
        detail = f"It is in the {'claim' if image.file else 'pool'} {image.pool}, not in {recorded_pool}."
        yield Difference("volume", volume.id, "moved", detail, remedy)
    if is_locked and image.is_open and not volume.is_attached:
        remedy = f"Stop the client that `rbd status {image.pool}/volume-{volume.name_id}` lists."
        if image.file:
            remedy = f"Stop the guest that has the file {image.file} open."
        yield Difference("volume", volume.id, "busy", "Its image is in use, but no attachment is recorded.", remedy)
    # A stopped instance is not a client of Ceph, so only its domain shows that it has the volume.
    elif is_locked and volume.id[:8] in settings["novaVolumes"].split(","):
        remedy = "Apply the remedy that the audit of Nova lists for this volume."
        yield Difference("volume", volume.id, "locked", "Its attachments differ from those of the instances.", remedy)
    elif is_locked and settings["novaVolumes"] == "unknown" and (volume.multiattach or not volume.is_attached):
        remedy = "Make the audit of Nova succeed, and repair the unchecked nodes and moved volumes that it lists."
        yield Difference("volume", volume.id, "unchecked", "A stopped instance may have it attached.", remedy)
    # The image of an encrypted volume also holds a LUKS header.
    if (actual := image.size // GIB) != volume.size and volume.status not in ("creating", "downloading"):
        remedy = (
            f"Run `openstack volume set --size {image.minimum_gib} {volume.id}`."
            if actual > volume.size
            else f"Run `qemu-img resize -f {get_format(Path(image.file))} {image.file} {volume.size}G` on its claim."
            if image.file
            else f"Run `rbd resize --size {volume.size}G {image.pool}/volume-{volume.name_id}`."
        )
        detail = f"It has {actual} GiB, but is recorded with {volume.size} GiB."
        yield Difference("volume", volume.id, "resized", detail, remedy)


def find_differences() -> Iterator[Difference]:
    # Read the locks first, so that the comparison is newer than each lock that it releases.
    locks = defaultdict(list)
    for lock_id, volume_id in query(LOCKS):
        locks[volume_id].append(lock_id)
    images = list_images(checks_clients=bool(locks))
    pools = dict(settings["pools"])
    for backend, claim in settings["claims"].items():
        if (files := list_files(claim)) is not None:
            images, pools[backend] = {**images, **files}, claim
    volumes = query(VOLUMES)
    updates = []
    for volume in volumes:
        image = images.get(volume.name_id)
        differences = list(compare_volume(volume, image, volume.id in locks, pools))
        yield from differences
        # A missing volume has no data to protect, and its remedy is a deletion.
        statement = RELEASE_LOCK if all(each.difference == "missing" for each in differences) else RECORD_SIZE
        size = image.minimum_gib if image else ""
        updates += [(statement, {"id": lock_id, "size": size}) for lock_id in locks.get(volume.id, ())]
    with connect_to_database() as connection:
        for statement, values in updates:
            connection.execute(sqlalchemy.text(statement), values)
    for uuid in images.keys() - {volume.name_id for volume in volumes}:
        name = f"{images[uuid].pool}/volume-{uuid}"
        remedy = f"Import it with `cinder manage`, or delete it with `rbd rm {name}` if no instance uses it."
        if images[uuid].file:
            name = f"{images[uuid].pool}/data/volume-{uuid}"
            remedy = f"Upload it as an image, or delete the files {name}* if no instance uses it."
        yield Difference("volume", uuid, "orphaned", f"The image {name} is not recorded.", remedy, dangerous=False)


report(find_differences)
