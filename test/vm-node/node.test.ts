/** The node agents on a host with systemd, cgroup v2 and KVM (ADR 26). Each test continues from the previous one. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { isPodReady, rebootNode, replacePod, run, startNode, stopNode, waitUntilReady } from './vm.ts';

beforeAll(() => startNode());
afterAll(stopNode);
beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.log(await run('tail -n 15 /var/log/pods/*/*/*.log')));
});

const lines = async (script: string): Promise<string[]> => (await run(script)).split('\n').map((line) => line.trim());

/** Asserts that a local and a tunneled TCP connection each pause for at most 1 s on the node's clock. */
async function expectTrafficDuring(disruption: () => Promise<unknown>): Promise<void> {
  await run('start_traffic');
  await disruption();
  const pauses = (await lines('stop_traffic')).map(Number);
  console.log(`Longest time between replies: ${pauses[0]} ms on the node, ${pauses[1]} ms through the tunnel`);
  expect(Math.max(...pauses)).toBeLessThanOrEqual(1000);
}

/** Waits for two readiness probes. */
async function expectSwitchToStayUnready(): Promise<void> {
  await run('sleep 11');
  expect(await isPodReady('ovn-ovs')).toBe(false);
}

describe('Open vSwitch', () => {
  it('becomes Ready on a new node without ovn-controller', async () => {
    await replacePod('ovn-ovs');
    expect(await run('cat /run/openvswitch/datapath')).toBe('system');
  });

  it('forwards between ports and through a tunnel with the kernel datapath', async () => {
    await run('start_ovn_central; create_logical_network');
    await replacePod('ovn-controller');
    await run('plug_ports; sync_flows; wait_until can_connect');
    expect(await run('ovn ovs-dpctl dump-flows')).toContain('geneve');
  });

  it('keeps established traffic when its Pod is replaced, and accepts connections once it is Ready', () =>
    expectTrafficDuring(async () => {
      await replacePod('ovn-ovs');
      await run('can_connect; sync_flows');
    }));

  it('keeps established traffic after a crash, and is not Ready until ovn-controller has installed flows', () =>
    expectTrafficDuring(async () => {
      await run('kill -STOP $(pgrep -x ovn-controller); crash_vswitchd');
      await expectSwitchToStayUnready();
      await run('kill -CONT $(pgrep -x ovn-controller)');
      await waitUntilReady('ovn-ovs');
      await run('can_connect; sync_flows');
    }));

  it('keeps established traffic when ovn-controller is replaced at the same time', () =>
    expectTrafficDuring(async () => {
      await replacePod('ovn-ovs', 'delete_pod ovn-controller; create_pod ovn-controller');
      await waitUntilReady('ovn-controller');
      await run('sync_flows; can_connect');
    }));

  it('keeps established traffic while the southbound database is down', () =>
    expectTrafficDuring(async () => {
      await run('systemctl stop ovn-central');
      await replacePod('ovn-ovs');
      // ovn-controller reconnects to the switch within 8 s.
      await run('sleep 10; can_connect');
    }));

  it('restores all tables without ovn-controller', async () => {
    const tables = await run('delete_pod ovn-controller; dump_tables');
    for (const entry of ['tun_metadata0', 'meter=1', 'group_id=1']) expect(tables).toContain(entry);
    await expectTrafficDuring(() => replacePod('ovn-ovs'));
    expect(await run('can_connect; dump_tables')).toBe(tables);
  });

  it('stops a rollout if the new Pod cannot restore the flows', async () => {
    await run('delete_pod ovn-ovs; : >/run/openvswitch/saved-flows/groups; create_pod ovn-ovs');
    await run('wait_until has_flow_wait_expired');
    await expectSwitchToStayUnready();
  });

  it('discards old flows, and does not wait forever for ovn-controller', async () => {
    await replacePod('ovn-ovs', 'touch -c -d "-1 hour" /run/openvswitch/saved-flows');
    expect(await run('has_flow_wait_expired; dump_tables')).not.toContain('meter=');
    await run('start_ovn_central; create_pod ovn-controller; wait_until can_connect');
  });

  it('forwards with the userspace datapath after a crash and after a replacement', async () => {
    await run('ovn ovs-vsctl set Open_vSwitch . external_ids:ovn-bridge-datapath-type=netdev');
    await run('wait_until test -d /sys/class/net/ovs-netdev; sync_flows; wait_until can_ping; crash_vswitchd');
    await waitUntilReady('ovn-ovs');
    await run('can_ping; delete_pod ovn-controller');
    await replacePod('ovn-ovs');
    expect(await run('can_ping >&2; ovn ovs-vsctl get Bridge br-int datapath_type')).toBe('netdev');
    // The probes of an unused Pod would slow down the remaining tests.
    await run('ovn ovs-vsctl set Bridge br-int datapath_type=system; delete_pod ovn-ovs');
  });
});

