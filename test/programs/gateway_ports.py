"""Usage: gateway_ports.py DIRECTORY PATCH

Runs Neutron on SQLite with its southbound client, which receives the messages of OVSDB from this script. Prints the
status and the host of each gateway port as JSON: without the patch, and after each comparison of the patch.
"""

import importlib
import json
import queue
import sys
import threading
import time
import uuid
from functools import partial
from types import SimpleNamespace
from unittest import mock

from neutron import manager
from neutron.common import config
from neutron.conf.plugins.ml2.drivers.ovn import ovn_conf
from neutron.db import ovn_hash_ring_db
from neutron.db.migration.models import head
from neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb import impl_idl_ovn, ovsdb_monitor
from neutron.services.ovn_l3.plugin import OVNL3RouterPlugin
from neutron_lib import context
from neutron_lib.db import api as database
from neutron_lib.plugins import directory
from oslo_config import cfg
from ovs.db import idl as ovs_idl

config.register_common_config_options()
importlib.import_module("neutron.conf.plugins.ml2.config").register_ml2_plugin_opts()
ovn_conf.register_opts()
with open(f"{sys.argv[1]}/neutron.conf", "w") as file:
    file.write(f"""
[DEFAULT]
core_plugin = ml2
transport_url = fake:/
notify_nova_on_port_status_changes = false
notify_nova_on_port_data_changes = false
[database]
connection = sqlite:///{sys.argv[1]}/neutron.db
""")
cfg.CONF(["--config-file", file.name])
config.n_rpc.init(cfg.CONF)
head.get_metadata().create_all(database.get_context_manager().writer.get_engine())
manager.init()
core, admin = directory.get_plugin(), context.get_admin_context()

# The constructor of the router plugin needs a northbound database, so only its method is real.
routers = mock.NonCallableMock(spec=OVNL3RouterPlugin, _plugin=core, _ovn_client_inst=None, _nb_ovn=mock.MagicMock())
bind = routers.update_router_gateway_port_bindings
bind.side_effect = partial(OVNL3RouterPlugin.update_router_gateway_port_bindings, routers)
directory.add_plugin("L3_ROUTER_NAT", routers)

TEXT_MAP = {"type": {"key": "string", "value": "string", "min": 0, "max": "unlimited"}}
TEXT = {"type": "string"}
TABLES = {
    "Chassis": {"columns": {"name": TEXT, "hostname": TEXT}},
    "Datapath_Binding": {"columns": {"external_ids": TEXT_MAP}},
    "Port_Binding": {
        "columns": {
            "logical_port": TEXT,
            "type": TEXT,
            "external_ids": TEXT_MAP,
            "datapath": {"type": {"key": {"type": "uuid", "refTable": "Datapath_Binding"}}},
            "chassis": {"type": {"key": {"type": "uuid", "refTable": "Chassis"}, "min": 0, "max": 1}},
        }
    },
}
schema = ovs_idl.SchemaHelper(schema_json={"name": "OVN_Southbound", "version": "1.0.0", "tables": TABLES})
schema.register_all()
driver = SimpleNamespace(node_uuid="this", hash_ring_group="group")
idl = ovsdb_monitor.OvnSbIdl(driver, "unix:unused", schema)
driver.sb_ovn = impl_idl_ovn.OvsdbSbOvnIdl(mock.Mock(idl=idl, lock=threading.RLock()))
# Since 2026.2, this check needs uWSGI.
idl._hash_ring._check_hashring_startup = False
ovn_hash_ring_db.add_node(admin, "group", "this")
idl.post_connect()
idl.notify_handler.unwatch_events(
    [each for each in idl.notify_handler._watched_events if each is not idl._portbinding_event]
)


def receive(table, row=None, **change):
    row = row or str(uuid.uuid4())
    idl._Idl__parse_update({table: {row: change}}, ovs_idl.OVSDB_UPDATE2)
    idl.notify_handler.notifications.join()
    return row


def create(kind, **fields):
    common = {"name": "", "tenant_id": "admin", "project_id": "admin", "admin_state_up": True}
    return getattr(core, f"create_{kind}")(admin, {kind: {**common, **fields}})["id"]


network = create("network", shared=False, **{"router:external": True})
nodes = {name: ["uuid", receive("Chassis", insert={"name": name, "hostname": name})] for name in "ab"}


def add_gateway(name, router, node=None, **fields):
    """Returns the row of the port. With `node`, the server has merged the claim into the insertion."""
    address = f"02:00:00:00:00:{len(core.get_ports(admin)):02x}"
    owner = {"device_id": router, "device_owner": "network:router_gateway"}
    port = create("port", name=name, network_id=network, mac_address=address, fixed_ips=[], **owner, **fields)
    datapath = receive("Datapath_Binding", insert={"external_ids": ["map", [["name", f"neutron-{router}"]]]})
    row = {
        "logical_port": f"cr-lrp-{port}",
        "type": "chassisredirect",
        "external_ids": ["map", [["neutron:router_name", router]]],
        "datapath": ["uuid", datapath],
        "chassis": nodes.get(node, ["set", []]),
    }
    return receive("Port_Binding", insert=row)


receive("Port_Binding", add_gateway("updated", "1"), modify={"chassis": nodes["a"]})
add_gateway("merged", "2", "a")
add_gateway("unclaimed", "3")
add_gateway("disabled", "4", "a", admin_state_up=False)
add_gateway("first of two", "5", "a")
add_gateway("second of two", "5", "b")
moved = add_gateway("moved", "6")
receive("Port_Binding", moved, modify={"chassis": nodes["a"]})
with mock.patch.object(idl, "notify"):
    receive("Port_Binding", moved, modify={"chassis": nodes["b"]})

sleeping, waking = queue.Queue(), queue.Queue()
real_sleep = time.sleep


def sleep(seconds):
    if seconds < 10:
        return real_sleep(seconds)
    sleeping.put(None)
    waking.get()


def describe():
    ports = {port["name"]: f"{port['status']} {port['binding:host_id']}".strip() for port in core.get_ports(admin)}
    return {"ports": ports, "bindings": bind.call_count}


def compare():
    bind.reset_mock()
    waking.put(None)
    sleeping.get(timeout=60)
    return describe()


result = {"unpatched": describe()}
time.sleep = sleep
exec(sys.argv[2], {})
idl.post_connect()
sleeping.get(timeout=60)
with mock.patch.object(idl, "_node_uuid", "other"):
    result["otherProcess"] = compare()
with mock.patch.object(core, "update_port", side_effect=RuntimeError):
    result["failing"] = compare()
with mock.patch.object(idl._hash_ring, "get_node", side_effect=RuntimeError):
    compare()
print(json.dumps({**result, "repaired": compare(), "repeated": compare()}))
