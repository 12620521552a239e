"""The steps of `kubectl openstack verify --ssh`, one for each hop on the way to a login.

Until the login, the console is the only view into the guest. The steps rely on two properties of CirrOS and of images
with cloud-init: they print their address when they have one, and they run user data that is a shell script.
"""

import base64
import ipaddress
import logging
import math
import re
import socket
import time
from collections.abc import Callable
from functools import partial
from typing import Any, Optional

from neutron_checks import update_network
from nova_checks import describe_down_services, list_nova_services
from pods.cloud_checks import CheckError, Context, describe_error, poll

# A port that Neutron cannot activate fails after Nova's `vif_plugging_timeout`, which is 300 s.
BUILD_SECONDS = 420
# A step stops waiting if the console does not change for this long.
QUIET_SECONDS = 120
# Longer than Neutron's `agent_down_time`, so that Neutron has noticed a lost gateway by then.
CONNECT_SECONDS = 80
# Longer than `agent_down_time`, and than the patch `neutron-gateway-ports` needs after the loss of an API process.
GATEWAY_SECONDS = 90
# CirrOS and cloud-init print these messages when they stop waiting for the metadata service.
NO_METADATA = "failed to read iid from metadata|Used fallback datasource"
# No server listens on the discard port, so its rejection shows that the guest has a network without exposing it.
CLOSED_PORT = 9
# Disables all passwords, because those of CirrOS are published. Then prints the user that has received the key, and
# whether the router of the external network responds.
USER_DATA = """#!/bin/sh
[ ! -f /etc/shadow ] || sed -i 's/:[$][^:]*/:*/' /etc/shadow
report() {{ echo "openstack-verify: $*" | tee /dev/console; }}
file=$(grep -lsF '{key}' /home/*/.ssh/authorized_keys /root/.ssh/authorized_keys | head -n 1)
file=${{file%/.ssh/*}}
report "user=${{file##*/}};"
(for _ in $(seq 200); do ping -c 1 -W 2 '{router}' >/dev/null 2>&1 && report router=up && break; sleep 1; done) &\n"""


class HopError(CheckError):
    """A fault on the way to an instance. The command derives its advice from `subject` and the cloud's settings."""

    def __init__(self, message: str, **subject: str) -> None:
        super().__init__(message)
        self.subject = subject


def find_external_networks(context: Context) -> list[Any]:
    """Returns the member's external networks that are connected to a physical network and have a subnet."""
    visible = context.member.list_all("network", "/v2.0/networks", "networks", **{"router:external": True})
    networks = [context.admin.get("network", f"/v2.0/networks/{each['id']}")["network"] for each in visible]
    return [network for network in networks if network.get("provider:physical_network") and network["subnets"]]


def find_gateway_node(context: Context, router_id: str) -> Optional[str]:
    """Neutron reports a router as ACTIVE even if no node carries its traffic, so this function reads its port."""
    query = {"device_id": router_id, "device_owner": "network:router_gateway"}
    ports = context.admin.list_all("network", "/v2.0/ports", "ports", **query)
    return next((port["binding:host_id"] for port in ports if port["status"] == "ACTIVE"), None) or None


def list_gateway_agents(context: Context, provider_network: str, zones: list[str]) -> list[Any]:
    """Returns the chassis among which Neutron selects the gateway of a router with these availability zone hints."""
    return [
        agent
        for agent in context.admin.list_all("network", "/v2.0/agents", "agents")
        if agent["agent_type"] == "OVN Controller Gateway agent"
        and f",{provider_network}:" in f",{agent['configurations']['bridge-mappings']}"
        and (not zones or {*zones} & {*agent["availability_zone"].split(", ")})
    ]


def wait_for_gateway(context: Context, router_id: str, network: Any) -> Optional[str]:
    """Returns the node of the gateway port, or None if the port is unbound although all possible gateways are alive.

    OVN forwards traffic without that binding, which Neutron can miss. An unbound port alone is therefore no fault.
    """
    provider_network = network["provider:physical_network"]
    zones = context.admin.get("network", f"/v2.0/routers/{router_id}")["router"].get("availability_zone_hints", [])
    for is_late in poll(GATEWAY_SECONDS):
        if node := find_gateway_node(context, router_id):
            return node
        # Neutron probes the agents only when a client lists them.
        agents = list_gateway_agents(context, provider_network, zones)
        if is_late:
            break
    down = [agent["host"] for agent in agents if not agent["alive"]]
    if agents and not down:
        return None
    place = ", ".join(down) or f"a gateway of {provider_network}" + (
        f" in the zone {' or '.join(zones)}" if zones else ""
    )
    raise HopError(
        f"A router on the external network {network['name']} got no gateway within {GATEWAY_SECONDS} s. "
        f"Neutron has no live ovn-controller on {place}",
        providerNetwork=provider_network,
    )