const readProcessFile = (name: string, file: string) => run(`cat /proc/$(pid_of ${name})/${file}`);
const listDomains = async () => (await lines('virsh list --all --persistent --name')).sort();

async function expectEqualCpuWeights(): Promise<void> {
  const [instances, pods] = await lines('cat /sys/fs/cgroup/{machine,kubepods.slice}/cpu.weight');
  expect(pods).not.toBe('100');
  expect(instances).toBe(pods);
}

describe('libvirt', () => {
  it('runs a KVM domain on a host with a read-only /etc', async () => {
    await run('mount --bind /etc/kubernetes /etc/kubernetes; mount --rbind /etc /etc; mount -o remount,bind,ro /etc');
    await replacePod('nova-libvirt');
    await run('define_domain one; virsh start one; wait_for_console_output one; mount -o remount,bind,rw /etc');
    expect(await run('virsh qemu-monitor-command one --hmp info kvm')).toBe('kvm support: enabled');
  });

  it('keeps its host state under /var/lib', async () => {
    expect(await lines('find /etc /var/log /var/lib -maxdepth 1 -name libvirt')).toEqual(['/var/lib/libvirt']);
    await run('ls /var/lib/libvirt/{definitions/one.xml,log/qemu/one.log}');
  });

  it('leaves the group of /dev/kvm unchanged', async () => {
    expect(await run('stat -c %G /dev/kvm')).toBe('kvm');
  });

  it('runs its SSH server under the AppArmor profile of containerd', async () => {
    expect(await run('cat /proc/$(pgrep -nf "[m]igration_server.py")/attr/current')).toContain('(enforce)');
  });

  it.each([
    ['libvirtd', '0'],
    ['virtlogd', '-997'],
    ['qemu/one', '0'],
  ])('gives %s the OOM score adjustment %s and 65536 open files', async (name, score) => {
    expect(await readProcessFile(name, 'oom_score_adj')).toBe(score);
    expect(await readProcessFile(name, 'limits')).toMatch(/open files +65536 +65536 /);
  });

  it('gives all instances together the CPU weight of all Pods', async () => {
    await expectEqualCpuWeights();
    expect(await readProcessFile('qemu/one', 'cgroup')).toMatch(/^0::\/machine\//);
  });

  it('has 64 worker threads', async () => {
    expect(await run('in_libvirt virt-admin server-threadpool-info libvirtd')).toMatch(/maxWorkers *: 64/);
  });

  it('takes over the running and stopped domains of the previous Pod', async () => {
    await run('define_domain two');
    const pid = await run('pid_of qemu/one');
    await replacePod('nova-libvirt');
    expect(await listDomains()).toEqual(['one', 'two']);
    expect(await run('pid_of qemu/one')).toBe(pid);
    expect(await readProcessFile('qemu/one', 'oom_score_adj')).toBe('0');
    await run('virsh undefine two');
  });

  it('keeps a domain running without the Pod, and while containerd and the kubelet restart', async () => {
    const pid = await run('pid_of qemu/one');
    const restart = 'systemctl daemon-reload; systemctl restart containerd kubelet';
    await run(`delete_pod nova-libvirt; ${restart}; wait_for_console_output one`);
    await expectEqualCpuWeights();
    await replacePod('nova-libvirt');
    await run('virsh schedinfo one --live cpu_shares=2048; wait_for_console_output one');
    expect(await lines('pid_of qemu/one; cat /sys/fs/cgroup/machine/*/cpu.weight')).toEqual([pid, '2048']);
  });
});

describe('A replacement of the libvirt Pod', () => {
  const uuid = '7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44';

  beforeAll(async () => {
    await waitUntilReady('nova-libvirt');
    const addConsole = `s|</devices>|<graphics type="vnc" port="5900" listen="127.0.0.1"/>&|`;
    await run(`rotate_console_ca; define_domain vnc '${addConsole}'; virsh start vnc; can_open_console`);
    await run(`define_secret ${uuid} passphrase`);
    await replacePod('nova-libvirt');
  });
  afterAll(() => run('virsh destroy vnc; virsh undefine vnc'));

  it('keeps the passphrase of a volume, which is stored only in memory', async () => {
    expect(await run(`virsh secret-get-value ${uuid} --plain`)).toBe('passphrase');
    expect(await run(`in_libvirt stat -f -c %T /etc/libvirt/secrets/${uuid}.base64`)).toBe('tmpfs');
  });

  it('leaves a running domain able to load a console certificate of a new CA', async () => {
    await run('rotate_console_ca; wait_until can_open_console');
    expect(await run('cat /var/lib/libvirt/log/qemu/vnc.log')).not.toContain('custom-monitor');
  });
});

describe('A guest with unwritten data', () => {
  const readConsole = () => run('cat $instances/linux.log');

  async function expectRebootToWriteFile(): Promise<void> {
    expect(await readConsole()).not.toContain('power button');
    await run('! has_guest_written_file');
    await rebootNode();
    expect(await readConsole()).toContain('GUEST received the power button');
    expect(await run('read_guest_file | cmp - <(seq 20000) && echo complete')).toBe('complete');
  }

  beforeAll(async () => {
    // The other domains ignore the power button, and would delay each reboot by five minutes.
    await run('for name in $(virsh list --name); do virsh destroy $name; done; start_linux_guest');
  });

  it('keeps running when the systemd unit is stopped, and the Pod creates the unit again', async () => {
    await run(
      'systemctl stop "openstack-guest-shutdown-*"; wait_until systemctl is-active "openstack-guest-shutdown-*"',
    );
    expect(await run('virsh domstate linux')).toBe('running');
    expect(await readConsole()).not.toContain('power button');
  });

  it('receives no power button when the Pod is deleted', async () => {
    const pid = await run('pid_of qemu/linux');
    await replacePod('nova-libvirt');
    await run(`delete_pod nova-libvirt; sleep 15; kill -0 ${pid}`);
    expect(await readConsole()).not.toContain('power button');
  });

  it('writes its file at a shutdown of the node after the container has been removed', async () => {
    await run('wait_until has_no_libvirt_container');
    await expectRebootToWriteFile();
  });

  it('writes its file at a shutdown of the node while the Pod runs', async () => {
    await replacePod('nova-libvirt');
    await run('start_linux_guest');
    await expectRebootToWriteFile();
  });
});

describe('After a reboot', () => {
  it('the domain is still defined, and starts', async () => {
    await waitUntilReady('nova-libvirt');
    await run('virsh start one; wait_for_console_output one; virsh destroy one');
    await expectEqualCpuWeights();
  });

  it('Open vSwitch forwards again', async () => {
    await run('create_pod ovn-ovs; create_pod ovn-controller; wait_until test -d /run/openvswitch; start_ovn_central');
    await waitUntilReady('ovn-ovs');
    await run('plug_ports; wait_until can_connect');
  });
});
