"""Runs the recovery Job against a model of Nova, Placement and Cinder. test/ceph-check has the tests with Ceph."""

import importlib
import json
import sys
import time
import uuid
from datetime import datetime, timezone
from unittest.mock import Mock
from urllib.parse import parse_qsl, urlsplit

import pytest
from keystoneauth1 import exceptions

from ceph_lockout import Clients, StorageError, parse_address
from pods.disabled_reasons import CORDONED, OUT_OF_SERVICE
from pods.restore_lock import LOCK_REASON

HOST, TASK = "OS-EXT-SRV-ATTR:host", "OS-EXT-STS:task_state"
ADDRESS = "10.0.0.1"
GROUP_CONFLICT = "Anti-affinity instance group policy was violated"
CAUSES = "optedOut unknownHost up capacity failed inUse storage local unfenced interrupted paused restored rejected"


class Cloud:
    """The host `old` has failed. An evacuation to `new` takes five seconds, and boots an instance that has failed."""

    def __init__(self):
        self.now, self.room, self.servers, self.actions = 0.0, 99, {}, []
        self.service = {"id": "s", "host": "old", "state": "down", "status": "enabled", "disabled_reason": None}
        # The fault of evacuations that overlap, and that of all evacuations.
        self.race_fault = self.fault = None
        self.ceph = Mock(users={"key": {"fsid": "f"}})
        self.ceph.list_images = lambda *_: [f"{id}_disk" for id, each in self.servers.items() if not each["is_local"]]
        self.ceph.list_clients.return_value = Clients({ADDRESS}, set())
        self.ceph.lock_out.side_effect = lambda *_: not self.actions.append("lock-out")

    def add(self, name, status="ACTIVE", volume=None, **fields):
        id = str(uuid.uuid4())
        self.servers[id] = {
            **{"id": id, "name": name, "status": status, HOST: "old", TASK: None, "tenant_id": "p", "metadata": {}},
            **{"image": {"id": "i"}, "flavor": {"ephemeral": 0, "swap": 0}, "OS-EXT-STS:power_state": 1},
            **{"os-extended-volumes:volumes_attached": [{"id": id}] if volume else [], "OS-SRV-USG:launched_at": "x"},
            **{"driver": volume, "is_local": False, "migrations": [], "history": [], "ends_at": None, **fields},
        }
        return self.servers[id]

    def begin_evacuation(self, server):
        created_at = datetime.now(timezone.utc).replace(tzinfo=None).isoformat()
        migration = {"migration_type": "evacuation", "status": "accepted", "created_at": created_at, "updated_at": None}
        server.update({TASK: "rebuilding", "ends_at": self.now + 5, "migrations": [migration]})
        self.room -= 1

    def sleep(self, seconds):
        self.now += seconds
        running = [each for each in self.servers.values() if each["ends_at"]]
        for each in (each for each in running if each["ends_at"] <= self.now):
            each.update({TASK: None, "ends_at": None})
            each["migrations"][0]["status"] = "done"
            if fault := self.fault or (running[1:] and self.race_fault):
                each.update(status="ERROR", fault={"message": fault})
            else:
                each.update({HOST: "new", "status": each["status"].replace("ERROR", "ACTIVE")})
                self.actions.append(f"moved {each['name']}")

    def act(self, server, action):
        if action == "evacuate":
            if server["status"] not in ("ACTIVE", "SHUTOFF", "ERROR"):
                raise exceptions.Conflict()
            self.begin_evacuation(server)
        server["status"] = {"os-resetState": "ERROR", "os-stop": "SHUTOFF"}.get(action, server["status"])
        self.actions.append(f"{action} {server['name']}")

    def call(self, _service, method, url, body=None):
        (_, *rest), query = urlsplit(url).path[1:].split("/"), dict(parse_qsl(urlsplit(url).query))
        server = self.servers.get(rest[0] if rest else query.get("instance_uuid"))
        if method == "PUT":
            return self.service.update({"disabled_reason": None, **body})
        if method == "POST":
            return self.act(server, *body)
        if server is None:
            hypervisors = [
                {"id": host, "service": {"host": host}, "state": state, "status": "enabled"}
                for host, state in (("old", "down"), ("new", "up"))
            ]
            return {
                "services": [self.service],
                "servers": [] if "marker" in query else [{**each} for each in self.servers.values()],
                "hypervisors": hypervisors,
                "provider_summaries": ["old", "new"] if self.room > 0 else ["old"],
            }
        connection = {"driver_volume_type": server["driver"], "secret_uuid": "key", "name": "volumes/v"}
        return {
            "server": {**server},
            "migrations": server["migrations"],
            "instanceActions": [{"action": action} for action in server["history"]],
            "allocations": {host: {"resources": {"VCPU": 1}} for host in ["old", "new"][: 1 + bool(server["ends_at"])]},
            "volume": {
                "multiattach": False,
                "attachments": [{"server_id": server["id"], "attachment_id": server["id"]}],
            },
            "attachment": {"connection_info": connection},
        }


