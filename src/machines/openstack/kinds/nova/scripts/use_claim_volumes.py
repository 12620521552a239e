"""Makes nova-compute use the volumes that `mount_claim.py` has mounted. `claim_files.py` of Cinder describes the files.

A system call on a hung mount would block the whole service, so only other processes access the files.
"""

import json
import time
import types
from pathlib import Path
from typing import Any

from nova import exception
from nova.virt.libvirt import driver
from nova.virt.libvirt.volume import mount, nfs
from oslo_concurrency import processutils

EXPORT_PREFIX = "claim.invalid:/"
DIRECTORY = Path("/var/lib/nova/claims")
# After a reboot, the guests start while the kubelet is still mounting the claims.
startup_deadline = time.monotonic() + 300

load_mounts = mount._HostMountState.__init__
create_snapshot = driver.LibvirtDriver._volume_snapshot_create
delete_snapshot = driver.LibvirtDriver._volume_snapshot_delete


def find_active_file(base: Path) -> Path:
    """The name in an attachment is outdated after a snapshot or a restore. A write to that file would corrupt the volume."""
    script = 'if [ -e "$1.info" ]; then cat "$1.info"; else ls "$1" >/dev/null && echo {}; fi'
    deadline = max(startup_deadline, time.monotonic() + 30)
    while True:
        try:
            output, _ = processutils.execute("timeout", "--signal=KILL", "20", "sh", "-c", script, "sh", str(base))
            return base.with_name(json.loads(output).get("active", base.name))
        except processutils.ProcessExecutionError as error:
            if time.monotonic() > deadline:
                raise exception.InvalidVolume(reason=f"{base} is unavailable on this node") from error
            time.sleep(2)


class ClaimVolumeDriver(nfs.LibvirtNFSVolumeDriver):
    def connect_volume(self, connection_info: dict[str, Any], instance: Any) -> None:
        data = connection_info["data"]
        path = find_active_file(DIRECTORY / data["export"].removeprefix(EXPORT_PREFIX) / Path(data["name"]).stem)
        data.update(name=path.name, device_path=str(path), format="qcow2" if path.suffix else "raw")

    def get_config(self, connection_info: dict[str, Any], disk_info: Any) -> Any:
        # The source of a live migration does not connect the volume again.
        self.connect_volume(connection_info, None)
        return super().get_config(connection_info, disk_info)

    def disconnect_volume(self, connection_info: dict[str, Any], *args: Any, **kwargs: Any) -> None:
        """The mount belongs to `mount_claim.py`."""

    def extend_volume(self, connection_info: dict[str, Any], instance: Any, requested_size: int) -> int:
        self.connect_volume(connection_info, instance)
        return requested_size


def require_not_suspended(guest: Any) -> None:
    """The saved state of a guest names its files."""
    if guest._domain.hasManagedSaveImage():
        raise exception.InvalidVolume(reason="The snapshots of a volume cannot change while its instance is suspended")


def volume_snapshot_create(self: Any, context: Any, instance: Any, guest: Any, *args: Any) -> None:
    require_not_suspended(guest)
    if guest.is_active():
        create_snapshot(self, context, instance, guest, *args)


def volume_snapshot_delete(self: Any, context: Any, instance: Any, *args: Any, **kwargs: Any) -> None:
    """Cinder changes the files of a stopped guest itself. Nova would probe the format of a file that the guest wrote."""
    guest = self._host.get_guest(instance)
    require_not_suspended(guest)
    if guest.is_active():
        delete_snapshot(self, context, instance, *args, **kwargs)


no_guests = types.SimpleNamespace(list_guests=lambda **_: [])
mount._HostMountState.__init__ = lambda self, host, generation: load_mounts(self, no_guests, generation)
driver.VOLUME_DRIVERS["nfs"] = f"{__name__}.ClaimVolumeDriver"
driver.LibvirtDriver._volume_snapshot_create = volume_snapshot_create
driver.LibvirtDriver._volume_snapshot_delete = volume_snapshot_delete
