"""Starts a daemon that shuts down the guests when systemd shuts down the node (ADR 21).

The daemon runs in a systemd scope, and outlives the Pod. The kubelet can stop the Pod and remove its container before
systemd stops the scope. The daemon therefore loads all its code at the start, and sends its commands directly to QEMU.

Exits with an error if the daemon cannot be registered with systemd, and with SHUTTING_DOWN during a shutdown.
"""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import syslog
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

NAME = "guest-shutdown"
RUN = Path("/run/libvirt")
SHUTTING_DOWN = 3

# The default of libvirt's own service libvirt-guests.
GUEST_TIMEOUT_SECONDS = 300
# The time that QEMU gets to write its caches and exit.
EXIT_TIMEOUT_SECONDS = 30
# A guest that is still booting misses the power button. Nova repeats it at the same interval.
BUTTON_INTERVAL_SECONDS = 10

# systemd stops the scope before these units. multi-user.target covers the enabled services, whatever their names are.
STOPS_BEFORE = ("multi-user.target", "network.target", "network-online.target", "remote-fs.target", "local-fs.target")

Log = Callable[[str], None]


class Monitor:
    """A QMP connection. QEMU serves one client at a time, so libvirtd must not be running."""

    def __init__(self, connection: socket.socket) -> None:
        self.connection = connection
        self.replies = connection.makefile("rb")
        self.execute("qmp_capabilities")

    def execute(self, command: str) -> Any:
        """Returns the result. Raises OSError if the command fails or QEMU exits."""
        self.connection.sendall(json.dumps({"execute": command, "id": NAME}).encode() + b"\n")
        for line in self.replies:
            reply = json.loads(line)
            if reply.get("id") != NAME:
                continue
            if "error" in reply:
                raise OSError(f"{command} failed: {reply['error']}")
            return reply["return"]
        raise ConnectionResetError("QEMU has exited")

    def quit(self) -> None:
        """Makes QEMU close its disks and exit, and waits for that."""
        with suppress(ConnectionError):
            self.execute("quit")
            self.replies.read()


def press_power_button(monitor: Monitor, deadline: float) -> str:
    """Returns QEMU's run state once the guest no longer runs, or at the deadline.

    A paused guest is not resumed, because a migration may have started its copy on another node.
    """
    pressed_at = None
    while (state := str(monitor.execute("query-status")["status"])) == "running":
        now = time.monotonic()
        if pressed_at is not None and now >= deadline:
            break
        if pressed_at is None or now >= pressed_at + BUTTON_INTERVAL_SECONDS:
            monitor.execute("system_powerdown")
            pressed_at = now
        time.sleep(0.5)
    return state


def shut_down_guest(state_file: Path, deadline: float, log: Log) -> None:
    try:
        path = re.findall(rb"<monitor path='([^']+)'", state_file.read_bytes())[0]
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(path)
            monitor = Monitor(connection)
            state = press_power_button(monitor, deadline)
            monitor.quit()
        result = "has shut down" if state == "shutdown" else f"was powered off while {state}"
        log(f"{state_file.stem} {result}")
    except (OSError, LookupError, ValueError) as error:
        log(f"Cannot shut down {state_file.stem}: {error!r}")


def kill_daemon(run: Path, name: str) -> None:
    """The PID file can be stale, so this function compares the process name."""
    with suppress(OSError, ValueError):
        pid = int((run / f"{name}.pid").read_bytes())
        if Path(f"/proc/{pid}/comm").read_bytes().strip() == name.encode():
            os.kill(pid, signal.SIGKILL)


def shut_down_guests(run: Path, timeout_seconds: float, log: Log) -> None:
    """Shuts down all guests concurrently.

    libvirtd is stopped first. nova-compute would otherwise record the instances as stopped, and not start them again.
    """
    kill_daemon(run, "libvirtd")
    deadline = time.monotonic() + timeout_seconds
    threads = [
        threading.Thread(target=shut_down_guest, args=(state_file, deadline, log), daemon=True)
        for state_file in run.glob("qemu/*.xml")
    ]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads) and time.monotonic() < deadline + EXIT_TIMEOUT_SECONDS:
        time.sleep(0.2)
        # A container that started just before the shutdown can still launch libvirtd.
        kill_daemon(run, "libvirtd")


def is_node_shutting_down() -> bool:
    return subprocess.run(["systemctl", "is-system-running"], capture_output=True, check=False).stdout == b"stopping\n"


def create_scope(pid: int) -> None:
    """Moves a process into a new scope. The job mode starts the scope even if the node is still booting."""
    properties = [
        ["Description", "s", "Shutdown of the OpenStack instances"],
        ["PIDs", "au", "1", str(pid)],
        ["After", "as", str(len(STOPS_BEFORE)), *STOPS_BEFORE],
        ["TimeoutStopUSec", "t", str((GUEST_TIMEOUT_SECONDS + 2 * EXIT_TIMEOUT_SECONDS) * 10**6)],
    ]
    manager = ["org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager"]
    method = ["StartTransientUnit", "ssa(sv)a(sa(sv))", f"openstack-{NAME}-{pid}.scope", "ignore-dependencies"]
    arguments = [str(len(properties)), *(word for words in properties for word in words), "0"]
    subprocess.run(["busctl", "--quiet", "call", *manager, *method, *arguments], check=True)


def run_daemon() -> None:
    os.setsid()
    Path("/proc/self/comm").write_bytes(NAME.encode())
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in range(3):
        os.dup2(null, descriptor)
    signal.sigwait([signal.SIGTERM])
    # SIGTERM at any other time must not stop a guest.
    if is_node_shutting_down():
        syslog.openlog(f"openstack-{NAME}")
        shut_down_guests(RUN, GUEST_TIMEOUT_SECONDS, syslog.syslog)


def main() -> None:
    # From here on, all paths and commands are those of the host, and no module may be imported.
    os.chroot("/proc/1/root")
    os.chdir("/")
    sys.path.clear()
    os.environ["PATH"] = "/usr/bin:/bin:/run/current-system/sw/bin"
    if is_node_shutting_down():
        sys.exit(SHUTTING_DOWN)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    pid = os.fork()
    if pid == 0:
        run_daemon()
        return
    try:
        create_scope(pid)
    except (OSError, subprocess.CalledProcessError) as error:
        os.kill(pid, signal.SIGKILL)
        sys.exit(str(error))
    kill_daemon(RUN, NAME)
    (RUN / f"{NAME}.pid").write_bytes(b"%d" % pid)


if __name__ == "__main__":
    main()