@pytest.fixture
def cloud():
    return Cloud()


@pytest.fixture
def run(cloud, monkeypatch, tmp_path):
    """Runs the Job with one task, and returns the causes in its report."""

    def run_job(**task):
        task = {"host": "old", "action": "evacuate", "addresses": [ADDRESS], "scope": "shared", **task}
        env = {
            "TASKS": json.dumps([{"isConfirmed": False, "isCordoned": False, **task}]),
            "STORAGE": json.dumps({"ceph": {}, "rbd": {"secret": "key", "pool": "vms"}}),
            "EXPLANATIONS": json.dumps(dict.fromkeys(CAUSES.split(), "")),
            "TERMINATION_LOG": str(tmp_path / "result"),
        }
        for name, value in {**env, "UNREACHABLE": "", "CINDER_URL": ""}.items():
            monkeypatch.setenv(name, value)
        for name in ("recover_instances", "evacuation", "instance_disks"):
            sys.modules.pop(name, None)
        monkeypatch.setattr("recovery_api.call", cloud.call)
        monkeypatch.setattr("ceph_lockout.Ceph", lambda _: cloud.ceph)
        monkeypatch.setattr("signal.signal", Mock())
        monkeypatch.setattr(time, "sleep", cloud.sleep)
        monkeypatch.setattr(time, "monotonic", lambda: cloud.now)
        importlib.import_module("recover_instances").main()
        return json.loads((tmp_path / "result").read_text())["params"]["hosts"][task["host"]]["causes"]

    return run_job


CONFIRMED, ALL = {"isConfirmed": True}, {"isConfirmed": True, "scope": "all"}
MIGRATING = {TASK: "migrating", "migrations": [{"migration_type": "live-migration", "status": "running"}]}


def test_locks_the_host_out_before_it_moves_an_instance(cloud, run):
    cloud.add("a", volume="rbd")
    assert run() == []
    assert cloud.actions == ["lock-out", "evacuate a", "moved a"]
    assert cloud.service["disabled_reason"] == OUT_OF_SERVICE


@pytest.mark.parametrize(
    ("fields", "task", "cause", "sufficient_task"),
    [
        ({"is_local": True}, CONFIRMED, "local", ALL),
        ({"is_local": True, "image": "", "volume": "rbd", "flavor": {"ephemeral": 1}}, {}, "local", ALL),
        ({"volume": "nfs"}, {}, "unfenced", CONFIRMED),
        ({"metadata": {"recovery": "Never"}}, CONFIRMED, "optedOut", ALL),
        ({"status": "PAUSED"}, ALL, "paused", {**ALL, "scope": "paused"}),
        (MIGRATING, {}, "interrupted", CONFIRMED),
    ],
)
def test_leaves_an_instance_and_its_host_alone_until_a_request_covers_it(
    cloud, run, fields, task, cause, sufficient_task
):
    server = cloud.add("a", **fields)
    assert (run(**task), cloud.actions) == ([cause], [])
    assert (run(**sufficient_task), server[HOST]) == ([], "new")


def test_never_moves_an_instance_that_a_restore_has_locked(cloud, run):
    cloud.add("a", locked_reason=LOCK_REASON)
    assert (run(**ALL), cloud.actions) == (["restored"], [])


@pytest.mark.parametrize(("is_permitted", "writer"), [(False, ADDRESS), (True, "10.9.9.9")])
def test_asks_unless_the_address_of_the_last_writer_is_locked_out(cloud, run, is_permitted, writer):
    server = cloud.add("a")
    cloud.ceph.lock_out.side_effect = lambda *_: is_permitted
    cloud.ceph.list_clients.return_value = Clients({writer}, set())
    assert (run(), server[HOST]) == (["unfenced"], "old")
    assert (run(**CONFIRMED), server[HOST]) == ([], "new")


@pytest.mark.parametrize(
    ("outcome", "cause"), [([Clients({ADDRESS}, {"10.9.9.9"})], "inUse"), (StorageError(), "storage")]
)
def test_a_confirmation_does_not_override_a_client_that_may_be_alive(cloud, run, outcome, cause):
    server = cloud.add("a")
    cloud.ceph.list_clients.side_effect = outcome
    assert (run(**ALL), server[HOST]) == ([cause], "old")


def test_changes_nothing_while_nova_compute_is_running(cloud, run):
    cloud.add("a")
    cloud.service["state"] = "up"
    assert (run(**ALL), cloud.actions, cloud.service["status"]) == (["up"], [], "enabled")
    assert run(host="other") == ["unknownHost"]


