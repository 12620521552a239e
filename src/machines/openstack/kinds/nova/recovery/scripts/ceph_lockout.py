"""Locks a host out of Ceph, and finds the clients of RBD images.

A blocklist entry without a nonce covers every client at its IP address, including those that connect later. A client
can write again as soon as the entry is gone, so the entry must outlast the guests of the host. `profile rbd` permits
only entries for single clients, and no removal. The user therefore needs `allow command "osd blocklist"`.
"""

import errno
import ipaddress
import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple

# Ceph's default is one hour, and an entry cannot be permanent.
EXPIRY_SECONDS = 10 * 365 * 86400
TIMEOUTS = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), "15")


class StorageError(Exception):
    """Ceph or Cinder has not answered a request."""


class Clients(NamedTuple):
    """The IP addresses of the clients of an image."""

    # The owner of the exclusive lock, which is the last writer. The lock outlives a dead client.
    writers: set[str]
    # The clients that have the image open. Ceph drops a dead one after 30 seconds.
    watchers: set[str]


def parse_address(entity: str) -> str:
    """Returns the canonical IP address in an address of Ceph, such as `v1:10.0.0.1:0/123` or `[fd00::1]:0/123`."""
    host = entity.removeprefix("v1:").removeprefix("v2:").rpartition(":")[0]
    return str(ipaddress.ip_address(host.strip("[]")))


class Ceph:
    """`users` maps the UUIDs of libvirt secrets to {user, fsid, monitors, keyFile}."""

    def __init__(self, users: dict[str, Any]) -> None:
        self.users = users
        self.connections: dict[str, Any] = {}

    @contextmanager
    def connect(self, uuid: str) -> Iterator[Any]:
        # The image of a cloud without Ceph lacks these modules.
        import rados
        import rbd

        user = self.users[uuid]
        if isinstance(failure := self.connections.get(uuid), StorageError):
            raise failure
        try:
            if uuid not in self.connections:
                options = {
                    **TIMEOUTS,
                    "mon_host": ",".join(user["monitors"]),
                    "keyfile": user["keyFile"],
                    "keyring": "",
                }
                cluster = rados.Rados(rados_id=user["user"], conf=options)
                cluster.connect()
                self.connections[uuid] = cluster
            yield self.connections[uuid]
        except (rados.Error, rbd.Error) as error:
            failure = StorageError(f"Ceph fails for the user client.{user['user']}: {error}")
            self.connections.setdefault(uuid, failure)
            raise failure from error

    def run_command(self, fsid: str, **arguments: Any) -> Any:
        """Runs `ceph osd blocklist` as the first user of a cluster that may do so. Returns None if no user may."""
        failure, is_denied = StorageError(f"No Ceph user is known for the cluster {fsid}"), False
        for uuid in (uuid for uuid, user in self.users.items() if user["fsid"] == fsid):
            try:
                with self.connect(uuid) as cluster:
                    command = json.dumps({"prefix": "osd blocklist", **arguments})
                    code, output, message = cluster.mon_command(command, b"")
                if code == 0:
                    return output.decode()
                if -code not in (errno.EACCES, errno.EPERM):
                    raise StorageError(f"ceph osd blocklist fails with code {code}: {message}")
                is_denied = True
            except StorageError as error:  # An earlier user may have been deleted.
                failure = error
        if not is_denied:
            raise failure

    def lock_out(self, fsid: str, addresses: list[str]) -> bool:
        """Returns false if that is not permitted."""
        add = {"blocklistop": "add", "expire": float(EXPIRY_SECONDS)}
        return bool(addresses) and all(self.run_command(fsid, addr=each, **add) is not None for each in addresses)

    def admit(self, addresses: list[str]) -> None:
        for fsid in {user["fsid"] for user in self.users.values()} if addresses else ():
            entries = (self.run_command(fsid, prefix="osd blocklist ls") or "").split()
            for address in {parse_address(each) for each in entries if each.endswith(":0/0")} & {*addresses}:
                if self.run_command(fsid, blocklistop="rm", addr=address) is None:
                    raise StorageError(f"No Ceph user may remove {address} from the blocklist")
                print("Removed", address, "from the blocklist of Ceph")

    def list_images(self, uuid: str, pool: str) -> list[str]:
        import rbd

        with self.connect(uuid) as cluster, cluster.open_ioctx(pool) as ioctx:
            return list(rbd.RBD().list(ioctx))

    def list_clients(self, uuid: str, pool: str, name: str) -> Clients:
        import rbd

        with self.connect(uuid) as cluster, cluster.open_ioctx(pool) as ioctx:
            # An OSD then applies the newest blocklist before it answers.
            cluster.wait_for_latest_osdmap()
            with rbd.Image(ioctx, name, read_only=True) as image:
                lockers = (image.list_lockers() or {}).get("lockers", [])
                watchers = {parse_address(each["addr"]) for each in image.watchers_list()}
        return Clients({parse_address(address) for _, _, address in lockers}, watchers)
