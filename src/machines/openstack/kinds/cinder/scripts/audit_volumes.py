"""Compares Cinder's volumes with the RBD images in its pools.

`settings["pools"]` maps the configuration section of each backend to its pool. `settings["user"]` is the Ceph user.
"""

import re
from collections.abc import Iterator

from audit import Difference, list_rbd_images, query, report, settings

GIB = 1 << 30
VOLUMES = """SELECT id, COALESCE(_name_id, id) AS name_id, size, host, status,
  COALESCE(updated_at, created_at) < UTC_TIMESTAMP() - INTERVAL 1 HOUR AS is_old FROM volumes WHERE deleted = 0"""
STABLE_STATES = ("available", "in-use", "reserved", "awaiting-transfer", "maintenance")


def find_differences() -> Iterator[Difference]:
    images = {
        name.removeprefix("volume-"): (pool, size)
        for pool in {*settings["pools"].values()}
        for name, size in list_rbd_images(settings["user"], pool).items()
        if re.fullmatch("volume-[-0-9a-f]{36}", name)
    }
    volumes = query(VOLUMES)
    for volume in volumes:
        # The host has the form HOST@BACKEND#POOL.
        recorded_pool = settings["pools"].get((volume.host or "").partition("@")[2].partition("#")[0])
        if recorded_pool is None:
            continue
        if volume.name_id not in images:
            if volume.status in STABLE_STATES or (volume.is_old and not volume.status.startswith("error")):
                remedy = (
                    f"Its data is lost. Delete its attachments, and run `openstack volume delete --force {volume.id}`."
                )
                yield Difference(
                    "volume", volume.id, "missing", f"The pool {recorded_pool} has no image for it.", remedy
                )
            continue
        # cinder-volume sets a volume to `error` if the backup caught it while it was being created.
        if volume.status not in STABLE_STATES and (volume.is_old or volume.status == "error"):
            remedy = f"If it is in use or has data, correct its status with `openstack volume set --state STATUS {volume.id}`."
            yield Difference(
                "volume", volume.id, "changed", f"It has an image, but the status {volume.status}.", remedy
            )
        pool, size = images[volume.name_id]
        if pool != recorded_pool:
            remedy = f"Detach it, and move the image volume-{volume.name_id} back with `rbd migration`."
            yield Difference("volume", volume.id, "moved", f"It is in the pool {pool}, not in {recorded_pool}.", remedy)
        # The image of an encrypted volume also holds a LUKS header.
        if (actual := size // GIB) != volume.size and volume.status not in ("creating", "downloading"):
            remedy = f"Run `openstack volume set --size {actual} {volume.id}`. A smaller size would truncate its data."
            detail = f"It has {actual} GiB, but is recorded with {volume.size} GiB."
            yield Difference("volume", volume.id, "resized", detail, remedy)
    for uuid in images.keys() - {volume.name_id for volume in volumes}:
        image = f"{images[uuid][0]}/volume-{uuid}"
        remedy = f"Import it with `cinder manage`, or delete it with `rbd rm {image}` if no instance uses it."
        yield Difference("volume", uuid, "orphaned", f"The image {image} is not recorded.", remedy, dangerous=False)


report(find_differences)
