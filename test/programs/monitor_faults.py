"""Runs the rendered monitor against a real Keystone and Placement, and changes objects in Keystone.

The arguments are those of the Pod. Reads {settings, adminPassword} as JSON. Prints a JSON object with what the monitor has reported in each situation.
"""

import contextlib
import json
import os
import runpy
import sqlite3
import sys
import threading
import time
from unittest import mock

from keystoneauth1.identity import v3
from keystoneauth1.session import Session

given = json.load(sys.stdin)
sys.path.insert(0, os.path.dirname(sys.argv[1]))
program = runpy.run_path(sys.argv.pop(1))
program["load_checks"]()
with open("/etc/openstack/clouds.yaml", encoding="utf-8") as file:
    clouds = json.load(file)["clouds"]
url, ca = clouds["member"]["auth"]["auth_url"], clouds["member"]["cacert"]
domains = {"user_domain_id": "default", "project_domain_id": "default"}


def log_in(name):
    auth = v3.Password(url, username=name, password=given["adminPassword"], project_name="admin", **domains)
    return Session(auth, verify=ca)


admin = log_in("admin")
config_map = {"settings.json": json.dumps(given["settings"])}
report = {}


def exchange(result):
    config_map.update({} if result is None else {"result.json": result})
    return dict(config_map)


def start_monitor():
    accounts = (
        program["Account"](clouds["member"], v3.Password),
        program["Account"](clouds["metrics"], v3.ApplicationCredential),
    )
    monitor = program["Monitor"](*accounts, clouds["member"]["auth"]["project_name"])
    threading.Thread(target=monitor.run, args=(exchange,), daemon=True).start()
    return monitor


def list_problems():
    result = json.loads(config_map.get("result.json", '{"checks": [], "drift": []}'))
    checks = [each for each in result["checks"] if each["status"] != "Passed"]
    lines = [" ".join(each.get(key, "") for key in ("service", "name", "status", "cause")).strip() for each in checks]
    return sorted(lines + [f"{each['service']} {each['reason']} {each['object']}" for each in result["drift"]])


def record(situation, count, unlike=None):
    """Waits until the monitor reports this number of confirmed problems, which must differ from `unlike`."""
    deadline = time.monotonic() + 180
    while time.monotonic() < deadline:
        problems = list_problems()
        is_confirmed = len(problems) == count and not any("Failing" in each for each in problems)
        if monitor.is_current() and is_confirmed and problems != unlike:
            break
        time.sleep(0.2)
    report[situation] = problems


def find(collection, query):
    return admin.get(f"{url}/{collection}?{query}").json()[collection][0]


def set_enabled(name, is_enabled):
    admin.patch(f"{url}/users/{find('users', 'name=' + name)['id']}", json={"user": {"enabled": is_enabled}})


def list_write_statuses():
    reader = Session(v3.ApplicationCredential(**clouds["metrics"]["auth"]), verify=ca)
    placement = reader.get_endpoint(service_type="placement", interface="internal")
    writes = {f"{url}/users": {"user": {"name": "intruder"}}, f"{placement}/resource_providers": {"name": "intruder"}}
    return [
        reader.post(target, json=body, raise_exc=False, allow_reauth=False).status_code
        for target, body in writes.items()
    ]


def use_exchanged_token():
    token = Session(v3.ApplicationCredential(**clouds["metrics"]["auth"]), verify=ca).get_token()
    body = {"auth": {"identity": {"methods": ["token"], "token": {"id": token}}}}
    response = Session(verify=ca).post(f"{url}/auth/tokens", json=body, raise_exc=False)
    if response.ok:
        headers = {"X-Auth-Token": response.headers["X-Subject-Token"]}
        response = Session(verify=ca).get(f"{url}/credentials", headers=headers, raise_exc=False)
    return response.status_code


