/** Runs the programs that set up the migration network of a compute node, in new network, mount and PID namespaces. */
import { expect, it } from 'vitest';
import {
  migrationAddressContainer,
  migrationAddressWrapper,
} from '../../src/machines/openstack/kinds/nova/migration-network.ts';
import { runSubprocess } from './subprocess.ts';

/** Serves as the libvirt Pod of a node with the address 192.0.2.10. libvirtd echoes its input, and sshd only sleeps. */
const libvirtPod = `
import pathlib, socketserver, subprocess, threading, time
import migration_server

class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(self.rfile.readline())

libvirtd = socketserver.ThreadingTCPServer(("192.0.2.10", 16514), Echo)
threading.Thread(target=libvirtd.serve_forever).start()
start = subprocess.Popen
def start_sshd(command):
    pathlib.Path("/run/sshd").write_text(" ".join(command[3:]))
    return start(["sleep", "infinity"])
subprocess.Popen = start_sshd
listeners = migration_server.Listeners("192.0.2.10")
while True:
    listeners.listen_on(migration_server.read_migration_address(pathlib.Path("/run/nova-migration"), "192.0.2.10"))
    pathlib.Path("/run/checked").touch()
    time.sleep(0.02)`;

/** Prints the options that nova-compute reads, after a megabyte has passed through the libvirt port of that address. */
const novaCompute = `
import socket
from oslo_config import cfg
cfg.CONF.register_opts([cfg.HostDomainOpt("live_migration_inbound_addr"), cfg.StrOpt("migration_inbound_addr")], "libvirt")
cfg.CONF([])
line = b"x" * 2**20 + b"\\n"
with socket.create_connection((cfg.CONF.libvirt.live_migration_inbound_addr, 16514)) as connection:
    connection.sendall(line)
    assert connection.makefile("rb").readline() == line
print(*cfg.CONF.libvirt.values())`;

const prepareNode = `
mount -t tmpfs none /run; mkdir /run/nova-migration
ip link set lo up
for n in 0 1 2; do ip link add eth$n up type veth peer name veth$n; ip link set veth$n up; done
ip address add 192.0.2.10/24 dev eth0
ip address add 198.51.100.10/24 dev eth1
ip address add 2001:db8::10/64 dev eth1 nodad
ip address add 203.0.113.10/24 dev eth2; ip link set eth2 down
"$PYTHON" -B -c "$LIBVIRT_POD" >/dev/null &
wait_for_libvirt_pod() { for _ in 1 2; do rm -f /run/checked; until [ -e /run/checked ]; do kill -0 $!; sleep 0.02; done; done; }
select_address() { MIGRATION_CIDR=$1 sh -ec "$SELECT_ADDRESS" || echo "exit $?"; wait_for_libvirt_pod; }
start_compute() { sh -ec "$WRAPPER" sh "$PYTHON" -c "$NOVA_COMPUTE"; }
show_listeners() { echo "$(cat /run/sshd)"; ss -Hltn | awk '{ print $4 }' | sort | xargs; }
`;

async function runOnNode(script: string): Promise<string[]> {
  const container = migrationAddressContainer('');
  const env = {
    ...(container.env as Record<string, string>),
    PATH: '/usr/sbin:/usr/bin',
    PYTHON: process.env['TEST_PYTHON'] ?? '',
    PYTHONPATH: 'src/machines/openstack/kinds/nova/scripts',
    SELECT_ADDRESS: container.script.replaceAll('/dev/termination-log', '/run/termination-log'),
    WRAPPER: migrationAddressWrapper[2] ?? '',
    LIBVIRT_POD: libvirtPod,
    NOVA_COMPUTE: novaCompute,
  };
  const namespaces = ['unshare', '--net', '--pid', '--mount-proc', '--kill-child'];
  const { code, stdout, stderr } = await runSubprocess([...namespaces, 'sh', '-ec', prepareNode + script], '', env);
  expect(code, stderr).toBe(0);
  return stdout.trim().split('\n');
}

it('follows a migration network from IPv4 to IPv6 and to its removal, and keeps the primary address', async () => {
  const output = await runOnNode(`
    select_address 198.51.100.0/24; start_compute; show_listeners
    select_address 2001:db8::/32; start_compute; show_listeners
    select_address ''; show_listeners`);
  expect(output).toEqual([
    'migration-address 198.51.100.10',
    '198.51.100.10 198.51.100.10',
    '-oListenAddress=192.0.2.10 -oListenAddress=198.51.100.10',
    '192.0.2.10:16514 198.51.100.10:16514',
    'migration-address 2001:db8::10',
    '2001:db8::10 2001:db8::10',
    '-oListenAddress=192.0.2.10 -oListenAddress=2001:db8::10',
    '192.0.2.10:16514 [2001:db8::10]:16514',
    '-oListenAddress=192.0.2.10',
    '192.0.2.10:16514',
  ]);
});

it('needs no relay if the migration network contains the primary address', async () => {
  expect(await runOnNode('select_address 192.0.2.0/24; show_listeners')).toEqual([
    'migration-address 192.0.2.10',
    '-oListenAddress=192.0.2.10',
    '192.0.2.10:16514',
  ]);
});

it.each(['10.0.0.0/8', '203.0.113.0/24'])('rejects %s, in which no active interface has an address', async (cidr) => {
  expect(
    await runOnNode(
      `select_address ${cidr} >/run/log; tail -n 1 /run/log; cat /run/termination-log; ls /run/nova-migration`,
    ),
  ).toEqual([
    'exit 1',
    expect.stringMatching(`"badNetwork".*migrationCIDR ${cidr}.*: 192.0.2.10 198.51.100.10 2001:db8::10"}$`),
  ]);
});