def test_does_not_repeat_the_evacuation_of_an_interrupted_run(cloud, run):
    cloud.begin_evacuation(cloud.add("a"))
    assert (run(**ALL), cloud.actions) == ([], ["moved a"])


def test_orders_the_instances_of_each_project(cloud, run):
    cloud.add("unordered")
    cloud.add("web", metadata={"recovery_order": "10"})
    cloud.add("database", metadata={"recovery_order": "9"})
    cloud.add("foreign", tenant_id="q")
    run()
    assert [each for each in cloud.actions if each.startswith("evacuate") or each == "moved database"] == [
        *("evacuate database", "evacuate foreign", "moved database", "evacuate web", "evacuate unordered")
    ]


def test_an_instance_without_a_host_keeps_its_status(cloud, run):
    cloud.room = 1
    second, first = cloud.add("b", "SHUTOFF"), cloud.add("a", metadata={"recovery_order": "1"})
    assert (run(), first[HOST], second[HOST], second["status"]) == (["capacity"], "new", "old", "SHUTOFF")


@pytest.mark.parametrize(
    ("fields", "status"),
    [
        ({"status": "SHUTOFF"}, "SHUTOFF"),
        ({TASK: "powering-off"}, "SHUTOFF"),
        ({"status": "ERROR", "OS-EXT-STS:power_state": 4}, "SHUTOFF"),
        ({"status": "ERROR", "history": ["evacuate", "stop", "create"]}, "SHUTOFF"),
        ({"status": "ERROR", "history": ["evacuate", "start", "stop"]}, "ACTIVE"),
    ],
)
def test_a_stopped_instance_stays_stopped(cloud, run, fields, status):
    server = cloud.add("a", **fields)
    assert (run(), server[HOST], server["status"]) == ([], "new", status)


def test_retries_the_loser_of_an_anti_affinity_race(cloud, run):
    cloud.race_fault = GROUP_CONFLICT
    servers = [cloud.add("a", "SHUTOFF"), cloud.add("b")]
    assert (run(), [(each[HOST], each["status"]) for each in servers]) == ([], [("new", "SHUTOFF"), ("new", "ACTIVE")])


@pytest.mark.parametrize(("fault", "attempts"), [(GROUP_CONFLICT, 4), ("No valid host was found.", 1)])
def test_limits_the_attempts_of_one_run(cloud, run, fault, attempts):
    cloud.fault = fault
    cloud.add("a")
    assert (run(), cloud.actions.count("evacuate a")) == (["failed"], attempts)


@pytest.mark.parametrize(
    ("before", "is_cordoned", "after"),
    [(OUT_OF_SERVICE, False, None), (OUT_OF_SERVICE, True, CORDONED), ("x", False, "x")],
)
def test_release_restarts_the_instances_that_the_lockout_has_failed(cloud, run, before, is_cordoned, after):
    cloud.service.update(state="up", status="disabled", disabled_reason=before)
    cloud.add("failed", "ERROR")
    cloud.add("stopped", "ERROR", history=["stop"])
    cloud.add("elsewhere", "ERROR", migrations=[{"source_compute": "old", "dest_compute": "new"}])
    assert run(action="release", isCordoned=is_cordoned) == []
    cloud.ceph.admit.assert_called_once_with([ADDRESS])
    assert (cloud.actions, cloud.service["disabled_reason"]) == (["reboot failed"], after)


def test_a_host_that_is_still_locked_out_stays_disabled(cloud, run):
    cloud.service.update(state="up", status="disabled", disabled_reason=OUT_OF_SERVICE)
    cloud.ceph.admit.side_effect = StorageError()
    assert (run(action="release"), cloud.service["status"]) == (["storage"], "disabled")


@pytest.mark.parametrize(("entity", "address"), [("v1:10.0.0.1:0/12", "10.0.0.1"), ("[fd00:0::1]:0/0", "fd00::1")])
def test_parses_the_addresses_of_ceph(entity, address):
    assert parse_address(entity) == address


@pytest.mark.parametrize(("status", "spare"), [("enabled", 2), ("disabled", -4)])
def test_spare_capacity_omits_the_largest_host_and_the_unusable_ones(status, spare):
    from placement_checks import collect_capacity

    hosts = {"a.example": (16, 8), "b.example": (8, 4), "c.example": (8, 2)}
    lists = {
        "services": [{"host": "c", "state": "up", "status": status}],
        "resource_providers": [{"uuid": name, "name": name} for name in hosts],
    }

    def get(_service, path):
        total, used = hosts[path.split("/")[2]]
        return {
            "inventories": {"VCPU": {"total": total, "reserved": 0, "allocation_ratio": 1}},
            "usages": {"VCPU": used},
        }

    context = Mock(admin=Mock(get=get, list_all=lambda _service, _path, key, **_: lists[key]))
    assert ("openstack_spare_capacity", {"resource": "VCPU"}, spare) in list(collect_capacity(context))
