"""Makes Neutron bind the gateway ports whose OVN event it has missed. Source: `ovsdb_monitor.py` of its OVN driver.

Only `PortBindingChassisEvent` binds a gateway port, and only for an update of the row `cr-lrp-PORT`. If a node claims
the row before a busy southbound database has sent it to Neutron, Neutron receives one insertion and no update. A
reconnection or a stopped API process also loses the update. The patch therefore compares the ports with OVN regularly.

The comparison runs in the API, because the maintenance worker lacks the agent cache that a port binding needs.
"""

import threading
import time
from collections import defaultdict

from neutron.db.models_v2 import Port
from neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb import ovsdb_monitor
from neutron.plugins.ml2.models import PortBinding
from neutron_lib import context
from neutron_lib.db import api as database

INTERVAL_SECONDS = 15


def list_gateway_ports():
    admin = context.get_admin_context()
    with database.CONTEXT_READER.using(admin):
        query = admin.session.query(Port.id, Port.device_id, Port.status, PortBinding.host).select_from(Port)
        query = query.join(PortBinding, PortBinding.port_id == Port.id)
        return query.filter(Port.device_owner == "network:router_gateway", Port.admin_state_up).all()


def bind_missed_ports(idl):
    """Neutron binds all gateway ports of a router to one node, so the node of any of them is correct."""
    claims = defaultdict(list)
    for port in list_gateway_ports():
        row = idl.driver.sb_ovn.lookup("Port_Binding", f"cr-lrp-{port.id}", default=None)
        for chassis in row.chassis if row else []:
            claims[port.device_id].append((port, chassis.hostname))
    for router, claimed in claims.items():
        hosts = [host for _, host in claimed]
        if all(port.status == "ACTIVE" and port.host in hosts for port, _ in claimed):
            continue
        ovsdb_monitor.LOG.info("Binding the gateway of router %s to %s, where OVN has placed it", router, hosts[0])
        try:
            idl._portbinding_event.l3_plugin.update_router_gateway_port_bindings(router, hosts[0])
        except Exception:
            ovsdb_monitor.LOG.exception("Failed to bind the gateway of router %s", router)


def compare_regularly(idl):
    while True:
        time.sleep(INTERVAL_SECONDS)
        try:
            # The hash ring selects one API process of the cloud.
            if idl._hash_ring.get_node("gateway-ports")[0] == idl._node_uuid:
                bind_missed_ports(idl)
        except Exception:
            ovsdb_monitor.LOG.exception("Failed to compare the gateway ports with OVN")


watch_events = ovsdb_monitor.OvnSbIdl.post_connect


def watch_events_and_compare(self):
    watch_events(self)
    threading.Thread(target=compare_regularly, args=[self], daemon=True).start()


ovsdb_monitor.OvnSbIdl.post_connect = watch_events_and_compare