def create_private_flavor(context: Context, memory_mib: int, disk_gib: int) -> str:
    """Returns the ID of a new flavor that only the member's project can use."""
    flavor = {
        "name": context.name,
        "ram": memory_mib,
        "vcpus": 1,
        "disk": disk_gib,
        "os-flavor-access:is_public": False,
    }
    flavor_id = context.admin.call("compute", "POST", "/flavors", json={"flavor": flavor}).json()["flavor"]["id"]
    access = {"addTenantAccess": {"tenant": context.member.find_project_id()}}
    context.admin.call("compute", "POST", f"/flavors/{flavor_id}/action", json=access)
    return str(flavor_id)


def select_named(found: list[Any], wanted: Optional[str], noun: str, kind: str) -> Any:
    """Returns the entry with the name or ID `wanted`, or else the first one."""
    for each in found:
        if wanted in (None, each["name"], each["id"]):
            return each
    if not found:
        raise HopError(f"The cloud has no {noun}", missing=kind)
    names = ", ".join(each["name"] for each in found)
    raise CheckError(f"No {noun} is named {wanted}. Set --{kind} to one of: {names}")


class SshTest:
    """Each step returns its message or raises an exception, and requires that the previous steps have passed."""

    def __init__(self, context: Context, options: dict[str, str]) -> None:
        self.context, self.options = context, options
        self.is_reachable = False
        self.subject: dict[str, str] = {}

    def list_steps(self) -> list[tuple[str, Callable[[], str]]]:
        hops = [
            ("schedule", self.check_scheduling),
            ("binding", self.check_binding),
            ("boot", self.check_boot),
            ("dhcp", self.check_dhcp),
            ("metadata", self.check_metadata),
            ("gateway", self.check_gateway),
            ("external", self.check_external_network),
            ("ssh", self.check_login),
        ]
        return [("prepare", self.prepare), *((name, partial(self.check_hop, check)) for name, check in hops)]

    def check_hop(self, check: Callable[[], str]) -> str:
        try:
            return check()
        except CheckError as error:
            raise HopError(str(error), **self.subject) from error

    def create(self, kind: str, **fields: Any) -> Any:
        path = f"/v2.0/{kind.replace('_', '-')}s"
        return self.context.member.call("network", "POST", path, json={kind: fields}).json()[kind]

    def open_port(self, number: int) -> None:
        for group in self.port["security_groups"]:
            ports = {"protocol": "tcp", "port_range_min": number, "port_range_max": number}
            self.create("security_group_rule", security_group_id=group, direction="ingress", **ports)

    def prepare(self) -> str:
        import paramiko

        member, name = self.context.member, self.context.name
        query = {"visibility": "public", "status": "active", "sort": "size:asc", "limit": 1000}
        images = member.list_all("image", "/v2/images", "images", **query)
        disks = [image for image in images if image["disk_format"] not in ("aki", "ari", "iso") and image["name"]]
        self.image = select_named(disks, self.options.get("image"), "public image", "image")
        networks = find_external_networks(self.context)
        self.external = select_named(networks, self.options.get("network"), "external provider network", "network")
        self.subject["providerNetwork"] = self.external["provider:physical_network"]

        self.port = self.create("port", name=name, network_id=update_network(self.context)["id"])
        self.open_port(CLOSED_PORT)
        self.router = self.create("router", name=name, external_gateway_info={"network_id": self.external["id"]})
        interface = {"subnet_id": self.port["fixed_ips"][0]["subnet_id"]}
        member.call("network", "PUT", f"/v2.0/routers/{self.router['id']}/add_router_interface", json=interface)
        floating_ip = self.create("floatingip", floating_network_id=self.external["id"], port_id=self.port["id"])
        self.address = floating_ip["floating_ip_address"]
        self.key = paramiko.ECDSAKey.generate()
        keypair = {"name": name, "public_key": f"{self.key.get_name()} {self.key.get_base64()}"}
        member.call("compute", "POST", "/os-keypairs", json={"keypair": keypair})
        return f"Selected the image {self.image['name']}, and the floating IP {self.address} on {self.external['name']}"

    def find_physical_router(self) -> str:
        for subnet_id in self.external["subnets"]:
            subnet = self.context.admin.get("network", f"/v2.0/subnets/{subnet_id}")["subnet"]
            if ipaddress.ip_address(self.address) in ipaddress.ip_network(subnet["cidr"]):
                return subnet["gateway_ip"] or ""
        return ""

    def create_server(self) -> None:
        disk = max(self.image["min_disk"], math.ceil((self.image.get("virtual_size") or 20 << 30) / (1 << 30)))
        flavor_id = create_private_flavor(self.context, max(self.image["min_ram"], 1024), disk)
        self.physical_router = self.find_physical_router()
        script = USER_DATA.format(key=self.key.get_base64(), router=self.physical_router)
        server = {
            "name": self.context.name,
            "imageRef": self.image["id"],
            "flavorRef": flavor_id,
            "key_name": self.context.name,
            "networks": [{"port": self.port["id"]}],
            "user_data": base64.b64encode(script.encode()).decode(),
        }
        created = self.context.member.call("compute", "POST", "/servers", json={"server": server}).json()["server"]
        self.server_path = f"/servers/{created['id']}"

    def read_server(self) -> Any:
        """Only an administrator can read the host and the details of a fault."""
        return self.context.admin.get("compute", self.server_path)["server"]

    def describe_state(self, server: Any) -> str:
        fault = server.get("fault", {}).get("message")
        return str(fault or f"The instance is still in status {server['status']}").strip().rstrip(".")

    def find_host(self, server: Any) -> Optional[str]:
        """After a failed build, only the events of the instance name its host."""
        if server["status"] != "ERROR":
            return server["OS-EXT-SRV-ATTR:host"] or None
        admin, path = self.context.admin, f"{self.server_path}/os-instance-actions"
        headers = {"OpenStack-API-Version": "compute 2.62"}
        for action in admin.list_all("compute", path, "instanceActions"):
            details = admin.get("compute", f"{path}/{action['request_id']}", headers=headers)["instanceAction"]
            for event in details["events"]:
                if event["event"].startswith("compute_"):
                    return str(event["host"])
        return None

    def describe_agent(self, binary: str, host: str) -> str:
        """Returns "" if the agent is alive."""
        agents = self.context.admin.list_all("network", "/v2.0/agents", "agents", host=host)
        if any(agent["binary"] == binary and agent["alive"] for agent in agents):
            return ""
        return f"Neutron has no live {binary} on {host}"

    def check_scheduling(self) -> str:
        self.create_server()
        for is_late in poll():
            server = self.read_server()
            if host := self.find_host(server):
                self.host = self.subject["node"] = host
                return f"Nova selected {host}"
            if server["status"] == "ERROR" or is_late:
                break
        down = describe_down_services(list_nova_services(self.context))
        raise CheckError(self.describe_state(server) + (f". Nova has {down}" if down else ""))

    def check_binding(self) -> str:
        """Waits for the whole build, because the port becomes ACTIVE only when the virtual machine exists."""
        for is_late in poll(BUILD_SECONDS):
            server = self.read_server()
            if server["status"] != "BUILD" or is_late:
                break
        if server["status"] != "ACTIVE":
            agent = self.describe_agent("ovn-controller", self.host)
            if agent or re.search("Binding failed|Virtual Interface|allocate the network", str(server.get("fault"))):
                raise CheckError(". ".join(filter(None, [self.describe_state(server), agent])))
            return f"Neutron reports no error for the port on {self.host}"
        # Nova may have retried the build on another host.
        self.host = self.subject["node"] = server["OS-EXT-SRV-ATTR:host"]
        for is_late in poll(30):
            port = self.context.admin.get("network", f"/v2.0/ports/{self.port['id']}")["port"]
            if port["status"] == "ACTIVE":
                return f"The port is ACTIVE on {self.host}"
            if is_late:
                break
        raise CheckError(f"The port is {port['status']} on {self.host}, with the VIF type {port['binding:vif_type']}")

    def watch_console(self, pattern: str) -> Optional[re.Match[str]]:
        """Waits for a pattern in the console log, for as long as the guest makes progress."""
        previous, changed_at = None, time.monotonic()
        for is_late in poll(360):
            body: Any = {"os-getConsoleOutput": {}}
            reply = self.context.member.call("compute", "POST", f"{self.server_path}/action", json=body)
            self.console = str(reply.json()["output"])
            if match := re.search(pattern, self.console):
                return match
            if self.console != previous:
                previous, changed_at = self.console, time.monotonic()
            if is_late or time.monotonic() > changed_at + QUIET_SECONDS:
                break
            time.sleep(2)
        return None

    def quote_console(self) -> str:
        """The cleanup deletes the log with the instance."""
        lines = [line.strip() for line in self.console.splitlines() if line.strip()]
        return f"The console log ends with: {' | '.join(lines[-3:])[-300:]}"

    def check_boot(self) -> str:
        server = self.read_server()
        if server["status"] != "ACTIVE":
            raise CheckError(f"The instance did not start on {self.host}: {self.describe_state(server)}")
        if not self.watch_console(r"\w"):
            raise CheckError(
                f"The instance is ACTIVE, but the image {self.image['name']} prints nothing to its console"
            )
        return "The guest prints to its console"

    def check_dhcp(self) -> str:
        address = self.port["fixed_ips"][0]["ip_address"]
        # An image that does not print its address can still prove that it has one.
        is_printed = self.watch_console(rf"(?<![\d.]){re.escape(address)}(?!\d)|openstack-verify: ")
        if not is_printed and not self.connects(CLOSED_PORT):
            raise CheckError(f"The guest on {self.host} did not report its address {address}. {self.quote_console()}")
        return f"The guest has the address {address}"

    def check_metadata(self) -> str:
        match = self.watch_console(rf"openstack-verify: user=(\S*);|{NO_METADATA}")
        if match is None or match[1] is None:
            agent = self.describe_agent("neutron-ovn-metadata-agent", self.host)
            raise CheckError(f"The guest on {self.host} did not run its user data. {agent or self.quote_console()}")
        if not match[1]:
            raise CheckError(f"The guest on {self.host} ran its user data, but installed the SSH key for no user")
        self.user = match[1]
        # Only now has the guest disabled its passwords.
        self.open_port(22)
        source = "a config drive, without the metadata service" if self.read_server()["config_drive"] else "Nova"
        return f"The guest received its SSH key and its user data from {source}"

    def connects(self, port: int = 22) -> bool:
        try:
            socket.create_connection((self.address, port), timeout=3).close()
        except ConnectionRefusedError:
            # The guest responds, but has not started its SSH server yet.
            pass
        except OSError:
            return False
        return True

    def check_gateway(self) -> str:
        """Only traffic proves a gateway. Its port can be unbound, or stay bound to a node that has stopped."""
        for is_late in poll(CONNECT_SECONDS):
            self.is_reachable = self.connects()
            if self.is_reachable or is_late:
                break
        if self.is_reachable:
            host = find_gateway_node(self.context, self.router["id"])
        else:
            host = wait_for_gateway(self.context, self.router["id"], self.external)
            self.is_reachable = self.connects()
        if host is None:
            evidence = "The router carries traffic" if self.is_reachable else "All gateways are alive"
            return f"{evidence}, but Neutron has not bound the gateway port"
        self.subject["gatewayNode"] = host
        if not self.is_reachable and (agent := self.describe_agent("ovn-controller", host)):
            raise CheckError(f"The router has its gateway on {host}, and no other node took over. {agent}")
        return f"The router has its gateway on {host}"

    def check_external_network(self) -> str:
        vlan = self.external["provider:segmentation_id"]
        segment = f"{f'VLAN {vlan}' if vlan else 'the flat network'} of {self.external['provider:physical_network']}"
        if self.is_reachable:
            return f"{self.address} responds through {segment}"
        self.watch_console("")
        if "openstack-verify: router=up" in self.console:
            raise CheckError(
                f"The guest reaches the router {self.physical_router} through {segment}, but this Pod cannot connect "
                f"to {self.address}:22. A route or a firewall between the Pods and that router is the likely cause"
            )
        router = f"the guest cannot ping the router {self.physical_router}" if self.physical_router else ""
        raise CheckError(
            f"{self.address} does not respond through {segment}, and {router or 'its subnet has no gateway'}"
        )

    def run_command(self, command: str) -> str:
        import paramiko

        # The host key is new and therefore unknown. The session carries no secret.
        with socket.create_connection((self.address, 22), timeout=10) as link, paramiko.Transport(link) as transport:
            transport.connect(username=self.user, pkey=self.key)
            channel = transport.open_session(timeout=30)
            channel.settimeout(30)
            channel.exec_command(command)
            return str(channel.makefile().read(200).decode(errors="replace").strip())

    def check_login(self) -> str:
        logging.getLogger("paramiko").addHandler(logging.NullHandler())
        for is_late in poll(90):
            try:
                if output := self.run_command("uname -sr"):
                    return f"Ran uname -sr as {self.user}: {output}"
                problem = "The command printed nothing"
            except Exception as error:
                problem = describe_error(error)
            if is_late:
                break
        raise CheckError(f"Cannot run a command as {self.user}@{self.address}: {problem}")
