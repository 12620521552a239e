"""Keeps an idle uWSGI worker from delaying the termination of its Pod (ADR 22). It runs before the application loads."""

import contextlib
import faulthandler
import os
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import uwsgi

CLEANUP_TIMEOUT_SECONDS = 10
# The inodes of the sockets on which a request has arrived. A connection carries at most one request.
used_sockets: set[int] = set()


def mark_connection_used() -> bytes:
    used_sockets.add(os.fstat(uwsgi.connection_fd()).st_ino)
    return b"next"


def list_descriptors() -> Iterator[tuple[int, int]]:
    """Yields the inode and the file descriptor of each socket of this process."""
    for name in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            target = os.readlink(f"/proc/self/fd/{name}")
            if target.startswith("socket:"):
                yield int(target[len("socket:[") : -1]), int(name)


def list_client_sockets() -> set[int]:
    """Returns the inodes of the established connections to the Pod's listening ports."""
    tables = filter(Path.exists, [Path("/proc/net/tcp"), Path("/proc/net/tcp6")])
    rows = [line.split() for table in tables for line in table.read_text(encoding="ascii").splitlines()[1:]]
    # The columns 1, 3 and 9 are the local address, the state (0A is LISTEN, 01 is ESTABLISHED) and the inode.
    ports = {row[1][-4:] for row in rows if row[3] == "0A"}
    return {int(row[9]) for row in rows if row[3] == "01" and row[1][-4:] in ports}


def close_unused_connections(timeout: int) -> None:
    """Closes each connection that has no request after one half to all of `timeout` seconds."""
    unused: set[int] = set()
    while True:
        time.sleep(timeout / 2)
        with contextlib.suppress(OSError):
            # Copy the set first, so that a request that arrives during the listing keeps its mark.
            marked = used_sockets.copy()
            descriptors = dict(list_descriptors())
            used_sockets.difference_update(marked - descriptors.keys())
            for inode in unused & descriptors.keys():
                with socket.fromfd(descriptors[inode], socket.AF_UNSPEC, socket.SOCK_STREAM) as connection:
                    # The descriptor may belong to a new connection by now.
                    if os.fstat(connection.fileno()).st_ino == inode and inode not in used_sockets:
                        connection.shutdown(socket.SHUT_RDWR)
            unused = list_client_sockets() - used_sockets


if uwsgi.opt.get("route-run") == b"rpcret:mark_connection_used":
    # A server for large transfers. Its cleanup has no timeout, because it waits for background tasks such as imports.
    uwsgi.register_rpc("mark_connection_used", mark_connection_used)
    request_timeout = int(uwsgi.opt["http-headers-timeout"])
    threading.Thread(target=close_unused_connections, args=[request_timeout], daemon=True).start()
else:
    # uWSGI calls this after the last request. The stack traces in the log show which thread delayed the exit.
    uwsgi.atexit = lambda: faulthandler.dump_traceback_later(CLEANUP_TIMEOUT_SECONDS, exit=True)
