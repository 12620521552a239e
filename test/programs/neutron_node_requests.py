"""Usage: neutron_node_requests.py DIRECTORY < POLICY_RULES

Runs Neutron's API on SQLite, without a mechanism driver. Sends the requests of nova-compute, and some others, for the
resources of a tenant with the token of a compute node. Prints the results as JSON.
"""

import importlib
import json
import sys
from pathlib import Path

import webob
from neutron import auth, manager, policy
from neutron.common import config
from neutron.db.migration.models import head
from neutron.pecan_wsgi import app
from neutron_lib.db import api as database

directory = Path(sys.argv[1])
(directory / "policy.d").mkdir()
(directory / "neutron.conf").write_text(f"""
[DEFAULT]
core_plugin = ml2
service_plugins = router,qos
transport_url = fake:/
notify_nova_on_port_status_changes = false
notify_nova_on_port_data_changes = false
[database]
connection = sqlite:///{directory}/neutron.db
[ml2]
type_drivers = vlan
tenant_network_types = vlan
extension_drivers = port_security,qos,dns
[ml2_type_vlan]
network_vlan_ranges = physnet1:1:9,physnet2:1:9
""")
config.register_common_config_options()
importlib.import_module("neutron.conf.plugins.ml2.config").register_ml2_plugin_opts()
config.init(["--config-file", str(directory / "neutron.conf")])
head.get_metadata().create_all(database.get_context_manager().writer.get_engine())
manager.init()
api = auth.NeutronKeystoneContext(app.v2_factory({}))

CALLERS = {
    "admin": ("admin,member,reader", "admin"),
    "member": ("member,reader", "tenant"),
    "reader": ("reader", "tenant"),
    "stranger": ("member,reader", "other"),
    "service": ("service", "service"),
    "node": ("service,compute-node", "service"),
}


def send(caller, method, path, **body):
    roles, project = CALLERS[caller]
    headers = {"X-Roles": roles, "X-User-Id": caller, "X-Project-Id": project, "Content-Type": "application/json"}
    content = json.dumps(body).encode() if body else b""
    return webob.Request.blank(f"/{path}", method=method, headers=headers, body=content).get_response(api)


def create(kind, collection="", caller="member", **fields):
    response = send(caller, "POST", collection or f"{kind}s", **{kind: fields})
    assert response.status_int == 201, response.text
    return response.json[kind]["id"]


segments = [{"provider:network_type": "vlan", "provider:physical_network": name} for name in ("physnet1", "physnet2")]
public = create("network", caller="admin", segments=segments, **{"router:external": True})
create("subnet", caller="admin", network_id=public, ip_version=4, cidr="192.0.2.0/24")
network = create("network")
subnet = create("subnet", network_id=network, ip_version=4, cidr="10.0.0.0/24")
router = create("router", external_gateway_info={"network_id": public})
send("member", "PUT", f"routers/{router}/add_router_interface", subnet_id=subnet)
group = create("security_group", "security-groups")
qos = create("policy", "qos/policies", "admin", project_id="tenant")
port = create("port", network_id=network, security_groups=[group], qos_policy_id=qos)
address = create("floatingip", floating_network_id=public, port_id=port)

queries = [("networks", network), ("networks", public), ("subnets", subnet), ("ports", port), ("floatingips", address)]


def read(caller):
    rows = [(name, row) for name, uuid in queries for row in send(caller, "GET", f"{name}?id={uuid}").json[name]]
    return {(name, row["id"], key): value for name, row in rows for key, value in row.items()}


before = {caller: read(caller) for caller in CALLERS}
(directory / "policy.d/defaults.yaml").write_text(sys.stdin.read())
policy.refresh()
after = {caller: read(caller) for caller in CALLERS}
hidden = {f"{key[0]}/{key[2]}" for key, value in after["admin"].items() if after["node"].get(key, ...) != value}


def binding(host, instance):
    owner = instance and "compute:nova"
    return {
        "binding:host_id": host,
        "binding:profile": {},
        "device_id": instance,
        "device_owner": owner,
        "dns_name": "",
    }


responses = {
    "bind the port": send("node", "PUT", f"ports/{port}", port=binding("node-1", "instance")),
    "unbind the port": send("node", "PUT", f"ports/{port}", port=binding(None, "")),
    "update the network": send("node", "PUT", f"networks/{network}", network={"name": "changed"}),
    "delete the subnet": send("node", "DELETE", f"subnets/{subnet}"),
    "update the floating IP": send("node", "PUT", f"floatingips/{address}", floatingip={"port_id": None}),
    "delete the floating IP": send("node", "DELETE", f"floatingips/{address}"),
    "read the router": send("node", "GET", f"routers/{router}"),
    "read the security group": send("node", "GET", f"security-groups/{group}"),
    "create a network": send("node", "POST", "networks", network={}),
    "delete the port": send("node", "DELETE", f"ports/{port}"),
}
result = {
    "affectedCallers": [caller for caller in CALLERS if before[caller] != after[caller]],
    "hiddenFields": sorted(hidden),
    "statuses": {name: response.status_int for name, response in responses.items()},
}
print(json.dumps(result))
