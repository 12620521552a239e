"""Usage: serve_readiness.py PORT

Runs $READINESS_COMMAND, a JSON array, for each HTTP request. Responds with 200 if the command succeeds, and otherwise
with 503. The kubelet discards the response body, so a new error goes to the log. The content of a request is ignored.
"""

import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time

TIMEOUT_SECONDS = 5
MIN_INTERVAL_SECONDS = 0.5
MAX_CONNECTIONS = 16

command = json.loads(os.environ["READINESS_COMMAND"])
check_lock = threading.Lock()
last_start, last_error = 0.0, ""


def run_command():
    """Returns the error, or None if the command succeeds."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True) as child:
        try:
            output = child.communicate(timeout=TIMEOUT_SECONDS)[0].decode(errors="replace").strip()
        except subprocess.TimeoutExpired:
            os.killpg(child.pid, signal.SIGKILL)
            return f"no result within {TIMEOUT_SECONDS} s"
    return output if child.returncode else None


def is_ready():
    """Concurrent requests share the next check. If too many are waiting, further ones get the last result."""
    global last_start, last_error
    if threading.active_count() > 2 * MAX_CONNECTIONS:
        return last_error is None
    arrival = time.monotonic()
    with check_lock:
        if last_start < arrival:
            time.sleep(max(0, last_start + MIN_INTERVAL_SECONDS - time.monotonic()))
            start, error = time.monotonic(), run_command()
            if error and error != last_error:
                print(f"Readiness probe failed: {error}", file=sys.stderr, flush=True)
            last_start, last_error = start, error
        return last_error is None


def respond(connection):
    with connection:
        try:
            request = connection.recv(4096)
        except OSError:
            return
        if request:
            status = b"200 OK" if is_ready() else b"503 Service Unavailable"
            with contextlib.suppress(OSError):
                connection.sendall(b"HTTP/1.0 " + status + b"\r\n\r\n")


def main(port):
    has_ipv6 = socket.has_dualstack_ipv6()
    family = socket.AF_INET6 if has_ipv6 else socket.AF_INET
    server = socket.create_server(("", port), family=family, dualstack_ipv6=has_ipv6)
    recent = []
    while True:
        # No supervisor restarts this process, so it must survive a shortage of files or threads.
        with contextlib.suppress(OSError, RuntimeError):
            recent.append(server.accept()[0])
            threading.Thread(target=respond, args=recent[-1:], daemon=True).start()
            # Ending the oldest connection keeps idle clients from blocking the kubelet.
            if len(recent) > MAX_CONNECTIONS:
                recent.pop(0).shutdown(socket.SHUT_RD)


main(int(sys.argv[1]))
