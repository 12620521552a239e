"""Finds the disks of an instance, and decides whether another host may open them."""

import json
import os
from functools import cache
from typing import Any, NamedTuple, Optional

from keystoneauth1 import exceptions

from ceph_lockout import Ceph, StorageError
from recovery_api import call

# {ceph: the users for `Ceph`, rbd: {secret, pool} if Nova's disks are in Ceph, isShared: true for a shared directory}
settings = json.loads(os.environ["STORAGE"])
ceph = Ceph(settings["ceph"])


class Disk(NamedTuple):
    # `rbd`, `local`, or `shared` for storage that cannot lock a host out.
    storage: str
    secret: str = ""
    pool: str = ""
    image: str = ""
    is_multiattach: bool = False


@cache
def list_nova_images() -> list[str]:
    return ceph.list_images(settings["rbd"]["secret"], settings["rbd"]["pool"])


def list_nova_disks(server: Any) -> list[Disk]:
    has_disks = bool(server["image"] or server["flavor"]["ephemeral"] or server["flavor"]["swap"])
    if "rbd" not in settings:
        return [Disk("shared" if settings["isShared"] else "local")] if has_disks else []
    images = [name for name in list_nova_images() if name.startswith(f"{server['id']}_disk")]
    # The instance can be older than the pool, or its node group can override `images_type`.
    is_local = f"{server['id']}_disk" not in images if server["image"] else has_disks and not images
    return [Disk("local")] * is_local + [Disk("rbd", **settings["rbd"], image=name) for name in images]


def find_volume(server: Any, volume_id: str) -> Disk:
    volume = call("CINDER", "GET", f"/volumes/{volume_id}")["volume"]
    for attachment in (each for each in volume["attachments"] if each["server_id"] == server["id"]):
        details = call("CINDER", "GET", f"/attachments/{attachment['attachment_id']}")["attachment"]
        connection = details["connection_info"] or {}
        if connection.get("driver_volume_type") == "rbd" and connection.get("secret_uuid") in ceph.users:
            pool, _, image = connection["name"].partition("/")
            return Disk("rbd", connection["secret_uuid"], pool, image, volume["multiattach"])
    return Disk("shared")


def list_disks(server: Any) -> list[Disk]:
    """Raises StorageError if Ceph or Cinder fails."""
    ids = [each["id"] for each in server["os-extended-volumes:volumes_attached"]]
    try:
        volumes = [find_volume(server, each) if "CINDER_URL" in os.environ else Disk("shared") for each in ids]
    except exceptions.ClientException as error:
        raise StorageError(f"Cinder fails: {error}") from error
    return list_nova_disks(server) + volumes


@cache
def lock_out(fsid: str, addresses: tuple[str, ...]) -> bool:
    if is_done := ceph.lock_out(fsid, list(addresses)):
        print("Added", ", ".join(addresses), "to the blocklist of Ceph")
    elif addresses:
        print(
            "Cannot lock the host out of Ceph. The user needs the monitor capability 'allow command \"osd blocklist\"'"
        )
    return is_done


def secure_disks(disks: list[Disk], addresses: list[str], was_running: bool) -> Optional[str]:
    """Locks the host with these addresses out of the disks. Returns None if it provably cannot write to any of them.

    Returns `inUse` if a client that can write has a disk open, and otherwise `unfenced`.
    """
    is_locked = all(disk.storage != "shared" for disk in disks)
    # A host with a storage network uses an address that Kubernetes does not know. The lock of an image shows it.
    has_known_writer = not was_running
    for disk in (each for each in disks if each.storage == "rbd"):
        blocked = {*addresses} if lock_out(ceph.users[disk.secret]["fsid"], tuple(addresses)) else set()
        clients = ceph.list_clients(disk.secret, disk.pool, disk.image)
        if clients.watchers - blocked and not disk.is_multiattach:
            print(f"The image {disk.pool}/{disk.image} is open at", ", ".join(sorted(clients.watchers - blocked)))
            return "inUse"
        is_locked &= bool(blocked)
        has_known_writer |= bool(clients.writers & blocked)
    return None if is_locked and has_known_writer else "unfenced"
