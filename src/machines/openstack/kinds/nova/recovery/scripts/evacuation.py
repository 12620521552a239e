"""Moves instances off hosts that Nova reports as down.

The compute service is not forced down, because that would bypass Nova's own check that the host has stopped.
"""

import re
import time
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any, Optional

import recovery_api as api
from ceph_lockout import StorageError
from instance_disks import list_disks, secure_disks
from recovery_api import HOST, TASK, describe

# An evacuation whose record has not changed for this long is no longer expected to finish.
STALE_SECONDS = 600
# Nova records the new host of an instance only after it has cleared the task state.
HOST_UPDATE_SECONDS = 60
SCHEDULING_SECONDS = 30
# The scheduler can select one host for two concurrent evacuations of an anti-affinity group. Nova then fails one or both
# with this message, and does not reschedule them. See GroupAffinityViolation in nova/exception.py.
GROUP_CONFLICT = "instance group policy was violated"
MAX_RETRIES = 3
# See nova/compute/power_state.py.
POWERED_OFF = 4
IN_PROGRESS = ("accepted", "queued", "preparing", "running", "pre-migrating", "migrating", "post-migrating")


@dataclass
class Move:
    """The evacuation of one instance. `task` is the entry of its host in $TASKS."""

    server: Any
    task: Any
    was_stopped: bool = False
    # Why the instance stays on its host. `causes` in recovery-report.ts describes each value.
    cause: Optional[str] = None
    detail: str = ""

    def leave(self, cause: str, detail: str = "") -> None:
        self.cause, self.detail = cause, detail


def was_stopped(server: Any) -> bool:
    """Nova boots an instance that has failed, or that its host was still stopping."""
    if server["status"] == "SHUTOFF" or server[TASK] == "powering-off":
        return True
    if server["status"] == "ERROR" and server["OS-EXT-STS:power_state"] == POWERED_OFF:
        return True
    return server["status"] in ("ERROR", "REBUILD") and api.has_stop_action(server)


def is_being_evacuated(migration: Any) -> bool:
    if migration.get("migration_type") != "evacuation" or migration["status"] not in IN_PROGRESS:
        return False
    changed_at = datetime.fromisoformat(migration["updated_at"] or migration["created_at"]).replace(tzinfo=timezone.utc)
    return (datetime.now(timezone.utc) - changed_at).total_seconds() < STALE_SECONDS


def find_obstacle(move: Move, migration: Any) -> Optional[str]:
    """Returns the cause if the instance must stay. It locks the host out only for an instance that would move."""
    server, scope, is_confirmed = move.server, move.task["scope"], move.task["isConfirmed"]
    if api.is_locked_by_restore(server):
        return "restored"
    if scope == "shared" and server["metadata"].get("recovery", "").lower() == "never":
        return "optedOut"
    if server["status"] in ("PAUSED", "SUSPENDED") and scope != "paused":
        return "paused"
    disks = list_disks(server)
    if scope == "shared" and any(disk.storage == "local" for disk in disks):
        return "local"
    is_interrupted = server[TASK] == "deleting" or (server[TASK] and migration.get("status") in IN_PROGRESS)
    if is_interrupted and not is_confirmed:
        return "interrupted"
    if any(disk.storage == "shared" for disk in disks) and not is_confirmed:
        return "unfenced"
    cause = secure_disks(disks, move.task["addresses"], not move.was_stopped)
    return None if cause == "unfenced" and is_confirmed else cause


def get_allocations(server: Any) -> dict[str, Any]:
    return dict(api.call("PLACEMENT", "GET", f"/allocations/{server['id']}")["allocations"])


def has_capacity(server: Any, allocations: dict[str, Any], hypervisors: list[Any]) -> bool:
    """Without a host, Nova would accept the evacuation and set the instance to ERROR."""
    own = [each["id"] for each in hypervisors if each["service"]["host"] == server[HOST] and each["id"] in allocations]
    if not own:
        return True
    resources = ",".join(f"{name}:{amount}" for name, amount in allocations[own[0]]["resources"].items())
    candidates = api.call("PLACEMENT", "GET", f"/allocation_candidates?resources={resources}")["provider_summaries"]
    return any(
        each["id"] in candidates and (each["state"], each["status"]) == ("up", "enabled") for each in hypervisors
    )


def start(move: Move, hypervisors: list[Any]) -> None:
    # Nova accepts a second evacuation of an instance, which would then run on two hosts. Read the record first, because
    # Nova closes it after it has changed the host.
    migration = api.get_last_migration(move.server)
    server = api.get_server(move.server)
    if server is None or server[HOST] != move.task["host"]:
        return None
    move.server, move.was_stopped = server, move.was_stopped or was_stopped(server)
    if is_being_evacuated(migration):
        return None
    try:
        if cause := find_obstacle(move, migration):
            return move.leave(cause)
    except StorageError as error:
        return move.leave("storage", str(error))
    allocations = get_allocations(server)
    if not has_capacity(server, allocations, hypervisors):
        return move.leave("capacity")
    # Nova evacuates only active, stopped and failed instances.
    is_paused = server["status"] in ("PAUSED", "SUSPENDED")
    rejection = api.send_action(server, "os-resetState", {"state": "error"}) if is_paused else None
    if rejection := rejection or api.send_action(server, "evacuate", {}):
        return move.leave("rejected", rejection)
    # The instance gets its resources before the next one can take them.
    deadline = time.monotonic() + SCHEDULING_SECONDS
    while get_allocations(server).keys() == allocations.keys() and time.monotonic() < deadline:
        if (api.get_server(server) or {}).get(TASK) is None:
            break
        time.sleep(0.3)
    return None


def finish(move: Move, deadline: float) -> None:
    """Waits until the instance has a new host, or its evacuation has failed."""
    host, idle_since = move.task["host"], time.monotonic()
    while server := api.get_server(move.server):
        if server[TASK] is not None:
            idle_since = time.monotonic()
        elif server[HOST] != host or server["status"] == "ERROR":
            break
        if time.monotonic() > min(deadline, idle_since + HOST_UPDATE_SECONDS):
            break
        time.sleep(1)
    if server is None:
        return print(describe(move.server), "has been deleted")
    if server[HOST] == host or server["status"] == "ERROR":
        return move.leave("failed", str(server.get("fault", {}).get("message", server["status"])))
    print(f"{describe(server)} is {server['status']} on {server[HOST]}")
    if server["status"] == "ACTIVE" and move.was_stopped:
        print(describe(server), "was stopped before:", api.send_action(server, "os-stop", None) or "stopping it again")
    return None


def move_together(moves: list[Move], hypervisors: list[Any]) -> None:
    for move in moves:
        move.cause = None
        start(move, hypervisors)
    deadline = time.monotonic() + STALE_SECONDS
    for move in moves:
        if move.cause is None:
            finish(move, deadline)


def split_into_waves(moves: list[Move]) -> list[list[Move]]:
    """Ranks the instances by `recovery_order` within each project, so that no project can overtake another one."""

    def get_order(move: Move) -> float:
        text = move.server["metadata"].get("recovery_order", "")
        return int(text) if re.fullmatch("-?[0-9]{1,9}", text) else float("inf")

    orders: dict[str, set[float]] = {}
    for move in moves:
        orders.setdefault(move.server["tenant_id"], set()).add(get_order(move))
    waves: list[list[Move]] = [[] for _ in range(max(map(len, orders.values()), default=0))]
    for move in moves:
        waves[sorted(orders[move.server["tenant_id"]]).index(get_order(move))].append(move)
    return waves


def evacuate(tasks: list[Any]) -> list[Move]:
    moves = [Move(server, task) for task in tasks for server in api.list_servers(task["host"])]
    hypervisors = api.list_in_nova("/os-hypervisors/detail", "hypervisors") if moves else []
    for wave in split_into_waves(moves):
        move_together(wave, hypervisors)
        for move in wave:
            for _ in range(MAX_RETRIES):
                if move.cause == "failed" and GROUP_CONFLICT in move.detail:
                    print(describe(move.server), "conflicted with another member of its server group. Retrying.")
                    move_together([move], hypervisors)
    return moves
