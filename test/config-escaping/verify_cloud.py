"""Runs the smoke test of `kubectl openstack verify` against an in-memory replacement for openstacksdk.

Reads {script, runs} as JSON (see `Run` in verify.test.ts), executes the runs on one cloud, and prints their results.
"""

import contextlib
import io
import json
import os
import signal
import sys
import time
import uuid
from types import SimpleNamespace

INPUT = json.load(sys.stdin)
SCRIPT = compile(INPUT["script"], "smoke_test.py", "exec")
DEFAULTS = {"status": "ACTIVE", "hypervisor_hostname": "node", "fixed_ips": [{"ip_address": "192.0.2.2"}]}
CATALOG = ["image", "network", "compute", "key-manager"]
resources = {}


class Killed(BaseException):
    """Raised by every request after a simulated SIGKILL."""


class ForbiddenError(Exception):
    http_status = 403


def find(kind, **fields):
    return [each for each in resources.values() if {"kind": kind, **fields}.items() <= each.items()]


def add(kind, **fields):
    key = uuid.uuid4().hex
    resources[key] = {**DEFAULTS, **fields, "kind": kind, "id": key, "secret_ref": key}
    return resources[key]


class Connection:
    def __init__(self, auth=None, **_):
        self.user, self.project = (auth["username"], auth["project_name"]) if auth else ("admin", "admin")
        self.service_catalog = [{"type": each} for each in CATALOG]
        self.image = self.network = self.compute = self
        plugin = SimpleNamespace(get_access=lambda _: SimpleNamespace(project_domain_id="default"))
        self.session = SimpleNamespace(request=self.request, get_endpoint=lambda **_: "", auth=plugin)
        self.session.get_project_id = lambda: self.project_id

    def __getattr__(self, operation):
        return lambda *args, **fields: self.session.request(operation, "SDK", args=args, json=fields)

    def request(self, target, method, args=(), json=None, params=None, **_):
        result["requests"] += 1
        if result["requests"] > run.get("killAfter", sys.maxsize):
            raise Killed
        if result["requests"] == run.get("terminateAt"):
            signal.raise_signal(signal.SIGTERM)
        self.role = self.project_id = "admin"
        if self.user != "admin":
            [user], [project] = find("user", name=self.user), find("project", name=self.project)
            self.role, self.project_id = user[project["id"]], project["id"]
            if "forbid" in run and run["forbid"] in target:
                raise ForbiddenError
        if method == "SDK":
            return self.call_sdk(target, args, json)
        body = self.call_rest(
            method, target.removeprefix("/v1").removeprefix("/v2.0").split("/")[1:], json, params or {}
        )
        return SimpleNamespace(json=lambda: body, text=body)

    def create(self, kind, fields):
        result["creators"][kind] = self.role
        if kind == "network" and self.role != "admin":
            add("security_group", name="default", project_id=self.project_id)
        return add(kind, **fields, project_id=self.project_id)

    def call_sdk(self, operation, args, fields):
        verb, _, kind = operation.partition("_")
        if verb == "create":
            return SimpleNamespace(**self.create(kind, {"name": args[0], **fields} if args else fields))
        if verb == "get":
            return SimpleNamespace(**resources[args[0]])
        if verb == "download":
            return SimpleNamespace(content=args[0].data)
        if verb == "delete":
            return resources.pop(args[0].id)
        found = find(operation[:-1], project_id=fields.get("project_id", self.project_id))
        return [] if "is_router_external" in fields else [SimpleNamespace(**each) for each in found]

    def call_rest(self, method, path, body, params):
        kind = path[0].partition("?")[0][:-1]
        if kind == "subnet":
            return {kind: {}}
        if method == "PUT" and kind != "project":
            return resources[path[1]]
        if method == "POST":
            return {kind: self.create(kind, body[kind])} if kind in body else self.create(kind, body)
        if method == "PUT":
            _, project, _, user, _, role = path
            return resources[user].update({project: role})
        if method == "DELETE":
            return resources.pop(path[1])
        if kind == "role":
            return {"roles": [{"id": params["name"]}]}
        if path[-1] == "payload":
            return resources[path[1]]["payload"]
        if len(path) == 2:
            return {kind: resources[path[1]]}
        filters = {key: [value] if key == "tags" else value for key, value in params.items()}
        return {f"{kind}s": find(kind, **{"project_id": self.project_id, **filters})}


sys.modules.update(openstack=SimpleNamespace(connect=Connection), requests=SimpleNamespace())
os.environ.update(OS_AUTH_URL="", OS_USERNAME="admin", OS_PROJECT_NAME="admin", OS_PASSWORD="", OS_REGION_NAME="")
os.environ.update(OS_USER_DOMAIN_NAME="Default", OS_PROJECT_DOMAIN_NAME="Default", HOSTNAME="pod")
results = []
time.time = lambda: 1_800_000_000 + len(results)
for run in INPUT["runs"]:
    result = {"requests": 0, "creators": {}}
    services = [each for each in CATALOG if each != run.get("removed")]
    cleanup_before = time.time() - run.get("activeRuns", 0)
    os.environ["VERIFY_INPUT"] = json.dumps({"services": services, "cleanupBefore": cleanup_before})
    with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.suppress(SystemExit, Killed):
        exec(SCRIPT, {"__name__": "__main__"})
    result["failed"] = [step["step"] for step in map(json.loads, output.getvalue().splitlines()) if not step["ok"]]
    results.append({**result, "remaining": sorted(each["kind"] for each in resources.values())})
print(json.dumps(results))
