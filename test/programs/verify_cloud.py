"""Runs the smoke test of `kubectl openstack verify` against an in-memory replacement for openstacksdk.

Reads {script, steps, runs} as JSON (see `Run` in verify.test.ts), executes the runs on one cloud, and prints their results.
"""

import contextlib
import io
import json
import os
import re
import signal
import socket
import sys
import time
import uuid
from types import SimpleNamespace
from unittest.mock import MagicMock
from urllib.parse import parse_qsl

INPUT = json.load(sys.stdin)
SCRIPT = compile(INPUT["script"], "smoke_test.py", "exec")
DEFAULTS = {
    "status": "ACTIVE",
    "hypervisor_hostname": "node",
    "OS-EXT-SRV-ATTR:host": "node",
    "config_drive": "",
    "fixed_ips": [{"ip_address": "192.0.2.2", "subnet_id": "subnet"}],
    "security_groups": ["default"],
    "floating_ip_address": "198.51.100.100",
}
EXTERNAL = {
    "id": "public",
    "name": "public",
    "subnets": ["public"],
    "provider:physical_network": "physnet1",
    "provider:segmentation_id": 100,
}
IMAGE = {"id": "linux", "name": "linux", "disk_format": "raw", "min_disk": 0, "min_ram": 0}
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


def describe_site(path, params):
    """Returns the responses that depend on the images, the nodes and the guest. Returns None for other requests."""
    site = run.get("ssh", run.get("site", {}))
    if "router:external" in params:
        return {"networks": [EXTERNAL] if "ssh" in run or "site" in run else []}
    if params.get("device_owner") == "network:router_gateway":
        host = site.get("gateway", "gateway")
        return {"ports": [{"status": "ACTIVE" if host else "DOWN", "binding:host_id": host}]}
    if path[0] == "servers" and len(path) == 2 and "fault" in site:
        return {"server": {"status": "ERROR", "fault": {"message": site["fault"]}}}
    is_scheduled = "No valid host" not in site.get("fault", "")
    host = params.get("host", "gateway")
    agent = {
        "binary": "ovn-controller",
        "host": host,
        "alive": host != site.get("lostNode"),
        "agent_type": site.get("agentType", "OVN Controller Gateway agent"),
        "configurations": {"bridge-mappings": site.get("mappings", "other:br-other,physnet1:br-ex")},
        "availability_zone": "a",
    }
    return {
        "images": {"images": [{**IMAGE, "name": "kernel", "disk_format": "aki"}, IMAGE]},
        "networks/public": {"network": EXTERNAL},
        "subnets/public": {"subnet": {"cidr": "198.51.100.0/24", "gateway_ip": "198.51.100.1"}},
        "agents": {"agents": [agent]},
        **({"routers/ID": {"router": {"availability_zone_hints": site["zones"]}}} if "zones" in site else {}),
        "os-services": {"services": []},
        "flavors/ID/action": {"flavor_access": []},
        "servers/ID/action": {"output": site.get("console")},
        "servers/ID/os-instance-actions": {"instanceActions": [{"request_id": "create"}]},
        "servers/ID/os-instance-actions/create": {
            "instanceAction": {"events": [{"event": "compute_build", "host": "node"}] if is_scheduled else []}
        },
    }.get(re.sub("[0-9a-f]{32}", "ID", "/".join(path)))


def connect_to_guest(*_, **__):
    if run["ssh"].get("unreachable"):
        raise TimeoutError
    return MagicMock()


def log_in(username, **_):
    if username != run["ssh"].get("user"):
        raise PermissionError


def advance_clock(seconds):
    global now
    now += seconds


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
        target, _, query = target.partition("?")
        params = {**dict(parse_qsl(query)), **(params or {})}
        path = re.sub(r"^/v[\d.]+", "", target).split("/")[1:]
        body = describe_site(path, params) or self.call_rest(method, path, json, params)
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
        return [SimpleNamespace(**each) for each in found]

    def call_keypairs(self, method, path, body, params):
        if method == "POST":
            return self.create("keypair", {**body["keypair"], "user_id": find("user", name=self.user)[0]["id"]})
        if method == "DELETE":
            return resources.pop(find("keypair", name=path[1], **params)[0]["id"])
        return {"keypairs": [{"keypair": each} for each in find("keypair", **params)]}

    def call_rest(self, method, path, body, params):
        kind = path[0][:-1]
        if kind == "os-keypair":
            return self.call_keypairs(method, path, body, params)
        if path[-1] == "add_router_interface":
            return self.create("port", {"device_id": path[1], "device_owner": "network:router_interface", "name": ""})
        if path[-1] == "remove_router_interface":
            return resources.pop(body["port_id"])
        if kind == "security-group-rule":
            return {"security_group_rule": {}}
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
        return {f"{kind}s": find(kind, **{"project_id": self.project_id, **params})}


paramiko = MagicMock()
paramiko.Transport().__enter__().connect = log_in
sys.modules.update(openstack=SimpleNamespace(connect=Connection), paramiko=paramiko)
socket.create_connection = connect_to_guest
now = 0.0
time.monotonic, time.sleep = lambda: now, advance_clock
os.environ.update(OS_AUTH_URL="", OS_USERNAME="admin", OS_PROJECT_NAME="admin", OS_PASSWORD="", OS_REGION_NAME="")
os.environ.update(OS_USER_DOMAIN_NAME="Default", OS_PROJECT_DOMAIN_NAME="Default", HOSTNAME="pod")
results = []
time.time = lambda: 1_800_000_000 + len(results)
for run in INPUT["runs"]:
    result = {"requests": 0, "creators": {}}
    services = [each for each in CATALOG if each != run.get("removed")]
    cleanup_before = time.time() - run.get("activeRuns", 0)
    ssh = {"ssh": {}} if "ssh" in run else {}
    settings = {"services": services, "steps": INPUT["steps"], "cleanupBefore": cleanup_before, **ssh}
    os.environ["VERIFY_INPUT"] = json.dumps(settings)
    with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.suppress(SystemExit, Killed):
        exec(SCRIPT, {"__name__": "__main__"})
    failures = [step for step in map(json.loads, output.getvalue().splitlines()) if not step["ok"]]
    result.update(failed=[step["step"] for step in failures], messages=[step["message"] for step in failures])
    result["subjects"] = [step.get("subject") for step in failures]
    result["inconclusive"] = [step["step"] for step in failures if step.get("inconclusive")]
    results.append({**result, "remaining": sorted(each["kind"] for each in resources.values())})
print(json.dumps(results))
