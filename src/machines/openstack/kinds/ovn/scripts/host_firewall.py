"""The iptables rules of a host-local network.

The rules that drop packets are in the table mangle. CNI plugins and kube-proxy insert ACCEPT rules at the top of the table
filter, which would otherwise come first. The rules in the table filter only override a DROP policy of the node.
"""

import shutil
import subprocess
from ipaddress import IPv4Interface
from pathlib import Path
from typing import Any

PREFIX = "OPENSTACK-"
HOOKS = {"mangle": ("INPUT", "FORWARD"), "nat": ("PREROUTING", "POSTROUTING"), "filter": ("INPUT", "FORWARD")}

# The rules by table and built-in chain.
Rules = dict[tuple[str, str], list[str]]


def list_next_hops(route: dict[str, Any]) -> set[tuple[str, str]]:
    """Returns the interface and the router of each path of a route from `ip -json route`."""
    hops = route.get("nexthops", [route])
    return {(hop["dev"], hop.get("gateway") or hop.get("via", {}).get("host", "")) for hop in hops if "dev" in hop}


def build_rules(link: str, gateway: IPv4Interface, dns_ports: dict[str, int], routes: list[dict[str, Any]]) -> Rules:
    """`link` has the gateway address. `routes` is the main routing table of the node."""
    exits = {hop for route in routes if route["dst"] == "default" for hop in list_next_hops(route)}
    # Without an overlay, the Pods of another node are behind the same interface as the default router.
    internal = [route["dst"] for route in routes if any(hop[1] and hop not in exits for hop in list_next_hops(route))]
    inbound = f"-i {link}"
    common = [
        f"! {inbound} -j RETURN",
        f"! -s {gateway.network} -j DROP",
        "-m conntrack --ctstate INVALID,UNTRACKED -j DROP",
        "-m conntrack --ctdir REPLY -j RETURN",
    ]
    return {
        ("mangle", "INPUT"): [
            *common,
            f"-d {gateway.ip} -p icmp --icmp-type echo-request -j RETURN",
            *(f"-d {gateway.ip} -p {protocol} --dport {port} -j RETURN" for protocol, port in dns_ports.items()),
            "-j DROP",
        ],
        ("mangle", "FORWARD"): [
            *common,
            # kube-proxy has translated the address of a Service.
            "-m conntrack --ctstate DNAT -j DROP",
            # If the node is a virtual machine, its metadata service has a link-local address.
            *(f"-d {destination} -j DROP" for destination in ["169.254.0.0/16", *internal]),
            *(f"-o {name} -j RETURN" for name in sorted({name for name, _ in exits})),
            "-j DROP",
        ],
        ("nat", "PREROUTING"): [
            f"{inbound} -d {gateway.ip} -p {protocol} --dport 53 -j DNAT --to-destination {gateway.ip}:{port}"
            for protocol, port in dns_ports.items()
        ],
        ("nat", "POSTROUTING"): [f"-s {gateway.network} ! -o {link} -j MASQUERADE"],
        ("filter", "INPUT"): [f"{inbound} -j ACCEPT"],
        ("filter", "FORWARD"): [f"{inbound} -j ACCEPT", f"-o {link} -j ACCEPT"],
    }


def list_tables() -> list[tuple[str, str]]:
    """Returns the programs and their tables. A packet must also pass the legacy table filter, if the node uses it."""
    legacy = Path("/proc/net/ip_tables_names")
    has_legacy = legacy.exists() and "filter" in legacy.read_text().split() and shutil.which("iptables-legacy")
    return [*(("iptables-nft", table) for table in HOOKS), *([("iptables-legacy", "filter")] if has_legacy else [])]


def has_jump(program: str, table: str, hook: str) -> bool:
    command = [program, "--wait", "-t", table, "-C", hook, "-j", PREFIX + hook]
    return subprocess.run(command, capture_output=True).returncode == 0


def commit(program: str, table: str, commands: list[str]) -> None:
    """Creates or empties the chains of this module in a table, and runs the commands in the same transaction."""
    lines = [f"*{table}", *(f":{PREFIX}{hook} - [0:0]" for hook in HOOKS[table]), *commands, "COMMIT", ""]
    command = [f"{program}-restore", "--wait", "--noflush"]
    subprocess.run(command, input="\n".join(lines), text=True, check=True, stderr=subprocess.PIPE)


def apply_rules(rules: Rules) -> None:
    for program, table in list_tables():
        commands = [f"-A {PREFIX}{hook} {rule}" for hook in HOOKS[table] for rule in rules[table, hook]]
        jumps = [f"-I {hook} -j {PREFIX}{hook}" for hook in HOOKS[table] if not has_jump(program, table, hook)]
        commit(program, table, commands + jumps)


def remove_rules() -> None:
    for program, table in reversed(list_tables()):
        jumps = [f"-D {hook} -j {PREFIX}{hook}" for hook in HOOKS[table] if has_jump(program, table, hook)]
        commit(program, table, jumps + [f"-X {PREFIX}{hook}" for hook in HOOKS[table]])
