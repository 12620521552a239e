"""Writes facts about a node as JSON. It needs the host's network and PID namespaces, but no privileges.

Usage: inspect_node.py OUTPUT_FILE HOST_IP REQUEST

REQUEST is a JSON object that lists `interfaces`, `modules`, `paths`, `ports` and `sockets`. The output has only these,
because it must fit in a termination message of 4 KiB. `NodeFacts` in node-checks.ts describes it. REQUEST
can also have a `migrationCIDR`.
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any


def read_table(path: str) -> list[list[str]]:
    """Returns the columns of each line. A file is missing if the kernel lacks the feature, such as IPv6."""
    try:
        return [line.split() for line in Path(path).read_text(errors="replace").splitlines() if line.strip()]
    except FileNotFoundError:
        return []


def run_ip(*args: str) -> Any:
    return json.loads(subprocess.check_output(["ip", "-json", *args]) or "[]")


def list_addresses(link: Any) -> list[str]:
    return [address["local"] for address in link["addr_info"] if address["scope"] == "global"]


def describe_link(link: Any) -> dict[str, Any]:
    routes = run_ip("route", "show", "table", "all", "dev", link["ifname"])
    return {
        "name": link["ifname"],
        "mtu": link["mtu"],
        "master": link.get("master", ""),
        "address": next(iter(list_addresses(link)), ""),
        "hasHostIP": host_ip in list_addresses(link),
        "hasRoutes": any(not route["dst"].startswith(("fe80::", "ff00::")) for route in routes),
        "hasGateway": any(route["dst"] == "default" or "gateway" in route or "via" in route for route in routes),
        "lacksCarrier": "NO-CARRIER" in link["flags"],
        "isLinuxBridge": link.get("linkinfo", {}).get("info_kind") == "bridge",
    }


def find_address(cidr: str) -> str:
    """Applies the filter of select_migration_address.sh. `ip` prints an empty object for an item that does not match."""
    matches = run_ip("address", "show", "up", "scope", "global", "primary", "to", cidr)
    return next((item["local"] for link in matches for item in link.get("addr_info", []) if item), "")


def list_modules() -> set[str]:
    """Returns the modules that are loaded, built in or installed."""
    names = [path.name for path in Path("/sys/module").glob("*")] + devices
    for index in ("modules.dep", "modules.builtin"):
        names += [Path(row[0]).name.split(".")[0] for row in read_table(f"/lib/modules/{os.uname().release}/{index}")]
    return {name.replace("-", "_") for name in names}


def list_ports() -> set[str]:
    """Returns the ports with a server. The tables include the UDP sockets of the kernel's tunnel devices."""
    return {
        f"{int(row[1].split(':')[1], 16)}/{protocol}"
        for protocol, server_state in (("tcp", "0A"), ("udp", "07"))
        for row in read_table(f"/proc/net/{protocol}") + read_table(f"/proc/net/{protocol}6")
        if row[3] == server_state
    }


def is_read_only(path: str) -> bool:
    mounts = [row for row in read_table("/proc/1/mounts") if Path(path).is_relative_to(row[1])]
    return "ro" in max(reversed(mounts), key=lambda row: len(row[1]))[3].split(",")


output_file, host_ip = sys.argv[1:3]
request = json.loads(sys.argv[3])
links = run_ip("-details", "address", "show")
devices = [row[1] for row in read_table("/proc/misc")]
sockets = [row[-1] for row in read_table("/proc/net/unix")]
virtual_name = re.compile("lo$|ovs-|br-|tap|veth|cali|lxc|genev_")
facts = {
    "hasKVM": "kvm" in devices,
    "modules": sorted(list_modules() & set(request["modules"])),
    "ports": sorted(list_ports() & set(request["ports"])),
    "sockets": [name for name in request["sockets"] if any(path.endswith(name) for path in sockets)],
    "readOnlyPaths": [path for path in request["paths"] if is_read_only(path)],
    "migrationAddress": find_address(request["migrationCIDR"]) if "migrationCIDR" in request else "",
    "interfaceNames": [link["ifname"] for link in links if not virtual_name.match(link["ifname"])][:12],
    "interfaces": [
        describe_link(link)
        for link in links
        if link["ifname"] in request["interfaces"] or host_ip in list_addresses(link)
    ],
}
Path(output_file).write_text(json.dumps(facts, separators=(",", ":")))
