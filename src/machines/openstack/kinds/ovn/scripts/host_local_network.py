"""Usage: host_local_network.py COMMAND...

Makes the node the router of a provider network while COMMAND runs. COMMAND connects UPLINK to the provider bridge.

The network exists only as long as this program, because a Pod without a host-local mapping has no tools to remove it.

Environment:
  HOST_LOCAL_CIDR    The range of the network. The node gets its first address.
  HOST_LOCAL_MTU     The MTU of the network.
  HOST_LOCAL_UPLINK  The name for the end of the veth pair that becomes a port of the bridge.
  READY_FILE         The file that COMMAND creates when it has made its changes.
"""

import array
import fcntl
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from ipaddress import IPv4Interface, IPv4Network, ip_network
from pathlib import Path
from typing import Any, NoReturn

from dns_relay import start_relay
from host_firewall import apply_rules, build_rules, list_next_hops, remove_rules
from pods.result import exit_with_problem

GATEWAY_LINK = "hostlocal-gw"
# OVN and the instances remember the MAC address of their gateway, so it must survive a restart.
GATEWAY_MAC = "02:4f:53:00:00:01"
# The routes of the node can change, and a reload of its firewall deletes the rules.
REFRESH_SECONDS = 10
# Leaves time to remove the network within the grace period of the Pod.
STOP_SECONDS = 20
# From linux/sockios.h and linux/ethtool.h.
SIOCETHTOOL, ETHTOOL_STXCSUM = 0x8946, 0x17

is_stopping = threading.Event()


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def query_ip(*arguments: str) -> list[dict[str, Any]]:
    return json.loads(run("ip", "-json", "-4", *arguments))


def reject(cause: str) -> NoReturn:
    print(cause, file=sys.stderr)
    exit_with_problem("rejected", "badNetwork", cause)


def list_name_servers() -> list[str]:
    """The Pod has the DNS policy Default, so it has the name servers of the node."""
    lines = [line.split() for line in Path("/etc/resolv.conf").read_text(errors="replace").splitlines()]
    return [words[1] for words in lines if len(words) > 1 and words[0] == "nameserver"] or ["127.0.0.1"]


def list_used_ranges() -> Iterator[tuple[str, str]]:
    """Yields the addresses and ranges that the node uses, with a description. Omits those of an earlier run."""
    for link in query_ip("address", "show"):
        for address in link["addr_info"] if link["ifname"] != GATEWAY_LINK else []:
            text = f"{address['local']}/{address['prefixlen']}"
            yield text, f"the address {text} of the interface {link['ifname']}"
    for route in query_ip("route", "show", "table", "all"):
        if route["dst"] != "default" and route.get("dev") != GATEWAY_LINK:
            yield route["dst"], f"the route to {route['dst']}"
        yield from ((router, f"the router {router}") for _, router in list_next_hops(route) if router)
    yield from ((server, f"the name server {server}") for server in list_name_servers())
    if service := os.environ.get("KUBERNETES_SERVICE_HOST"):
        yield service, f"the Kubernetes Service address {service}"


def check_node(network: IPv4Network) -> None:
    for used, description in list_used_ranges():
        if ":" not in used and network.overlaps(ip_network(used, strict=False)):
            reject(f"the host-local range {network} overlaps {description}. Set hostLocal.cidr to an unused range")
    if Path("/proc/sys/net/ipv4/ip_forward").read_text().strip() == "0":
        reject("a host-local network needs IPv4 forwarding. Set the sysctl net.ipv4.ip_forward to 1 on the node")
    if shutil.which("iptables-nft") is None:
        reject("a host-local network needs iptables-nft, which the neutron-metadata-agent image does not contain")


def disable_checksum_offload(link: str) -> None:
    """Does the same as `ethtool --offload LINK tx off`. Kolla's images do not contain ethtool."""
    value = array.array("I", [ETHTOOL_STXCSUM, 0])
    with socket.socket(type=socket.SOCK_DGRAM) as control:
        fcntl.ioctl(control, SIOCETHTOOL, struct.pack("16sP16x", link.encode(), value.buffer_info()[0]))


def delete_link() -> None:
    if any(name == GATEWAY_LINK for _, name in socket.if_nameindex()):
        run("ip", "link", "delete", GATEWAY_LINK)


def create_link(gateway: IPv4Interface, uplink: str, mtu: str) -> None:
    """Creates the veth pair. It carries no traffic until it is a port of the bridge."""
    # Open vSwitch must open the new interface, even if its database still has a port of that name.
    run(
        "ovs-vsctl", "--db=unix:/run/openvswitch/db.sock", "--retry", "--timeout=120", "--if-exists", "del-port", uplink
    )
    delete_link()
    peer = ["peer", "name", uplink, "mtu", mtu]
    run("ip", "link", "add", GATEWAY_LINK, "address", GATEWAY_MAC, "mtu", mtu, "type", "veth", *peer)
    # The rules cover only IPv4, so the node must have no link-local address and accept no router advertisement.
    for link in GATEWAY_LINK, uplink:
        if (setting := Path(f"/proc/sys/net/ipv6/conf/{link}/disable_ipv6")).exists():
            setting.write_text("1")
    # The userspace datapath forwards packets without completing their checksums.
    if Path("/run/openvswitch/datapath").read_text().strip() == "netdev":
        disable_checksum_offload(GATEWAY_LINK)
    run("ip", "address", "add", str(gateway), "dev", GATEWAY_LINK)
    run("ip", "link", "set", GATEWAY_LINK, "up")


def serve(gateway: IPv4Interface, command: list[str], ready_file: Path) -> int:
    create_link(gateway, os.environ["HOST_LOCAL_UPLINK"], os.environ["HOST_LOCAL_MTU"])
    dns_ports = start_relay(GATEWAY_LINK, str(gateway.ip), list_name_servers())

    def refresh() -> None:
        apply_rules(build_rules(GATEWAY_LINK, gateway, dns_ports, query_ip("route", "show")))

    refresh()
    child = subprocess.Popen(command)
    refreshed_at = time.monotonic()
    while child.poll() is None and not is_stopping.is_set():
        if time.monotonic() - refreshed_at >= REFRESH_SECONDS:
            refresh()
            refreshed_at = time.monotonic()
        time.sleep(0.5)
    # Let COMMAND complete a change of the bridges.
    deadline = time.monotonic() + STOP_SECONDS
    while child.poll() is None and not ready_file.exists() and time.monotonic() < deadline:
        time.sleep(0.5)
    return child.returncode or 0


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: is_stopping.set())
    network = IPv4Network(os.environ["HOST_LOCAL_CIDR"])
    ready_file = Path(os.environ["READY_FILE"])
    ready_file.unlink(missing_ok=True)
    check_node(network)
    try:
        return serve(IPv4Interface((network[1], network.prefixlen)), sys.argv[1:], ready_file)
    finally:
        # The interface is deleted first, so that it never exists without the rules.
        delete_link()
        remove_rules()


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as error:
        reject(f"{error.cmd[0]} failed for the host-local network: {error.stderr.strip()}")