def follow_failed_instance_check():
    """Runs single attempts of a monitor whose tasks are not started."""
    monitor = program["Monitor"](mock.Mock(), mock.Mock(), "test")
    base = {"interval": 60, "failureSeconds": 0, "services": [{"name": "nova"}]}
    settings = {**base, "instance": {"interval": 3600}}
    with mock.patch.object(program["Task"], "start"):
        monitor.configure(settings)
        for name in ("read", "instance"):
            monitor.outcomes["nova", name] = program["Outcome"]("Failed", 0)
        monitor.define_check("nova", "read", lambda _: None, 60)()
        is_repeated = monitor.tasks["check", "nova", "instance", "3600"].wake.is_set()
        monitor.configure(base)
        monitor.configure(settings)
    return {
        "isRepeated": is_repeated,
        "checks": [each["name"] for each in monitor.build_result()["checks"]],
        "adminLoginSeconds": monitor.keep_admin_token(),
    }


with contextlib.redirect_stdout(sys.stderr):
    report.update(follow_failed_instance_check())
    report["writes"] = [*list_write_statuses(), use_exchanged_token()]
    monitor = start_monitor()
    record("healthy", 0)
    while "openstack_collector_success" not in (metrics := monitor.render_metrics()):
        time.sleep(0.2)
    report["metrics"] = metrics

    set_enabled("placement", False)
    endpoint = find("endpoints", "interface=public&service_id=" + find("services", "type=placement")["id"])
    admin.delete(f"{url}/endpoints/{endpoint['id']}")
    record("broken", 5)
    set_enabled("placement", True)
    admin.post(
        f"{url}/endpoints",
        json={"endpoint": {key: endpoint[key] for key in ("interface", "service_id", "region_id", "url")}},
    )
    record("repaired", 0)

    database = sqlite3.connect(os.environ["OS_PLACEMENT_DATABASE__CONNECTION"].removeprefix("sqlite:///"), timeout=60)
    database.execute("CREATE TRIGGER full BEFORE INSERT ON traits BEGIN SELECT RAISE(ABORT, 'disk full'); END")
    record("placementReadOnly", 1)
    database.execute("DROP TRIGGER full")
    record("placementWritable", 0)

    user_id, project_id, role_id = (
        find(kind, "name=openstack-monitor")["id"] for kind in ("users", "projects", "roles")
    )
    assignment = f"{url}/projects/{project_id}/users/{user_id}/roles/{role_id}"
    admin.delete(assignment)
    record("withoutRole", 2)
    admin.put(assignment)
    record("withRole", 0)

    # A killed monitor leaves its credential behind.
    leftover = {"user_id": user_id, "type": "openstack-monitor", "blob": "left"}
    leftover_id = admin.post(f"{url}/credentials", json={"credential": leftover}).json()["credential"]["id"]
    config_map["settings.json"] = json.dumps({**given["settings"], "round": "a"})
    deadline = time.monotonic() + 180
    while "round" not in json.loads(config_map["result.json"]) and time.monotonic() < deadline:
        time.sleep(0.2)
    status = admin.get(f"{url}/credentials/{leftover_id}", raise_exc=False).status_code
    report["round"] = [json.loads(config_map["result.json"]).get("round"), status]

    endpoint = find("endpoints", "interface=public&service_id=" + find("services", "type=identity")["id"])
    admin.patch(f"{url}/endpoints/{endpoint['id']}", json={"endpoint": {"url": "https://keystone.invalid/v3"}})
    record("ownEndpoint", 1)

    # Another administrator must enable the user again.
    project_id, role_id = find("projects", "name=admin")["id"], find("roles", "name=admin")["id"]
    other = admin.post(f"{url}/users", json={"user": {"name": "other", "password": given["adminPassword"]}}).json()
    admin.put(f"{url}/projects/{project_id}/users/{other['user']['id']}/roles/{role_id}")
    admin = log_in("other")
    set_enabled("admin", False)
    record("adminDisabled", 1, unlike=report["ownEndpoint"])
    set_enabled("admin", True)
    admin.patch(f"{url}/endpoints/{endpoint['id']}", json={"endpoint": {"url": endpoint["url"]}})
    record("restored", 0)

    set_enabled("openstack-monitor", False)
    record("lockedOut", 8)
print(json.dumps(report))
