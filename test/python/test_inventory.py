"""Runs the programs of an inventory against models of Keystone and Nova. The smoke tests use the real services."""

import base64
import gzip
import json
import runpy
import signal
import sys
from collections import defaultdict
from types import SimpleNamespace
from urllib.parse import parse_qsl, urlsplit

import pytest
from keystoneauth1 import exceptions

from pods import keystone_client, result


class FakeKeystone(keystone_client.Keystone):
    """Every user, role and domain exists, and has its name as its ID."""

    def __init__(self):
        self.session, self.projects, self.grants, self.requests = None, {}, set(), []

    def request(self, method, path, **body):
        self.requests.append(method)
        url = urlsplit(path)
        query, (kind, *rest) = dict(parse_qsl(url.query)), url.path.split("/")[1:]
        if kind != "projects":
            return {kind: [{"id": query["name"]}] if "name" in query else []}
        if method == "GET":
            names = [query["name"]] if "name" in query else [] if "marker" in query else self.projects
            return {"projects": [dict(self.projects[name]) for name in names if name in self.projects]}
        if method == "POST":
            name = body["project"]["name"]
            self.projects[name] = {"id": name, **body["project"]}
            return {"project": dict(self.projects[name])}
        if method == "PATCH":
            self.projects[rest[0]].update(body["project"])
        elif method == "PUT":
            assert "/".join(rest[1:]) in self.projects[rest[0]]["inventory_role_assignments"].values()
            self.grants.add(path)
        elif path not in self.grants:
            raise exceptions.NotFound
        elif method == "DELETE":
            self.grants.remove(path)
        return None


class FakeNova:
    def __init__(self):
        self.aggregates, self.quotas, self.requests = {}, defaultdict(dict), []

    def request(self, path, method, json):
        self.requests.append(f"{method} {path}")
        reply = self.respond(method, *path.split("/")[1:3], body=json)
        return SimpleNamespace(content=reply, json=lambda: reply)

    def respond(self, method, kind, key=None, body=None):
        if kind == "os-quota-sets":
            self.quotas[key].update(body["quota_set"] if body else {})
            return {"quota_set": self.quotas[key]}
        if method == "GET":
            return {"aggregates": list(self.aggregates.values())}
        key = key or str(len(self.aggregates))
        aggregate = self.aggregates.setdefault(key, {"id": key, "hosts": []})
        aggregate.update(body.get("aggregate") or body.get("set_metadata") or {})
        if "add_host" in body:
            aggregate["hosts"].append(body["add_host"]["host"])
        return {"aggregate": dict(aggregate)}


@pytest.fixture
def cloud(monkeypatch):
    """`run` executes a program with a request, and returns the problems that it reports."""
    keystone, nova = FakeKeystone(), FakeNova()
    sdk = SimpleNamespace(
        connection=SimpleNamespace(Connection=lambda **_: SimpleNamespace(compute=nova)),
        exceptions=SimpleNamespace(raise_from_response=lambda _: None),
    )
    monkeypatch.setitem(sys.modules, "openstack", sdk)
    monkeypatch.setattr(keystone_client, "Keystone", lambda *_: keystone)
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    for name in ("AUTH_URL", "REGION"):
        monkeypatch.setenv(name, name)

    def run(program, request, inventory="site"):
        problems = []
        files = defaultdict(str, REQUEST=base64.b64encode(gzip.compress(json.dumps(request).encode())).decode())
        monkeypatch.setenv("INVENTORY", inventory)
        monkeypatch.setenv("REQUEST", "REQUEST" if request else "")
        monkeypatch.setattr(keystone_client, "read_file", files.__getitem__)
        monkeypatch.setattr(result, "exit_with_problem", lambda *problem: problems.append(problem))
        keystone.requests.clear()
        nova.requests.clear()
        runpy.run_module(program)
        del sys.modules["entries"]
        return problems

    return SimpleNamespace(keystone=keystone, nova=nova, run=run)


def build_identity(names, member_count=2, adopt=False):
    assignments = [
        {
            "entry": f"projects[{name}]",
            "project": name,
            "actor": {"type": "user", "name": f"{name}-user{index}", "domain": "Default"},
            "role": "member",
        }
        for name in names
        for index in range(member_count)
    ]
    projects = [{"name": name, "adopt": adopt, "fields": {}} for name in names]
    return {"projects": projects, "accounts": [], "assignments": assignments}


@pytest.mark.parametrize(("project_count", "member_count"), [(1024, 8), (40, 200)])
def test_needs_a_fixed_number_of_requests_for_each_project_and_member(cloud, project_count, member_count):
    request = build_identity([f"p{index}" for index in range(project_count)], member_count)
    members = project_count * member_count
    assert cloud.run("apply_identity", request) == []
    assert len(cloud.keystone.grants) == members
    assert len(cloud.keystone.requests) <= 3 * project_count + 3 * members + 5
    assert cloud.run("apply_identity", request) == []
    assert set(cloud.keystone.requests) == {"GET", "HEAD"}
    assert len(cloud.keystone.requests) <= project_count + 2 * members + 5


def test_applies_long_host_lists_and_the_quotas_of_many_projects(cloud):
    names, hosts = [f"p{index}" for index in range(1024)], [f"compute-{index:04}.example.org" for index in range(2048)]
    cloud.run("apply_identity", build_identity(names, 0))
    host_lists = [hosts, *(hosts[index::127] for index in range(127))]
    aggregates = [{"name": f"a{index}", "hosts": each, "properties": {}} for index, each in enumerate(host_lists)]
    quotas = [{"project": name, "service": "compute", "limits": {"cores": 4}} for name in names]
    request = {"flavors": [], "networks": [], "aggregates": aggregates, "quotas": quotas}
    assert cloud.run("apply_resources", request) == []
    assert [each["hosts"] for each in cloud.nova.aggregates.values()] == host_lists
    assert cloud.nova.quotas == {name: {"cores": 4} for name in names}
    assert cloud.run("apply_resources", request) == []
    assert cloud.nova.requests == ["GET /os-aggregates", *(f"GET /os-quota-sets/{name}" for name in names)]


@pytest.mark.parametrize("last_request", [build_identity([]), None])
def test_revokes_the_roles_of_a_removed_project_but_not_those_of_another_inventory(cloud, last_request):
    cloud.run("apply_identity", build_identity(["b"]), "other")
    others = set(cloud.keystone.grants)
    cloud.run("apply_identity", build_identity(["a"]))
    assert len(cloud.keystone.grants) == 4
    assert cloud.run("apply_identity", last_request) == []
    assert cloud.keystone.grants == others


@pytest.mark.parametrize("order", ["still-declared adopt remove", "adopt still-declared remove", "remove adopt"])
def test_moves_a_project_without_its_marker_and_keeps_its_roles(cloud, order):
    cloud.run("apply_identity", build_identity(["a", "b"]))
    grants = set(cloud.keystone.grants)
    cloud.keystone.projects["b"]["tags"] = []
    steps = {
        "still-declared": (build_identity(["a", "b"]), "site"),
        "adopt": (build_identity(["b"], adopt=True), "other"),
        "remove": (build_identity(["a"]), "site"),
    }
    for step in order.split():
        assert bool(cloud.run("apply_identity", *steps[step])) == (step == "still-declared")
        assert cloud.keystone.grants == grants
    cloud.run("apply_identity", build_identity(["b"], 1), "other")
    assert grants - cloud.keystone.grants == {"/projects/b/users/b-user1/roles/member"}
