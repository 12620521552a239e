"""Replaces a small file."""

import os
from pathlib import Path


def write_atomically(path: Path, text: str) -> None:
    """A full file system or a crash leaves the previous content."""
    draft = path.with_name(f".{path.name}.new")
    with draft.open("w") as file:
        os.fchmod(file.fileno(), 0o644)
        file.write(text)
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)
    directory = os.open(path.parent, os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)
