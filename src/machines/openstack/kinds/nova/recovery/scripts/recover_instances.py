"""Evacuates failed compute hosts, and returns repaired ones to service.

$TASKS is a JSON list of `Task` in job.ts. $UNREACHABLE names all unreachable compute hosts, and $EXPLANATIONS maps each
cause to its text. The program keeps no state, and can be interrupted at any time. It reports one `HostReport` per task.
"""

import json
import os
import signal
import sys
import time
from typing import Any

import recovery_api as api
from ceph_lockout import StorageError
from evacuation import Move, evacuate
from instance_disks import ceph
from pods.disabled_reasons import CORDONED, OUT_OF_SERVICE
from pods.result import is_too_large, report_success

# Nova reports a stopped service as up for another minute.
SERVICE_DOWN_SECONDS = 120
# Hosts that fail together have sent their last heartbeats within this time.
HEARTBEAT_SECONDS = 15
MAX_NAMED_INSTANCES = 3


def wait_until_down(hosts: set[str], others: set[str]) -> dict[str, Any]:
    """Returns the compute services. It also waits for `others`, because the scheduler would select a dead host."""
    deadline = time.monotonic() + SERVICE_DOWN_SECONDS
    while True:
        services = api.list_services()
        up = {host for host in hosts | others if host in services and services[host].get("state") != "down"}
        if hosts - up:
            deadline = min(deadline, time.monotonic() + HEARTBEAT_SECONDS)
        if not hosts or not up or time.monotonic() > deadline:
            return services
        time.sleep(1)


def disable(service: Any) -> None:
    """nova-compute tolerates the taint, so a returning host would get instances while it is locked out."""
    reason = service["disabled_reason"] or ""
    if service["status"] == "enabled" or reason == CORDONED or reason.startswith("AUTO: "):
        api.set_disabled_reason(service, OUT_OF_SERVICE)


def release(task: Any, service: Any) -> list[str]:
    """Returns a host to service, and returns the causes that prevent it. Its nova-compute must have restarted."""
    try:
        ceph.admit(task["addresses"])
    except StorageError as error:
        print(f"Host {task['host']} stays out of service: {error}")
        return ["storage"]
    for server in api.list_servers(task["host"]):
        # An instance fails if it boots during the lockout, or if no host has accepted it. After an evacuation that has
        # failed on its destination, a guest may be running there.
        if server["status"] == "ERROR" and server["OS-SRV-USG:launched_at"] and not api.is_locked_by_restore(server):
            migration = api.get_last_migration(server)
            has_left = migration.get("source_compute") == task["host"] and migration.get("dest_compute")
            if not has_left and not api.has_stop_action(server):
                rejection = api.send_action(server, "reboot", {"type": "HARD"})
                print(api.describe(server), "has failed:", rejection or "rebooting it")
    if service and service["disabled_reason"] == OUT_OF_SERVICE:
        api.set_disabled_reason(service, CORDONED if task["isCordoned"] else None)
    return []


def report_evacuation(host: str, moves: list[Move], explanations: dict[str, str]) -> Any:
    left = [move for move in moves if move.cause]
    for move in left:
        print(api.describe(move.server), "was not evacuated:", explanations[str(move.cause)] + ".", move.detail)
    print(f"Evacuated {len(moves) - len(left)} of {len(moves)} instances from {host}.")
    named = sorted(left, key=lambda move: move.cause == "optedOut")[:MAX_NAMED_INSTANCES]
    instances = [{"id": move.server["id"], "cause": move.cause} for move in named]
    return {"left": len(left), "causes": sorted({str(move.cause) for move in left}), "instances": instances}


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated. Evacuations that have started continue in Nova"))
    tasks, explanations = json.loads(os.environ["TASKS"]), json.loads(os.environ["EXPLANATIONS"])
    failed = {task["host"] for task in tasks if task["action"] == "evacuate"}
    services = wait_until_down(failed, {*os.environ["UNREACHABLE"].split()})
    reports = {task["host"]: {"left": 0, "causes": [], "instances": []} for task in tasks}
    down = []
    for task in tasks:
        host, service = task["host"], services.get(task["host"])
        if service and "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        if task["action"] == "release":
            reports[host]["causes"] = release(task, service)
        elif service and service["state"] == "down":
            disable(service)
            down.append(task)
        else:
            reports[host]["causes"] = [cause := "up" if service else "unknownHost"]
            print(f"Nothing was evacuated from {host}, because {explanations[cause]}.")
    moves = evacuate(down)
    for task in down:
        reports[task["host"]] = report_evacuation(task["host"], [m for m in moves if m.task is task], explanations)
    for report in reversed(reports.values()):
        if is_too_large(hosts=reports):
            report["instances"] = []
    report_success(hosts=reports)


if __name__ == "__main__":
    main()
