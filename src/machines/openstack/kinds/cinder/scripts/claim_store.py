"""The directory of a backend or of the backups on a PersistentVolumeClaim, and the space that it may use.

Nothing may enforce the size of a claim, and its file system may also hold the database. Each file is therefore counted
with the size that it can reach, before it is written. $CLAIMS maps the ID of each mounted claim to its size in bytes.
"""

import fcntl
import json
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from pods.atomic_file import write_atomically

GIB = 1 << 30
# The kubelet evicts Pods if less than 15% of the node's file system is free.
NODE_RESERVE, OTHER_RESERVE = 0.2, 0.05
# QEMU locks this byte of a file that it writes. Source: `RAW_LOCK_PERM_BASE` in `block/file-posix.c`.
WRITE_LOCK_OFFSET = 101


class StoreError(Exception):
    pass


def get_format(path: Path) -> str:
    return "qcow2" if path.suffix else "raw"


def get_virtual_size(path: Path) -> int:
    if get_format(path) == "raw":
        return path.stat().st_size
    with path.open("rb") as file:
        return int.from_bytes(file.read(32)[24:], "big")


def is_written_by_guest(path: Path) -> bool:
    with path.open("r+b") as file:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, WRITE_LOCK_OFFSET)
        except (BlockingIOError, PermissionError):
            return True
    return False


class Store:
    def __init__(self, claim: str) -> None:
        self.claim = claim
        self.size: int = json.loads(os.environ["CLAIMS"])[claim]
        self.root = Path(os.environ["CLAIMS_DIRECTORY"], claim, claim)
        self.data = self.root / "data"
        self.marker = self.root / "owner"
        self.ledger = self.root / "sizes.json"

    def is_claimed(self) -> bool:
        with suppress(FileNotFoundError):
            return self.marker.read_text() == os.environ["INSTALLATION"]
        return False

    def require_claimed(self) -> None:
        if not self.is_claimed():
            raise StoreError(f"{self.root} lacks the data of this cloud. Run `kubectl openstack why`.")

    def measure_file_system(self) -> tuple[int, int]:
        """Returns the available bytes, and how many of them must stay free."""
        status = os.statvfs(self.root)
        is_on_node = self.root.stat().st_dev == os.stat(tempfile.gettempdir()).st_dev
        usable = (status.f_blocks - status.f_bfree + status.f_bavail) * status.f_frsize
        return status.f_bavail * status.f_frsize, int(usable * (NODE_RESERVE if is_on_node else OTHER_RESERVE))

    def read_ledger(self) -> dict[str, int]:
        with suppress(FileNotFoundError):
            return dict(json.loads(self.ledger.read_text()))
        return {}

    def measure_files(self) -> dict[str, tuple[int, int]]:
        """Returns the maximum size and the allocated size of each volume, snapshot and temporary file."""
        ledger, files = self.read_ledger(), {}
        for path in self.root.glob("*/*"):
            with suppress(FileNotFoundError):
                name, status = str(path.relative_to(self.root)), path.stat()
                if path.is_file() and path.suffix not in (".info", ".new"):
                    files[name] = ledger.get(name, status.st_size), status.st_blocks * 512
        return files

    def count_unallocated(self) -> int:
        """Returns the bytes by which the existing files can still grow."""
        return sum(max(0, size - allocated) for size, allocated in self.measure_files().values())

    def count_free(self) -> int:
        available, reserve = self.measure_file_system()
        used = sum(size for size, _ in self.measure_files().values())
        return max(0, min(self.size - used, available - reserve - self.count_unallocated()))

    def reserve(self, path: Path, size: int, is_forced: bool = False) -> None:
        """Creates a missing file, and counts it with at least `size` bytes for as long as it exists."""
        self.require_claimed()
        name = str(path.relative_to(self.root))
        with self.lock():
            sizes = {each: maximum for each, (maximum, _) in self.measure_files().items()}
            growth = size - sizes.get(name, 0)
            if growth > (free := self.count_free()) and not is_forced:
                raise StoreError(
                    f"The claim {self.claim} has room for {free / GIB:.1f} GiB, not {growth / GIB:.1f} GiB"
                )
            if growth > 0:
                recorded = {each: value for each, value in self.read_ledger().items() if each in sizes}
                write_atomically(self.ledger, json.dumps({**recorded, name: size}))
            if not path.exists():
                path.touch()
                # libvirt changes the owner of a volume. The modes of the parent directories keep other users out.
                path.chmod(0o666)

    @contextmanager
    def lock(self) -> Iterator[None]:
        """cinder-volume and cinder-backup share the ledger. The block must not yield to another green thread."""
        with (self.root / "lock").open("w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield
