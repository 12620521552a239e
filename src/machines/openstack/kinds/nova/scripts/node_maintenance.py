"""Disables the compute services of cordoned nodes, re-enables those of other nodes, and moves instances off drained nodes.

Environment:
  CORDONED, DRAINING  host names, separated by commas
  RECOUNT             drained hosts, which count as draining if they have instances again
  PREVIOUS_HOSTS      the report of the previous run, as JSON
  WAIT_SECONDS        how long to wait for the report to change

The program keeps no state, and can be interrupted at any time. It exits when its report differs from the previous one,
so that the operator can show the progress. Migrations continue in Nova until the next run.

The report has one entry for each of up to ten draining hosts. See `HostDrainReport`.
"""

import json
import os
import re
import signal
import sys
import time
from datetime import datetime, timedelta, timezone
from typing import Any, Optional

from keystoneauth1 import exceptions

from pods.disabled_reasons import CORDONED
from pods.keystone_client import create_session, read_file
from pods.paging import list_all
from pods.restore_lock import LOCK_REASON
from pods.result import report_success

MAX_CONCURRENT_MIGRATIONS = 2
MAX_REPORTED_HOSTS = 10
MAX_REPORTED_INSTANCES = 3
RETRY_DELAY = timedelta(minutes=2)
FAILED = ("error", "failed", "cancelled")
IN_PROGRESS = ("accepted", "queued", "preparing", "running", "pre-migrating", "migrating", "post-migrating")

session = create_session(os.environ["AUTH_URL"], "nova", read_file("/etc/nova/service-password"), "service")


def call_api(method: str, path: str, body: Any = None) -> Any:
    headers = {"OpenStack-API-Version": "compute 2.80"}
    url = os.environ["NOVA_URL"] + path
    reply = session.request(url, method, json=body, connect_retries=6, timeout=60, headers=headers)
    return reply.json() if reply.content else None


def list_in_nova(path: str, key: str, **filters: str) -> list[Any]:
    return list_all(lambda page: call_api("GET", page), path, key, **filters)


def update_services(cordoned: list[str]) -> dict[str, Any]:
    """Disables and enables the compute services, and returns them by host."""
    services = {each["host"]: each for each in list_in_nova("/os-services", "services", binary="nova-compute")}
    for host, service in services.items():
        if "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        reason = service["disabled_reason"] or ""
        # nova-compute disables itself while libvirt is unreachable, and would later enable itself again.
        if host in cordoned and (service["status"] == "enabled" or reason.startswith("AUTO: ")):
            call_api("PUT", f"/os-services/{service['id']}", {"status": "disabled", "disabled_reason": CORDONED})
            service["status"] = "disabled"
            print("Disabled the compute service of host", host)
        elif host not in cordoned and reason == CORDONED:
            call_api("PUT", f"/os-services/{service['id']}", {"status": "enabled"})
            service["status"] = "enabled"
            print("Enabled the compute service of host", host)
    return services


def is_recent(migration: Any) -> bool:
    changed_at = datetime.fromisoformat(migration["updated_at"] or migration["created_at"]).replace(tzinfo=timezone.utc)
    return datetime.now(timezone.utc) - changed_at < RETRY_DELAY


def has_failed_recently(server: Any, migrations: list[Any]) -> bool:
    latest = next((each for each in migrations if each["instance_uuid"] == server["id"]), None)
    return latest is not None and latest["status"] in FAILED and is_recent(latest)


def find_obstacle(server: Any, service: Any, migrations: list[Any]) -> Optional[str]:
    """Returns the reason why an instance without a running task cannot move now, or None if it can."""
    if service["state"] != "up":
        return "down"
    if (server.get("locked_reason") or "").startswith(LOCK_REASON):
        return "unconfirmed"
    if server["status"] not in ("ACTIVE", "PAUSED", "SHUTOFF"):
        return str(server["status"]).lower()
    return "failed" if has_failed_recently(server, migrations) else None


def request_action(server_id: str, action: dict[str, Any]) -> bool:
    """Returns false if Nova rejects the action."""
    try:
        call_api("POST", f"/servers/{server_id}/action", action)
        print("Requested", *action, "of instance", server_id)
    except exceptions.NotFound:
        pass
    except (exceptions.BadRequest, exceptions.Conflict, exceptions.Forbidden) as error:
        print("Nova rejected", *action, f"of instance {server_id}: {error}")
        return False
    return True


def confirm_cold_migrations() -> tuple[bool, set[str]]:
    """Confirms the finished cold migrations of this program, including those of a canceled drain.

    Returns whether one is still running, and the IDs of the instances whose confirmation Nova has rejected.
    """
    is_running, rejected = False, set()
    query = {"migration_type": "migration", "user_id": session.get_user_id()}
    for migration in list_in_nova("/os-migrations", "migrations", **query):
        if migration["status"] in (*IN_PROGRESS, "finished") and is_active(migration):
            is_running = True
        elif migration["status"] == "finished" and is_unconfirmed(migration):
            if not request_action(migration["instance_uuid"], {"confirmResize": None}):
                rejected.add(migration["instance_uuid"])
        elif migration["status"] in IN_PROGRESS and get_server(migration).get("status") == "VERIFY_RESIZE":
            # The migration has finished since the list was read.
            is_running = True
    return is_running, rejected


def drain(host: str, services: dict[str, Any], rejected: set[str]) -> tuple[int, dict[str, str]]:
    """Starts the next migrations. Returns the number of remaining instances, and the causes of those that cannot move."""
    # Read the instances before the migrations, so that an instance that leaves the host is in at least one list.
    servers = list_in_nova("/servers/detail", "servers", all_tenants="1", host=host)
    # Nova treats the host filter as a regular expression, so node1 also selects node10.
    servers = [each for each in servers if each["OS-EXT-SRV-ATTR:host"] == host]
    migrations = list_in_nova("/os-migrations", "migrations", host=host)  # newest first

    remaining = {each["id"] for each in servers}
    remaining |= {each["instance_uuid"] for each in migrations if each["status"] in IN_PROGRESS and is_active(each)}
    obstacles = {}
    for migration in migrations:
        # A cold migration keeps the disks on the source host until it is confirmed.
        if migration["user_id"] == session.get_user_id() and migration["status"] in ("finished", "confirming"):
            if is_active(migration) or is_unconfirmed(migration):
                remaining.add(migration["instance_uuid"])
                if migration["instance_uuid"] in rejected:
                    obstacles[migration["instance_uuid"]] = "rejected"
                elif migration["status"] == "confirming" and not is_recent(migration):
                    obstacles[migration["instance_uuid"]] = "verify_resize"
        elif migration["source_compute"] == host and is_unconfirmed(migration):
            # Only the user who requested a resize decides whether to confirm or revert it.
            remaining.add(migration["instance_uuid"])
            if migration["status"] == "finished":
                obstacles[migration["instance_uuid"]] = "verify_resize"

    service = services[host]
    has_target = any(each["status"] == "enabled" and each["state"] == "up" for each in services.values())
    capacity = MAX_CONCURRENT_MIGRATIONS - sum(each["status"] in ("MIGRATING", "RESIZE") for each in servers)
    for server in servers:
        if server["OS-EXT-STS:task_state"] is not None and service["state"] == "up":
            continue
        if obstacle := find_obstacle(server, service, migrations):
            obstacles[server["id"]] = obstacle
        elif not has_target:
            obstacles[server["id"]] = "no_target"
        elif capacity > 0:
            live = {"os-migrateLive": {"host": None, "block_migration": "auto"}}
            if request_action(server["id"], {"migrate": None} if server["status"] == "SHUTOFF" else live):
                capacity -= 1
            else:
                obstacles[server["id"]] = "rejected"
    return len(remaining), obstacles


def get_server(migration: Any) -> Any:
    """Returns the instance of a migration, or an empty dictionary if it has been deleted."""
    try:
        return call_api("GET", f"/servers/{migration['instance_uuid']}")["server"]
    except exceptions.NotFound:
        return {}


def is_unconfirmed(migration: Any) -> bool:
    """Returns true if a resize still needs its source host. The status of the instance rules out a stale record."""
    is_open = migration["status"] in ("finished", "confirming", "reverting")
    return is_open and get_server(migration).get("status") in ("VERIFY_RESIZE", "REVERT_RESIZE")


def is_active(migration: Any) -> bool:
    """Returns true if the instance is still moving. After a crash, a migration record can stay in progress forever."""
    return get_server(migration).get("OS-EXT-STS:task_state") is not None


def build_report(results: dict[str, tuple[int, dict[str, str]]], previous: list[Any]) -> list[Any]:
    totals = {each["host"]: each["total"] for each in previous}
    # Empty hosts come first, because their drains wait for the report. The operator omits them from the next run.
    by_urgency = sorted(results, key=lambda host: (results[host][0] > 0, not results[host][1], host))
    report: list[Any] = []
    for host in sorted(by_urgency[:MAX_REPORTED_HOSTS]):
        remaining, obstacles = results[host]
        # A result has at most 4096 bytes. The counts are more important than the causes.
        causes = sorted(obstacles.items())[:MAX_REPORTED_INSTANCES] if len(json.dumps(report)) < 1200 else []
        blocked = [{"instance": instance, "cause": cause} for instance, cause in causes]
        total = max(remaining, totals.get(host, 0))
        report.append({"host": host, "remaining": remaining, "total": total, "blocked": blocked})
    return report


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated. Migrations that have started continue in Nova"))
    cordoned, draining = (re.findall("[^,]+", os.environ[name]) for name in ("CORDONED", "DRAINING"))
    recount = re.findall("[^,]+", os.environ.get("RECOUNT", ""))
    previous = json.loads(os.environ.get("PREVIOUS_HOSTS", "[]"))
    deadline = time.monotonic() + int(os.environ["WAIT_SECONDS"])
    last_report = None
    while True:
        services = update_services(cordoned)
        is_migrating, rejected = confirm_cold_migrations()
        draining += [host for host in recount if host in services and drain(host, services, rejected)[0]]
        recount = []
        results = {host: drain(host, services, rejected) if host in services else (0, {}) for host in draining}
        report = build_report(results, last_report or previous)
        # Report a result only after seeing it twice. An instance that was scheduled just before the service was
        # disabled can still arrive, and a migration that was just requested can fail at once.
        is_finished = not any(remaining for remaining, _ in results.values())
        is_late = time.monotonic() > deadline
        has_result = not draining or report == last_report and (report != previous or is_finished or is_late)
        # No other run follows if all instances have left, so wait to confirm the cold migrations of a canceled drain.
        if has_result and (is_late or not (is_finished and is_migrating)):
            break
        last_report = report
        time.sleep(3)
    report_success(hosts=report)


main()
