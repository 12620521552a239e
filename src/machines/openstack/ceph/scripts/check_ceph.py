"""Checks repeatedly that each Ceph user can create an RBD image in its pools, or a subvolume in its file system.

$CEPH_CHECK is a JSON object: {fsid, monitors: [address], targets: [{user, pool} or {user, fileSystem}]}. The
configuration and the keyrings are in Ceph's default paths.

`causes` in check.ts describes each code. `index` identifies the target, or the monitor that does not resolve.
"""

import base64
import errno
import faulthandler
import json
import os
import re
import socket
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any, Optional

import rados
import rbd

from pods.check_loop import run_checks
from pods.result import CheckError
from pods.store_owner import claim_store

TIMEOUT_SECONDS = 10

settings = json.loads(os.environ["CEPH_CHECK"])
# The old and the new Pod of a rollout run concurrently.
image_name = f"openstack-operator-check-{socket.gethostname()}"


def resolve_monitors() -> None:
    """Ceph clients fail if any one name does not resolve, even if other monitors are reachable."""
    for index, monitor in enumerate(settings["monitors"]):
        address = monitor.removeprefix("v1:").removeprefix("v2:")
        host = address[1:].partition("]")[0] if address.startswith("[") else address.partition(":")[0]
        try:
            socket.getaddrinfo(host, None)
        except (OSError, UnicodeError) as error:
            raise CheckError("unresolvable", f"Cannot resolve {host}: {error}", index=index) from error


def has_aes256k_key(cluster: rados.Rados, user: str) -> bool:
    """A key starts with its type as a 16-bit little-endian number. Source: `CryptoKey::encode` in Ceph."""
    for path in cluster.conf_get("keyring").split(","):
        with suppress(OSError):
            if found := re.search(rf"\[client\.{re.escape(user)}]\nkey = ([A-Za-z0-9+/]{{4}})", Path(path).read_text()):
                return base64.b64decode(found[1]).startswith(b"\x02\x00")
    return False


def connect(user: str) -> rados.Rados:
    """Tries the monitors one at a time. With a list, a monitor that is down would hide a rejected key."""
    # librados ignores the timeout argument of `connect`.
    timeouts = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), TIMEOUT_SECONDS)
    errors = []
    for monitor in settings["monitors"]:
        options = {name: str(value) for name, value in {**timeouts, "mon_host": monitor}.items()}
        cluster = rados.Rados(rados_id=user, conffile=rados.Rados.DEFAULT_CONF_FILES, conf=options)
        try:
            cluster.connect()
        except rados.Error as error:
            # librados reports a key that it cannot decode as EIO. A client that knows the type fails with another code.
            is_unsupported = error.errno == errno.EIO and has_aes256k_key(cluster, user)
            cluster.shutdown()
            if error.errno in (errno.EACCES, errno.EPERM, errno.EIO):
                raise CheckError(
                    "keyTypeUnsupported" if is_unsupported else "keyRejected", f"client.{user}: {error}"
                ) from error
            errors.append(f"{monitor}: {error}")
        else:
            return cluster
    raise CheckError("unreachable", "; ".join(errors))


def is_full(cluster: rados.Rados, pool: str) -> bool:
    """Reads the flags of the pool, because a write to a full pool only times out."""
    code, output, _ = cluster.mon_command(json.dumps({"prefix": "osd dump", "format": "json"}), b"")
    pools = json.loads(output)["pools"] if code == 0 else []
    return any(each["pool_name"] == pool and "full" in each["flags_names"].split(",") for each in pools)


def claim_pool(ioctx: rados.Ioctx, pool: str) -> None:
    marker, owner = os.environ["OWNER_MARKER"], None
    with suppress(rados.ObjectNotFound):
        owner = ioctx.read(marker).decode()
    claim_store(f"Ceph pool {pool}", owner, lambda own: ioctx.write_full(marker, own.encode()))


def check_pool(cluster: rados.Rados, pool: str) -> None:
    if is_full(cluster, pool):
        raise CheckError("poolFull", f"The pool {pool} has the flag 'full'")
    try:
        with cluster.open_ioctx(pool) as ioctx:
            claim_pool(ioctx, pool)
            with suppress(rbd.ImageExists):  # An interrupted check left the image behind.
                rbd.RBD().create(ioctx, image_name, 4096, old_format=False)
            rbd.RBD().remove(ioctx, image_name)
    except rados.ObjectNotFound as error:
        raise CheckError("notFound", error) from error
    except (rados.PermissionError, rados.PermissionDeniedError, rbd.PermissionError) as error:
        raise CheckError("noPermission", f"{pool}: {error}") from error
    except (rados.Error, rbd.Error) as error:
        raise CheckError("failing", f"{pool}: {error}") from error


def run_command(send: Any, prefix: str, **arguments: str) -> Any:
    code, output, message = send(json.dumps({"prefix": prefix, "format": "json", **arguments}), b"")
    if code != 0:
        cause = "noPermission" if -code in (errno.EACCES, errno.EPERM) else "failing"
        raise CheckError(cause, f"ceph {prefix}: {message or os.strerror(-code)}")
    return json.loads(output) if output else None


def check_file_system(cluster: rados.Rados, name: str) -> None:
    """The user can write only through the manager. The owner marker is a group whose subvolume is named after the owner."""
    maps = {
        each["mdsmap"]["fs_name"]: each["mdsmap"] for each in run_command(cluster.mon_command, "fs dump")["filesystems"]
    }
    if name not in maps:
        raise CheckError("notFound", f"The file systems are {sorted(maps)}")
    # Without an MDS, each command would block the manager until the MDS returns.
    if not any(mds["state"] == "up:active" and "laggy_since" not in mds for mds in maps[name]["info"].values()):
        raise CheckError("failing", f"The file system {name} has no active MDS")

    def run(prefix: str, **arguments: str) -> Any:
        group = os.environ["OWNER_MARKER"]
        return run_command(cluster.mgr_command, f"fs {prefix}", vol_name=name, group_name=group, **arguments)

    run("subvolumegroup create")
    own = os.environ["INSTALLATION"]
    for owner in {each["name"] for each in run("subvolume ls")} - {own}:
        claim_store(f"CephFS file system {name}", owner, lambda _: None)
        run("subvolume rm", sub_name=owner)
    # For an existing subvolume, this command writes its attributes again.
    run("subvolume create", sub_name=own)


def check_target(index: int, target: dict[str, str]) -> None:
    try:
        cluster = connect(target["user"])
        try:
            if (fsid := cluster.get_fsid()) != settings["fsid"]:
                raise CheckError("wrongCluster", f"The monitors report the FSID {fsid}")
            if "pool" in target:
                check_pool(cluster, target["pool"])
            else:
                check_file_system(cluster, target["fileSystem"])
        finally:
            cluster.shutdown()
    except CheckError as error:
        error.params["index"] = index
        raise


def find_problem() -> Optional[CheckError]:
    try:
        resolve_monitors()
        for index, target in enumerate(settings["targets"]):
            # Exit with a traceback if librados hangs despite its timeouts.
            faulthandler.dump_traceback_later(30 * TIMEOUT_SECONDS, exit=True)
            check_target(index, target)
    except CheckError as error:
        return error
    finally:
        faulthandler.cancel_dump_traceback_later()
    return None


sys.exit(run_checks(find_problem))
