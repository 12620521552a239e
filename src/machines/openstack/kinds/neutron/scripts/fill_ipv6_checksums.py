"""Completes the checksums of IPv6 metadata responses. Source: `_ensure_datapath_checksum` of the metadata agent.

The kernel leaves the TCP checksum to the network device, and the userspace datapath forwards the packet unchanged.
"""

from typing import Any

from neutron.agent.linux.iptables_manager import IptablesManager
from neutron.agent.ovn.metadata.agent import MetadataAgent
from oslo_utils import netutils

fill_ipv4_checksums = MetadataAgent._ensure_datapath_checksum


def fill_checksums(agent: Any, namespace: str) -> None:
    datapath = agent.ovs_idl.db_get("Bridge", agent.ovn_bridge, "datapath_type").execute()
    if datapath != "netdev" or not netutils.is_ipv6_enabled():
        fill_ipv4_checksums(agent, namespace)
        return
    iptables = IptablesManager(use_ipv6=True, nat=False, namespace=namespace, external_lock=False)
    for tables in (iptables.ipv4, iptables.ipv6):
        tables["mangle"].add_rule("POSTROUTING", "-p tcp -m tcp -j CHECKSUM --checksum-fill", wrap=False)
    iptables.apply()


MetadataAgent._ensure_datapath_checksum = fill_checksums
