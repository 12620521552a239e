"""Makes Neutron set a port to ACTIVE after a live migration. Source: `ovsdb_monitor.py` of Neutron's OVN driver.

Neutron sets the port to DOWN when Nova activates its binding on the destination node. The destination node then becomes
the port's chassis and clears `additional_chassis` in one update. Since 2026.1, Neutron ignores that update. The port
then stays DOWN, unless the source node has also reported it as down, which depends on timing.
"""

from types import SimpleNamespace

from neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.ovsdb_monitor import PortBindingChassisUpdateEvent

match_original = PortBindingChassisUpdateEvent.match_fn


def match_chassis_change(self, event, row, old=None):
    # `old` has only the changed columns. Without `additional_chassis`, the update is an ordinary change of the chassis.
    if not row.additional_chassis:
        old = SimpleNamespace(chassis=getattr(old, "chassis", None))
    return match_original(self, event, row, old)


PortBindingChassisUpdateEvent.match_fn = match_chassis_change
