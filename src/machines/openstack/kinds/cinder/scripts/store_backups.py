"""Confines the backups to their claim or to the configured bucket, and lets cinder-backup read volumes on claims."""

import io
import os
from pathlib import Path
from typing import Any, Optional

from cinder.backup.drivers import posix

import claim_files  # noqa: F401
from claim_store import Store, StoreError

CLAIM = "backups"

delete_files = posix.PosixBackupDriver.delete_backup
choose_directory = posix.PosixBackupDriver.update_container_name
# The total size of the backups. It is measured when a backup starts, and after a deletion.
used_bytes: Optional[int] = None


class ObjectWriter(io.BytesIO):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.path = path

    def __exit__(self, error_type: Any, *_: Any) -> None:
        global used_bytes
        if error_type is not None:
            return
        store, content = Store(CLAIM), self.getvalue()
        if used_bytes is None:
            used_bytes = sum(path.stat().st_size for path in store.data.rglob("*") if path.is_file())
        available, reserve = store.measure_file_system()
        if len(content) > min(store.size - used_bytes, available - reserve):
            raise StoreError("The claim for backups is full. Delete backups, or increase backup.storage.size.")
        used_bytes += len(content)
        with self.path.open("wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())


def update_container_name(self: Any, backup: Any, container: Optional[str]) -> str:
    """A user can request any path as the container."""
    global used_bytes
    used_bytes = None
    Store(CLAIM).require_claimed()
    return str(choose_directory(self, backup, None))


def delete_backup(self: Any, backup: Any) -> None:
    """Cinder deletes the record of a backup whose files it cannot list."""
    global used_bytes
    Store(CLAIM).require_claimed()
    delete_files(self, backup)
    used_bytes = None


posix.PosixBackupDriver.update_container_name = update_container_name
posix.PosixBackupDriver.get_object_writer = lambda self, *parts, **_: ObjectWriter(Path(self.backup_path, *parts[:2]))
posix.PosixBackupDriver.delete_backup = delete_backup

if "S3_BUCKET" in os.environ:
    from cinder.backup.drivers import s3

    s3.S3BackupDriver.update_container_name = lambda self, backup, container: self.backup_default_container
    # The driver would list all buckets, which the key need not permit. The operator checks the bucket.
    s3.S3BackupDriver.check_for_setup_error = lambda self: None
