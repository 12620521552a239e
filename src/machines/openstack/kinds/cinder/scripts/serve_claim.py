"""Adapts Cinder's NFS driver to the claim $CLAIM, which the kubelet has mounted. `claim_files.py` describes the files.

A snapshot freezes the active file of a volume, and adds an overlay. As in the NFS driver, `volume-ID.info` maps
`active` and the ID of each snapshot to an overlay. The content of a snapshot is the backing file of its overlay.
"""

import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NoReturn, Optional

from cinder import exception, objects
from cinder.image import image_utils
from cinder.volume import volume_utils
from cinder.volume.drivers import nfs, remotefs
from oslo_concurrency import lockutils
from oslo_config import cfg
from oslo_utils import imageutils

from claim_files import (
    EXPORT_PREFIX,
    allocate,
    as_raw,
    copy,
    get_scratch_directory,
    grow,
    run_qemu_img,
    scratch_file,
)
from claim_store import GIB, Store, get_format, get_virtual_size, is_written_by_guest, write_atomically

store = Store(os.environ["CLAIM"])
location = {"provider_location": EXPORT_PREFIX + store.claim}
fetch_image = image_utils.fetch


def backing_options(backing: Optional[Path]) -> tuple[str, ...]:
    return ("-b", backing.name, "-F", get_format(backing)) if backing else ("-b", "")


def create_overlay(path: Path, backing: Path, size: int) -> None:
    store.reserve(path, size)
    run_qemu_img("create", "-f", "qcow2", "-u", *backing_options(backing), path, size)
    allocate(path, size)


@contextmanager
def locked(volume: Any) -> Iterator[None]:
    with lockutils.lock(f"claim-{volume.id}"):
        store.require_claimed()
        yield


