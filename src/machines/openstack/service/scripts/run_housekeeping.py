"""Runs housekeeping tasks in order, and fails if any of them has failed.

Usage: run_housekeeping.py TASKS_JSON

Each task is a `HousekeepingTask` (see housekeeping.ts). The last line of the output names the failed tasks with their
last output, because the status shows only the end of the log.
"""

import json
import os
import signal
import subprocess
import sys


def run(command: list[str]) -> tuple[int, str]:
    last_line, is_statement = "no output", False
    child = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    with child:
        for line in child.stdout or ():
            print(line, end="")
            # SQLAlchemy appends the statement and a link to the error message. The statement can have several lines.
            is_statement = is_statement or "[SQL: " in line
            if "(Background on this error" in line:
                is_statement = False
            elif line.strip() and not is_statement:
                last_line = line.strip()
    return child.returncode, last_line


# The first process of a container ignores SIGTERM by default. `os._exit` does not wait for the running task.
signal.signal(signal.SIGTERM, lambda *_: os._exit(143))
failures = []
for task in json.loads(sys.argv[1]):
    print("Running", task["name"])
    code, last_line = run(task["command"])
    if code == task.get("repeatCode"):
        code, last_line = run(task["command"])
    if code not in task.get("successCodes", [0]):
        failures.append(f"{task['name']} exited with code {code}: {last_line[-250:]}")
if failures:
    sys.exit("; ".join(failures))
