#!/bin/sh
# Neutron 29.0.0 (2026.2) from PyPI: with the userspace (netdev) datapath, the OVN metadata agent fills TCP checksums only
# for IPv4, although its proxy also listens on IPv6. The agent adds a CHECKSUM rule to iptables, but none to ip6tables.
# The script provisions a dual-stack network with the agent's code. Only the OVN and Open vSwitch databases are stubs.
# It then connects to the proxy from the other end of the veth pair, and verifies the checksum of each SYN-ACK.
# Observed output:
#   iptables: -A POSTROUTING -p tcp -m tcp -j CHECKSUM --checksum-fill
#   ip6tables: no rule
#   169.254.169.254: valid checksum
#   fe80::a9fe:a9fe: invalid checksum
# This script fails if the behavior changes. Requires root, iproute2, iptables and HAProxy. It runs in its own namespaces.
set -eu
workdir=$(mktemp -d)
trap 'rm -rf "$workdir"' EXIT
cd "$workdir"
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check neutron==29.0.0 oslo.service==4.8.0 pyroute2==0.9.6 'sqlalchemy<2.1'
cat >agent.conf <<C
[DEFAULT]
state_path = $workdir
use_stderr = true
[agent]
root_helper = env
check_child_processes_interval = 0
[oslo_concurrency]
lock_path = $workdir
C
cat >check.py <<'P'
import socket
import subprocess
import uuid
from types import SimpleNamespace as Row
from unittest.mock import MagicMock, patch

from neutron.agent.ovn import metadata_agent
from neutron.agent.ovn.metadata.agent import MetadataAgent
from oslo_config import cfg


def run(command):
    return subprocess.check_output(command.split(), text=True).splitlines()


# The entry point loads the configuration. `start` would connect to the databases.
with patch.object(MetadataAgent, 'start'):
    metadata_agent.main()

network = str(uuid.uuid4())
datapath = Row(uuid=network, external_ids={'name': f'neutron-{network}'})
port = Row(uuid='instance', type='', datapath=datapath, mac=['fa:16:3e:00:00:05 192.0.2.5 2001:db8::5'])
agent = MetadataAgent(cfg.CONF)
agent._ovn_bridge = 'br-int'
agent.ovs_idl = MagicMock()
agent.ovs_idl.list_br().execute.return_value = ['br-int']
agent.ovs_idl.db_get('Bridge', 'br-int', 'datapath_type').execute.return_value = 'netdev'
agent.sb_idl = MagicMock()
agent.sb_idl.get_ports_on_chassis.return_value = [port]
agent.sb_idl.get_metadata_port.return_value = Row(
    uuid='metadata',
    logical_port='metadata',
    mac=['fa:16:3e:00:00:02 192.0.2.2 2001:db8::2'],
    external_ids={'neutron:cidrs': '192.0.2.2/24 2001:db8::2/64'},
)
# The agent and the kernel would race to add the same link-local address.
run(f'ip netns add ovnmeta-{network}')
run(f'ip netns exec ovnmeta-{network} sysctl net.ipv6.conf.default.addr_gen_mode=1')
agent.provision_datapath(port)

for tool in 'iptables', 'ip6tables':
    rules = run(f'ip netns exec ovnmeta-{network} {tool} -t mangle -S')
    print(f'{tool}:', *[rule for rule in rules if 'CHECKSUM' in rule] or ['no rule'])

device = f'tap{network[:10]}0'
run(f'ip address add 192.0.2.5/24 dev {device}')
run(f'ip address add fe80::5/64 dev {device} nodad')
run(f'ip route add 169.254.169.254 dev {device}')
# The userspace datapath also reads the device through a packet socket. The numbers are the EtherType and the offsets of
# the protocol, the addresses and the TCP header.
for address, scope, ether_type, protocol, addresses, tcp in (
    ('169.254.169.254', '', 0x0800, 9, 12, 20),
    ('fe80::a9fe:a9fe', f'%{device}', 0x86DD, 6, 8, 40),
):
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM) as capture:
        capture.bind((device, ether_type))
        capture.settimeout(10)
        socket.create_connection((address + scope, 80), 10).close()
        packet = capture.recv(2048)
        while packet[protocol] != socket.IPPROTO_TCP:
            packet = capture.recv(2048)
    words = (int.from_bytes(packet[index : index + 2]) for index in range(addresses, len(packet), 2))
    total = sum(words) + socket.IPPROTO_TCP + len(packet) - tcp
    print(f'{address}:', 'invalid' if total % 0xFFFF else 'valid', 'checksum')
P
# The PID namespace ends HAProxy and the privsep daemons. The private /run holds the agent's network namespace.
PATH="$workdir/env/bin:$PATH" timeout -s KILL 180 unshare --net --pid --fork --kill-child --mount-proc \
  sh -c 'mount -t tmpfs tmpfs /run && python check.py --config-file agent.conf' >results 2>log || { tail -n 20 log; exit 1; }
cat results
grep -qx 'iptables: -A POSTROUTING -p tcp -m tcp -j CHECKSUM --checksum-fill' results
grep -qx 'ip6tables: no rule' results
grep -qx '169.254.169.254: valid checksum' results
grep -qx 'fe80::a9fe:a9fe: invalid checksum' results