class ClaimDriver(nfs.NfsDriver):
    def do_setup(self, context: Any) -> None:
        # The storage check of the Pod creates the directory, and reports why it cannot.
        while not store.is_claimed():
            time.sleep(1)
        remotefs.RemoteFSSnapDriverBase.do_setup(self, context)
        self._execute_as_root = False
        cfg.CONF.set_override("image_conversion_dir", str(get_scratch_directory(store.claim)))

    def secure_file_operations_enabled(self) -> bool:
        return True

    def _ensure_share_mounted(self, share: str) -> None:
        store.require_claimed()

    def _get_mount_point_for_share(self, share: str) -> str:
        return str(store.data)

    def _update_volume_stats(self) -> None:
        self._stats = {
            "volume_backend_name": self.configuration.volume_backend_name,
            "vendor_name": self.vendor_name,
            "driver_version": self.VERSION,
            "storage_protocol": self.driver_volume_type,
            "total_capacity_gb": store.size / GIB,
            "free_capacity_gb": store.count_free() / GIB if store.is_claimed() else 0,
            "reserved_percentage": self.configuration.reserved_percentage,
            "thin_provisioning_support": False,
            "thick_provisioning_support": True,
        }

    def _qemu_img_info(self, path: str, volume_name: str, img_format: Optional[str] = None) -> Any:
        if get_format(Path(path)) == "raw":
            output, _ = self._execute("qemu-img", "info", "-f", "raw", "--force-share", "--output=json", path)
            return imageutils.QemuImgInfo(output, format="json")
        info = super()._qemu_img_info(path, volume_name)
        if info.file_format != "qcow2":
            raise exception.InvalidVolume(reason=f"{path} is not a qcow2 file")
        return info

    def read_chain(self, volume: Any) -> dict[str, str]:
        return self._read_info_file(self._local_path_volume_info(volume), True) or {"active": volume.name}

    def write_chain(self, volume: Any, chain: dict[str, str]) -> None:
        write_atomically(Path(self._local_path_volume_info(volume)), json.dumps(chain))

    def get_active(self, volume: Any) -> Path:
        return store.data / self.read_chain(volume)["active"]

    def find_backing(self, volume: Any, path: Path) -> Optional[Path]:
        name = self._qemu_img_info(str(path), volume.name).backing_file
        return store.data / name if name else None

    def get_content(self, snapshot: Any) -> Path:
        overlay = store.data / self.read_chain(snapshot.volume)[snapshot.id]
        if (content := self.find_backing(snapshot.volume, overlay)) is None:
            raise exception.InvalidSnapshot(reason=f"{overlay} has no backing file")
        return content

    def create_volume(self, volume: Any, source: Optional[Path] = None) -> dict[str, str]:
        if volume.encryption_key_id:
            raise exception.InvalidVolume(reason="A backend on a PersistentVolumeClaim cannot encrypt volumes")
        path = store.data / volume.name
        store.require_claimed()
        # After a restore, Cinder can repeat the creation of a volume that has data.
        if path.exists():
            raise exception.InvalidVolume(reason=f"{path} already exists")
        try:
            grow(store, path, volume.size * GIB)
            if source is not None:
                copy(source, path)
        except Exception:
            path.unlink(missing_ok=True)
            raise
        volume.update(location)
        return dict(location)

    def create_volume_from_snapshot(self, volume: Any, snapshot: Any) -> dict[str, str]:
        with locked(snapshot.volume):
            return self.create_volume(volume, self.get_content(snapshot))

    def create_cloned_volume(self, volume: Any, src_vref: Any) -> dict[str, str]:
        with locked(src_vref):
            if not self._is_volume_attached(src_vref):
                return self.create_volume(volume, self.get_active(src_vref))
            # Nova reports its progress in the record of the snapshot.
            snapshot = objects.Snapshot(
                context=src_vref.obj_context.elevated(),
                **{key: src_vref[key] for key in ("user_id", "project_id", "volume_type_id")},
                volume_id=src_vref.id,
                volume_size=src_vref.size,
                display_name=f"tmp-snap-{volume.id}",
                status="creating",
                use_quota=False,
            )
            snapshot.create()
            try:
                self.add_overlay(snapshot)
                return self.create_volume(volume, self.get_content(snapshot))
            finally:
                snapshot.refresh()
                snapshot.update({"status": "deleting", "progress": "0%"})
                snapshot.save()
                self.remove_overlay(snapshot)
                snapshot.destroy()

    def delete_volume(self, volume: Any) -> None:
        with locked(volume):
            files = [*store.data.glob(f"{volume.name}*")]
            if any(map(is_written_by_guest, files)):
                raise exception.VolumeIsBusy(volume_name=volume.name)
            for path in files:
                path.unlink()

    def extend_volume(self, volume: Any, new_size: int) -> None:
        with locked(volume):
            path, size = self.get_active(volume), int(new_size) * GIB
            if get_format(path) == "raw" and path.exists() or not is_written_by_guest(path):
                return grow(store, path, size)
            # Cinder notifies Nova, and QEMU then resizes the overlay.
            store.reserve(path, size)
            allocate(path, size)

    def initialize_connection(self, volume: Any, connector: dict[str, Any]) -> dict[str, Any]:
        store.require_claimed()
        # An interrupted restore or extension can leave a file that is too small.
        if get_virtual_size(path := self.get_active(volume)) < volume.size * GIB and not is_written_by_guest(path):
            grow(store, path, volume.size * GIB)
        return dict(super().initialize_connection(volume, connector))

    def copy_image_to_volume(
        self, context: Any, volume: Any, image_service: Any, image_id: str, disable_sparse: bool = False
    ) -> None:
        block_size = self.configuration.volume_dd_blocksize
        with locked(volume), as_raw(store, self.get_active(volume)) as raw:
            image_utils.fetch_to_raw(context, image_service, image_id, str(raw), block_size, size=volume.size)
            with raw.open("rb") as file:
                os.fsync(file.fileno())

    def copy_volume_to_image(self, context: Any, volume: Any, image_service: Any, image_meta: dict[str, Any]) -> None:
        converted_size = 1 if image_meta["disk_format"] == "raw" else volume.size * GIB
        with locked(volume), as_raw(store, self.get_active(volume)) as raw, scratch_file(store, converted_size):
            volume_utils.upload_volume(context, image_service, image_meta, str(raw), volume, run_as_root=False)

    def create_snapshot(self, snapshot: Any) -> None:
        with locked(snapshot.volume):
            self.add_overlay(snapshot)

    def delete_snapshot(self, snapshot: Any) -> None:
        with locked(snapshot.volume):
            self.remove_overlay(snapshot)

    def revert_to_snapshot(self, context: Any, volume: Any, snapshot: Any) -> None:
        with locked(volume):
            active, content = self.get_active(volume), self.get_content(snapshot)
            if self.read_chain(volume)[snapshot.id] != active.name or is_written_by_guest(active):
                raise exception.InvalidSnapshot(reason="The volume is in use, or has a later snapshot")
            draft = active.with_name(f"{active.name}.new")
            run_qemu_img("create", "-f", "qcow2", "-u", *backing_options(content), draft, volume.size * GIB)
            draft.chmod(0o666)
            allocate(draft.replace(active), volume.size * GIB)

    def add_overlay(self, snapshot: Any) -> None:
        volume = snapshot.volume
        chain, backing = self.read_chain(volume), self.get_active(volume)
        overlay = store.data / f"{volume.name}.{snapshot.id}"
        # This also fails if the file is missing.
        if is_written_by_guest(backing) and not self._is_volume_attached(volume):
            raise exception.VolumeIsBusy(volume_name=volume.name)
        create_overlay(overlay, backing, volume.size * GIB)
        empty_size = overlay.stat().st_size
        # An empty overlay shows its backing file, so this record is correct before and after the guest switches.
        self.write_chain(volume, {**chain, "active": overlay.name, snapshot.id: overlay.name})
        if not self._is_volume_attached(volume):
            return
        try:
            self._create_snapshot_online(snapshot, backing.name, str(overlay))
        except Exception:
            if not is_written_by_guest(overlay) and overlay.stat().st_size == empty_size:
                self.write_chain(volume, chain)
                overlay.unlink()
            raise

    def _do_create_snapshot(self, snapshot: Any, backing_filename: str, new_snap_path: str) -> None:
        """`_create_snapshot_online` calls this when the overlay already exists."""

    def remove_overlay(self, snapshot: Any) -> None:
        volume, chain = snapshot.volume, self.read_chain(snapshot.volume)
        if snapshot.id not in chain:
            return
        top = store.data / chain.pop(snapshot.id)
        base, is_active = self.find_backing(volume, top), top.name == chain["active"]
        overlays = [store.data / name for name in chain.values() if name != top.name]
        backings = {self.find_backing(volume, each): each for each in overlays}
        if base is None or is_active and base in backings:
            # The guest has completed the merge of an interrupted deletion.
            unused = backings[base] if base else store.data / volume.name
            chain = {key: top.name if name == unused.name else name for key, name in chain.items()}
        elif is_active and is_written_by_guest(base):
            # The guest has never switched to the overlay.
            chain["active"], unused = base.name, top
        elif is_active and self._is_volume_attached(volume):
            # Nova cannot switch a guest back to the base, so the overlay receives its data and replaces it.
            below = self.find_backing(volume, base)
            self.merge_in_nova(snapshot, below, None)
            if self.find_backing(volume, top) == base:
                run_qemu_img("rebase", "-f", "qcow2", *backing_options(below), top)
            chain, unused = {key: top.name if name == base.name else name for key, name in chain.items()}, base
        else:
            above = backings.get(top)
            store.reserve(base, get_virtual_size(top), is_forced=True)
            if above and self._is_volume_attached(volume):
                self.merge_in_nova(snapshot, top, base)
            if is_active or above and self.find_backing(volume, above) == top:
                run_qemu_img("commit", "-f", "qcow2", "-d", top)
                if above:
                    run_qemu_img("rebase", "-f", "qcow2", "-u", *backing_options(base), above)
            chain["active"], unused = base.name if is_active else chain["active"], top
        self.write_chain(volume, chain)
        unused.unlink(missing_ok=True)

    def merge_in_nova(self, snapshot: Any, file: Optional[Path], target: Optional[Path]) -> None:
        """Nova changes the files only if the guest is running."""
        files = {"file_to_merge": file and file.name, "merge_target_file": target and target.name}
        request = {"type": "qcow2", "volume_id": snapshot.volume.id, **files}
        self._nova_assisted_vol_snap_delete(snapshot.obj_context, snapshot, request)


def fetch(context: Any, image_service: Any, image_id: str, path: str, *args: Any, **kwargs: Any) -> None:
    store.reserve(Path(path), image_service.show(context, image_id)["size"])
    fetch_image(context, image_service, image_id, path, *args, **kwargs)


def refuse_archive(path: str) -> NoReturn:
    raise exception.Invalid("Cinder does not unpack VHD archives, because their size is unknown")


# The methods of NfsDriver refer to their class by its name, so that name cannot be rebound.
nfs.NfsDriver.__new__ = lambda *_, **__: object.__new__(ClaimDriver)
image_utils.fetch = fetch
image_utils.replace_xenserver_image_with_coalesced_vhd = refuse_archive
