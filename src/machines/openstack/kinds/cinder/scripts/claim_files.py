"""The files of volumes on a claim, for cinder-volume and cinder-backup.

The name of a file determines its format. `volume-ID` is raw, and a guest can write any header into it.
`volume-ID.SNAPSHOT_ID` is a qcow2 overlay, whose header only QEMU writes. No command may probe a format.
"""

import functools
import os
import shutil
import sys
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from os_brick.initiator.connectors import remotefs
from oslo_concurrency import processutils

from claim_store import Store, get_format, get_virtual_size

EXPORT_PREFIX = "claim.invalid:/"


def run_qemu_img(*arguments: object) -> None:
    processutils.execute("qemu-img", *map(str, arguments))


def allocate(path: Path, size: int) -> None:
    """Takes the blocks from the file system if it supports that, so that no other writer can use them up."""
    mode = () if get_format(path) == "raw" else ("--keep-size",)
    processutils.execute("fallocate", *mode, "--length", str(size), str(path), check_exit_code=False)


def grow(store: Store, path: Path, size: int) -> None:
    """Creates or extends a file to a virtual size of at least `size` bytes."""
    store.reserve(path, size)
    if get_virtual_size(path) < size:
        if get_format(path) == "raw":
            os.truncate(path, size)
        else:
            run_qemu_img("resize", "-f", "qcow2", path, size)
    allocate(path, size)


def copy(source: Path, target: Path, is_empty: bool = True) -> None:
    formats = "-f", get_format(source), "-O", get_format(target)
    run_qemu_img("convert", "-n", "-t", "writeback", *["--target-is-zero"] * is_empty, *formats, source, target)


@functools.cache
def get_scratch_directory(claim: str) -> Path:
    """Each service has its own directory, and removes the files of its previous run."""
    store = Store(claim)
    store.require_claimed()
    directory = store.root / f"scratch-{Path(sys.argv[0]).name}"
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    return directory


@contextmanager
def scratch_file(store: Store, size: int) -> Iterator[Path]:
    path = get_scratch_directory(store.claim) / uuid.uuid4().hex
    try:
        grow(store, path, size)
        yield path
    finally:
        path.unlink(missing_ok=True)


@contextmanager
def as_raw(store: Store, path: Path) -> Iterator[Path]:
    """Provides the content of a volume as a raw file, and applies the changes. Cinder truncates a file that it writes."""
    size = get_virtual_size(path)
    if get_format(path) == "raw":
        try:
            yield path
        finally:
            grow(store, path, size)
        return
    with scratch_file(store, size) as raw:
        copy(path, raw)
        os.utime(raw, (0, 0))
        yield raw
        if raw.stat().st_mtime != 0:
            grow(store, raw, size)
            copy(raw, path, is_empty=False)
            allocate(path, size)


def connect_volume(_: Any, properties: dict[str, Any]) -> dict[str, Any]:
    """Backups and migrations treat the path as a disk, so os-brick's own connector would give them one overlay."""
    store = Store(properties["export"].removeprefix(EXPORT_PREFIX))
    # A hung mount would block the whole service in a system call.
    processutils.execute("timeout", "--signal=KILL", "30", "stat", "--file-system", str(store.data))
    stack = ExitStack()
    return {"path": str(stack.enter_context(as_raw(store, store.data / properties["name"]))), "close": stack.close}


def disconnect_volume(_: Any, properties: dict[str, Any], device: dict[str, Any], *args: Any, **kwargs: Any) -> None:
    device["close"]()


remotefs.RemoteFsConnector.connect_volume = connect_volume
remotefs.RemoteFsConnector.disconnect_volume = disconnect_volume
