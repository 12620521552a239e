"""Keeps the volumes of a Cinder backend mounted at $TARGET on the node. $SOURCE is their directory in this Pod.

The mount reaches libvirt, nova-compute and the running guests through the shared directory /var/lib/nova. It outlives
this Pod while a guest uses it. The loop touches $HEARTBEAT_FILE while the mount works.
"""

import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

source, target = Path(os.environ["SOURCE"]), Path(os.environ["TARGET"])
heartbeat = Path(os.environ["HEARTBEAT_FILE"])


def is_mounted() -> bool:
    """Does not access the mount, which can be stale."""
    return any(line.split()[4] == str(target) for line in Path("/proc/self/mountinfo").read_text().splitlines())


def open_source() -> int:
    """Only Cinder's user can enter the parent directory if the NFS server squashes root."""
    os.seteuid(int(os.environ["CINDER_UID"]))
    try:
        return os.open(source, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW)
    finally:
        os.seteuid(0)


def mount(directory: int) -> None:
    wanted = os.fstat(directory)
    with suppress(OSError):
        if is_mounted() and os.path.samestat(wanted, target.stat()):
            return
    while is_mounted():
        subprocess.run(["umount", "--lazy", "--no-canonicalize", "--internal-only", target], check=True)
    target.mkdir(exist_ok=True)
    command = ["mount", "--no-canonicalize", "--bind", f"/proc/self/fd/{directory}", str(target)]
    subprocess.run(command, check=True, pass_fds=[directory])
    print(f"Mounted {target}", flush=True)


def stop(*_: object) -> None:
    subprocess.run(["umount", "--no-canonicalize", "--internal-only", target], check=False)
    sys.exit(0)


# Every user can write to the volumes, so only Nova's user may enter their parent directory.
target.parent.mkdir(mode=0o700, exist_ok=True)
shutil.chown(target.parent, "nova", "nova")
signal.signal(signal.SIGTERM, stop)
previous = ""
while True:
    problem = ""
    try:
        descriptor = open_source()
        try:
            mount(descriptor)
            os.fstatvfs(descriptor)
        finally:
            os.close(descriptor)
        heartbeat.touch()
    except OSError as error:
        heartbeat.unlink(missing_ok=True)
        if (problem := str(error)) != previous:
            print(f"The volumes are unavailable: {problem}", flush=True)
    previous = problem
    time.sleep(1 if problem else 10)
